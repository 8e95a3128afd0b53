//! Whether the followers catch up once the faults have ended. A copy of the state runs on with a fair schedule.
//!
//! That a leader is elected is another invariant, so a state whose highest epoch gets no leader passes this one.

use stateright::Model;

use kraft_model::log::Log;
use kraft_model::raft::Timer;

use super::configurations::ELECTION;
use super::state::State;
use super::{Action, QuorumModel};

/// In each round a timer expires at each follower that is behind.
const ROUNDS: usize = 4;

/// Far more writes and messages than a round needs. More mean that two nodes answer each other for ever.
const STEPS_OF_A_ROUND: usize = 200;

impl<const N: usize> QuorumModel<N> {
    /// Whether each node gets the leader's whole log, and learns that it is committed.
    pub(super) fn followers_catch_up(&self, before: &State<N>) -> bool {
        let mut state = *before;
        self.run(&mut state, Action::Heal);
        for _ in 0..ROUNDS {
            self.finish_pending_work(&mut state);
            if !self.within_boundary(&state) {
                return true;
            }
            let Some(leader) = current_leader(&state) else { return true };
            let late: Vec<usize> =
                (0..N).filter(|&at| at != leader && !has_caught_up(&state, at, leader)).collect();
            if late.is_empty() {
                return true;
            }
            self.expire_first(&mut state, leader, &[Timer::Announce]);
            for follower in late {
                self.finish_pending_work(&mut state);
                if self.within_boundary(&state) && !has_caught_up(&state, follower, leader) {
                    self.expire_first(
                        &mut state,
                        follower,
                        &[Timer::Retry, ELECTION, Timer::Fetch],
                    );
                }
            }
        }
        false
    }

    fn finish_pending_work(&self, state: &mut State<N>) {
        for _ in 0..STEPS_OF_A_ROUND {
            let installing = (0..N).find(|&at| state.nodes[at].log.placing);
            let next = Self::next_write_or_arrival(state).or(installing.map(Action::Installed));
            let Some(action) = next else { return };
            self.run(state, action);
        }
    }

    /// The first of these timers that runs at the node expires.
    fn expire_first(&self, state: &mut State<N>, at: usize, timers: &[Timer]) {
        if let Some(&timer) = timers.iter().find(|&&timer| state.nodes[at].timers.runs(timer)) {
            self.run(state, Action::Timeout(at, timer));
        }
    }
}

/// The leader of the highest epoch.
fn current_leader<const N: usize>(state: &State<N>) -> Option<usize> {
    let highest = state.nodes.iter().map(|node| node.packed.epoch()).max()?;
    state.nodes.iter().position(|node| node.packed.is_leader() && node.packed.epoch() == highest)
}

fn has_caught_up<const N: usize>(state: &State<N>, at: usize, leader: usize) -> bool {
    let node = &state.nodes[at];
    let leaders_log = &state.nodes[leader].log;
    node.log.full_log() == leaders_log.full_log()
        && node.packed.high_watermark() == leaders_log.end()
}
