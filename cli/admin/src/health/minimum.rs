//! Topics with fewer replicas than their `min.insync.replicas`.

use std::collections::BTreeMap;

use kraft_output::{command, counted};

use super::finding::{Finding, finding};
use crate::placement::{Partition, Survey, named};
use crate::system::Fact;

/// A text names so many topics. JSON has all partitions.
const SHOWN: usize = 5;

pub(super) fn too_few_replicas(survey: &Survey) -> Option<Finding> {
    let partitions = survey.those(Partition::has_too_few_replicas);
    // Internal topics come last.
    let mut topics = BTreeMap::new();
    for name in &partitions {
        let partition = &survey.partitions[*name];
        topics.entry((partition.is_internal, name.0.as_str())).or_insert(partition);
    }
    let (&(_, first), _) = topics.first_key_value()?;
    let shown = topics.iter().take(SHOWN).map(|((_, topic), partition)| {
        format!("{topic} ({} of {})", partition.replicas.len(), partition.min_isr)
    });
    let mut names = Vec::from_iter(shown).join(", ");
    if topics.len() > SHOWN {
        names += &format!(" and {} more", topics.len() - SHOWN);
    }
    let effect = match survey.system.caps_min_isr {
        Fact::Yes => "so acks=all succeeds with fewer replicas than that".to_owned(),
        Fact::No => format!("so {} refuses every write with acks=all", survey.system),
        Fact::CannotTell => format!(
            "so {} may refuse every write with acks=all, as Kafka before 3.7 does",
            survey.system
        ),
    };
    let count = counted(topics.len(), "topic");
    let what = format!("{count} with fewer replicas than min.insync.replicas, {effect}: {names}");
    let topic = if topics.len() == 1 { first } else { "TOPIC" };
    let next = format!(
        "{0} --replication-factor N, or lower the minimum: {0} --set min.insync.replicas=N",
        command!("kraft topics alter {}", topic)
    );
    let partitions = partitions.into_iter().map(named).collect();
    Some(Finding { partitions, ..finding("too-few-replicas", what, &next) })
}
