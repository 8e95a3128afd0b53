//! Adding and removing voters of the metadata quorum (KIP-853).

use std::time::{Duration, Instant};

use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::{DirectoryId, NodeId, ReplicaKey};
use kraft_storage::VoterEndpoint;
use kraft_text::HostPort;
use serde::Serialize;

use super::quorum::QuorumAccess;
use crate::quorum::{Change, ChangeFailed, Quorum, Replica};
use kraft_output::{Failure, command};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum VoterAction {
    Add,
    Remove,
}

/// A controller to add or remove.
#[derive(Clone, Debug)]
pub struct Voter {
    pub id: i32,
    /// `None`: the one that the quorum knows.
    pub directory_id: Option<DirectoryId>,
    /// HOST:PORT. `None`: the endpoint that the controller has registered.
    pub endpoint: Option<String>,
}

/// The voters after a change.
#[derive(Debug, Serialize)]
pub struct VotersChanged {
    pub id: i32,
    pub directory_id: String,
    pub voters: Vec<i32>,
    #[serde(skip)]
    pub action: VoterAction,
}

/// The time between two attempts.
const PAUSE: Duration = Duration::from_millis(200);

/// The time in which a node that has just started must appear among the observers.
const OBSERVER_LAG: Duration = Duration::from_secs(5);

const MAY_BE_PENDING: &str = "the change may still be committed, so keep the node running. Start the voters \
    that are down, check the replicas with 'kraft quorum replicas', then try again";

const START_VOTERS: &str = "start a majority of the voters, then try again";

/// The listener's name, if only its address is known.
const CONTROLLER: &str = "CONTROLLER";

/// The voter to change, with all data for the request.
struct Target {
    key: ReplicaKey,
    endpoints: Vec<VoterEndpoint>,
}

/// Why no request is sent.
enum NoTarget {
    /// The quorum has this change already.
    Done(ReplicaKey),
    /// The quorum does not know the node yet.
    Absent(Failure),
    Impossible(Failure),
}

/// A node describes the voters of its log, committed or not (Q12). They are committed when a leader's high
/// watermark reaches the log end at which it first described them.
#[derive(Default)]
struct Commit {
    /// That leader's epoch, and that log end.
    awaited: Option<(i32, i64)>,
}

impl Commit {
    /// `quorum` has the change.
    fn is_shown_by(&mut self, quorum: &Quorum) -> bool {
        let Some(end) = quorum.leader_end() else { return false };
        self.awaited = self.awaited.filter(|(epoch, _)| *epoch == quorum.epoch);
        quorum.high_watermark >= self.awaited.get_or_insert((quorum.epoch, end)).1
    }
}

/// How far a change is taken.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Extent {
    /// Only the voter is looked for.
    Find,
    /// The leader's refusals are foreseen, too.
    DryRun,
    Change,
}

pub async fn change(
    access: &QuorumAccess,
    voter: &Voter,
    action: VoterAction,
    timeout: Duration,
) -> Result<VotersChanged, Failure> {
    pursue(access, voter, action, timeout, Extent::Change).await
}

