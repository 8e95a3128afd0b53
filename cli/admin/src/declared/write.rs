//! Writes a declaration in the form that `read` reads, as YAML or as JSON.

use std::collections::BTreeMap;

use kraft_model::access::{ANY, Acl, PatternType, ResourceType};
use kraft_model::quota::{Entity, QuotaKind, Rate};
use serde_json::{Value, json};

use super::declaration::{Declaration, Place, Placed, Topic, key_of};
use crate::requests::quotas::DEFAULT;

/// The keys of one topic, ACL or quota, in the order in which people read them.
type Item = Vec<(String, Value)>;

impl Declaration {
    fn parts(&self) -> impl Iterator<Item = (&'static str, Vec<Item>)> {
        let topics =
            self.topics.as_ref().map(|topics| ("topics", topics.iter().map(topic_item).collect()));
        let acls = self.acls.as_ref().map(|acls| ("acls", acl_items(acls)));
        let quotas = self.quotas.as_ref().map(|quotas| ("quotas", quota_items(quotas)));
        [topics, acls, quotas].into_iter().flatten()
    }

    /// An export that is limited to some topics owns only these.
    fn owned_topics(&self) -> Option<Value> {
        Some(json!(self.owns.as_ref()?.topics.as_ref()?.written()))
    }

    pub fn to_json(&self) -> Value {
        let list = |items: Vec<Item>| Value::from_iter(items.into_iter().map(Value::from_iter));
        let parts = self.parts().map(|(part, items)| (part, list(items)));
        parts
            .chain(self.owned_topics().map(|topics| ("owns", json!({ "topics": topics }))))
            .collect()
    }

    pub fn to_yaml(&self) -> String {
        let mut text = String::new();
        if let Some(topics) = self.owned_topics() {
            text += &format!(
                "# --delete deletes only what is named here.\nowns:\n  topics:{}\n",
                behind_key(&topics)
            );
        }
        for (part, items) in self.parts() {
            text += &format!("{part}:{}\n", if items.is_empty() { " []" } else { "" });
            for (index, (key, value)) in items.iter().flat_map(|item| item.iter().enumerate()) {
                text += &format!(
                    "  {} {key}:{}\n",
                    if index == 0 { '-' } else { ' ' },
                    behind_key(value)
                );
            }
        }
        text
    }
}

fn behind_key(value: &Value) -> String {
    match value {
        Value::Object(settings) if !settings.is_empty() => {
            let line = |(key, value): (&String, _)| {
                format!("\n      {}:{}", scalar(key), behind_key(&as_number(value)))
            };
            settings.iter().map(line).collect()
        }
        Value::Array(words) => {
            let words = words.iter().filter_map(Value::as_str).map(scalar);
            format!(" [{}]", Vec::from_iter(words).join(", "))
        }
        Value::String(text) => format!(" {}", scalar(text)),
        other => format!(" {other}"),
    }
}

/// Brokers give each setting as a text. A whole number reads better without quotes, whereas a name such as `2024` needs them.
fn as_number(setting: &Value) -> Value {
    let text = setting.as_str().unwrap_or_default();
    match text.parse::<i64>() {
        Ok(number) if number.to_string() == text => number.into(),
        _ => setting.clone(),
    }
}

/// A text has quotes unless every reader of YAML keeps it as it is. JSON's quotes are also YAML's.
fn scalar(text: &str) -> String {
    let is_word = text.starts_with(|letter: char| letter.is_ascii_alphabetic() || letter == '_')
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-:,=".contains(letter))
        && !text.ends_with(':')
        && !["null", "true", "false", "yes", "no", "on", "off", "y", "n"]
            .contains(&text.to_lowercase().as_str());
    // YAML forbids these two even in quotes.
    let quoted =
        || json!(text).to_string().replace('\u{fffe}', r"\ufffe").replace('\u{ffff}', r"\uffff");
    if is_word { text.to_owned() } else { quoted() }
}

fn item<const N: usize>(fields: [(&str, Value); N]) -> Item {
    fields
        .into_iter()
        .filter(|(_, value)| !value.is_null())
        .map(|(key, value)| (key.to_owned(), value))
        .collect()
}

fn topic_item((name, topic): (&String, &Topic)) -> Item {
    let config = topic.config.as_ref().map(|config| {
        Value::from_iter(config.iter().map(|(key, setting)| (key.as_str(), setting.value.as_str())))
    });
    item([
        ("name", json!(name)),
        ("partitions", json!(topic.partitions)),
        ("replication_factor", json!(topic.replication_factor)),
        ("config", config.into()),
    ])
}

/// ACLs that differ only in their operation are one item.
fn acl_items(acls: &BTreeMap<Acl, Place>) -> Vec<Item> {
    let mut grouped: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for Acl { on, entry } in acls.keys() {
        let operations =
            grouped.entry((&entry.principal, on, &entry.host, entry.permission)).or_default();
        operations.push(entry.operation.name().to_lowercase());
    }
    let mut items = Vec::new();
    for ((principal, on, host, permission), operations) in grouped {
        items.push(item([
            ("principal", json!(principal)),
            (&permission.name().to_lowercase(), json!(operations)),
            (
                key_of(on.resource),
                if on.resource == ResourceType::Cluster { json!(true) } else { json!(on.name) },
            ),
            ("prefixed", json!((on.pattern == PatternType::Prefixed).then_some(true))),
            ("host", json!((host != ANY).then_some(host))),
        ]));
    }
    items
}

fn quota_items(quotas: &BTreeMap<(Entity, QuotaKind), Placed<Rate>>) -> Vec<Item> {
    let mut items: BTreeMap<&Entity, Item> = BTreeMap::new();
    for ((entity, kind), rate) in quotas {
        let names = entity
            .parts()
            .map(|(of, name)| (of.name().replace('-', "_"), json!(name.text().unwrap_or(DEFAULT))));
        let rate = rate.value.get();
        let number = if (rate as u64) as f64 == rate { json!(rate as u64) } else { json!(rate) };
        items
            .entry(entity)
            .or_insert_with(|| names.collect())
            .push((kind.name().to_owned(), number));
    }
    items.into_values().collect()
}
