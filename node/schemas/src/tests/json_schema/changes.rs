//! Tests which changes of a JSON Schema are compatible.

use serde_json::{Value, json};

use super::schema;
use crate::tests::check_changes;
use crate::{Format, Level, Policy};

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

fn problem(policy: Policy, old: &Value, new: &Value) -> String {
    let problems = Level::default().problems(policy, &schema(new), &schema(old), "old");
    problems.expect("there is a verdict").concat()
}

fn closed(properties: Value) -> Value {
    json!({"type": "object", "additionalProperties": false, "properties": properties})
}

#[test]
fn conditions_are_compared_by_what_they_mean() {
    let behind_then = |kind| {
        format!(
            r##""$defs": {{"d": {{"type": "{kind}"}}}}, "if": {{"required": ["a"]}}, "then": {{"properties": {{"a": {{"$ref": "#/$defs/d"}}}}}}"##
        )
    };
    let needs_b = |condition, words| {
        format!(
            r#""if": {{"required": [{condition}]}}, "then": {{"description": "{words}", "required": ["b"]}}"#
        )
    };
    let kinds = |all| {
        format!(
            r#""type": "object", "required": ["k"], "properties": {{"k": {{"enum": [{all}]}}}}"#
        )
    };
    let of_kind_2 = r#", "if": {"properties": {"k": {"const": 2}}}, "then": {"required": ["x"]}"#;
    check_changes(
        Format::Json,
        "{%}",
        &[
            (&behind_then("string"), &behind_then("integer"), "at /a: it is written as string"),
            (&behind_then("integer"), &behind_then("number"), ""),
            (&needs_b(r#""a""#, "old"), &needs_b(r#""a""#, "new"), ""),
            (&needs_b(r#""a""#, ""), &needs_b(r#""a", "c""#, ""), ""),
            (
                &needs_b(r#""a", "c""#, ""),
                &needs_b(r#""a""#, ""),
                "sends more values to its \"then\"",
            ),
            (&kinds("1"), &(kinds("1, 2") + of_kind_2), ""),
            (&kinds("1, 2"), &(kinds("1, 2") + of_kind_2), "at /x: only the reader requires"),
            (r#""contains": {"type": "integer"}"#, r#""contains": {"type": "number"}"#, ""),
            (r#""contains": {}"#, r#""contains": {}, "minContains": 2"#, "stricter minContains"),
            (r#""type": "object""#, r#""unevaluatedProperties": false"#, "allows nothing"),
            (r#""maximum": 9007199254740993"#, r#""maximum": 9007199254740992"#, "stricter"),
        ],
    );
}

#[test]
fn a_long_chain_of_references_is_no_depth() {
    let ring = |last: &str| {
        let mut whole = json!({"$ref": "#/$defs/0", "$defs": {}});
        for index in 0..1_000 {
            let next = json!({"$ref": format!("#/$defs/{}", (index + 1) % 1_000)});
            let kind = if index == 999 { last } else { "string" };
            whole["$defs"][index.to_string()] = closed(json!({"next": next, "v": {"type": kind}}));
        }
        whole
    };
    assert_eq!(problem(Policy::Strict, &ring("integer"), &ring("number")), "");
    assert!(
        problem(Policy::Strict, &ring("number"), &ring("integer"))
            .ends_with("/next/v: it is written as number, and read as integer")
    );
}

#[test]
fn what_was_assumed_in_a_circle_fails_with_that_circle() {
    // `b` seems to fit while `a` is being compared, and the failure of `a` is then forgiven by the anyOf.
    check_changes(
        Format::Json,
        r##"{"properties": {"p": {"anyOf": [{"$ref": "#/$defs/a"}, {}]}, "q": {"$ref": "#/$defs/b"}}, "$defs": {
            "a": {"properties": {"b": {"$ref": "#/$defs/b"}, "z": {"type": "%"}}},
            "b": {"properties": {"a": {"$ref": "#/$defs/a"}}}}}"##,
        &[("number", "integer", "at /q/a/z")],
    );
}

#[test]
fn a_lenient_reader_may_add_and_drop_properties_but_not_change_them() {
    let [text, number] = ["string", "number"].map(|name| json!({"type": name}));
    let open = |properties: Value| json!({"type": "object", "properties": properties});
    let either = |first: Value| json!({"oneOf": [open(first), open(json!({"other": text}))]});
    let (one, two, changed) =
        (json!({"a": text}), json!({"a": text, "b": text}), json!({"a": number}));
    for (old, new, is_allowed) in [
        (open(one.clone()), open(two.clone()), true),
        (open(one.clone()), closed(one.clone()), true),
        (closed(two.clone()), closed(one.clone()), true),
        (either(one.clone()), either(two.clone()), true),
        (either(one.clone()), either(changed.clone()), false),
        (open(one.clone()), open(changed), false),
        (open(one), json!({"properties": two, "required": ["b"]}), false),
    ] {
        assert_ne!(problem(Policy::Strict, &old, &new), "", "{old} -> {new}");
        assert_eq!(problem(Policy::Lenient, &old, &new).is_empty(), is_allowed, "{old} -> {new}");
    }
}

#[test]
fn what_cannot_be_compared_is_not_called_incompatible() {
    let (old, new) = (schema(&json!({"const": "a"})), schema(&json!({"pattern": "("})));
    assert!(Level::default().problems(Policy::Strict, &new, &old, "old").is_err());
}

#[test]
fn other_spellings_of_the_same_values_are_compatible() {
    let either =
        |keyword, other| format!(r#""{keyword}": [{{"type": "integer"}}, {{"type": "{other}"}}]"#);
    check_changes(
        Format::Json,
        "{%}",
        &[
            (r#""type": "integer", "exclusiveMinimum": 0"#, r#""minimum": 1, "multipleOf": 1"#, ""),
            (r#""type": "number", "exclusiveMinimum": 0"#, r#""minimum": 1"#, "stricter"),
            (r#""anyOf": [{"not": {}}, {"type": "string"}]"#, r#""type": "string""#, ""),
            (&either("anyOf", "null"), &either("oneOf", "null"), ""),
            (&either("anyOf", "number"), &either("oneOf", "number"), "fit two alternatives"),
        ],
    );
}

#[test]
fn a_new_alternative_or_pattern_must_not_overlap_an_old_one() {
    let one_of = |types: &[&str]| {
        format!(r#""oneOf": {}"#, Value::from_iter(types.iter().map(|name| json!({"type": name}))))
    };
    let patterns = |more: &str| {
        format!(
            r#""additionalProperties": false, "patternProperties": {{"^a": {{"type": "string"}}{more}}}"#
        )
    };
    let old = one_of(&["integer", "string"]);
    check_changes(
        Format::Json,
        "{%}",
        &[
            (&old, &one_of(&["integer", "string", "null"]), ""),
            (&old, &one_of(&["integer", "string", "number"]), "fit two alternatives"),
            (&patterns(""), &patterns(r#", "^b": {"type": "integer"}"#), ""),
            (&patterns(""), &patterns(r#", "^ab": {"type": "integer"}"#), "^ab"),
        ],
    );
}
