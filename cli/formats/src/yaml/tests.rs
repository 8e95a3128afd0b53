//! The values are those that Docker's compose 5.5.1 reads.

use serde_json::{Value, json};

use super::parse;

/// Reads a value whose key is in the second line, and has four spaces before it.
fn value(written: &str) -> Result<Value, String> {
    let text = format!("service:\n    command: {written}\n    last: 1\n");
    let documents = parse(&text).map_err(|mistake| mistake.to_string())?;
    let service = documents[0].to_json()["service"].take();
    assert_eq!(service["last"], 1, "{written}");
    Ok(service["command"].clone())
}

#[test]
fn what_go_yaml_accepts_has_its_value() {
    for (written, expected) in [
        ("[\n      a, b\n    ]", json!(["a", "b"])),
        ("[\r\n\"ä\",\r\nb, c\r\nd\r\n]", json!(["ä", "b", "c d"])),
        ("[ # c\n# it's ]\n  a, # \"b\n  c\n]", json!(["a", "c"])),
        ("[\n\t\"a\",\n\t\"b\"\n\t]", json!(["a", "b"])),
        ("{\n    a: 1,\n  \"b\":2\n    }", json!({"a": 1, "b": 2})),
        ("\"sh -c '\n      sleep 9\n    '\"", json!("sh -c ' sleep 9 '")),
        ("\"a\nb;\n\n# c\n\td \\\n  \\\"e\n\"", json!("a b;\n# c d \"e ")),
        ("'x\n    y''s\n  '", json!("x y's ")),
        (r#""a\'b\\'""#, json!(r"a'b\'")),
        ("\"ä\"# comment", json!("ä")),
        ("\n    >-\n      a", json!("a")),
        (">-# comment\n      a", json!("a")),
        ("[cat, -, -]", json!(["cat", "-", "-"])),
    ] {
        assert_eq!(value(written), Ok(expected), "{written}");
    }
}

#[test]
fn a_mistake_behind_such_a_place_keeps_its_line() {
    for (written, line) in [
        ("\"a\n    other: \"b\"", "line 2:"),
        ("[\na\n]\n    other: \"\\$\"", "line 5:"),
        ("[\na\n]\n\tother: b", "line 5:"),
    ] {
        let mistake = value(written).expect_err(written);
        assert!(mistake.starts_with(line), "{written}: {mistake}");
    }
}

#[test]
fn aliases_multiply_neither_long_keys_nor_nested_anchors() {
    let aliases = |name: &str, count: usize| format!("[{}]", format!("*{name},").repeat(count));
    let keys = format!("- &a {{? {} : 1}}\n- {}", "k".repeat(100_000), aliases("a", 2_000));
    let anchors = format!(
        "- &a {}\n- {}{}{}",
        "v".repeat(100_000),
        "&b [".repeat(20),
        aliases("a", 100),
        "]".repeat(20)
    );
    for text in [keys, anchors] {
        assert!(parse(&text).is_err_and(|mistake| mistake.why.contains("aliases for")));
    }
}
