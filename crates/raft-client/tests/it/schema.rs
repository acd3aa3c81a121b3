//! Validates JSON against the published schemas. It supports the subset of JSON Schema that they
//! use, and rejects unknown keywords, so that no rule is ignored.

use serde_json::Value;

/// Lists the schema violations, each with its path.
pub(crate) fn faults(schema: &Value, json: &Value) -> Vec<String> {
    let mut faults = Vec::new();
    Check { root: schema, faults: &mut faults }.check(schema, json, "");
    faults
}

struct Check<'a> {
    root: &'a Value,
    faults: &'a mut Vec<String>,
}

impl<'a> Check<'a> {
    fn check(&mut self, schema: &'a Value, json: &Value, at: &str) {
        for (keyword, wanted) in schema.as_object().expect("a schema is an object") {
            let holds = match keyword.as_str() {
                "$schema" | "title" | "description" | "examples" | "default" | "$defs" => true,
                "$ref" => {
                    let pointer = wanted.as_str().unwrap().strip_prefix('#').unwrap();
                    self.check(
                        self.root.pointer(pointer).expect("the reference resolves"),
                        json,
                        at,
                    );
                    true
                }
                "not" => self.count_faults(wanted, json) != 0,
                "const" => json == wanted,
                "enum" => wanted.as_array().unwrap().contains(json),
                "type" => match wanted.as_array() {
                    Some(any) => any.iter().any(|one| is_of_type(json, one.as_str().unwrap())),
                    None => is_of_type(json, wanted.as_str().unwrap()),
                },
                "minimum" => json.as_f64().is_none_or(|number| wanted.as_f64().unwrap() <= number),
                "maximum" => json.as_f64().is_none_or(|number| number <= wanted.as_f64().unwrap()),
                "minItems" => {
                    json.as_array().is_none_or(|items| Some(items.len() as u64) >= wanted.as_u64())
                }
                "maxItems" => {
                    json.as_array().is_none_or(|items| Some(items.len() as u64) <= wanted.as_u64())
                }
                "uniqueItems" => json.as_array().is_none_or(|items| {
                    items.iter().enumerate().all(|(index, item)| !items[..index].contains(item))
                }),
                "anyOf" | "oneOf" => {
                    let alternatives = wanted.as_array().unwrap().iter();
                    let fitting =
                        alternatives.filter(|one| self.count_faults(one, json) == 0).count();
                    if keyword == "anyOf" { fitting >= 1 } else { fitting == 1 }
                }
                "items" => {
                    for (index, item) in json.as_array().into_iter().flatten().enumerate() {
                        self.check(wanted, item, &format!("{at}/{index}"));
                    }
                    true
                }
                "required" => {
                    let names =
                        wanted.as_array().unwrap().iter().map(|name| name.as_str().unwrap());
                    json.as_object()
                        .is_none_or(|object| names.clone().all(|name| object.contains_key(name)))
                }
                "properties" | "additionalProperties" => {
                    self.members(schema, json, at, keyword == "properties");
                    true
                }
                "patternProperties" => {
                    wanted.as_object().unwrap().iter().all(|(pattern, known)| {
                        let name =
                            pattern.strip_prefix('^').and_then(|rest| rest.strip_suffix('$'));
                        let value = json.get(name.expect("only literal patterns are supported"));
                        value.is_none_or(|value| self.count_faults(known, value) == 0)
                    })
                }
                other => panic!("unsupported keyword {other}"),
            };
            if !holds {
                self.faults.push(format!("{at}: {keyword} {wanted}: {json}"));
            }
        }
    }

    /// Validates either the declared properties or the additional ones.
    fn members(&mut self, schema: &'a Value, json: &Value, at: &str, named: bool) {
        for (name, value) in json.as_object().into_iter().flatten() {
            let at = format!("{at}/{name}");
            match (schema.get("properties").and_then(|known| known.get(name)), named) {
                (Some(known), true) => self.check(known, value, &at),
                (None, false) if schema["additionalProperties"] == false => {
                    self.faults.push(format!("{at}: not in the schema"));
                }
                (None, false) => self.check(&schema["additionalProperties"], value, &at),
                (Some(_), false) | (None, true) => (),
            }
        }
    }

    fn count_faults(&self, schema: &'a Value, json: &Value) -> usize {
        let mut faults = Vec::new();
        Check { root: self.root, faults: &mut faults }.check(schema, json, "");
        faults.len()
    }
}

fn is_of_type(json: &Value, name: &str) -> bool {
    match name {
        "null" => json.is_null(),
        "boolean" => json.is_boolean(),
        "integer" => json.is_u64() || json.is_i64(),
        "number" => json.is_number(),
        "string" => json.is_string(),
        "array" => json.is_array(),
        "object" => json.is_object(),
        other => panic!("unknown type {other}"),
    }
}
