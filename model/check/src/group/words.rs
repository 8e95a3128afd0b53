//! The words that the models of all kinds of groups share.

use kraft_model::group::{ClassicGroup, Phase};

use super::actions::bits;
use super::state::Bits;

/// The state of a classic group by its name in Kafka, and its generation.
pub(crate) fn classic_state(group: &ClassicGroup) -> String {
    let phase = match group.phase {
        Phase::Empty => "Empty",
        Phase::Preparing { is_first: true } => "PreparingRebalance (initial delay)",
        Phase::Preparing { is_first: false } => "PreparingRebalance",
        Phase::Completing => "CompletingRebalance",
        Phase::Stable => "Stable",
    };
    format!("{phase} in generation {}", group.generation)
}

/// A successful response to JoinGroup.
pub(crate) fn joined(generation: i32, leads: bool) -> String {
    let role = if leads { "the leader" } else { "a follower" };
    format!("a JoinGroup response: it is {role} in generation {generation}")
}

/// A sentence for each partition that several of these members read.
pub(crate) fn double_readers(members: &[(&str, Bits)]) -> Vec<String> {
    let sentences = bits(Bits::MAX).filter_map(|partition| {
        let readers = members.iter().filter(|(_, owns)| owns >> partition & 1 == 1);
        let names: Vec<_> = readers.map(|&(name, _)| name).collect();
        (names.len() > 1)
            .then(|| format!("{} read partition {partition} at the same time", names.join(" and ")))
    });
    sentences.collect()
}

/// The items with commas between them, or "nothing".
pub(crate) fn listed(items: impl IntoIterator<Item = impl ToString>) -> String {
    let items: Vec<_> = items.into_iter().map(|item| item.to_string()).collect();
    if items.is_empty() { "nothing".to_owned() } else { items.join(", ") }
}
