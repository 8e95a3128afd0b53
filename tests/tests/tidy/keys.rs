//! The tables of docs/configuration.md are those of the code. `KRAFT_TEST_BLESS=1` writes them.

use kraft_model::metadata::config::{
    CLUSTER_STATE_KEYS, Change, GROUP_KEYS, HIDDEN_TOPIC_KEYS, Kind, MIRROR_SOURCE, NODE_KEYS,
    NodeKey, REMOVED_TOPIC_KEYS, ResourceKey, TOPIC_KEYS, TopicKey, node_keys,
};

use super::{read, root};

const PAGE: &str = "docs/configuration.md";

/// The tables of node keys, each with the beginnings of its keys. The longest match counts.
#[rustfmt::skip]
const SUBJECTS: &[(&str, &[&str])] = &[
    ("identity", &["process.", "node.", "broker.id", "broker.rack", "config.providers"]),
    ("listeners", &["listener", "advertised.", "inter.broker.", "security.", "controller.listener.", "allow.plaintext"]),
    ("requests", &["socket.", "connections.", "fetch.", "max.connection", "num.io.", "message.", "coordinator.", "legacy."]),
    ("storage", &["log.", "metadata.log.dir", "open.files"]),
    ("compaction", &["log.cleaner."]),
    ("new topics", &["auto.create.", "delete.topic.", "num.partitions", "default."]),
    ("replication", &["replica.", "leader.replication.", "follower."]),
    ("failover", &["broker.", "controlled.", "auto.leader.", "leader.", "unclean."]),
    ("quorum", &["controller.quorum.", "metadata."]),
    ("balancer", &["auto.balance."]),
    ("consumer groups", &["group."]),
    ("share groups", &["group.share."]),
    ("streams groups", &["group.streams."]),
    ("offsets", &["offset"]),
    ("transactions", &["transaction", "producer."]),
    ("tls", &["ssl.", "peer.tls."]),
    ("sasl", &["sasl.", "java.security.", "connections.max.reauth.", "connection.failed."]),
    ("acls", &["authorizer.", "super.", "allow.everyone."]),
    ("quotas", &["quota.", "controller.quota."]),
    ("registry", &["schema."]),
    ("monitoring", &["metrics.", "audit.", "trace."]),
    ("internal", &CLUSTER_STATE_KEYS),
];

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

/// A type by Kafka's name, with those bounds that are narrower than the type.
fn values(kind: Kind) -> String {
    let number = |name: &str, min: i64, max: i64, widest: i64| match (min < -widest, max == widest)
    {
        (true, true) => name.to_owned(),
        (false, true) => format!("{name}, at least {min}"),
        (_, false) => format!("{name}, {min} to {max}"),
    };
    let list = |names: &[&str]| names.iter().copied().map(code).collect::<Vec<_>>().join(", ");
    match kind {
        Kind::Bool => "boolean".to_owned(),
        Kind::Short(min, max) => number("short", min, max, i16::MAX.into()),
        Kind::Int(min, max) => number("int", min, max, i32::MAX.into()),
        Kind::Long(min, max) => number("long", min, max, i64::MAX),
        Kind::IntOrNone(min, max) => values(Kind::Int(min, max)) + ", or -1",
        Kind::LongOrNone(min) => values(Kind::Long(min, i64::MAX)) + ", or -1",
        Kind::Double(f64::MIN, f64::MAX) => "double".to_owned(),
        Kind::Double(min, max) => format!("double, {min} to {max}"),
        Kind::Text | Kind::Class => "string".to_owned(),
        Kind::Secret => "password".to_owned(),
        Kind::List | Kind::Throttles | Kind::ClientPatterns => "list".to_owned(),
        Kind::ListOf(names) => format!("list of {}", list(names)),
        Kind::OneOf(names) => format!("one of {}", list(names)),
        Kind::OffsetReset => values(Kind::OneOf(&["earliest", "latest", "by_duration:DURATION"])),
        Kind::Off => "only `false`".to_owned(),
    }
}

fn subject(key: &NodeKey) -> &'static str {
    let starts =
        SUBJECTS.iter().flat_map(|(name, starts)| starts.iter().map(move |it| (*name, it)));
    let matches = starts.filter(|(_, start)| key.name.starts_with(**start));
    let longest = matches.max_by_key(|(_, start)| start.len());
    longest.unwrap_or_else(|| panic!("add {} to SUBJECTS", key.name)).0
}

