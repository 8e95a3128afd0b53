//! The actions of the model, and which of them are possible in a state.

use kraft_model::group;

use super::config::GroupModel;
use super::state::{Bits, CLIENTS, Client, GROUP, Phase, State};

/// An event in the modelled group. Clients and members are numbers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    Start {
        client: u8,
    },
    /// The client sends its next request: JoinGroup or SyncGroup.
    Send {
        client: u8,
    },
    Heartbeat {
        client: u8,
    },
    Commit {
        client: u8,
    },
    Receive {
        client: u8,
    },
    /// The client sends its next request, and the connection breaks. The request may still arrive.
    SendLate {
        client: u8,
    },
    CommitLate {
        client: u8,
    },
    Arrive {
        client: u8,
    },
    /// The connection breaks while a request waits.
    Break {
        client: u8,
    },
    /// The coordinator notices that a connection has broken.
    Notice {
        client: u8,
    },
    Die {
        client: u8,
    },
    Hang {
        client: u8,
    },
    /// The process of a static member restarts.
    Restart {
        client: u8,
    },
    /// Another process with the member's instance id takes its place, on a connection that is older.
    Standby {
        client: u8,
    },
    SessionEnds {
        member: u8,
    },
    JoinEnds,
    SyncEnds,
    /// The log commits the next batch.
    Committed,
    /// Another broker becomes the coordinator. Its log has the first `kept` uncommitted batches.
    Failover {
        kept: u8,
    },
}

impl GroupModel {
    pub(super) fn list_actions(&self, state: &State, all: &mut Vec<Action>) {
        for client in 0..self.clients {
            self.list_client(state, client, all);
        }
        if !state.tail.is_empty() {
            all.push(Action::Committed);
        }
        if state.left.failovers > 0 {
            all.extend((0..=state.tail.len() as u8).map(|kept| Action::Failover { kept }));
        }
        self.list_timers(state, all);
    }

    fn list_client(&self, state: &State, client: u8, all: &mut Vec<Action>) {
        let (left, it) = (&state.left, &state.clients[usize::from(client)]);
        match it.lost {
            Some((_, Some(_))) => all.push(Action::Arrive { client }),
            Some((_, None)) => all.push(Action::Notice { client }),
            None => {}
        }
        if it.phase == Phase::New {
            return all.push(Action::Start { client });
        }
        if it.response.is_some() {
            all.push(Action::Receive { client });
        }
        if it.is_working() {
            if left.deaths > 0 && it.lost.is_none() {
                all.push(Action::Die { client });
            }
            if left.restarts > 0 && it.lost.is_none() {
                all.push(Action::Restart { client });
            }
            if left.standbys > 0 && it.lost.is_none() {
                all.push(Action::Standby { client });
            }
            if left.breaks > 0 && it.waits && it.lost.is_none() {
                all.push(Action::Break { client });
            }
        }
        if it.is_free() && it.phase != Phase::Dead {
            self.list_requests(state, client, it, all);
        }
    }

    fn list_requests(&self, state: &State, client: u8, it: &Client, all: &mut Vec<Action>) {
        let left = &state.left;
        let breaks = left.late > 0 && it.lost.is_none();
        match it.phase {
            Phase::Joins | Phase::Syncs => {
                all.push(Action::Send { client });
                if breaks {
                    all.push(Action::SendLate { client });
                }
                if it.phase == Phase::Syncs && left.hangs > 0 {
                    all.push(Action::Hang { client });
                }
            }
            Phase::Works => {
                all.push(Action::Heartbeat { client });
                if left.commits > 0 {
                    all.push(Action::Commit { client });
                    if breaks {
                        all.push(Action::CommitLate { client });
                    }
                }
            }
            Phase::New | Phase::Hangs | Phase::Dead => {}
        }
    }

    /// A timer can expire if the members for which the group waits can do nothing, or if a member
    /// is slow.
    fn list_timers(&self, state: &State, all: &mut Vec<Action>) {
        let (timers, left) = (&state.timers, &state.left);
        for member in bits(timers.sessions) {
            let holder = state.clients.iter().find(|it| it.member == Some(member));
            let is_alive = holder.is_some_and(|it| it.phase != Phase::Dead);
            let hangs = holder.is_some_and(|it| it.phase == Phase::Hangs);
            if !hangs && (!is_alive || left.silences > 0) {
                all.push(Action::SessionEnds { member });
            }
        }
        let Some(group) = state.machine.live(GROUP) else { return };
        let is_first = group.phase == group::Phase::Preparing { is_first: true };
        let missing = group.members.iter().filter(|(_, member)| !member.has_joined());
        let is_slow = missing.map(|(id, _)| id).chain(&group.pending).any(|id| state.works(id));
        if timers.join && (is_first || !is_slow || left.delays > 0) {
            all.push(Action::JoinEnds);
        }
        let mut late = group.members.iter().filter(|(_, member)| member.owes_sync);
        if timers.sync && (left.delays > 0 || !late.any(|(id, _)| state.works(id))) {
            all.push(Action::SyncEnds);
        }
    }
}

impl State {
    /// The client with this member id, if its process runs.
    pub(crate) fn client_of(&self, id: &str) -> Option<usize> {
        let number = super::names::number(id);
        (0..CLIENTS).find(|&at| {
            let client = &self.clients[at];
            client.member == number && client.phase != Phase::Dead
        })
    }

    /// Whether the group has the member whose id this client uses.
    pub(crate) fn is_member(&self, client: u8) -> bool {
        let Some(own) = self.clients[usize::from(client)].member else { return false };
        let mut members =
            self.machine.live(GROUP).into_iter().flat_map(|group| group.members.keys());
        members.any(|id| super::names::number(id) == Some(own))
    }

    fn works(&self, id: &str) -> bool {
        self.client_of(id).is_some_and(|at| self.clients[at].is_working())
    }
}

pub(super) fn bits(bits: Bits) -> impl Iterator<Item = u8> {
    (0..Bits::BITS as u8).filter(move |bit| bits >> bit & 1 == 1)
}
