//! Tests JSON Schema.

mod changes;
mod values;

use crate::{Format, Schema};

fn schema(json: &serde_json::Value) -> Schema {
    super::parsed(Format::Json, &json.to_string())
}