fn node_cells(key: &NodeKey) -> Vec<String> {
    vec![code(key.name), code(key.default.unwrap_or_default()), values(key.kind)]
}

fn nodes(of: &str) -> String {
    let row = |key: &NodeKey| {
        let change = match key.change {
            Change::Refused => "",
            Change::Live => " **Dynamic.**",
            Change::Stored => " A dynamic change is stored, but has no effect.",
        };
        [node_cells(key), vec![format!("{}{change}", key.doc)]].concat()
    };
    let keys = NODE_KEYS.iter().filter(|key| subject(key) == of);
    table("| key | default | values | meaning |", keys.map(row))
}

fn topics(is_internal: bool) -> String {
    let row = |key: &TopicKey| {
        vec![code(key.name), code(key.default), values(key.kind), defaults(key), key.doc.to_owned()]
    };
    let used = TOPIC_KEYS.iter().chain(HIDDEN_TOPIC_KEYS).filter(|key| key.unused.is_none());
    let keys = used.filter(|key| (key.name == MIRROR_SOURCE.name) == is_internal);
    table("| topic key | default | values | broker key | meaning |", keys.map(row))
}

/// The node keys whose values or defaults differ from those of their topic key.
fn topic_defaults() -> String {
    let all = TOPIC_KEYS.iter().flat_map(|key| key.node_keys);
    let own: Vec<_> = all.filter(|key| key.own.is_some()).map(|key| key.name).collect();
    let keys = node_keys().filter(|key| key.unused.is_none() && own.contains(&key.name));
    table("| broker key | default | values |", keys.map(|key| node_cells(&key)))
}

fn groups() -> String {
    let row = |key: &ResourceKey| {
        let kind = key.bounds.map_or(key.kind, |(min, max)| Kind::Int(min, max));
        let node = code(&key.node_name().unwrap_or_default());
        vec![code(key.name), code(key.default), values(kind), node, key.doc.to_owned()]
    };
    let used = GROUP_KEYS.iter().filter(|key| key.unused.is_none());
    table("| group key | default | values | broker key | meaning |", used.map(row))
}

fn unused_topics() -> String {
    let row = |key: &TopicKey| {
        Some(vec![code(key.name), values(key.kind), defaults(key), key.unused?.to_owned()])
    };
    table(
        "| topic key | values | broker key | what applies instead |",
        TOPIC_KEYS.iter().filter_map(row),
    )
}

fn removed_topics() -> String {
    let row = |key: &TopicKey| {
        let meaning = key.unused.map_or(key.doc.to_owned(), |why| format!("No effect: {why}."));
        vec![code(key.name), code(key.default), values(key.kind), meaning]
    };
    table("| topic key | default | values | meaning |", REMOVED_TOPIC_KEYS.iter().map(row))
}

#[test]
fn the_manual_has_each_key_with_its_type_and_its_bounds() {
    let others = [
        ("topics", topics(false)),
        ("internal topics", topics(true)),
        ("topic defaults", topic_defaults()),
        ("removed topics", removed_topics()),
        ("groups", groups()),
        ("unused topics", unused_topics()),
    ];
    let (mut page, mut outdated) = (read(PAGE), Vec::new());
    for (name, table) in SUBJECTS.iter().map(|(name, _)| (*name, nodes(name))).chain(others) {
        let (begin, end) = (format!("<!-- {name} -->\n"), format!("<!-- end of {name} -->"));
        let find = |mark: &str| page.find(mark).unwrap_or_else(|| panic!("{PAGE} lacks {mark}"));
        let place = find(&begin) + begin.len()..find(&end);
        if page[place.clone()] != table {
            outdated.push(name);
            page.replace_range(place, &table);
        }
    }
    if std::env::var_os("KRAFT_TEST_BLESS").is_some() {
        std::fs::write(root().join(PAGE), page).expect("the page can be written");
    } else {
        assert!(
            outdated.is_empty(),
            "{outdated:?} differ in {PAGE}: run this with KRAFT_TEST_BLESS=1"
        );
    }
}
