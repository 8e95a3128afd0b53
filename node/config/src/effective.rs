//! The effective value of a configuration key and its source, in this order: the topic's own
//! configuration, this broker's, all brokers', the configuration file, the default.

use kraft_model::coordinator::TRANSACTIONS_TOPIC;
use kraft_model::metadata::config::{
    Change, NodeKey, TopicKey, node_key, removed_topic_key, topic_key,
};
use kraft_model::metadata::{Configs, Image, ResourceKind};
use kraft_model::schemas::SCHEMAS_TOPIC;

use crate::{FlushPolicy, NodeConfig};

/// The keys with which Kafka's users ask for fsyncs.
pub const FLUSH_INTERVALS: [&str; 2] = ["flush.messages", "flush.ms"];

/// The source of a value. The number is the one in DescribeConfigs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(i8)]
pub enum Source {
    Topic = 1,
    DynamicBroker = 2,
    DynamicDefault = 3,
    Static = 4,
    Default = 5,
}

/// A value from one source. The first of a list is the effective one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Setting {
    /// The key with which the value was set, because topics and brokers use different names.
    pub name: &'static str,
    pub value: Option<String>,
    pub source: Source,
}

/// The configuration of one broker in one image.
#[derive(Clone, Copy, Debug)]
pub struct Effective<'a> {
    pub image: &'a Image,
    pub config: &'a NodeConfig,
}

impl Effective<'_> {
    /// All values of a topic's key, the effective one first. Never empty.
    pub fn topic(&self, topic: &str, key: &TopicKey) -> Vec<Setting> {
        let own = self.dynamic(ResourceKind::Topic, topic).and_then(|set| set.get(key.name));
        let own = own.map(|value| setting(key.name, value.clone(), Source::Topic));
        own.into_iter().chain(self.topic_default(key)).collect()
    }

    /// Whether a topic's records are on disk before they are acknowledged.
    pub fn flushes_before_ack(&self, topic: &str) -> bool {
        // The journal makes that cheap, and it satisfies every interval.
        let has_interval =
            |key| self.topic_value(topic, key).parse().is_ok_and(|it: i64| it < i64::MAX);
        // An id that a power failure takes away would be given out again, and then mean two things.
        let gives_out_ids = [SCHEMAS_TOPIC, TRANSACTIONS_TOPIC].contains(&topic);
        self.config.flush == FlushPolicy::BeforeAck
            || gives_out_ids
            || FLUSH_INTERVALS.into_iter().any(has_interval)
    }

    /// The values of a topic's key for topics that do not set it, the effective one first.
    pub fn topic_default(&self, key: &TopicKey) -> Vec<Setting> {
        let dynamic = key.broker_name().map(|name| self.dynamic_of_broker(name));
        let mut all = dynamic.unwrap_or_default();
        let given = key.node_keys.iter().find(|k| self.config.given.contains_key(k.name));
        if let (Some(given), Some(value)) = (given, self.config.topic_defaults.get(key.name)) {
            all.push(setting(given.name, value.clone(), Source::Static));
        }
        let name = key.broker_name().unwrap_or(key.name);
        all.push(setting(name, key.default.to_owned(), Source::Default));
        all
    }

    /// All values of this broker's key, the effective one first. Never empty.
    pub fn broker(&self, key: &NodeKey) -> Vec<Setting> {
        let dynamic = self.dynamic_of_broker(key.name);
        let fixed = self.config.given.get(key.name);
        let fixed = fixed.map(|value| setting(key.name, value.clone(), Source::Static));
        let default = Setting {
            name: key.name,
            value: key.default.map(str::to_owned),
            source: Source::Default,
        };
        let file = fixed.into_iter().chain([default]);
        match key.change {
            Change::Live => dynamic.into_iter().chain(file).collect(),
            // The stored value is not in effect.
            Change::Stored | Change::Refused => file.chain(dynamic).collect(),
        }
    }

    /// The effective value of a broker's key. It is empty if the key does not exist.
    pub fn broker_value(&self, name: &str) -> String {
        let first = node_key(name).and_then(|key| self.broker(&key).into_iter().next());
        first.and_then(|setting| setting.value).unwrap_or_default().trim().to_owned()
    }

    /// The dynamic values of this broker, then those of all brokers.
    pub(crate) fn dynamic_of_broker(&self, name: &'static str) -> Vec<Setting> {
        let id = self.config.node_id.to_string();
        let places = [(id.as_str(), Source::DynamicBroker), ("", Source::DynamicDefault)];
        let set = places.into_iter().filter_map(|(resource, source)| {
            let value = self.dynamic(ResourceKind::Broker, resource)?.get(name)?;
            Some(setting(name, value.clone(), source))
        });
        set.collect()
    }

    /// The dynamic configuration of one resource.
    pub fn dynamic(&self, kind: ResourceKind, resource: &str) -> Option<&Configs> {
        self.image.configs.get(&(kind, resource.to_owned())).map(AsRef::as_ref)
    }

    /// The effective value of a topic's key. It is empty if the key does not exist.
    pub fn topic_value(&self, topic: &str, key: &str) -> String {
        let key = topic_key(key).or_else(|| removed_topic_key(key));
        let first = key.and_then(|key| self.topic(topic, key).into_iter().next());
        first.and_then(|setting| setting.value).unwrap_or_default().trim().to_owned()
    }
}

fn setting(name: &'static str, value: String, source: Source) -> Setting {
    Setting { name, value: Some(value), source }
}
