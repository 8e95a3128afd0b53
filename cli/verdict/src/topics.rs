//! This module finds topics that are not both written and read. If a broker has created such a
//! topic automatically, its name is likely mistyped.

use std::collections::{BTreeMap, BTreeSet};

use kraft_base::tap::NamedPartition;

use crate::findings::{Culprit, Evidence, Findings};
use crate::kinds::Kind;
use crate::partition::Partition;
use crate::room::Room;

#[derive(Default)]
pub(crate) struct Topics {
    /// For each topic that was created automatically, the client that has caused that.
    creators: BTreeMap<String, String>,
    /// The topics to which share groups subscribe. They count as read even if no record has come.
    /// This set is a map because [`Room`] counts only the entries of maps.
    shared: BTreeMap<String, ()>,
}

impl Topics {
    pub(crate) fn auto_created(&mut self, topic: &str, client: &str, room: &mut Room) {
        if let Some(creator) = room.entry(&mut self.creators, topic) {
            client.clone_into(creator);
        }
    }

    pub(crate) fn share_group_subscribes(&mut self, topic: &str, room: &mut Room) {
        room.entry(&mut self.shared, topic);
    }

    pub(crate) fn judge(
        &self,
        partitions: &BTreeMap<NamedPartition, Partition>,
        findings: &mut Findings,
    ) {
        let mut read = BTreeSet::new();
        read.extend(self.shared.keys());
        let mut writers_by_topic = BTreeMap::new();
        for (NamedPartition { topic, .. }, partition) in partitions {
            if !partition.readers.is_empty() {
                read.insert(topic);
            }
            if let Some(client) = partition.writers.keys().next() {
                writers_by_topic.insert(topic, client);
            }
        }
        for (topic, creator) in &self.creators {
            // The removal keeps the topic from being reported a second time below.
            let is_written = writers_by_topic.remove(topic).is_some();
            if is_written && read.contains(topic) {
                continue;
            }
            let lack = if is_written { "read" } else { "written" };
            let evidence = Evidence::of_topic(topic, format!("{topic} was never {lack}"));
            findings.add(Kind::AccidentalTopic, Culprit::client(creator), 1, evidence);
        }
        for (topic, writer) in writers_by_topic {
            if !read.contains(topic) {
                let evidence = Evidence::of_topic(topic, topic.clone());
                findings.add(Kind::UnreadTopic, Culprit::client(writer), 1, evidence);
            }
        }
    }
}
