//! What a streams group stores besides the records of the consumer protocol.

use crate::collect::CollectByInsert;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Application {
    pub topology: Topology,
    /// The standby tasks for each task with state.
    pub standbys: i32,
    /// S35: the member that has asked all to stop.
    pub stopped_by: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Topology {
    pub epoch: i32,
    /// In the order of their ids, which differ.
    pub subtopologies: Vec<Subtopology>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Subtopology {
    pub id: String,
    pub sources: BTreeSet<String>,
    pub repartition_sinks: BTreeSet<String>,
    pub repartition_sources: Vec<InternalTopic>,
    pub changelogs: Vec<InternalTopic>,
    /// Sets of its inputs that must have the same number of partitions.
    pub copartitioned: Vec<BTreeSet<String>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct InternalTopic {
    pub name: String,
    /// 0 if the coordinator decides.
    pub partitions: i32,
    /// 0 for the brokers' default.
    pub replication_factor: i16,
    pub configs: BTreeMap<String, String>,
}

/// The instance of the application in which a member is a thread.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Process {
    pub id: String,
    pub topology_epoch: i32,
    pub endpoint: Option<UserEndpoint>,
    pub tags: BTreeMap<String, String>,
}

/// Host and port for interactive queries.
pub type UserEndpoint = (String, u16);

fn bytes<'a>(texts: impl Iterator<Item = &'a String>) -> usize {
    32 + texts.map(|text| 16 + text.len()).sum::<usize>()
}

impl InternalTopic {
    pub(super) fn size(&self) -> usize {
        bytes(self.configs.keys().chain(self.configs.values()).chain([&self.name]))
    }
}

impl Subtopology {
    /// The topics that its tasks read.
    pub fn inputs(&self) -> impl Iterator<Item = &String> {
        self.sources.iter().chain(self.repartition_sources.iter().map(|topic| &topic.name))
    }

    pub(super) fn internal(&self) -> impl Iterator<Item = &InternalTopic> {
        self.repartition_sources.iter().chain(&self.changelogs)
    }

    fn topics(&self) -> impl Iterator<Item = &String> {
        let internal = self.internal().map(|topic| &topic.name);
        self.sources.iter().chain(&self.repartition_sinks).chain(internal)
    }
}

impl Topology {
    pub fn topics(&self) -> BTreeSet<&String> {
        self.subtopologies.iter().flat_map(Subtopology::topics).collect_by_insert()
    }

    /// At least its bytes in the log.
    pub fn size(&self) -> usize {
        let sizes = self.subtopologies.iter().map(|it| {
            let sets = it.copartitioned.iter().chain([&it.sources, &it.repartition_sinks]);
            let parts =
                sets.map(|set| bytes(set.iter())).chain(it.internal().map(InternalTopic::size));
            it.id.len() + parts.sum::<usize>()
        });
        sizes.sum()
    }
}

impl Application {
    pub(in crate::group) fn size(&self) -> usize {
        self.topology.size() + bytes(self.stopped_by.iter())
    }
}

impl Process {
    pub(in crate::group) fn size(&self) -> usize {
        let host = self.endpoint.iter().map(|(host, _)| host);
        bytes(self.tags.keys().chain(self.tags.values()).chain(host).chain([&self.id]))
    }
}
