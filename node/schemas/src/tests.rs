//! Schemas by their texts: what is printed, which changes are compatible, and what is refused.

use crate::wire::{Framed, framed};
use crate::{Format, Import, Level, Schema};

fn parsed(format: Format, text: &str) -> Schema {
    Schema::parse(format, text, &[]).unwrap_or_else(|why| panic!("{text}: {why}"))
}

fn decoded(schema: &Schema, encoded: &[u8]) -> Result<String, String> {
    let bytes = framed(1, encoded);
    schema.decode(&Framed::of(&bytes, None).expect("it has an id")).map_err(|it| it.to_string())
}

/// Each case has the old schema, the new one, and a part of the problem, which is empty if there is none.
fn check_changes(format: Format, frame: &str, cases: &[(&str, &str, &str)]) {
    for (old, new, expected) in cases {
        let [old_schema, new_schema] = [old, new].map(|it| parsed(format, &frame.replace('%', it)));
        let found = Level::default().problems(&new_schema, &old_schema, "old").join("\n");
        assert!(
            found.contains(expected) && found.is_empty() == expected.is_empty(),
            "{old} -> {new}: {found}"
        );
        for same in [&old_schema, &new_schema] {
            assert_eq!(
                Level::default().problems(same, &parsed(format, &same.printed()), "itself"),
                [""; 0],
                "{}",
                same.printed()
            );
        }
    }
}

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
fn protobuf_compares_fields_by_number() {
    check_changes(
        Format::Protobuf,
        "syntax = \"proto3\"; package p; message M { % }",
        &[
            ("int32 a = 1; string b = 2;", "uint64 c = 1; bytes d = 2; M e = 3;", ""),
            (
                "int32 a = 1;",
                "sint32 a = 1;",
                "at /p.M/a: it is written as int32, and read as sint32",
            ),
            ("message N {}", "", "at /p.M.N: the reader lacks"),
            ("map<string, int32> a = 1;", "map<string, int64> b = 1;", ""),
            (
                "map<string, int32> a = 1;",
                "map<string, string> a = 1;",
                "read as map<string, string>",
            ),
            ("int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }", ""),
            (
                "int32 a = 1; int32 b = 2;",
                "oneof o { int32 a = 1; int32 b = 2; }",
                "at /p.M/o: a and b",
            ),
            ("oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", "oneof lacks"),
            ("optional int32 a = 1;", "repeated int32 a = 1;", "written as optional"),
        ],
    );
    check_changes(
        Format::Protobuf,
        "message M { % }",
        &[("", "required int32 a = 1;", "the reader requires")],
    );
}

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
            level.problems(&wide, &narrow, "").len(),
            level.problems(&narrow, &wide, "").len(),
            level.relevant(&[1, 2, 3]).len(),
        );
        assert_eq!(found, (widening, narrowing, versions), "{name}");
    }
}

#[test]
fn protobuf_is_printed_so_that_it_parses_to_the_same() {
    let text = r#"
        syntax = "proto2"; package p; import "confluent/meta.proto"; import public "google/type/money.proto";
        option java_package = "a\"b"; // a remark
        enum E { option allow_alias = true; A = 0; B = 0 [deprecated = true]; reserved 5 to max; }
        message M {
          map<string, E> by_name = 1 [(confluent.field_meta) = { doc: "é" params: [{key: "b" value: "2"}, {key: "a" value: "1"}] }];
          message N { optional bytes b = 1 [default = "\001", json_name = "bee"]; extensions 10 to 20; }
          oneof o { google.type.Money money = 2; N n = 3; }
          repeated group G = 4 { required double d = 1 [default = -inf]; }
          reserved 7, 9 to 11; reserved "old";
          extend N { optional int32 more = 10; }
        }
        service S { rpc Call(stream M) returns (M.N) { option deprecated = true; } }"#;
    let printed = parsed(Format::Protobuf, text).printed();
    for part in [
        "map<string, E> by_name",
        "{ key: \"a\" value: \"1\" } params: { key: \"b\"",
        "repeated group G = 4 {",
        "default = \"\\001\", json_name",
        "reserved 9 to 11;",
    ] {
        assert!(printed.contains(part) && !printed.contains("remark"), "{part}: {printed}");
    }
    assert_eq!(parsed(Format::Protobuf, &printed).printed(), printed);
}

