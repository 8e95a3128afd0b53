//! The faults, and their order. Apache Kafka can have each of them, and none loses a record with `acks=all`.

use std::collections::BTreeSet;
use std::time::Duration;

use super::traffic::{Traffic, Use};

pub(super) enum Step {
    /// The arguments of `kraft`.
    Run(Vec<String>),
    /// Waits for a use of this partition or group, at most so long.
    Until((Use, String), Duration),
    Sleep(Duration),
}

/// A step without its target, for which `%` stands.
enum Plan {
    Run(&'static str),
    Until(Use, u64),
    Sleep(u64),
}

use Plan::{Run, Sleep, Until};

const HEAL: Plan = Run("heal");
const WAIT: Plan = Run("wait");
const GIVEN: Plan = Until(Use::Error, 1_500);

/// Each with the use that it aims at. The first ones make a known risk come true.
const MOVES: &[(Use, &[Plan])] = &[
    // The leader dies with records that it has acknowledged, and not replicated.
    (
        Use::WeakWrite,
        &[
            Run("cut --leader=%"),
            Until(Use::WeakWrite, 1_000),
            Sleep(100),
            Run("kill --leader=%"),
            HEAL,
            WAIT,
        ],
    ),
    (Use::PlainWrite, &[Run("answer --executed produce -- % REQUEST_TIMED_OUT"), GIVEN]),
    (Use::PlainWrite, &[Run("answer produce -- % NOT_LEADER_OR_FOLLOWER"), GIVEN]),
    (Use::Write, &[Run("answer --executed produce -- % NOT_LEADER_OR_FOLLOWER"), GIVEN]),
    // The leader dies between an append and its acknowledgement.
    (Use::Write, &[Run("slow --leader=% 100ms"), Sleep(250), Run("kill --leader=%"), HEAL, WAIT]),
    (Use::Write, &[Run("pause --leader=%"), Sleep(700), Run("resume")]),
    (Use::Write, &[Run("restart --leader=%"), WAIT]),
    // The leader runs, but commits nothing until it is replaced.
    (Use::Write, &[Run("slow --leader=% 3s --disk"), Sleep(2_200), HEAL, WAIT]),
    (Use::Write, &[Run("cut --leader=% --one-way"), Sleep(2_200), HEAL, WAIT]),
    (Use::Read, &[Run("kill --leader=%"), WAIT]),
    (Use::Commit, &[Run("answer offset-commit -- % NOT_COORDINATOR"), GIVEN]),
    (Use::Commit, &[Run("answer --executed offset-commit -- % COORDINATOR_NOT_AVAILABLE"), GIVEN]),
    (Use::Member, &[Run("kill --coordinator=%"), WAIT]),
    (
        Use::ClassicMember,
        &[Run("answer heartbeat -- % REBALANCE_IN_PROGRESS"), Until(Use::Join, 3_500)],
    ),
    // The coordinator fails during a rebalance.
    (
        Use::ClassicMember,
        &[
            Run("answer sync-group -- % NOT_COORDINATOR"),
            Run("answer heartbeat -- % REBALANCE_IN_PROGRESS"),
            Until(Use::Join, 3_500),
            Run("kill --coordinator=%"),
            WAIT,
        ],
    ),
    (Use::Transaction, &[Until(Use::Transaction, 1_000), Run("kill %"), WAIT]),
];
const URGENT: usize = 3;

/// The moves in an order by the seed. One that is played goes to the end.
pub(super) struct Deck {
    pub random: fastrand::Rng,
    moves: Vec<&'static (Use, &'static [Plan])>,
    played: BTreeSet<Use>,
}

impl Deck {
    pub(super) fn new(seed: u64) -> Deck {
        let (mut random, mut moves) = (fastrand::Rng::with_seed(seed), Vec::from_iter(MOVES));
        random.shuffle(&mut moves[URGENT..]);
        Deck { random, moves, played: BTreeSet::new() }
    }

    /// The kinds of work that have met no fault.
    pub(super) fn unexercised(&self) -> Vec<String> {
        let kinds: [(&str, &[Use]); 5] = [
            ("writes", &[Use::Write, Use::WeakWrite, Use::PlainWrite]),
            ("reads", &[Use::Read]),
            ("commits", &[Use::Commit]),
            ("groups", &[Use::Member, Use::ClassicMember]),
            ("transactions", &[Use::Transaction]),
        ];
        let spared =
            kinds.into_iter().filter(|(_, uses)| !uses.iter().any(|it| self.played.contains(it)));
        spared.map(|(name, _)| name.to_owned()).collect()
    }

    /// The first move that has a target now.
    pub(super) fn draw(&mut self, traffic: &Traffic) -> Option<Vec<Step>> {
        let first = self.moves.iter().position(|(aim, _)| !traffic.of(*aim).is_empty())?;
        let (aim, plan) = *self.moves[first];
        self.moves[first..].rotate_left(1);
        self.played.insert(aim);
        let targets = traffic.of(aim);
        let target = targets[self.random.usize(..) % targets.len()];
        let step = |plan: &Plan| match *plan {
            // Only a name that looks like an option needs the separator.
            Run(line) => Step::Run(
                line.split(' ')
                    .filter(|word| *word != "--" || target.starts_with('-'))
                    .map(|word| word.replace('%', target))
                    .collect(),
            ),
            Until(how, ms) => Step::Until(
                (how, if how == Use::Error { String::new() } else { target.clone() }),
                Duration::from_millis(ms),
            ),
            Sleep(ms) => Step::Sleep(Duration::from_millis(ms)),
        };
        Some(plan.iter().map(step).collect())
    }
}