/// Repeats the request until the change is made, is finally refused, or `timeout` is over. If a
/// response was lost, the change may have been made, so each attempt first describes the quorum.
pub async fn pursue(
    access: &QuorumAccess,
    voter: &Voter,
    action: VoterAction,
    timeout: Duration,
    extent: Extent,
) -> Result<VotersChanged, Failure> {
    let began = Instant::now();
    let (mut asked, mut commit) = (None, Commit::default());
    let failed = |why: &str, next: &str| action.failed(voter.id).because(why).next(next);
    loop {
        let quorum = match access.describe().await {
            Err(failure) if asked.is_some() => {
                return Err(failed(failure.reason(), MAY_BE_PENDING));
            }
            described => described?,
        };
        let left = timeout.saturating_sub(began.elapsed());
        let (failure, until) = match action.target(&quorum, voter) {
            Err(NoTarget::Done(key)) if commit.is_shown_by(&quorum) => {
                return asked
                    .map(|key| done(action, key, &quorum))
                    .ok_or_else(|| action.is_done(key));
            }
            Err(NoTarget::Done(_)) => {
                (failed("no leader confirms that the change is committed", MAY_BE_PENDING), timeout)
            }
            Err(NoTarget::Impossible(failure)) => return Err(failure),
            // Only the leader knows the observers.
            Err(NoTarget::Absent(_)) if quorum.leader_end().is_none() => {
                (failed("no leader of the quorum responds", START_VOTERS), timeout)
            }
            Err(NoTarget::Absent(failure)) => (failure, timeout.min(OBSERVER_LAG)),
            Ok(target) if extent == Extent::Find => return Ok(done(action, target.key, &quorum)),
            Ok(target) if extent == Extent::DryRun => match quorum.leader_end() {
                Some(_) => return foreseen(action, target.key, &quorum),
                None => (failed("no leader of the quorum responds", START_VOTERS), timeout),
            },
            Ok(target) => {
                (asked, commit) = (Some(target.key), Commit::default());
                match access.change(&quorum, &target.change(action), left).await {
                    Ok(()) => return Ok(done(action, target.key, &access.describe().await?)),
                    Err(ChangeFailed::Refused { why, retriable: false }) => {
                        return Err(action.failed(voter.id).because(why));
                    }
                    Err(ChangeFailed::Refused { why, .. } | ChangeFailed::Unknown(why)) => {
                        (failed(&why, MAY_BE_PENDING), timeout)
                    }
                }
            }
        };
        if began.elapsed() + PAUSE >= until {
            return Err(failure);
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn done(action: VoterAction, key: ReplicaKey, quorum: &Quorum) -> VotersChanged {
    let voters = quorum.replicas.iter().filter(|replica| is_voter(replica));
    VotersChanged {
        id: key.id.0,
        directory_id: key.directory.to_string(),
        voters: voters.map(|replica| replica.id).collect(),
        action,
    }
}

fn foreseen(
    action: VoterAction,
    key: ReplicaKey,
    quorum: &Quorum,
) -> Result<VotersChanged, Failure> {
    let mut changed = done(action, key, quorum);
    changed.voters.retain(|id| *id != changed.id);
    if action == VoterAction::Add {
        changed.voters.push(changed.id);
    }
    let mut keys = quorum.replicas.iter().filter(|replica| is_voter(replica)).filter_map(key_of);
    let why = if keys.any(|key| key.directory == DirectoryId::default()) {
        VoterChangeError::Static
    } else if changed.voters.is_empty() {
        VoterChangeError::Last
    } else {
        return Ok(changed);
    };
    Err(action.failed(changed.id).because(why))
}

fn is_voter(replica: &Replica) -> bool {
    replica.status != "observer"
}

fn key_of(replica: &Replica) -> Option<ReplicaKey> {
    let directory: DirectoryId = replica.directory_id.parse().ok()?;
    Some(ReplicaKey { id: NodeId(replica.id), directory })
}

impl Target {
    fn change(&self, action: VoterAction) -> Change {
        let change = match action {
            VoterAction::Add => VoterChange::Add(self.key),
            VoterAction::Remove => VoterChange::Remove(self.key),
        };
        Change { change, endpoints: self.endpoints.clone() }
    }
}

impl VoterAction {
    /// Completes the sentence "cannot ...".
    pub fn what(self, id: i32) -> String {
        match self {
            VoterAction::Add => format!("make node {id} a voter"),
            VoterAction::Remove => format!("remove node {id} from the voters"),
        }
    }

    fn failed(self, id: i32) -> Failure {
        Failure::new(format!("cannot {}", self.what(id)))
    }

    fn is_done(self, key: ReplicaKey) -> Failure {
        let ReplicaKey { id, directory } = key;
        match self {
            VoterAction::Add => self
                .failed(id.0)
                .because(format!("it already is a voter, with directory id {directory}")),
            VoterAction::Remove => self
                .failed(id.0)
                .because("it is not a voter")
                .next("list the voters with 'kraft quorum status'"),
        }
    }

    fn target(self, quorum: &Quorum, voter: &Voter) -> Result<Target, NoTarget> {
        match self {
            VoterAction::Add => to_add(quorum, voter),
            VoterAction::Remove => to_remove(quorum, voter),
        }
    }
}

fn to_add(quorum: &Quorum, voter: &Voter) -> Result<Target, NoTarget> {
    let here = |replica: &&Replica| replica.id == voter.id;
    let wanted = |key: &ReplicaKey| voter.directory_id.is_none_or(|id| id == key.directory);
    let present = quorum.replicas.iter().filter(here).find(|replica| is_voter(replica));
    let observers = quorum.replicas.iter().filter(here).filter(|replica| !is_voter(replica));
    // The quorum lists a replaced disk for a while: take the replica that fetched last.
    let newest = observers
        .filter(|replica| key_of(replica).is_some_and(|key| wanted(&key)))
        .max_by_key(|replica| replica.last_fetch_ms);
    if let Some(key) = present.and_then(key_of) {
        if newest.is_none() && wanted(&key) {
            return Err(NoTarget::Done(key));
        }
        return Err(NoTarget::Impossible(
            VoterAction::Add
                .failed(voter.id)
                .because(format!("it is a voter with another directory, {}", key.directory))
                .next(format!(
                    "remove that first: {}",
                    command!(
                        "kraft quorum remove-voter {} --directory-id {}",
                        voter.id,
                        key.directory
                    )
                )),
        ));
    }
    let key = newest.and_then(key_of).or_else(|| named(voter)).ok_or_else(|| absent(voter.id))?;
    let endpoint = voter.endpoint.clone().or_else(|| newest?.endpoint.clone());
    let endpoint = endpoint.as_deref().and_then(parsed).ok_or_else(|| no_endpoint(voter.id))?;
    Ok(Target { key, endpoints: vec![endpoint] })
}

/// A node that the quorum does not know yet, if the user has given all its data. The leader waits
/// for it.
fn named(voter: &Voter) -> Option<ReplicaKey> {
    let directory = voter.directory_id.filter(|_| voter.endpoint.is_some())?;
    Some(ReplicaKey { id: NodeId(voter.id), directory })
}

fn parsed(address: &str) -> Option<VoterEndpoint> {
    let HostPort { host, port } = address.parse().ok()?;
    Some(VoterEndpoint { name: CONTROLLER.to_owned(), host, port })
}

fn absent(id: i32) -> NoTarget {
    NoTarget::Absent(
        VoterAction::Add.failed(id).because("no observer with this id follows the quorum").next(
            "check that it runs. If it is new, format it with --no-initial-controllers, give it \
                 controller.quorum.bootstrap.servers, start it, and look for it in \
                 'kraft quorum replicas'",
        ),
    )
}

fn no_endpoint(id: i32) -> NoTarget {
    NoTarget::Impossible(
        VoterAction::Add
            .failed(id)
            .because("it is not a controller, or it has not registered an endpoint")
            .next("if it is a controller, pass --endpoint HOST:PORT"),
    )
}

fn to_remove(quorum: &Quorum, voter: &Voter) -> Result<Target, NoTarget> {
    let here = quorum.replicas.iter().find(|replica| replica.id == voter.id && is_voter(replica));
    let key = here.and_then(key_of);
    match (key, voter.directory_id) {
        (Some(key), wanted) if wanted.is_none_or(|id| id == key.directory) => {
            Ok(Target { key, endpoints: Vec::new() })
        }
        (_, directory) => {
            let directory = directory.unwrap_or_default();
            Err(NoTarget::Done(ReplicaKey { id: NodeId(voter.id), directory }))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: DirectoryId = DirectoryId(1);
    const B: DirectoryId = DirectoryId(2);

    fn replica(id: i32, directory: DirectoryId, status: &'static str, fetched: i64) -> Replica {
        Replica {
            id,
            directory_id: directory.to_string(),
            log_end_offset: 0,
            lag: None,
            last_fetch_ms: fetched,
            last_caught_up_ms: fetched,
            status,
            endpoint: Some(format!("[::1]:{id}")),
        }
    }

    fn voter(id: i32, directory_id: Option<DirectoryId>) -> Voter {
        Voter { id, directory_id, endpoint: None }
    }

    fn quorum(replicas: Vec<Replica>) -> Quorum {
        Quorum { leader: Some(1), replicas, ..Quorum::default() }
    }

    #[test]
    fn an_observer_is_added_with_the_directory_that_it_has_now() {
        let quorum = quorum(vec![
            replica(1, A, "leader", 9),
            replica(4, A, "observer", 1),
            replica(4, B, "observer", 5),
        ]);
        let Ok(target) = VoterAction::Add.target(&quorum, &voter(4, None)) else {
            panic!("it is there")
        };
        assert_eq!(target.key, ReplicaKey { id: NodeId(4), directory: B });
        assert_eq!((target.endpoints[0].host.as_str(), target.endpoints[0].port), ("::1", 4));
        let Ok(target) = VoterAction::Add.target(&quorum, &voter(4, Some(A))) else {
            panic!("as named")
        };
        assert_eq!(target.key.directory, A);
    }

    #[test]
    fn a_change_is_committed_when_a_leader_has_committed_the_log_that_showed_it() {
        let mut commit = Commit::default();
        let mut shows = |epoch, log_end_offset, high_watermark| {
            let leader = Replica { log_end_offset, ..replica(1, A, "leader", 9) };
            commit.is_shown_by(&Quorum { epoch, high_watermark, ..quorum(vec![leader]) })
        };
        assert!(!shows(1, -1, 7), "a follower's description");
        assert!(!shows(1, 8, 7));
        assert!(!shows(2, 10, 8), "the next leader may have the change at another offset");
        assert!(shows(2, 12, 10));
    }

    #[test]
    fn a_replaced_disk_must_be_removed_first() {
        let quorum = quorum(vec![replica(3, A, "follower", 1), replica(3, B, "observer", 5)]);
        let Err(NoTarget::Impossible(failure)) = VoterAction::Add.target(&quorum, &voter(3, None))
        else {
            panic!("its id votes with another directory")
        };
        let text = failure.to_string();
        assert!(text.contains(&format!("remove-voter 3 --directory-id {A}")), "{text}");
    }

    #[test]
    fn a_change_that_is_made_differs_from_a_node_that_is_missing() {
        let quorum = quorum(vec![replica(1, A, "leader", 9)]);
        assert!(matches!(
            VoterAction::Add.target(&quorum, &voter(1, None)),
            Err(NoTarget::Done(_))
        ));
        assert!(matches!(
            VoterAction::Add.target(&quorum, &voter(4, None)),
            Err(NoTarget::Absent(_))
        ));
        assert!(matches!(
            VoterAction::Remove.target(&quorum, &voter(4, None)),
            Err(NoTarget::Done(_))
        ));
        assert!(VoterAction::Remove.target(&quorum, &voter(1, None)).is_ok());
    }
}
