//! Tests how Protobuf is printed, compared and indexed, and which files are refused.

use super::{check_changes, decoded, parsed};
use crate::wire::{Framed, framed};
use crate::{Format, Schema};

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
            (
                "oneof o { int32 a = 1; } oneof p { int32 b = 2; }",
                "oneof o { int32 a = 1; int32 b = 2; }",
                "written in two oneofs",
            ),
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
        ("/* new */ edition = '2023';".to_owned(), "editions"),
        ("message M {\nedition }".to_owned(), "line 2"),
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
        let problem = Schema::parse(Format::Protobuf, &text, &[]).err().expect(why);
        assert!(problem.to_string().contains(why), "{text:.60}: {problem}");
    }
}

fn proto3(text: &str) -> Schema {
    parsed(Format::Protobuf, &format!("syntax = 'proto3'; {text}"))
}

fn is_valid(schema: &Schema, encoded: &[u8]) -> bool {
    schema.validate(&Framed::of(&framed(1, encoded), None).expect("it has an id")).is_ok()
}

/// The bytes of the first message are valid, are shown as this JSON, and come back from it.
fn check_record(schema: &Schema, bytes: &[u8], json: &str) {
    let encoded = [&[0], bytes].concat();
    assert!(is_valid(schema, &encoded), "{json}");
    assert_eq!(decoded(schema, &encoded).as_deref(), Ok(json));
    assert_eq!(schema.encode(json, None), Ok(encoded), "{json}");
}

#[test]
fn what_only_a_compiler_refuses_is_kept_in_a_text_that_parses_again() {
    let extend = "import 'google/protobuf/descriptor.proto'; extend google.protobuf.FileOptions";
    for (text, part) in [
        (
            "message M { optional int32 n = 1 [(confluent.field_meta) = {params: [{key: 'a'}]}]; }",
            r#"[(confluent.field_meta) = { params : [ { key : "a" } ] }]"#,
        ),
        ("option novel = -1.5;", "option novel = -1.5;"),
        ("message M { extensions 5 /* é */ [verification = UNVERIFIED]; }", "extensions 5;"),
        ("option java_package = 5;", "option java_package = 5;"),
        ("enum E { A = 0 [(a.b).c = 'é']; }", "A = 0 [(a.b).c = \"é\"];"),
        ("message M { oneof o { option (a) = B; bool b = 1; } }", "option (a) = B;"),
        ("message M {} service S { rpc R(M) returns (M) { option (a) = 1; } }", "option (a) = 1;"),
        (
            &format!(
                "package p; {extend} {{ optional bool a = 5000; }} option (b) = 1; option (a) = true;"
            ),
            "option (p.a) = true;\noption (b) = 1;",
        ),
        (
            &format!(
                "{extend} {{ optional O o = 5000; }} option (o).g.a = 1;
                message O {{ optional group G = 1 {{ optional int32 a = 2; }} }}"
            ),
            "(o) = { G: { a: 1 } }",
        ),
        (&format!("{extend} {{ optional double d = 5000; }} option (d) = -inf;"), "-inf"),
        ("message M { optional double d = 1 [default = 7e22]; }", "default = 7e22"),
        (
            "enum E { A = 0; } enum F { A = 0; } message M { optional F f = 1 [default = A]; }",
            "F f = 1 [default = A]",
        ),
        ("syntax = 'proto3'; enum E { A = 1; }", "proto3"),
        ("import 'google/type/date.proto'; import 'google/type/date.proto';", "date.proto"),
        ("package google.protobuf; message FieldOptions { optional bool packed = 2; }", "packed"),
    ] {
        let printed = parsed(Format::Protobuf, text).printed();
        assert!(printed.contains(part), "{part}: {printed}");
        assert_eq!(parsed(Format::Protobuf, &printed).printed(), printed);
    }
}

#[test]
fn a_real_mistake_has_its_line_also_beside_an_unknown_option() {
    let text = "syntax = 'proto3'; option (a) = 1;\nmessage M { Typo t = 1; }";
    let problem = Schema::parse(Format::Protobuf, text, &[]).err().expect("it lacks a type");
    assert_eq!(problem.reason, "line 2, column 13: name 'Typo' is not defined");
}

