//! The invariants of the model, and the conditions that some state must meet.

use stateright::Property;

use kraft_model::Offset;
use kraft_model::invariant::quorum as invariant;
use kraft_model::log::Log;
use kraft_model::raft::RaftLog;

use super::disk::DiskLog;
use super::keys::index;
use super::packet::Packet;
use super::record::{Record, Run};
use super::state::{BlockedLinks, State, Violation};
use super::{Bounds, QuorumModel, describe};

/// The nodes' logs from the first record on, with the records of their snapshots.
fn full_logs<const N: usize>(state: &State<N>) -> [Run; N] {
    std::array::from_fn(|at| state.nodes[at].log.full_log())
}

fn view<'a, const N: usize>(
    state: &State<N>,
    at: usize,
    full_log: &'a Run,
) -> invariant::Replica<'a, Record> {
    let (packed, log) = (&state.nodes[at].packed, &state.nodes[at].log);
    invariant::Replica {
        epoch: packed.epoch(),
        leads: packed.is_leader(),
        log: full_log.as_slice(),
        flushed: log.flushed().0 as usize,
        high_watermark: packed.high_watermark().0 as usize,
    }
}

fn all<const N: usize>(
    state: &State<N>,
    holds: impl Fn(&invariant::Replica<'_, Record>, invariant::Committed<'_, Record>) -> bool,
) -> bool {
    let full_logs = full_logs(state);
    (0..N).all(|at| holds(&view(state, at, &full_logs[at]), state.history.committed()))
}

fn is_free_of<const N: usize>(state: &State<N>, violation: Violation) -> bool {
    state.violation != Some(violation)
}

/// The invariants.
pub(super) fn invariants<const N: usize>(bounds: &Bounds) -> Vec<Property<QuorumModel<N>>> {
    let no_violation =
        Property::always(describe::NO_VIOLATION, |_, s| is_free_of(s, Violation::Reported));
    if bounds.lies > 0 {
        return vec![no_violation];
    }
    let mut invariants = vec![
        Property::always(describe::ONE_LEADER, |_, s| is_free_of(s, Violation::TwoLeaders)),
        Property::always(describe::ONE_VOTE, |_, s| is_free_of(s, Violation::VoteChanged)),
        Property::always(describe::HIGH_WATERMARK, |_, s| {
            is_free_of(s, Violation::HighWatermarkFell)
        }),
        no_violation,
        Property::always(describe::LOGS_MATCH, |_, s: &State<N>| {
            let logs = full_logs(s);
            let matching =
                |a: usize, b: usize| invariant::logs_match(logs[a].as_slice(), logs[b].as_slice());
            (0..N).all(|a| (0..a).all(|b| matching(a, b)))
        }),
        Property::always(describe::EPOCHS_ASCEND, |_, s| {
            all(s, |replica, _| invariant::epochs_ascend(replica))
        }),
        Property::always(describe::COMPLETE, |_, s| all(s, invariant::leader_is_complete)),
        Property::always(describe::IMMUTABLE, |_, s| all(s, invariant::committed_never_changes)),
    ];
    if bounds.wipes == 0 && bounds.damages == 0 {
        invariants.push(Property::always(describe::DURABLE, |_, s: &State<N>| {
            let full_logs = full_logs(s);
            let voters = s.history.committed_by.members().map(|at| view(s, at, &full_logs[at]));
            invariant::committed_is_durable(voters, s.history.committed())
        }));
    }
    if bounds.observers.is_some() {
        invariants.push(Property::always(describe::VOTERS_FOLLOW, |_, s: &State<N>| {
            s.nodes
                .iter()
                .all(|node| invariant::voters_follow_log(node.voters(), node.log.voter_mask()))
        }));
    }
    if bounds.observers.is_some() && bounds.checks_voter_sets {
        invariants.push(Property::always(describe::ONE_UNCOMMITTED, |_, s: &State<N>| {
            let committed = s.history.committed.len();
            s.nodes.iter().all(|node| {
                let full_log = node.log.full_log();
                let sets = full_log.as_slice().iter().map(|record| record.voter_mask().is_some());
                invariant::one_uncommitted_voter_set(sets, committed)
            })
        }));
    }
    if bounds.checks_stability {
        invariants.push(Property::always(describe::STABLE, |_, s| {
            is_free_of(s, Violation::LeadershipUnstable)
        }));
    }
    if bounds.checks_electability {
        invariants.push(Property::always(describe::ELECTABLE, |model: &QuorumModel<N>, s| {
            model.any_majority_can_elect(s)
        }));
    }
    if bounds.checks_catching_up {
        invariants
            .push(Property::always(describe::CATCHES_UP, QuorumModel::<N>::followers_catch_up));
    }
    if bounds.snapshots > 0 {
        invariants.extend(of_snapshots());
    }
    invariants
}

fn of_snapshots<const N: usize>() -> Vec<Property<QuorumModel<N>>> {
    vec![
        Property::always(describe::SNAPSHOT_RECORDS, |_, s: &State<N>| {
            let committed = s.history.committed.as_slice();
            s.nodes
                .iter()
                .all(|node| invariant::snapshot_is_committed(node.log.placed.as_slice(), committed))
        }),
        Property::always(describe::COVERED, |_, s: &State<N>| {
            let covered = |log: &DiskLog| {
                invariant::snapshot_covers_start(log.start(), Offset(log.placed.len() as i64))
            };
            s.nodes.iter().all(|node| covered(&node.log))
        }),
        Property::always(describe::LEADER_LOADS, |_, s| {
            is_free_of(s, Violation::LeaderLoadedSnapshot)
        }),
    ]
}

