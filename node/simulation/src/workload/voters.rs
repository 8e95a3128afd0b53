//! Administrators who add controllers to the voters of the quorum, and remove them.

use std::rc::Rc;
use std::time::Duration;

use kraft_client::{Client, VoterListener};
use kraft_model::NodeId;
use uuid::Uuid;

use super::{Workload, administrator_pause};
use crate::judge::Judge;
use crate::shape::{DYNAMIC_CONTROLLERS, address_of};

const PATIENCE: Duration = Duration::from_secs(3);

/// Three controllers stay once they are voters. So the quorum survives the loss of a disk, in whatever order the
/// requests of several administrators arrive.
pub(super) fn pick_permanent() -> Vec<NodeId> {
    fastrand::choose_multiple(DYNAMIC_CONTROLLERS.map(|id| NodeId(id.into())), 3)
}

pub(super) async fn run(client: Client, permanent: Vec<NodeId>, shared: Workload) {
    while !shared.borrow().is_over {
        let is_in_a_hurry = shared.borrow().wanted_voters.is_some();
        administrator_pause(&shared, if is_in_a_hurry { 100 } else { 2_000 }).await;
        let judge = Rc::clone(&shared.borrow().judge);
        let wanted = shared.borrow().wanted_voters.clone();
        // If this fails, the next change comes soon.
        let _ = change(&client, &permanent, wanted.as_deref(), &judge).await;
    }
}

/// Adds or removes a random controller. With `wanted` voters, it makes only changes that lead to them.
async fn change(
    client: &Client,
    permanent: &[NodeId],
    wanted: Option<&[NodeId]>,
    judge: &Judge,
) -> Option<()> {
    let permanent = wanted.unwrap_or(permanent);
    let since = judge.since();
    // DescribeQuorum would wait for a new leader's first commit, and then no change would arrive before that commit.
    let voters = judge.voters();
    let id = NodeId(fastrand::u8(DYNAMIC_CONTROLLERS).into());
    let is_voter = |id: &NodeId| judge.key(*id).is_some_and(|key| voters.contains(&key));
    let found = voters.iter().find(|voter| voter.id == id);
    if let Some(voter) = found {
        let has_new_disk = !is_voter(&id);
        let is_spare = !permanent.contains(&id) && permanent.iter().all(is_voter);
        if !has_new_disk && !is_spare {
            return None;
        }
        client.remove_voter(id.0, Uuid::from_u128(voter.directory.0)).await.ok()?;
    } else {
        if wanted.is_some_and(|wanted| !wanted.contains(&id)) {
            return None;
        }
        let directory = Uuid::from_u128(judge.key(id)?.directory.0);
        let (name, host) = ("CONTROLLER".to_owned(), address_of(id).to_string());
        let listener = VoterListener { name, host, port: 9093 };
        client.add_voter(id.0, directory, &[listener], PATIENCE).await.ok()?;
    }
    judge.voter_confirmed(since, id, found.is_none());
    Some(())
}
