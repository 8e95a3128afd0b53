//! Says which keywords hold further schemas, and checks that each keyword has the right kind of value.
//!
//! Unknown keywords are allowed, as the specification demands.

use super::address::escape_step;
use super::keywords::types;
use crate::json::{Json, Member};

const TYPES: [&str; 7] = ["string", "number", "integer", "boolean", "object", "array", "null"];

/// The keywords whose value is a schema, or a list of schemas.
#[rustfmt::skip]
const WITH_SCHEMAS: &[&str] = &[
    "additionalItems", "additionalProperties", "allOf", "anyOf", "contains", "else", "if", "items",
    "not", "oneOf", "prefixItems", "propertyNames", "then", "unevaluatedItems",
    "unevaluatedProperties",
];
/// The keywords whose value is an object with a schema for each name.
#[rustfmt::skip]
const WITH_NAMED_SCHEMAS: &[&str] = &[
    "$defs", "definitions", "dependencies", "dependentSchemas", "patternProperties", "properties",
];

/// A schema that is directly within another one.
pub(super) struct Subschema<'a> {
    /// The JSON Pointer from the outer schema to it, such as `/properties/id`.
    pub pointer: String,
    pub schema: &'a Json,
}

pub(super) fn subschemas(outer: &Json) -> Vec<Subschema<'_>> {
    let mut found = Vec::new();
    for Member { name: keyword, value } in outer.members() {
        if WITH_SCHEMAS.contains(&keyword.as_str()) {
            let Json::Array(schemas) = value else {
                found.push(Subschema { pointer: format!("/{keyword}"), schema: value });
                continue;
            };
            for (index, schema) in schemas.iter().enumerate() {
                found.push(Subschema { pointer: format!("/{keyword}/{index}"), schema });
            }
        } else if WITH_NAMED_SCHEMAS.contains(&keyword.as_str()) {
            for Member { name, value: schema } in value.members() {
                // A dependency may also be a list of property names.
                if keyword == "dependencies" && matches!(schema, Json::Array(_)) {
                    continue;
                }
                let pointer = format!("/{keyword}/{}", escape_step(name));
                found.push(Subschema { pointer, schema });
            }
        }
    }
    found
}

/// Checks the keywords of one schema, but not those of its subschemas.
pub(super) fn check_keywords(schema: &Json) -> Result<(), String> {
    if !matches!(schema, Json::Object(_) | Json::Bool(_)) {
        return Err(format!("{} is no schema: that is an object or a boolean", schema.brief()));
    }
    for name in types(schema).unwrap_or_default() {
        if !TYPES.contains(&name) {
            return Err(format!("'{name}' is no type; there are {}", TYPES.join(", ")));
        }
    }
    for Member { name: keyword, value } in schema.members() {
        if let Some(expected) = Expected::of(keyword)
            && !expected.allows(value)
        {
            return Err(format!("\"{keyword}\" is {}, and not {}", value.brief(), expected.name()));
        }
    }
    Ok(())
}

/// The kind of value that a keyword must have.
#[derive(Clone, Copy)]
enum Expected {
    Names,
    List,
    Text,
    Number,
    PositiveNumber,
    Object,
}

impl Expected {
    fn of(keyword: &str) -> Option<Expected> {
        Some(match keyword {
            "type" => Expected::Names,
            "required" | "enum" | "allOf" | "anyOf" | "oneOf" | "prefixItems" => Expected::List,
            "pattern" | "$ref" => Expected::Text,
            "minimum" | "maximum" | "minLength" | "maxLength" | "minItems" | "maxItems"
            | "minProperties" | "maxProperties" => Expected::Number,
            "multipleOf" => Expected::PositiveNumber,
            _ if WITH_NAMED_SCHEMAS.contains(&keyword) => Expected::Object,
            _ => return None,
        })
    }

    fn allows(self, value: &Json) -> bool {
        match self {
            Expected::Names => matches!(value, Json::Text(_) | Json::Array(_)),
            Expected::List => matches!(value, Json::Array(_)),
            Expected::Text => matches!(value, Json::Text(_)),
            Expected::Number => matches!(value, Json::Number(_)),
            Expected::PositiveNumber => value.as_number::<f64>().is_some_and(|number| number > 0.0),
            Expected::Object => matches!(value, Json::Object(_)),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Expected::Names => "a name or a list of names",
            Expected::List => "a list",
            Expected::Text => "a string",
            Expected::Number => "a number",
            Expected::PositiveNumber => "a number above 0",
            Expected::Object => "an object",
        }
    }
}
