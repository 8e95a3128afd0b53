//! Tests that an edit changes its leaves within their schema, and no other byte.

use super::parsed;
use crate::wire::{Framed, SchemaId};
use crate::{Change, Changes, Edited, Format, Role, Scalar};

/// Each value in the field `a` is to become `yy`.
fn edited(format: Format, schema: &str, payload: &[u8]) -> Edited {
    let schema = parsed(format, schema);
    let framed = Framed { id: SchemaId::Number(1), of_header: None, payload };
    let mut changes = Changes::new();
    let listed = schema.edit(&framed, &changes).expect("it can be read");
    for (position, leaf) in listed.leaves.iter().enumerate() {
        if leaf.role != Role::Name && leaf.path.contains(&"a".to_owned()) {
            let preferred = vec![Scalar::Text("yy".to_owned())];
            changes.insert(position, Change { preferred, seed: Some(1) });
        }
    }
    schema.edit(&framed, &changes).expect("it can be edited")
}

#[test]
fn avro_keeps_branches_blocks_and_an_invalid_uuid() {
    let check = |of_a: &str, old: &[u8], new: &[u8]| {
        let schema = r#"{"type": "record", "name": "R", "fields": [{"name": "a", "type": %},
            {"name": "b", "type": ["int", "long"]}, {"name": "c", "type": {"type": "string", "logicalType": "uuid"}}]}"#;
        let result =
            edited(Format::Avro, &schema.replace('%', of_a), &[old, b"\x02\x0a\0"].concat());
        assert_eq!(result.payload, [new, b"\x02\x0a\0"].concat(), "{of_a}");
    };
    check(r#"["null", "string"]"#, b"\x02\x02x", b"\x02\x04yy");
    check(
        r#"{"type": "map", "values": "bytes"}"#,
        b"\x01\x08\x02k\x02x\0",
        b"\x01\x0a\x02k\x04yy\0",
    );
    check(r#"{"type": "enum", "name": "E", "symbols": ["A", "B"]}"#, b"\0", b"\x02");
    check(r#"{"type": "fixed", "name": "F", "size": 2}"#, b"\xff\0", b"yy");
}

#[test]
fn protobuf_keeps_its_order_and_a_foreign_any_and_loses_unknown_fields() {
    let check = |fields: &str, old: &[u8], new: &[u8]| {
        let schema = format!(
            "syntax = 'proto3'; import 'google/protobuf/any.proto'; message M {{ {fields} }} enum E {{ A = 0; B = 1; }}"
        );
        let result = edited(Format::Protobuf, &schema, old);
        assert_eq!(result.payload, new, "{fields}");
        result.dropped.len()
    };
    assert_eq!(
        check("string a = 1; int32 b = 2;", b"\0\x10\0\x0a\x01x\x18\x01", b"\0\x10\0\x0a\x02yy"),
        1
    );
    check("E a = 1;", b"\0", b"\0\x08\x01");
    check("repeated E a = 1;", b"\0\x0a\x02\0\x01", b"\0\x0a\x02\x01\0");
    check(
        "map<string, string> m = 1;",
        b"\0\x0a\x06\x0a\x01a\x12\x01x",
        b"\0\x0a\x07\x0a\x01a\x12\x02yy",
    );
    let any = "string a = 1; google.protobuf.Any b = 2;";
    check(
        any,
        b"\0\x12\x09\x0a\x02/F\x12\x03\x0a\x01x",
        b"\0\x12\x09\x0a\x02/F\x12\x03\x0a\x01x\x0a\x02yy",
    );
    check(
        any,
        b"\0\x12\x09\x0a\x02/M\x12\x03\x0a\x01x",
        b"\0\x12\x0a\x0a\x02/M\x12\x04\x0a\x02yy\x0a\x02yy",
    );
}

#[test]
fn valid_json_stays_valid_and_invalid_json_is_still_changed() {
    let either = r#"{"oneOf": [{"properties": {"k": {"const": "p"}}}, {"required": ["z"]}]}"#;
    for (of_a, old, new) in [
        ("{}", r#""x", "b": "\u0041", "a" : 1.0"#, r#""yy", "b": "\u0041", "a" : "yy""#),
        (r#"{"enum": ["x", "z"]}"#, r#""x""#, r#""z""#),
        (r#"{"pattern": "^[xz]$"}"#, r#""x""#, r#""z""#),
        (r#"{"type": "integer", "minimum": 4, "maximum": 5}"#, "4", "5"),
        (r#"{"const": "x"}"#, r#""x""#, r#""x""#),
        ("false", r#""x""#, r#""yy""#),
        (either, r#"{"k": "p", "v": "x"}"#, r#"{"k": "p", "v": "yy"}"#),
        (
            r#"{"uniqueItems": true, "items": {"enum": ["x", "z", "yy"]}}"#,
            r#"["x", "z"]"#,
            r#"["yy", "x"]"#,
        ),
    ] {
        let schema = format!(r#"{{"properties": {{"a": {of_a}}}}}"#);
        let [old, new] = [old, new].map(|value| format!(r#" {{ "a": {value} }}"#));
        let result = edited(Format::Json, &schema, old.as_bytes());
        assert_eq!(String::from_utf8_lossy(&result.payload), new, "{of_a}");
    }
}
