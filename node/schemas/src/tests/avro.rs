//! Tests how Avro is printed, compared and encoded.

use super::{check_changes, decoded, parsed};
use crate::{Format, Schema};

#[test]
fn avro_is_printed_as_by_java() {
    let text = r#"{"x": 1e7, "fields": [{"default": "1", "type": {"type": "double"}, "name": "a", "order": "ascending"},
        {"name": "b", "type": ["null", "ns.R", {"type": "fixed", "namespace": "", "name": "F", "size": 1, "aliases": ["ns.G"]}]}],
        "name": "ns.R", "type": "record", "doc": "é"}"#;
    let printed = r#"{"type":"record","name":"R","namespace":"ns","doc":"é","fields":[{"name":"a","type":"double","default":1.0},{"name":"b","type":["null","R",{"type":"fixed","name":"F","namespace":"","size":1,"aliases":["ns.G"]}]}],"x":1.0E7}"#;
    assert_eq!(parsed(Format::Avro, text).printed(), printed);
}

#[test]
fn avro_reads_by_names_aliases_and_defaults() {
    let symbols = |rest| {
        format!(r#"{{"name": "e", "type": {{"type": "enum", "name": "E", "symbols": {rest}}}}}"#)
    };
    check_changes(
        Format::Avro,
        r#"{"type": "record", "name": "R", "fields": [%]}"#,
        &[
            ("", r#"{"name": "a", "type": ["null", "int"]}"#, "at /a: the field is not written"),
            ("", r#"{"name": "a", "type": ["null", "R"], "default": null}"#, ""),
            (
                r#"{"name": "a", "type": "int"}"#,
                r#"{"name": "b", "aliases": ["a"], "type": ["null", "double"]}"#,
                "",
            ),
            (
                r#"{"name": "a", "type": ["null", "long"]}"#,
                r#"{"name": "a", "type": "long"}"#,
                "written as null, and read as long",
            ),
            (&symbols(r#"["A", "B"]"#), &symbols(r#"["A"]"#), "neither the symbol B nor a default"),
            (&symbols(r#"["A", "B"]"#), &symbols(r#"["A"], "default": "A""#), ""),
        ],
    );
}

#[test]
fn a_union_keeps_its_record_and_its_digits() {
    let record = |name| {
        format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"id","type":"int"}}]}}"#)
    };
    let schema = parsed(
        Format::Avro,
        &format!(r#"["float","double","long",{},{}]"#, record("Created"), record("Deleted")),
    );
    for value in ["9007199254740993", "0.1", r#"{"id":1}"#, r#"{"Deleted":{"id":1}}"#] {
        assert_eq!(
            decoded(&schema, &schema.encode(value, None).expect(value)).as_deref(),
            Ok(value)
        );
    }
}

#[test]
fn avro_may_have_comments() {
    let text = "/* a \" */ {\"type\": \"int\", // b\n \"url\": \"\\\"//c/*\"} // é";
    assert_eq!(parsed(Format::Avro, text).printed(), r#"{"type":"int","url":"\"//c/*"}"#);
    assert!(Schema::parse(Format::Avro, "\"int\" /* open", &[]).is_err());
}
