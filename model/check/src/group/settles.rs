//! From every state, a group can still become stable, with every partition read by a running
//! member.

use super::config::{GroupModel, NOTHING, aim};
use super::names;
use super::state::{Budget, Client, GROUP, Phase, State};
use crate::Mutated;
use crate::stuck::stuck_state;
use kraft_model::{Bug, group};

/// Whether every running client reads the partitions that its group has assigned to it.
fn is_settled(model: &GroupModel, state: &State) -> bool {
    // The bounds allow no further generation.
    if state.generation() >= i32::from(model.generations) {
        return true;
    }
    let group = state.machine.live(GROUP);
    let stored = state.machine.committed().group(GROUP);
    let reads = |client: &Client| {
        let members = stored.into_iter().flat_map(|stored| &stored.members);
        let own = members.into_iter().find(|(id, _)| names::number(id) == client.member);
        client.phase == Phase::Works
            && client.is_free()
            && own.is_some_and(|(_, own)| own.assignment == [client.owns])
    };
    let clients = &state.clients[..usize::from(model.clients)];
    clients.iter().all(|it| matches!(it.phase, Phase::Dead | Phase::Hangs) || reads(it))
        && group.is_none_or(|group| group.phase == group::Phase::Stable)
}

#[test]
fn a_group_can_always_become_stable() {
    let faults = [
        Budget { silences: 1, deaths: 1, ..NOTHING },
        Budget { hangs: 1, delays: 1, ..NOTHING },
        Budget { breaks: 1, late: 1, ..NOTHING },
    ];
    for left in faults {
        let model = aim(left);
        let (count, stuck) = stuck_state(&model, is_settled);
        assert!(count > 1_000 && stuck.is_none(), "{left:?}: stuck in {stuck:#?}");
    }
    let hangs = aim(Budget { hangs: 1, ..NOTHING });
    let endless = GroupModel { rules: Mutated::with(Bug::NoSyncTimer), ..hangs };
    assert!(stuck_state(&endless, is_settled).1.is_some(), "a leader that hangs is not removed");
    let lagging = GroupModel { lag: 1, ..aim(Budget { failovers: 1, ..NOTHING }) };
    assert!(stuck_state(&lagging, is_settled).1.is_none());
}
