//! S33: how many partitions the topics of a topology need, and so which tasks it has.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::topology::{InternalTopic, Subtopology, Topology};
use crate::collect::{CollectByInsert, IndirectSort};
use crate::group::consumer::Topics;

/// Why a group has no tasks.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Obstacle {
    MissingSources(BTreeSet<String>),
    /// In words.
    WrongPartitions(String),
    /// With the numbers of partitions to create.
    MissingInternal(Vec<InternalTopic>),
}

impl Obstacle {
    /// Roughly its memory.
    pub(in crate::group) fn size(&self) -> usize {
        match self {
            Obstacle::MissingSources(names) => names.iter().map(String::len).sum(),
            Obstacle::WrongPartitions(words) => words.len(),
            Obstacle::MissingInternal(topics) => topics.iter().map(InternalTopic::size).sum(),
        }
    }
}

/// The partitions of each topic.
pub(super) struct Layout<'a>(BTreeMap<&'a str, i32>);

impl<'a> Layout<'a> {
    /// The layout if all topics exist as they must.
    pub(super) fn ready(topology: &'a Topology, topics: &Topics) -> Result<Layout<'a>, Obstacle> {
        let layout = Layout::planned(topology, topics)?;
        let mut missing = BTreeMap::new();
        for topic in topology.subtopologies.iter().flat_map(Subtopology::internal) {
            let (name, partitions) = (&topic.name, layout.of(&topic.name));
            match topics.get(name).map(|it| it.partitions) {
                None => drop(missing.insert(name, InternalTopic { partitions, ..topic.clone() })),
                Some(found) if found != partitions => {
                    return Err(Obstacle::WrongPartitions(format!(
                        "The internal topic {name} has {found} partitions, and the topology needs {partitions}."
                    )));
                }
                Some(_) => {}
            }
        }
        match missing.is_empty() {
            true => Ok(layout),
            false => Err(Obstacle::MissingInternal(missing.into_values().collect())),
        }
    }

    /// The layout that follows from the source topics.
    pub(super) fn planned(topology: &'a Topology, topics: &Topics) -> Result<Layout<'a>, Obstacle> {
        let sources = topology.subtopologies.iter().flat_map(|it| &it.sources);
        let missing = sources
            .filter(|it| topics.get(it).is_none())
            .cloned()
            .collect_by_insert::<BTreeSet<_>>();
        if !missing.is_empty() {
            return Err(Obstacle::MissingSources(missing));
        }
        let mut layout =
            Layout::spread(topology, |name| topics.get(name).map_or(0, |it| it.partitions));
        for subtopology in &topology.subtopologies {
            subtopology
                .copartitioned
                .iter()
                .try_for_each(|set| layout.equalize(subtopology, set))?;
        }
        for subtopology in &topology.subtopologies {
            let tasks = layout.tasks(subtopology);
            // A source topic can be a changelog too, and stays as it is.
            for topic in &subtopology.changelogs {
                layout.0.entry(&topic.name).or_insert(tasks);
            }
        }
        Ok(layout)
    }

    /// Whether each subtopology has inputs, and each of them gets a number of partitions once the source topics exist.
    pub(super) fn is_possible(topology: &Topology) -> bool {
        let layout = Layout::spread(topology, |_| 1);
        let least = |it: &Subtopology| it.inputs().map(|name| layout.of(name)).min();
        topology.subtopologies.iter().all(|it| least(it) > Some(0))
    }

    /// A repartition topic without a number of its own has a partition for each task that writes to it.
    fn spread(topology: &'a Topology, of_source: impl Fn(&str) -> i32) -> Layout<'a> {
        let mut layout = Layout(BTreeMap::new());
        for subtopology in &topology.subtopologies {
            layout.0.extend(subtopology.sources.iter().map(|it| (it.as_str(), of_source(it))));
            let fixed = subtopology.repartition_sources.iter().filter(|it| it.partitions > 0);
            layout.0.extend(fixed.map(|it| (it.name.as_str(), it.partitions)));
        }
        let mut open: Vec<&Subtopology> = topology.subtopologies.iter().collect();
        // Kafka Streams numbers its subtopologies from the sources on: "10" comes after "9".
        open.indirect_sort_by_key(|it| it.id.len());
        while let Some(next) = open.iter().position(|it| layout.tasks(it) > 0) {
            let writer = open.remove(next);
            let tasks = layout.tasks(writer);
            for sink in &writer.repartition_sinks {
                layout.0.entry(sink).or_insert(tasks);
            }
        }
        layout
    }

    /// The topics whose numbers are given must agree, and the others follow them.
    fn equalize(&mut self, of: &Subtopology, set: &'a BTreeSet<String>) -> Result<(), Obstacle> {
        let mut given: BTreeMap<&str, i32> =
            set.iter().map(|it| (it.as_str(), self.of(it))).collect_by_insert();
        let most = given.values().max().copied();
        for free in of.repartition_sources.iter().filter(|it| it.partitions <= 0) {
            given.remove(free.name.as_str());
        }
        if given.values().min() != given.values().max() {
            let words = format!("These topics must have the same number of partitions: {given:?}.");
            return Err(Obstacle::WrongPartitions(words));
        }
        let count = given.into_values().next().or(most).unwrap_or_default();
        self.0.extend(set.iter().map(|name| (name.as_str(), count)));
        Ok(())
    }

    pub(super) fn of(&self, topic: &str) -> i32 {
        self.0.get(topic).copied().unwrap_or_default()
    }

    pub(super) fn tasks(&self, subtopology: &Subtopology) -> i32 {
        subtopology.inputs().map(|name| self.of(name)).max().unwrap_or_default()
    }
}
