//! What clients write to and read from each topic on this broker.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{PoisonError, RwLock};

use kraft_model::TopicId;
use kraft_model::metadata::Image;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;

#[derive(Debug, Default)]
pub struct TopicTraffic(RwLock<BTreeMap<TopicId, Traffic>>);

#[derive(Debug, Default)]
pub(super) struct Traffic {
    pub bytes_in: AtomicU64,
    pub records_in: AtomicU64,
    pub bytes_out: AtomicU64,
}

impl TopicTraffic {
    pub(super) fn count(&self, topic: TopicId, add: impl FnOnce(&Traffic)) {
        if let Some(traffic) = self.0.read().unwrap_or_else(PoisonError::into_inner).get(&topic) {
            return add(traffic);
        }
        add(self.0.write().unwrap_or_else(PoisonError::into_inner).entry(topic).or_default());
    }

    pub(super) fn forget(&self, topic: TopicId) {
        self.0.write().unwrap_or_else(PoisonError::into_inner).remove(&topic);
    }

    /// Adds the present values.
    pub fn register(&self, registry: &mut Registry, image: &Image) {
        let mut counter = |name: &str, help: &str, value: fn(&Traffic) -> &AtomicU64| {
            let topics = self.0.read().unwrap_or_else(PoisonError::into_inner);
            let values =
                Vec::from_iter(topics.iter().map(|(id, it)| (*id, value(it).load(Relaxed))));
            drop(topics);
            let family: Family<[(&str, String); 1], Counter> = Family::default();
            for (topic, value) in
                values.into_iter().filter_map(|(id, value)| Some((image.topic(id)?, value)))
            {
                family.get_or_create(&[("topic", topic.name.to_string())]).inc_by(value);
            }
            registry.register(name, help, family);
        };
        counter("topic_bytes_in", "Bytes that producers appended to a topic", |it| &it.bytes_in);
        counter("topic_records_in", "Records that producers appended to a topic", |it| {
            &it.records_in
        });
        counter("topic_bytes_out", "Bytes that consumers read from a topic", |it| &it.bytes_out);
    }
}
