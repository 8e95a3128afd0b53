//! AddRaftVoter and RemoveRaftVoter: growing and shrinking the controllers' quorum (KIP-853).

use std::time::Duration;

use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::{DirectoryId, ErrorCode, NodeId, ReplicaKey};
use kraft_storage::VoterEndpoint;
use proto_kafka::messages::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use proto_kafka::protocol::StrBytes;
use uuid::Uuid;

use super::wire::string;
use super::{Api, Call, Granted, Operation, Versions, WholeCluster};
use kraft_messages::{AddRaftVoterRequest, AddRaftVoterResponse, Listener};

/// A removal names no time of its own.
const REMOVAL_TIME: Duration = Duration::from_secs(30);

/// Listeners that a voter may name.
const MAX_LISTENERS: usize = 32;

/// The response comes when the change is committed, also if the request does not ask for that.
impl Api for AddRaftVoterRequest {
    const SERVED: Versions = 0..=1;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> AddRaftVoterResponse {
        let timeout = Duration::from_millis(u64::try_from(self.timeout_ms).unwrap_or(0));
        let change = VoterChange::Add(key(self.voter_id, self.voter_directory_id));
        let changed = async {
            let granted = authorize(call)?;
            let endpoints = checked(call, self.cluster_id.as_ref(), &self.listeners)?;
            change_voters(call, granted.with(change), endpoints, timeout).await
        };
        let (error, message) = answer(changed.await);
        AddRaftVoterResponse::default().with_error_code(error).with_error_message(message)
    }
}

impl Api for RemoveRaftVoterRequest {
    const SERVED: Versions = 0..=0;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> RemoveRaftVoterResponse {
        let change = VoterChange::Remove(key(self.voter_id, self.voter_directory_id));
        let changed = async {
            let granted = authorize(call)?;
            of_this_cluster(call, self.cluster_id.as_ref())?;
            change_voters(call, granted.with(change), Vec::new(), REMOVAL_TIME).await
        };
        let (error, message) = answer(changed.await);
        RemoveRaftVoterResponse::default().with_error_code(error).with_error_message(message)
    }
}

/// An error with the sentence that explains it.
type Refused = (ErrorCode, String);

fn key(id: i32, directory: Uuid) -> ReplicaKey {
    ReplicaKey { id: NodeId(id), directory: DirectoryId(directory.as_u128()) }
}

fn authorize(call: &Call) -> Result<Granted<WholeCluster>, Refused> {
    call.authorize_cluster(Operation::Alter).map_err(|denied| (denied, denied.name().to_owned()))
}

async fn change_voters(
    call: &Call,
    change: Granted<VoterChange>,
    endpoints: Vec<VoterEndpoint>,
    timeout: Duration,
) -> Result<(), Refused> {
    let (VoterChange::Add(voter) | VoterChange::Remove(voter) | VoterChange::Update(voter)) =
        *change;
    if voter.id.0 < 0 || voter.directory == DirectoryId::ZERO {
        return Err((
            ErrorCode::InvalidRequest,
            "a voter needs an id of at least 0, and a directory id".to_owned(),
        ));
    }
    let changed = call.change_voters(change, endpoints, timeout).await;
    changed.map_err(|error: VoterChangeError| (error.code(), error.to_string()))
}

fn of_this_cluster(call: &Call, named: Option<&StrBytes>) -> Result<(), Refused> {
    let ours = call.cluster_name();
    match named {
        Some(named) if named.as_str() != ours => Err((
            ErrorCode::InconsistentClusterId,
            format!("this is cluster {ours}, not {}", named.as_str()),
        )),
        _ => Ok(()),
    }
}

fn checked(
    call: &Call,
    cluster: Option<&StrBytes>,
    listeners: &[Listener],
) -> Result<Vec<VoterEndpoint>, Refused> {
    of_this_cluster(call, cluster)?;
    if listeners.is_empty() || listeners.len() > MAX_LISTENERS {
        let message = format!("a voter needs 1 to {MAX_LISTENERS} listeners");
        return Err((ErrorCode::InvalidRequest, message));
    }
    let endpoint = |at: &Listener| VoterEndpoint {
        name: at.name.to_string(),
        host: at.host.to_string(),
        port: at.port,
    };
    Ok(listeners.iter().map(endpoint).collect())
}

fn answer(result: Result<(), Refused>) -> (i16, Option<StrBytes>) {
    match result {
        Ok(()) => (0, None),
        Err((error, message)) => (error.code(), Some(string(&message))),
    }
}
