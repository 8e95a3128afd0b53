//! The shipped machines with their logs, as parts of the models with several producers.

pub(super) mod coordinator;
pub(super) mod group;
pub(super) mod history;
pub(super) mod log;
pub(super) mod partition;
pub(super) mod specification;
pub(super) mod words;

/// A wrong answer in the last step, which the state after it does not show.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Wrong {
    pub invariant: &'static str,
    /// What was expected, and what has happened.
    pub words: String,
}

impl Wrong {
    /// Keeps the first difference between `got` and `expected` in `wrong`.
    pub(super) fn compare<T: PartialEq + std::fmt::Debug>(
        wrong: &mut Option<Wrong>,
        invariant: &'static str,
        got: T,
        expected: T,
    ) {
        if got != expected && wrong.is_none() {
            *wrong = Some(Wrong { invariant, words: format!("{got:?} instead of {expected:?}") });
        }
    }
}

/// Whether `wrong` leaves this invariant intact.
pub(super) fn spares(wrong: &Option<Wrong>, invariant: &str) -> bool {
    wrong.as_ref().is_none_or(|it| it.invariant != invariant)
}

/// A step in words: its sentence, and a line for each part of the state that reads differently afterwards.
pub(super) fn step_in_words(
    sentence: String,
    before: Vec<(String, String)>,
    after: Vec<(String, String)>,
    wrong: &Option<Wrong>,
) -> String {
    let changed = before.into_iter().zip(after).filter(|(was, is)| was != is);
    let changed = changed.map(|((name, was), (_, is))| format!("{name}: {was} -> {is}"));
    let wrong = wrong.iter().map(|it| it.words.clone());
    [sentence].into_iter().chain(changed).chain(wrong).collect::<Vec<_>>().join("\n")
}

/// The bounds that are not zero, each with its words.
pub(super) fn bounds_in_words(bounds: &[(u8, &str)]) -> String {
    let bounds = bounds.iter().filter(|(count, _)| *count > 0);
    bounds.map(|(count, what)| format!("{count} {what}")).collect::<Vec<_>>().join(", ")
}
