//! How long the quorum's timers run.

use crate::raft::{ElectionDelay, Timer};

/// Time in microseconds.
pub type Micros = u64;

const MILLIS: Micros = 1_000;

/// A voter of this rank waits this much longer than the one before it.
const RANK_STEP: Micros = 30 * MILLIS;
/// A request that was refused or not answered is sent again after this time.
const RETRY: Micros = 20 * MILLIS;
/// The longest wait of a voter of a new cluster before its first pre-vote.
const FRESH: Micros = 50 * MILLIS;
/// The time in which the first voter of a new cluster is the only candidate.
const HEAD_START: Micros = 20 * MILLIS;

/// The other voters that may become candidates at the same time. Random waits only serve to keep candidates apart.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rivals {
    /// The only voter has just started.
    None,
    /// No election has taken place, so all logs are equal, and this voter is the first in the list.
    Behind,
    /// The same, but another voter is the first.
    Ahead,
    Any,
}

/// The configured times, from which all others follow.
#[derive(Clone, Copy, Debug)]
pub struct Timings {
    /// `controller.quorum.election.timeout.ms`
    pub election: Micros,
    /// `controller.quorum.fetch.timeout.ms`
    pub fetch: Micros,
}

impl Timings {
    /// As [`Timings::length`], but without the waits that a voter with these rivals does not need.
    pub fn length_among(
        self,
        rivals: Rivals,
        timer: Timer,
        jitter: impl FnOnce(Micros) -> Micros,
    ) -> Micros {
        match (rivals, timer) {
            (Rivals::None, Timer::Election(_))
            | (Rivals::Behind, Timer::Election(ElectionDelay::Fresh)) => 0,
            (Rivals::Ahead, Timer::Election(ElectionDelay::Fresh)) => {
                HEAD_START + jitter(FRESH - HEAD_START)
            }
            _ => self.length(timer, jitter),
        }
    }

    /// `jitter` returns a random time up to its argument.
    pub fn length(self, timer: Timer, jitter: impl FnOnce(Micros) -> Micros) -> Micros {
        let Timings { election, fetch } = self;
        match timer {
            Timer::Election(ElectionDelay::Full) => election + jitter(election),
            Timer::Election(ElectionDelay::Fresh) => jitter(FRESH),
            Timer::Election(ElectionDelay::Ranked(rank)) => {
                RANK_STEP * u64::from(rank) + jitter(RANK_STEP)
            }
            Timer::Election(ElectionDelay::Backoff(tries)) => {
                jitter((FRESH << tries.min(8)).min(election))
            }
            Timer::Fetch => fetch,
            Timer::CheckQuorum => fetch + fetch / 2,
            Timer::Announce => fetch / 4,
            Timer::Retry => RETRY + jitter(RETRY),
            Timer::VoterChange => 5 * fetch,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The shortest and the longest wait in milliseconds.
    fn wait(rivals: Rivals, delay: ElectionDelay) -> [Micros; 2] {
        let timings = Timings { election: 1_000 * MILLIS, fetch: 2_000 * MILLIS };
        [0, 1]
            .map(|all| timings.length_among(rivals, Timer::Election(delay), |most| all * most))
            .map(|length| length / MILLIS)
    }

    #[test]
    fn the_first_voter_of_a_new_cluster_begins_before_the_others() {
        assert_eq!(wait(Rivals::Behind, ElectionDelay::Fresh), [0, 0]);
        assert_eq!(wait(Rivals::Ahead, ElectionDelay::Fresh), [20, 50]);
    }

    #[test]
    fn the_first_voter_still_waits_for_a_majority_and_after_a_lost_election() {
        for delay in [ElectionDelay::Full, ElectionDelay::Backoff(1)] {
            assert_eq!(wait(Rivals::Behind, delay), wait(Rivals::Any, delay));
        }
    }

    #[test]
    fn the_only_voter_does_not_wait_after_a_restart() {
        assert_eq!(wait(Rivals::None, ElectionDelay::Full), [0, 0]);
    }
}
