//! Tests how Protobuf is printed, compared and indexed, and which files are refused.

use super::{check_changes, decoded, parsed};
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
