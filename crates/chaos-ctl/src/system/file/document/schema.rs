//! Derives the published system file schema from the types.

use std::collections::BTreeMap;

use raft_console::schema::assert_published;
use schemars::JsonSchema;
use schemars::generate::Contract;

use super::{Builtin, Document, Templates};

#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only its schema is used")]
pub(super) enum Scalar {
    Text(String),
    Number(f64),
    Boolean(bool),
}

#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only its schema is used")]
pub(super) enum Client {
    Script(String),
    Builtin { builtin: Builtin },
    Templates(Templates),
}

#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only its schema is used")]
pub(super) enum Ports {
    Names(#[schemars(length(min = 1, max = 6))] Vec<String>),
    Formulas(BTreeMap<String, Scalar>),
}

#[test]
fn the_published_schema_is_that_of_the_types() {
    assert_published::<Document>("system.schema.json", Contract::Deserialize);
}
