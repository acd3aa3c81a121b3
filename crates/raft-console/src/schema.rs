//! Derives the JSON Schemas in `docs/` from the types that the binaries read and write. Only tests
//! use this module.

use std::borrow::Cow;
use std::path::Path;

use schemars::generate::{Contract, SchemaSettings};
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::Value;

use crate::units::{ByteSize, Count, DurationRange, HumanDuration};

macro_rules! quantity {
    ($type:ty, $schema:tt) => {
        impl JsonSchema for $type {
            fn schema_name() -> Cow<'static, str> {
                stringify!($type).into()
            }

            fn inline_schema() -> bool {
                true
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }
    };
}

quantity!(HumanDuration, { "type": "string", "examples": ["15s", "500ms"] });
quantity!(DurationRange, { "type": "string", "examples": ["15-30s", "20s"] });
quantity!(ByteSize, { "type": ["string", "integer"], "minimum": 0, "examples": ["64MiB", "4k"] });
quantity!(Count, { "type": ["string", "integer"], "minimum": 0, "examples": ["10k", 500] });

/// Checks that the published schema matches the type. `contract` specifies whether the type is read
/// or written. With `UPDATE_GOLDENFILES=1`, regenerates the file.
pub fn assert_published<T: JsonSchema>(file: &str, contract: Contract) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs").join(file);
    let is_input = contract.is_deserialize();
    let mut settings =
        SchemaSettings::draft2020_12().with_transform(RecursiveTransform(make_strict));
    settings.contract = contract;
    if is_input {
        settings = settings.with_transform(RecursiveTransform(remove_null));
    }
    let derived = settings.into_generator().into_root_schema_for::<T>().to_value();
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        let text = serde_json::to_string_pretty(&derived).expect("it is JSON") + "\n";
        std::fs::write(&path, text).expect("the file is writable");
    }
    let published = std::fs::read_to_string(&path).expect("the file is readable");
    let published: Value = serde_json::from_str(&published).expect("it is JSON");
    assert!(
        published == derived,
        "{file} is not up to date: run this test with UPDATE_GOLDENFILES=1"
    );
}

/// Forbids unknown fields. Removes non-standard formats such as `uint64`, and line breaks in
/// descriptions.
fn make_strict(schema: &mut Schema) {
    schema.remove("format");
    if let Some(Value::String(text)) = schema.get_mut("description") {
        *text = text.replace('\n', " ");
    }
    if schema.get("properties").is_some() {
        schema.insert("additionalProperties".to_owned(), false.into());
    }
}

/// Removes `null` from scalar types, because only sections and lists may be left empty in input
/// files.
fn remove_null(schema: &mut Schema) {
    let Some(kind) = schema.get_mut("type") else { return };
    if let Value::Array(types) = kind
        && !types.iter().any(|name| name == "object" || name == "array")
    {
        types.retain(|name| name != "null");
        if let [only] = &types[..] {
            *kind = only.clone();
        }
    }
}