#[test]
fn the_indexes_of_a_message_count_no_entries_of_maps() {
    let schema = parsed(
        Format::Protobuf,
        "syntax = \"proto3\"; message A {} message B { map<int32, int32> m = 1; message C { int32 c = 1; } }",
    );
    let encoded = schema.encode(r#"{"c": 5}"#, Some("B.C")).expect("it fits");
    assert_eq!(
        (&encoded[..], decoded(&schema, &encoded)),
        (&[4, 2, 0, 8, 5][..], Ok(r#"{"c":5}"#.to_owned()))
    );
    assert_eq!(schema.encode("{}", None), Ok(vec![0]));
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
        assert_eq!(Schema::needs(format, text), Ok(vec![name.to_owned()]));
        assert!(Schema::parse(format, text, &[]).err().is_some_and(|it| it.reason.contains(name)));
        let schema = Schema::parse(
            format,
            text,
            &[Import { name: name.to_owned(), text: imported.to_owned() }],
        )
        .expect("it is whole");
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
            assert!(decoded(&schema, &generated).is_ok_and(|it| schema.encode(&it, None).is_ok()));
        }
    }
}

#[test]
fn what_is_too_deep_or_too_long_is_refused_with_its_limit() {
    let chain = (0..5_000).map(|it| {
        format!(
            r#"{{"type":"record","name":"R{it}","fields":[{{"name":"f","type":"R{}"}}]}}"#,
            (it + 1) % 5_000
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
                .is_some_and(|it| it.reason.contains("the limit"))
        );
    }
    let list = parsed(
        Format::Avro,
        r#"{"type": "record", "name": "L", "fields": [{"name": "next", "type": ["null", "L"]}]}"#,
    );
    let nulls = parsed(Format::Avro, r#"{"type": "array", "items": "null"}"#);
    let circle = parsed(Format::Json, r##"{"$ref": "#"}"##);
    let results = [
        decoded(&list, &[2; 100_000]),
        decoded(&nulls, &[0xfe, 0xff, 0xff, 0xff, 0x7f]),
        circle.encode("1", None).map(|_| String::new()).map_err(|it| it.reason),
    ];
    assert!(
        results.iter().all(|it| it.as_ref().is_err_and(|why| why.contains("the limit"))),
        "{results:?}"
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
    let printed = Schema::parse(Format::Avro, text, &[]).map(|it| it.printed());
    assert_eq!(printed.as_deref(), Ok(r#"{"type":"int","url":"\"//c/*"}"#));
    assert!(Schema::parse(Format::Avro, "\"int\" /* open", &[]).is_err());
}

#[test]
fn a_rewritten_payload_keeps_its_branches_and_loses_unknown_fields() {
    let rewritten = |format, text: &str, payload: &[u8]| {
        let (schema, bytes) = (
            Schema::parse(format, text, &[]).expect("it is valid"),
            crate::wire::framed(1, payload),
        );
        let replace =
            |path: &[&str], _: crate::Leaf<'_>| (path == ["a"]).then(|| "\"y\"".to_owned());
        let framed = Framed::of(&bytes, None).expect("an id");
        let json = schema.editable(&framed).and_then(|json| crate::replace_leaves(&json, &replace));
        let edited = json.and_then(|json| schema.edited(&framed, &json)).expect("it fits");
        let record = schema.rewrite(&bytes, &framed, &replace).expect("it fits");
        assert_eq!(record, crate::wire::framed(1, &edited));
        edited
    };
    let avro = r#"{"type": "record", "name": "R", "fields": [{"name": "a", "type": ["null", "string"]}, {"name": "b", "type": ["int", "long"]}]}"#;
    assert_eq!(rewritten(Format::Avro, avro, b"\x02\x02x\x02\x0a"), b"\x02\x02y\x02\x0a");
    assert_eq!(
        rewritten(
            Format::Protobuf,
            "syntax = 'proto3'; message M { int32 b = 1; }",
            b"\x00\x08\x05\x12\x01x"
        ),
        b"\x00\x08\x05"
    );
}

#[test]
fn an_index_of_javascript_does_not_count_the_entry_of_a_map() {
    // `message M { map<bool, bool> m = 1; message N { int32 n = 1; } }` as protoc's descriptor, with the entry first.
    let text = "syntax = 'proto3'; message M { repeated MEntry m = 1; message MEntry { option map_entry = true; bool key = 1; bool value = 2; } message N { int32 n = 1; } }";
    let descriptor = Schema::parse(Format::Protobuf, text, &[]).expect("it is valid");
    for indexes in [[4, 0, 0], [4, 0, 2]] {
        assert_eq!(
            decoded(&descriptor, &[&indexes[..], &[8, 7]].concat()).as_deref(),
            Ok(r#"{"n":7}"#)
        );
    }
}

#[test]
fn protobuf_that_the_libraries_cannot_take_is_refused() {
    let options = "import 'google/protobuf/descriptor.proto'; message O { optional O a = 1; optional int32 v = 2; } extend google.protobuf.FileOptions { optional O o = 5000; }";
    for (text, why) in [
        ("CgF4YghlZGl0aW9ucw==".to_owned(), "editions"),
        // A message with the name `M {}`.
        ("IgYKBE0ge30=".to_owned(), "is no name"),
        (format!("{options} option (o){}.v = 1;", ".a".repeat(1_000)), "16 parts"),
        (format!("package {}a;", "a.".repeat(1_000)), "512 bytes"),
        (
            "message M { message E { option map_entry = true; } repeated E e = 1; }".to_owned(),
            "entry of a map",
        ),
        (
            "package google.protobuf; message FileOptions { optional int32 a = 1; } option a = 1;"
                .to_owned(),
            "descriptor.proto",
        ),
    ] {
        let problem = Schema::parse(Format::Protobuf, &text, &[]).err().map(|it| it.to_string());
        assert!(problem.as_ref().is_some_and(|it| it.contains(why)), "{text:.60}: {problem:?}");
    }
}
