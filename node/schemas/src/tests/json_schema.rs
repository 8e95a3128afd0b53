//! Tests which changes of a JSON Schema are compatible.

use super::check_changes;
use crate::Format;

#[test]
fn json_schema_may_only_be_loosened() {
    let tree = |leaf| {
        format!(
            r##""type": "object", "properties": {{"next": {{"$ref": "#"}}, "leaf": {{"$ref": "#/$defs/l"}}}}, "$defs": {{"l": {leaf}}}"##
        )
    };
    check_changes(
        Format::Json,
        "{%}",
        &[
            (
                r#""type": "integer", "maximum": 5"#,
                r#""type": ["number", "null"], "exclusiveMaximum": 6, "title": "x""#,
                "",
            ),
            (
                r#""type": "number", "maximum": 5"#,
                r#""type": "number", "exclusiveMaximum": 5"#,
                "stricter minimum or maximum",
            ),
            (
                r#""type": "object""#,
                r#""type": "object", "properties": {"a": {"type": "string"}}"#,
                "at /a: the writer's object is open",
            ),
            (
                r#""additionalProperties": false"#,
                r#""additionalProperties": false, "properties": {"a": {"type": "string"}}"#,
                "",
            ),
            (
                r#""additionalProperties": false, "properties": {"a": {}}"#,
                r#""additionalProperties": false"#,
                "at /a:",
            ),
            (
                r#""properties": {"a": {}}"#,
                r#""properties": {"a": {}}, "required": ["a"]"#,
                "has no default",
            ),
            (
                r#""properties": {"a": {}}"#,
                r#""properties": {"a": {"default": 1}}, "required": ["a"]"#,
                "",
            ),
            (r#""enum": ["a", "b"]"#, r#""enum": ["a"]"#, "\"b\" is none of"),
            (r#""type": "string""#, r#""oneOf": [{"type": "null"}, {"type": "string"}]"#, ""),
            (
                r#""anyOf": [{"type": "null"}, {"type": "string"}]"#,
                r#""type": "string""#,
                "written as null",
            ),
            (
                r#""items": [{"type": "string"}], "additionalItems": false"#,
                r#""prefixItems": [{"type": "string"}, {"type": "null"}]"#,
                "",
            ),
            (&tree(r#"{"type": "integer"}"#), &tree(r#"{"type": "number"}"#), ""),
            (
                &tree(r#"{"type": "number"}"#),
                &tree(r#"{"type": "integer"}"#),
                "at /leaf: it is written as number",
            ),
        ],
    );
}

#[test]
fn a_property_cannot_be_forbidden_because_another_of_its_type_is_read() {
    let old = r##""a": {"$ref": "#/$defs/id"}, "b": {"$ref": "#/$defs/id"}"##;
    check_changes(
        Format::Json,
        r#"{"$defs": {"id": {"type": "string"}}, "additionalProperties": false, "properties": {%}}"#,
        &[(old, r#""a": {}"#, "at /b: it may be written, and the reader allows nothing here")],
    );
}

#[test]
fn a_reference_under_not_is_looked_up_in_its_own_schema() {
    let old = r##""not": {"$ref": "#/$defs/one"}, "$defs": {"one": {"const": 1}}"##;
    check_changes(
        Format::Json,
        "{%}",
        &[(old, r#""not": {"const": 2}"#, "forbids more"), (old, r#""not": {"const": 1}"#, "")],
    );
}

#[test]
fn a_definition_under_not_cannot_be_widened_because_a_property_has_it_too() {
    check_changes(
        Format::Json,
        r##"{"properties": {"a": {"$ref": "#/$defs/t"}, "b": {"not": {"$ref": "#/$defs/t"}}}, "$defs": {"t": {"type": "%"}}}"##,
        &[("integer", "number", "at /b: the reader's \"not\" forbids more")],
    );
}
