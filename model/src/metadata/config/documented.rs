//! Tests that docs/configuration.md has the present tables.

use super::unused::{UNUSED, Unused};
use super::{GROUP_KEYS, HIDDEN_TOPIC_KEYS, NODE_KEYS, NodeKey, ResourceKey, TOPIC_KEYS, TopicKey};

const PAGE: &str = include_str!("../../../../docs/configuration.md");

/// The part of the page between the markers with this name.
fn documented(name: &str) -> &'static str {
    let (begin, end) = (format!("<!-- {name} -->\n"), format!("<!-- end of {name} -->"));
    let (_, rest) = PAGE.split_once(&begin).expect("the page has this part");
    rest.split_once(&end).expect("the part ends").0
}

fn table(head: &str, rows: impl Iterator<Item = Vec<String>>) -> String {
    let columns = head.matches('|').count() - 1;
    let rule = format!("|{}", "---|".repeat(columns));
    let rows = rows.map(|cells| format!("| {} |\n", cells.join(" | ")));
    format!("{head}\n{rule}\n{}", rows.collect::<String>())
}

fn code(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!("`{text}`") }
}

/// The node keys of a topic key's default.
fn defaults(key: &TopicKey) -> String {
    key.node_keys.iter().map(|node| code(node.name)).collect::<Vec<_>>().join(", ")
}

fn nodes() -> String {
    let row = |key: &NodeKey| {
        vec![code(key.name), code(key.default.unwrap_or_default()), key.doc.to_owned()]
    };
    table("| key | default | meaning |", NODE_KEYS.iter().map(row))
}

fn topics() -> String {
    let row =
        |key: &TopicKey| vec![code(key.name), defaults(key), code(key.default), key.doc.to_owned()];
    let used = TOPIC_KEYS.iter().chain(HIDDEN_TOPIC_KEYS).filter(|key| key.unused.is_none());
    table("| key | default for all topics | default | meaning |", used.map(row))
}

fn groups() -> String {
    let row = |key: &ResourceKey| {
        vec![code(key.name), code(&key.node_name().unwrap_or_default()), key.doc.to_owned()]
    };
    let used = GROUP_KEYS.iter().filter(|key| key.unused.is_none());
    table("| key | default for all groups | meaning |", used.map(row))
}

fn unused_topics() -> String {
    let row = |key: &TopicKey| Some(vec![code(key.name), defaults(key), key.unused?.to_owned()]);
    table("| key | default for all topics | effect in kraft |", TOPIC_KEYS.iter().filter_map(row))
}

fn unused_nodes() -> String {
    let name = |name: &&str| match name.ends_with('.') {
        true => code(&format!("{name}*")),
        false => code(name),
    };
    let row = |unused: &Unused| {
        vec![unused.names.iter().map(name).collect::<Vec<_>>().join(", "), unused.why.to_owned()]
    };
    table("| keys | effect in kraft |", UNUSED.iter().map(row))
}

#[test]
fn the_page_has_the_present_tables() {
    let parts = [
        ("nodes", nodes()),
        ("topics", topics()),
        ("groups", groups()),
        ("unused topics", unused_topics()),
        ("unused nodes", unused_nodes()),
    ];
    let wrong = parts.into_iter().filter(|(name, expected)| documented(name) != expected);
    let wrong =
        wrong.map(|(name, right)| format!("<!-- {name} -->\n{right}<!-- end of {name} -->\n"));
    let wrong: String = wrong.collect();
    assert!(wrong.is_empty(), "docs/configuration.md should have:\n{wrong}");
}
