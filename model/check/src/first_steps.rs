//! The first steps of a model in numbers. They show which behaviour a change of a machine has changed.
//!
//! A machine that behaves differently gives its model another number of states, but that number does
//! not say what is different. So this counts for each step from the initial state on, and for each
//! kind of action, how often the action is possible and how many actions are possible after it. The
//! first step with another number has the changed behaviour. In later steps all numbers may differ.

use std::collections::{BTreeMap, BTreeSet};

use super::Checked;
use super::any_model::AnyState;
use super::fingerprints::Fingerprints;
use super::shown::KraftModel;
use kraft_model::collect::CollectByInsert;

/// The last step is the one that reaches this number of states.
const STATES: usize = 20_000;

/// How often an action is possible in a step, and the number of possible actions after it.
type Count = (usize, usize);

/// The numbers of each step in a line, such as `Append 1 5, Crash 3 12`.
pub fn first_steps<M: Checked>(model: &M) -> Vec<String> {
    first_steps_erased(KraftModel::of(model))
}

pub(super) fn first_steps_erased(KraftModel { inner: model, .. }: KraftModel) -> Vec<String> {
    let mut seen = Fingerprints::new();
    let mut is_new = |state: &AnyState| seen.insert(state.fingerprint());
    let mut level: Vec<AnyState> = model.init_states().into_iter().filter(&mut is_new).collect();
    let (mut states, mut lines) = (level.len(), Vec::new());
    while !level.is_empty() && states < STATES {
        let mut counts = BTreeMap::<String, Count>::new();
        let mut next = Vec::new();
        for state in &level {
            for action in model.actions(state) {
                let Some(after) = model.next_state(state, &action) else { continue };
                if !model.within_boundary(&after) {
                    continue;
                }
                let count = counts.entry(model.kind_of(state, &action)).or_default();
                *count = (count.0 + 1, count.1 + model.actions(&after).len());
                let after = model.representative(&after).unwrap_or(after);
                if is_new(&after) {
                    next.push(after);
                }
            }
        }
        let words = counts.iter().map(|(kind, (times, after))| format!("{kind} {times} {after}"));
        lines.push(words.collect::<Vec<_>>().join(", "));
        states += next.len();
        level = next;
    }
    lines
}

/// The names in an action without its numbers: `Timeout(1, Fetch)` is a `Timeout Fetch`.
pub(super) fn kind(action: &dyn std::fmt::Debug) -> String {
    let text = format!("{action:?}");
    let words = text.split(|letter: char| !letter.is_alphanumeric());
    let names = words.filter(|word| word.starts_with(|first: char| first.is_ascii_uppercase()));
    names.collect::<Vec<_>>().join(" ")
}

/// Compares two results of [`first_steps`]. Returns the first step that differs, with all its kinds of
/// actions whose numbers differ.
pub fn first_difference<S: AsRef<str>>(before: &[S], now: &[String]) -> Option<String> {
    let mut steps = (1..).zip(before.iter().map(AsRef::as_ref).zip(now));
    let (step, (before, now)) = steps.find(|(_, (before, now))| before != now)?;
    let (before, now) = (counts(before), counts(now));
    let kinds: BTreeSet<&str> = before.keys().chain(now.keys()).copied().collect_by_insert();
    let differences = kinds.into_iter().filter_map(|kind| {
        let of = |counts: &BTreeMap<&str, Count>| counts.get(kind).copied().unwrap_or_default();
        let ((old_times, old_after), (times, after)) = (of(&before), of(&now));
        if times != old_times {
            return Some(format!("{kind} is possible {times} times instead of {old_times}"));
        }
        let differs = after != old_after;
        differs.then(|| format!("after {kind} {after} actions are possible instead of {old_after}"))
    });
    Some(format!("step {step}: {}", differences.collect::<Vec<_>>().join("; ")))
}

fn counts(line: &str) -> BTreeMap<&str, Count> {
    let read = |entry: &'_ str| -> Option<(usize, Count)> {
        let mut words = entry.rsplitn(3, ' ');
        let (after, times) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        Some((words.next()?.len(), (times, after)))
    };
    let entries = line.split(", ");
    entries
        .filter_map(|entry| read(entry).map(|(end, count)| (&entry[..end], count)))
        .collect_by_insert()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_are_compared_in_the_first_step_that_differs() {
        let before = ["Append 1 5", "Fence 2 7, Timeout Fetch 1 3"];
        let now = ["Append 1 5", "Fence 2 8, Stop 1 1"].map(str::to_owned);
        let difference = first_difference(&before, &now).unwrap_or_default();
        assert_eq!(
            difference,
            "step 2: after Fence 8 actions are possible instead of 7; Stop is possible 1 times \
             instead of 0; Timeout Fetch is possible 0 times instead of 1"
        );
        assert_eq!(first_difference(&now, &now), None);
    }
}
