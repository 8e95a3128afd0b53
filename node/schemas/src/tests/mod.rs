//! Tests schemas by their texts: what is printed, which changes are compatible, and what is refused.
//! This file has the tests that concern all formats.

mod avro;
mod edit;
mod json_schema;
mod protobuf;

use crate::wire::{Framed, framed};
use crate::{Format, Import, Level, Policy, Schema};

fn parsed(format: Format, text: &str) -> Schema {
    Schema::parse(format, text, &[]).unwrap_or_else(|why| panic!("{text}: {why}"))
}

fn decoded(schema: &Schema, encoded: &[u8]) -> Result<String, String> {
    let bytes = framed(1, encoded);
    schema
        .decode(&Framed::of(&bytes, None).expect("it has an id"))
        .map_err(|problem| problem.to_string())
}

fn problems(level: Level, new: &Schema, old: &Schema) -> Vec<String> {
    level.problems(Policy::Strict, new, old, "old").expect("there is a verdict")
}

/// Each case has the old schema, the new one, and a part of the problem, which is empty if there is
/// none. A schema takes the place of `%` in `frame`.
fn check_changes(format: Format, frame: &str, cases: &[(&str, &str, &str)]) {
    for (old, new, expected) in cases {
        let [old_schema, new_schema] =
            [old, new].map(|part| parsed(format, &frame.replace('%', part)));
        let found = problems(Level::default(), &new_schema, &old_schema).join("\n");
        assert!(
            found.contains(expected) && found.is_empty() == expected.is_empty(),
            "{old} -> {new}: {found}"
        );
        for same in [&old_schema, &new_schema] {
            assert_eq!(
                problems(Level::default(), same, &parsed(format, &same.printed())),
                [""; 0],
                "{}",
                same.printed()
            );
        }
    }
}

#[test]
fn a_level_has_its_directions_and_its_versions() {
    let (narrow, wide) = (parsed(Format::Avro, "\"int\""), parsed(Format::Avro, "\"long\""));
    for (name, widening, narrowing, versions) in [
        ("NONE", 0, 0, 0),
        ("backward", 0, 1, 1),
        ("FORWARD", 1, 0, 1),
        ("FULL_TRANSITIVE", 1, 1, 3),
    ] {
        let level: Level = name.parse().expect("a level");
        let found = (
            problems(level, &wide, &narrow).len(),
            problems(level, &narrow, &wide).len(),
            level.relevant(&[1, 2, 3]).len(),
        );
        assert_eq!(found, (widening, narrowing, versions), "{name}");
    }
}

#[test]
fn imports_are_named_and_used_in_each_format() {
    let cases = [
        (
            Format::Avro,
            r#"{"type": "record", "name": "a.R", "fields": [{"name": "i", "type": "I"}]}"#,
            "a.I",
            r#"{"type": "record", "name": "a.I", "fields": [{"name": "n", "type": "int"}]}"#,
        ),
        (
            Format::Protobuf,
            r#"syntax = "proto3"; import "i.proto"; import "google/protobuf/any.proto"; message R { I i = 1; }"#,
            "i.proto",
            r#"syntax = "proto3"; message I { int32 n = 1; }"#,
        ),
        (
            Format::Json,
            r#"{"properties": {"i": {"$ref": "i.json#/components/I"}}}"#,
            "i.json",
            r##"{"components": {"I": {"properties": {"n": {"$ref": "#/components/N"}}}, "N": {"type": "integer"}}}"##,
        ),
    ];
    for (format, text, name, imported) in cases {
        assert_eq!(
            Schema::interface(format, text).expect("it is valid").needs,
            [crate::Need::named(name.to_owned())]
        );
        assert!(
            Schema::parse(format, text, &[])
                .err()
                .is_some_and(|problem| problem.reason.contains(name))
        );
        let schema =
            Schema::parse(format, text, &[Import::new(name, imported)]).expect("it is whole");
        let value = r#"{"i":{"n":7}}"#;
        assert_eq!(
            decoded(&schema, &schema.encode(value, None).expect("it fits")).as_deref(),
            Ok(value)
        );
        let refusal =
            schema.encode(r#"{"i":{"n":[]}}"#, None).expect_err("it is no number").to_string();
        assert!(refusal.contains("n: "), "{refusal}");
        for seed in 0..50 {
            let generated =
                schema.generate(&mut fastrand::Rng::with_seed(seed), None).expect("it has values");
            let json = decoded(&schema, &generated).expect("it is valid");
            assert!(schema.encode(&json, None).is_ok(), "{json}");
        }
    }
}

#[test]
fn what_is_too_deep_or_too_long_is_refused_with_its_limit() {
    let chain = (0..5_000).map(|index| {
        format!(
            r#"{{"type":"record","name":"R{index}","fields":[{{"name":"f","type":"R{}"}}]}}"#,
            (index + 1) % 5_000
        )
    });
    let texts = [
        (Format::Avro, "[".repeat(100_000) + &"]".repeat(100_000)),
        (Format::Avro, format!("[{}]", Vec::from_iter(chain).join(","))),
        (Format::Protobuf, format!("option (a) = {};", "{a".repeat(100_000))),
    ];
    for (format, text) in texts {
        assert!(
            Schema::parse(format, &text, &[])
                .err()
                .is_some_and(|problem| problem.reason.contains("the limit"))
        );
    }
    let list = parsed(
        Format::Avro,
        r#"{"type": "record", "name": "L", "fields": [{"name": "next", "type": ["null", "L"]}]}"#,
    );
    let nulls = parsed(Format::Avro, r#"{"type": "array", "items": "null"}"#);
    let results = [decoded(&list, &[2; 100_000]), decoded(&nulls, &[0xfe, 0xff, 0xff, 0xff, 0x7f])];
    for result in results {
        assert!(result.as_ref().is_err_and(|why| why.contains("the limit")), "{result:?}");
    }
}