#[test]
fn names_that_clash_for_a_compiler_stay_as_they_are() {
    let schema = proto3(
        "message M { bool a_b = 1; string aB = 2; repeated int32 __ab = 3; F f = 4; }
        enum E { NONE = 0; } enum F { NONE = 0; M = 1; }",
    );
    check_record(&schema, b"", r#"{"a_b":false,"aB":"","__ab":[],"f":"NONE"}"#);
    check_record(
        &schema,
        b"\x12\x01x\x1a\x02\x01\x02\x20\x01",
        r#"{"a_b":false,"aB":"x","__ab":[1,2],"f":"M"}"#,
    );
    assert!(schema.printed().contains("\n  string aB = 2;\n"));
    assert_eq!(parsed(Format::Protobuf, &schema.serialized()).identity(), schema.identity());
}

#[test]
fn blocks_of_extend_may_be_joined_and_the_order_of_fields_counts_until_normalised() {
    let head = "message A { extensions 1 to 9; } message B { extensions 1; } extend A { optional bool a = 1;";
    let [split, joined] = [
        "} extend B { optional bool b = 1; } extend A { optional bool c = 2; }",
        "optional bool c = 2; } extend B { optional bool b = 1; }",
    ]
    .map(|rest| parsed(Format::Protobuf, &format!("{head} {rest}")));
    assert_eq!(split.identity(), joined.identity());
    let [one, other] =
        ["message M { M a = 1; M b = 2; }", "message M { M b = 2; M a = 1; }"].map(proto3);
    assert_ne!(one.identity(), other.identity());
    assert_eq!(one.normalized_identity(), other.normalized_identity());
}

#[test]
fn an_index_that_counts_a_hidden_entry_finds_the_last_message() {
    let schema = proto3("message M { map<bool, bool> m = 1; message N { int32 n = 1; } }");
    assert_eq!(decoded(&schema, &[4, 0, 2, 8, 7]).as_deref(), Ok(r#"{"n":7}"#));
    assert!(!is_valid(&schema, &[4, 0, 4]) && !is_valid(&schema, &[2, 2]));
}

#[test]
fn a_record_keeps_its_bytes_also_where_the_json_mapping_ends() {
    let schema = proto3(
        "import 'google/protobuf/any.proto'; import 'google/protobuf/timestamp.proto';
        import 'google/protobuf/struct.proto';
        message M { google.protobuf.Any a = 1; google.protobuf.Timestamp t = 3; google.protobuf.Value v = 4; }",
    );
    for (bytes, json) in [
        (&b"\x0a\x09\x0a\x03x/P\x12\x02\x08\x01"[..], r#"{"a":{"type_url":"x/P","value":"CAE="}}"#),
        (b"\x0a\x09\x0a\x03x/M\x12\x02\x0a\x00", r#"{"a":{"@type":"x/M","a":{}}}"#),
        (b"\x1a\x07\x08\x80\x80\x80\x80\x80\x20", r#"{"t":{"seconds":1099511627776,"nanos":0}}"#),
        (b"\x10\x01\x1a\x00", r#"{"t":"1970-01-01T00:00:00Z","@unknown":"EAE="}"#),
        (b"\x22\x02\x08\x00", r#"{"v":null}"#),
        (b"\x22\x09\x11\0\0\0\0\0\0\xf0\x7f", r#"{"v":{"@unknown":"EQAAAAAAAPB/"}}"#),
    ] {
        check_record(&schema, bytes, json);
    }
    check_record(
        &proto3("message M { map<int32, bool> m = 1; float f = 2; }"),
        b"\x0a\x04\x08\x02\x10\x00\x0a\x04\x08\x00\x10\x01\x0a\x04\x08\x01\x10\x01\x15\0\0\0\x80",
        r#"{"m":{"2":false,"0":true,"1":true},"f":-0.0}"#,
    );
}

#[test]
fn a_required_field_must_be_there_at_every_depth() {
    let schema =
        parsed(Format::Protobuf, "message M { repeated group G = 1 { required int32 id = 2; } }");
    check_record(&schema, b"\x0b\x10\x00\x0c", r#"{"g":[{"id":0}]}"#);
    let refusal = schema.encode(r#"{"g":[{}]}"#, None).expect_err("it lacks the id");
    assert_eq!(refusal.to_string(), "at /g: the required field id is missing");
    assert!(!is_valid(&schema, b"\0\x0b\x0c"));
}

#[test]
fn an_any_is_generated_without_a_type() {
    let schema =
        proto3("package google.protobuf; message Any { string type_url = 1; bytes value = 2; }");
    assert_eq!(schema.generate(&mut fastrand::Rng::with_seed(1), None), Ok(vec![0]));
}
