//! Tests which values a JSON Schema takes, and which it generates.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::schema;

const DRAFT_4: &str = "http://json-schema.org/draft-04/schema#";
const DRAFT_7: &str = "http://json-schema.org/draft-07/schema#";

#[test]
fn values_are_checked_by_the_draft_of_their_schema() {
    let short = |draft: &str| json!({"$schema": draft, "definitions": {"t": {"type": "string"}}, "$ref": "#/definitions/t", "maxLength": 1});
    let list = json!({"$id": "list", "items": {"$dynamicRef": "#item"}, "$defs": {"any": {"$dynamicAnchor": "item"}}});
    for (text, valid, invalid) in [
        (json!({"pattern": r"^\S+$"}), r#""bc""#, r#""b c""#),
        (
            json!({"patternProperties": {"^(?!x-).+$": {}}, "additionalProperties": false}),
            r#"{"a": 1}"#,
            r#"{"x-a": 1}"#,
        ),
        (short(DRAFT_7), r#""long""#, "1"),
        (short("https://example.com/own-dialect"), r#""l""#, r#""long""#),
        (
            json!({"allOf": [{"properties": {"a": {}}}], "unevaluatedProperties": false}),
            r#"{"a": 1}"#,
            r#"{"typo": 1}"#,
        ),
        (json!({"exclusiveMinimum": 1_u64 << 53}), "9007199254740993", "9007199254740992"),
        (json!({"$ref": DRAFT_7}), r#"{"type": "null"}"#, r#"{"type": 1}"#),
        (
            json!({"$ref": "list", "$defs": {"list": list, "own": {"$dynamicAnchor": "item", "type": "null"}}}),
            "[null]",
            "[1]",
        ),
        (json!({"pattern": r"^[\w-\.]+@[.-\d]{2,4}$"}), r#""a-b@1-.""#, r#""a,b@11""#),
        (json!({"pattern": r"^{\p{L}+}\Q.*\E\Z"}), r#""{a}.*""#, r#""{a}""#),
        // These break their meta-schemas, but what they mean is clear.
        (json!({"minimum": 1, "exclusiveMinimum": true, "description": null}), "2", "1"),
        (json!({"$schema": DRAFT_4, "exclusiveMaximum": 2, "required": []}), "1", "2"),
        (json!({"items": [{"type": "null"}], "additionalItems": false}), "[null]", "[null, 1]"),
        (json!({"type": "string", "format": "email", "$id": "a b"}), r#""no address""#, "1"),
    ] {
        let schema = schema(&text);
        assert_eq!(schema.encode(valid, None).err(), None, "{text}");
        assert!(schema.encode(invalid, None).is_err(), "{text}");
    }
}

#[test]
fn what_has_no_effect_or_cannot_be_compiled_is_said() {
    let ignored = schema(&json!({"$schema": DRAFT_7, "items": {"unevaluatedProperties": false}}));
    assert!(ignored.warnings().concat().starts_with("/items/unevaluatedProperties has no effect"));
    let broken = schema(&json!({"pattern": "(a"}));
    assert!(broken.warnings().concat().contains("(a") && broken.encode("\"a\"", None).is_err());
}

#[test]
fn only_a_schema_that_names_strings_takes_a_line_without_quotes() {
    let written = |text: Value, line| schema(&text).encode_input(line, None).ok();
    for line in [r#"{"id": "x"}"#, r#"{"id": "#, "word"] {
        assert_eq!(written(json!({"properties": {"id": {"type": "integer"}}}), line), None);
    }
    assert_eq!(written(json!({"type": ["string", "integer"], "minimum": 9}), "7"), None);
    assert_eq!(written(json!({"type": "string", "minLength": 3}), "\"a\""), None);
    assert_eq!(written(json!({"type": "string"}), "7"), Some(b"\"7\"".to_vec()));
}

fn generated(text: &Value) -> BTreeSet<String> {
    let (schema, mut random) = (schema(text), fastrand::Rng::with_seed(1));
    let next = |_| {
        let bytes =
            schema.generate(&mut random, None).unwrap_or_else(|why| panic!("{text}: {why}"));
        let json = String::from_utf8(bytes).expect("text");
        assert_eq!(schema.encode(&json, None).err(), None);
        json
    };
    (0..20).map(next).collect()
}

#[test]
fn generated_values_follow_patterns_bounds_and_conditions_and_differ() {
    let branch = |kind: u8| json!({"if": {"properties": {"k": {"const": kind}}}, "then": {"required": [format!("f{kind}")]}});
    let pair = json!({"required": ["l", "r"], "properties": {"l": {"$ref": "#"}, "r": {"$ref": "#"}}, "type": "object"});
    for text in [
        json!({"type": "string", "pattern": "^[0-9a-f]{32}$"}),
        json!({"type": "string", "pattern": r"^(?=.*\d)(?!0)\w+$", "minLength": 40, "maxLength": 41}),
        json!({"type": "string", "pattern": r"^([a-z]{3})-\1$"}),
        json!({"type": "string", "format": "date-time", "pattern": r":\d\dZ$"}),
        json!({"type": "integer", "exclusiveMinimum": 1_u64 << 60, "multipleOf": 7}),
        json!({"type": "number", "exclusiveMinimum": -1e-6, "exclusiveMaximum": 0}),
        json!({"type": "object", "additionalProperties": {"type": "string"}, "minProperties": 1}),
        json!({"type": "object", "patternProperties": {"^x-[a-z]+$": {}}, "additionalProperties": false, "minProperties": 5}),
        json!({"type": "array", "items": {"enum": [1, 2, 3, 4, 5]}, "uniqueItems": true, "minItems": 5}),
        json!({"required": ["k"], "properties": {"k": {"enum": [1, 2, 3]}}, "allOf": ([1, 2, 3].map(branch))}),
        json!({"type": "string", "format": "email", "pattern": r"@example\.org$"}),
        json!({"patternProperties": {r"^[\w-/]+$": {"type": "null"}}, "additionalProperties": false, "minProperties": 1}),
        json!({"anyOf": [pair, pair, {"type": "integer"}]}),
    ] {
        assert!(generated(&text).len() > 10, "{text}");
    }
    for address in generated(&json!({"type": "string", "format": "ipv4"})) {
        assert!(address.trim_matches('"').parse::<std::net::Ipv4Addr>().is_ok(), "{address}");
    }
}

#[test]
fn a_schema_without_values_generates_an_error() {
    let endless =
        schema(&json!({"type": "object", "required": ["a"], "properties": {"a": {"$ref": "#"}}}));
    let problem =
        endless.generate(&mut fastrand::Rng::with_seed(1), None).expect_err("it has none");
    assert!(problem.reason.contains("contains itself"), "{problem}");
}
