//! Derives the published scenario schema from the Rust types, and adds the constraints that they
//! cannot express.

use std::borrow::Cow;

use raft_console::schema::assert_published;
use schemars::generate::Contract;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Map, Value, json};

use super::fault::Fault;
use super::percent::Percent;
use super::scenario::Scenario;
use super::spec::Shape;
use super::step::{Entry, Step};
use super::target::TargetSelector;

/// The shapes of a partition.
#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only its schema is used")]
pub(super) enum OneOrMany {
    One(Shape),
    Many(Vec<Shape>),
}

/// The weights of the operations.
#[derive(JsonSchema)]
#[schemars(inline)]
#[expect(dead_code, reason = "only its schema is used")]
pub(super) struct Mix {
    put: Option<u32>,
    get: Option<u32>,
    cas: Option<u32>,
}

impl JsonSchema for TargetSelector {
    fn schema_name() -> Cow<'static, str> {
        "Target".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "any, leader, follower, minority, majority, all, next, or nodes as in n1 or 1,3. \
                            To choose at random, give weights: {leader: 60, follower: 40}.",
            "anyOf": [
                { "type": "string" },
                { "type": "integer", "minimum": 1 },
                { "type": "object", "additionalProperties": { "type": "integer", "minimum": 0 } },
            ],
        })
    }
}

impl JsonSchema for Percent {
    fn schema_name() -> Cow<'static, str> {
        "Percent".into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": "string", "examples": ["10%"] })
    }
}

impl JsonSchema for Step {
    fn schema_name() -> Cow<'static, str> {
        "Step".into()
    }

    /// The fields of [`Entry`], one of which must be a fault. The fault descriptions come from
    /// [`Fault`].
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = Entry::json_schema(generator);
        let faults = Fault::json_schema(generator);
        let mut required = Vec::new();
        for variant in faults.get("oneOf").and_then(Value::as_array).into_iter().flatten() {
            for (name, parameters) in variant["properties"].as_object().into_iter().flatten() {
                let fault =
                    json!({ "description": variant["description"], "$ref": parameters["$ref"] });
                schema.get_mut("properties").unwrap()[name] = fault;
                required.push(json!({ "required": [name] }));
            }
        }
        schema.insert("anyOf".to_owned(), required.into());
        schema
    }
}

fn items(schema: &mut Schema) -> &mut Map<String, Value> {
    schema.get_mut("items").and_then(Value::as_object_mut).expect("the schema describes a list")
}

/// Requires `at` on each scheduled step.
pub(super) fn with_time(schema: &mut Schema) {
    items(schema).insert("required".to_owned(), json!(["at"]));
}

/// Forbids `at` on random faults.
pub(super) fn without_time(schema: &mut Schema) {
    items(schema).insert("not".to_owned(), json!({ "required": ["at"] }));
}

#[test]
fn the_published_schema_is_that_of_the_types() {
    assert_published::<Scenario>("scenario.schema.json", Contract::Deserialize);
}
