//! The `cleaner-times` model: cleanings at short and long distances, and a clock that is set back. It shows when tombstones
//! may be removed, to the millisecond.

use kraft_model::Offset;
use kraft_model::cleaner::{CleanPoints, CleaningPolicy};

use crate::frame::{Invariant, Witness, model, properties, rule_of};
use crate::{Checked, Mutated};

const RETENTION_MS: i64 = 64;

/// A cleaning that follows the one before it in less than this time may count as the next one.
const CLOSE_MS: i64 = 2;

const POLICY: CleaningPolicy = CleaningPolicy {
    min_dirty_ratio: 0,
    min_lag_ms: 0,
    max_lag_ms: 0,
    delete_retention_ms: RETENTION_MS,
};

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct TimesModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub cleanings: usize,
}

pub const TIMES: TimesModel =
    TimesModel { name: "cleaner-times", rules: Mutated::SHIPPED, cleanings: 5 };

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct State {
    points: CleanPoints,
    /// The true time of each cleaning. Each has cleaned one more offset.
    cleanings: Vec<i64>,
    /// How far the clock was set back.
    behind_ms: i64,
}

/// The next cleaning ends.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    After { ms: i64 },
    AfterClockIsSetBack,
}

model!(TimesModel {
    initial: |_| State::default(),
    actions: |model, state, actions| {
        if state.cleanings.len() < model.cleanings {
            let distances = [0, 1, CLOSE_MS, RETENTION_MS - 1, RETENTION_MS];
            actions.extend(distances.map(|ms| Action::After { ms }));
            actions.extend((state.behind_ms == 0).then_some(Action::AfterClockIsSetBack));
        }
    },
    next: |_, before, action| {
        let mut state = before.clone();
        state.cleanings.push(before.now());
        match action {
            Action::After { ms } => state.cleanings[before.cleanings.len()] += ms,
            Action::AfterClockIsSetBack => state.behind_ms = RETENTION_MS / 2,
        }
        let end = Offset(state.cleanings.len() as i64);
        state.points.note(end, state.now() - state.behind_ms, RETENTION_MS);
        Some(state)
    },
    properties: |_| properties(INVARIANTS, [FORGETS]),
});

impl State {
    fn now(&self) -> i64 {
        self.cleanings.last().copied().unwrap_or_default()
    }

    /// Future moments around the ends of the retention times, each with the number of removable offsets.
    fn removable(&self) -> impl Iterator<Item = (i64, usize)> {
        let moments =
            self.cleanings.iter().flat_map(|at| [at + RETENTION_MS - 1, at + RETENTION_MS]);
        moments.filter(|&at| at >= self.now()).map(|at| {
            let end =
                POLICY.removable_tombstones(&self.points, Offset(i64::MAX), at - self.behind_ms);
            (at, end.0 as usize)
        })
    }

    /// The number of cleanings whose retention time is over.
    fn over(&self, now: i64) -> usize {
        self.cleanings.iter().filter(|&at| at + RETENTION_MS <= now).count()
    }

    /// Whether the cleaning with this number, from 1, must count with its own time.
    fn is_exact(&self, number: usize) -> bool {
        let is_apart =
            || number == 1 || self.cleanings[number - 1] - self.cleanings[number - 2] >= CLOSE_MS;
        number == self.cleanings.len() || self.behind_ms == 0 && is_apart()
    }

    /// Only points that are apart and can still matter are stored, and they can be read back.
    fn has_few_points(&self) -> bool {
        let (points, now) = (self.points.points(), self.now() - self.behind_ms);
        let mut repeated = self.points.clone();
        repeated.note(self.points.end(), now + 1, RETENTION_MS);
        let twice = points.iter().chain(points.last()).copied().collect();
        let backwards = points.iter().copied().chain([(Offset(i64::MAX), now - 1)]).collect();
        points.iter().filter(|(_, at)| at + RETENTION_MS <= now).count() <= 1
            && (self.behind_ms > 0 || points.windows(3).all(|it| it[1].1 - it[0].1 >= CLOSE_MS))
            && repeated == self.points
            && CleanPoints::from_points(points.to_vec()).as_ref() == Some(&self.points)
            && (points.is_empty()
                || [twice, backwards].map(CleanPoints::from_points) == [None, None])
    }
}

const EARLY: &str = "no tombstone is removable before delete.retention.ms have passed";
const LATE: &str = "a tombstone is removable once delete.retention.ms have passed";
const FEW: &str = "few clean points are stored, and they rise";

const INVARIANTS: &[Invariant<TimesModel>] = &[
    (
        EARLY,
        |_, state| state.removable().all(|(at, end)| end <= state.over(at)),
        "C5: a consumer that has read a record also reads its tombstone",
    ),
    (
        LATE,
        |_, state| {
            let is_late = |(at, end)| (end + 1..=state.over(at)).any(|it| state.is_exact(it));
            !state.removable().any(is_late)
        },
        "C5: only cleanings that are close together count as one",
    ),
    (
        FEW,
        |_, state| state.has_few_points(),
        "C5: the times of past cleanings are kept beside the log",
    ),
];

const FORGETS: Witness<TimesModel> =
    ("a clean point is forgotten", |_, state| state.points.points().len() < state.cleanings.len());

impl Checked for TimesModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        format!(
            "{} cleanings, 0 to {RETENTION_MS} ms apart, a clock that is set back",
            self.cleanings
        )
    }

    fn describe_step(&self, _: &State, action: &Action, after: &State) -> String {
        let when = match action {
            Action::After { ms } => format!("{ms} ms later"),
            Action::AfterClockIsSetBack => {
                format!("the clock is set back by {} ms, and", after.behind_ms)
            }
        };
        let points = after.points.points().iter().map(|(end, at)| format!("{end} at {at} ms"));
        format!("{when} a cleaning ends\nclean points: {}", points.collect::<Vec<_>>().join(", "))
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

#[cfg(test)]
mod tests {
    use super::{EARLY, FEW, LATE, Offset, RETENTION_MS, State, TIMES};
    use crate::negative_control::{in_state, invariants_of, negative_controls};

    negative_controls! {
        invariants_of(&TIMES);

        an_early_time_is_detected: EARLY => in_state(TIMES, |state| note_at(state, -1)),
        a_late_time_is_detected: LATE => in_state(TIMES, |state| note_at(state, 1)),
        a_point_too_many_is_detected: FEW => in_state(TIMES, |state| {
            (1..3).for_each(|end| state.points.note(Offset(end), end - 99, RETENTION_MS));
        }),
    }

    /// The cleaning at time 0 is noted with another time.
    fn note_at(state: &mut State, ms: i64) {
        state.cleanings.push(0);
        state.points.note(Offset(1), ms, RETENTION_MS);
    }
}