/// The conditions that some state must meet.
pub(super) fn witnesses<const N: usize>(bounds: &Bounds) -> Vec<Property<QuorumModel<N>>> {
    let mut reached = vec![Property::sometimes("a leader is elected", |_, s: &State<N>| {
        s.nodes.iter().any(|node| node.packed.is_leader())
    })];
    if bounds.timeouts > 1 {
        reached.push(Property::sometimes(
            "a pre-vote is refused under a live leader",
            |_, s: &State<N>| {
                s.network.each().any(|(_, _, packet)| is_refusal_under_leader(packet))
            },
        ));
    }
    if bounds.records > 0 {
        reached.extend(of_records());
    }
    if bounds.epochs > 1 {
        reached.extend(of_failover());
    }
    if bounds.crashes > 0 {
        reached.push(Property::sometimes("a leader restarts and resigns", |_, s: &State<N>| {
            s.spent.crashes > 0 && s.nodes.iter().any(|node| node.packed.is_resigned())
        }));
    }
    if bounds.snapshots > 0 {
        reached.push(Property::sometimes("a snapshot is installed", |_, s: &State<N>| {
            let installed = s.nodes.iter().filter(|node| node.log.start().0 > 0).count();
            installed > usize::from(s.spent.snapshots)
        }));
        reached.push(Property::sometimes(
            "a snapshot is installed, and the log not yet cut to it",
            |_, s: &State<N>| {
                let uncut = |log: &DiskLog| log.placing && log.end().0 > 0;
                s.nodes.iter().any(|node| uncut(&node.log))
            },
        ));
    }
    if bounds.observers.is_some() {
        reached.extend(of_voter_changes(bounds));
    }
    if bounds.wipes > 0 {
        reached.push(Property::sometimes("a node on a second disk follows", |_, s: &State<N>| {
            s.nodes.iter().any(|node| node.wiped && node.log.end().0 > 0)
        }));
    }
    if bounds.damages > 0 {
        reached.push(Property::sometimes("a damaged log is whole again", |_, s: &State<N>| {
            s.spent.damages > 0 && s.nodes.iter().all(|node| !node.log.is_damaged())
        }));
    }
    if bounds.partitions > 0 {
        reached.push(Property::sometimes(
            "a node that was isolated is refused, and follows again",
            |_, s: &State<N>| {
                let healed = s.spent.partitions > 0 && s.blocked == BlockedLinks::default();
                healed && s.network.each().any(|(_, _, packet)| is_refusal_under_leader(packet))
            },
        ));
    }
    reached
}

fn of_voter_changes<const N: usize>(bounds: &Bounds) -> Vec<Property<QuorumModel<N>>> {
    let mut reached = Vec::new();
    if bounds.adds > 0 {
        reached.push(Property::sometimes(
            "an added voter is committed",
            |m: &QuorumModel<N>, s: &State<N>| {
                s.history
                    .committed_voters()
                    .is_some_and(|voters| voters.members().any(|at| !m.formatted.contains(at)))
            },
        ));
    }
    if bounds.removes > 0 {
        reached.push(Property::sometimes(
            "a removal is committed",
            |m: &QuorumModel<N>, s: &State<N>| {
                s.history
                    .committed_voters()
                    .is_some_and(|voters| m.formatted.members().any(|at| !voters.contains(at)))
            },
        ));
        reached.push(Property::sometimes(
            "a leader that is no longer a voter still leads",
            |_, s: &State<N>| {
                let mut nodes = s.nodes.iter().enumerate();
                nodes.any(|(at, node)| node.packed.is_leader() && !node.voters().contains(at))
            },
        ));
    }
    let checks_second_election = bounds.checks_electability && bounds.epochs > 1;
    if checks_second_election && bounds.removes == 0 {
        reached.push(Property::sometimes(
            "a voter follows a leader that its log does not name",
            |_, s: &State<N>| {
                s.nodes.iter().any(|node| {
                    let leader = node.packed.other_leader();
                    leader.is_some_and(|leader| !node.voters().contains(index(leader)))
                })
            },
        ));
    }
    if checks_second_election && bounds.removes > 0 {
        reached.push(Property::sometimes("an observer is elected", |_, s: &State<N>| {
            let mut leaders = s.nodes.iter().enumerate().filter(|(_, it)| it.packed.is_leader());
            leaders.any(|(at, node)| !node.active && !node.voters().contains(at))
        }));
    }
    reached
}

fn is_refusal_under_leader(packet: Packet) -> bool {
    matches!(packet, Packet::VoteResponse { pre_vote: true, granted: false, leader, .. }
        if leader > 0)
}

fn of_records<const N: usize>() -> Vec<Property<QuorumModel<N>>> {
    vec![
        Property::sometimes("a record is committed", |_, s: &State<N>| {
            s.history.committed.as_slice().iter().any(|record| record.is_data())
        }),
        Property::sometimes("every voter knows a committed record", |_, s: &State<N>| {
            let known = s.nodes.iter().map(|node| node.packed.high_watermark().0 as usize).min();
            let committed = s.history.committed.as_slice();
            known.is_some_and(|known| committed[..known].iter().any(|record| record.is_data()))
        }),
    ]
}

fn of_failover<const N: usize>() -> Vec<Property<QuorumModel<N>>> {
    vec![
        Property::sometimes("a second leader commits after the first", |_, s: &State<N>| {
            let committed = s.history.committed.as_slice();
            committed.first().map(|r| r.epoch()) < committed.last().map(|r| r.epoch())
        }),
        Property::sometimes("a follower has to truncate", |_, s: &State<N>| {
            s.network.each().any(|(_, _, packet)| matches!(packet, Packet::Diverging { .. }))
        }),
    ]
}
