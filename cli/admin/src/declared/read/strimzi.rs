//! Reads Strimzi's `KafkaTopic` from the manifests of Kubernetes, as its Topic Operator does.

use std::collections::{BTreeMap, BTreeSet};

use kraft_formats::yaml::{Content, Entry, Mistake, Node};

use super::fields::{Fields, count, texts};
use super::reader::Reader;
use crate::declared::declaration::{Placed, Topic};
use crate::units::without_unit;

const KIND: &str = "KafkaTopic";
const GROUP: &str = "kafka.strimzi.io/";
/// Any further kind in that group may be a misspelled `KafkaTopic`.
const OTHER_KINDS: [&str; 10] = [
    "Kafka",
    "KafkaBridge",
    "KafkaConnect",
    "KafkaConnectS2I",
    "KafkaConnector",
    "KafkaMirrorMaker",
    "KafkaMirrorMaker2",
    "KafkaNodePool",
    "KafkaRebalance",
    "KafkaUser",
];

/// What all manifests have beside their topics.
#[derive(Default)]
pub(super) struct Manifests {
    other_kinds: BTreeSet<String>,
    /// The label `strimzi.io/cluster` of the first topic that has it.
    cluster: Option<String>,
    has_other_cluster: bool,
}

pub(super) fn is_manifest(document: &Node) -> bool {
    at(document, &["kind"]).is_some()
}

impl Manifests {
    pub(super) fn read(&mut self, reader: &mut Reader, resource: &Node) -> Result<(), Mistake> {
        let kind = text_at(resource, &["kind"]);
        let kind = kind.ok_or_else(|| resource.mistake("a resource needs a 'kind'"))?;
        match at(resource, &["items"]) {
            Some(items) if kind.ends_with("List") => {
                items.items("items")?.iter().try_for_each(|item| self.read(reader, item))
            }
            _ if kind == KIND => self.read_topic(reader, resource),
            _ => {
                let is_strimzis =
                    text_at(resource, &["apiVersion"]).is_some_and(|of| of.starts_with(GROUP));
                if is_strimzis && !OTHER_KINDS.contains(&kind)
                    || at(resource, &["spec", "partitions"]).is_some()
                    || has_inner_topic(resource)
                {
                    let why =
                        format!("the kind {kind} is left out, although it seems to have a topic");
                    reader.suspect(resource.line, &why);
                }
                self.other_kinds.insert(kind.to_owned());
                Ok(())
            }
        }
    }

    fn read_topic(&mut self, reader: &mut Reader, resource: &Node) -> Result<(), Mistake> {
        let keys = ["apiVersion", "kind", "metadata", "spec", "status"];
        let version = text_at(resource, &["apiVersion"]).unwrap_or_default();
        if !version.starts_with(GROUP) {
            return Err(resource.mistake(format!(
                "this {KIND} has the apiVersion '{version}', and only Strimzi's can be read: {GROUP}..."
            )));
        }
        let nothing = Node { line: resource.line, tag: String::new(), content: Content::Null };
        let spec = Fields::of(resource, "a KafkaTopic", &keys)?.get("spec").unwrap_or(&nothing);
        // Strimzi skips such a resource. It may also be what is left of a file that was cut off.
        let has_no_spec = matches!(spec.content, Content::Null);
        let keys = ["topicName", "partitions", "replicas", "config"];
        let spec = Fields::of(spec, "the spec of a KafkaTopic", &keys)?;
        // Kubernetes takes a key without a value for one that is missing.
        let has = |key| spec.get(key).is_some_and(|node| !matches!(node.content, Content::Null));
        let name = match text_at(resource, &["metadata", "name"]) {
            _ if has("topicName") => spec.needed("topicName")?,
            Some(name) => name,
            None => {
                return Err(resource.mistake("a KafkaTopic needs metadata.name or spec.topicName"));
            }
        };
        let annotation = |key| text_at(resource, &["metadata", "annotations", key]);
        let topic = Topic {
            partitions: if has("partitions") { spec.parse("partitions", count)? } else { None },
            replication_factor: if has("replicas") { spec.parse("replicas", count)? } else { None },
            config: match spec.get("config") {
                None => Some(BTreeMap::new()),
                // The file may have been cut off here, so `--delete settings` resets nothing.
                Some(Node { content: Content::Null, .. }) => None,
                Some(config) => Some(settings(reader, config)?),
            },
            is_unmanaged: has_no_spec
                || annotation("strimzi.io/managed") == Some("false")
                || annotation("strimzi.io/pause-reconciliation")
                    .is_some_and(|value| value.eq_ignore_ascii_case("true")),
            place: reader.place(resource.line),
            ..Topic::default()
        };
        if let Some(cluster) = text_at(resource, &["metadata", "labels", "strimzi.io/cluster"]) {
            let first = self.cluster.get_or_insert_with(|| cluster.to_owned());
            if first != cluster && !std::mem::replace(&mut self.has_other_cluster, true) {
                let why = format!(
                    "this topic is for the cluster '{cluster}', and an earlier one for '{first}'"
                );
                reader.suspect(resource.line, &why);
            }
        }
        reader.add_topic(name, topic)
    }

    /// Returns the kinds that were left out, if there are any.
    pub(super) fn other_kinds(&self) -> Option<String> {
        let kinds = Vec::from_iter(self.other_kinds.iter().map(String::as_str));
        Some(kinds.join(", ")).filter(|kinds| !kinds.is_empty())
    }
}

fn settings(reader: &Reader, config: &Node) -> Result<BTreeMap<String, Placed<String>>, Mistake> {
    let mut settings = BTreeMap::new();
    for Entry { key, line, value } in config.entries("config")? {
        let value = match &value.content {
            Content::Null => continue,
            // Kubernetes reads YAML 1.1.
            Content::Plain(text) if ["yes", "on"].contains(&&*text.to_lowercase()) => {
                true.to_string()
            }
            Content::Plain(text) if ["no", "off"].contains(&&*text.to_lowercase()) => {
                false.to_string()
            }
            Content::Plain(text) => whole_number(text).unwrap_or(text.clone()),
            _ => texts(value, key).map_err(|mistake| Mistake { line: *line, ..mistake })?.join(","),
        };
        settings.insert(
            key.clone(),
            Placed { value: without_unit(key, &value), place: reader.place(*line) },
        );
    }
    Ok(settings)
}

/// Kubernetes reads `604_800_000`, and `6.048e+08` as Helm prints it, as the same whole number.
fn whole_number(text: &str) -> Option<String> {
    let text = text.replace('_', "");
    let exact =
        text.parse::<f64>().ok().filter(|number| number.fract() == 0.0 && number.abs() < 1e15);
    text.parse::<i64>().ok().or(exact.map(|number| number as i64)).map(|number| number.to_string())
}

/// OpenShift's templates and the like have resources within them.
fn has_inner_topic(node: &Node) -> bool {
    match &node.content {
        Content::List(items) => items.iter().any(has_inner_topic),
        Content::Map(entries) => {
            text_at(node, &["kind"]) == Some(KIND) && at(node, &["metadata"]).is_some()
                || entries.iter().any(|entry| has_inner_topic(&entry.value))
        }
        _ => false,
    }
}

fn at<'a>(node: &'a Node, keys: &[&str]) -> Option<&'a Node> {
    keys.iter().try_fold(node, |node, key| match &node.content {
        Content::Map(entries) => Some(&entries.iter().rfind(|entry| entry.key == *key)?.value),
        _ => None,
    })
}

fn text_at<'a>(node: &'a Node, keys: &[&str]) -> Option<&'a str> {
    at(node, keys)?.text()
}
