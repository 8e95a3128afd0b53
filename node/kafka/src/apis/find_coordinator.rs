//! FindCoordinator: the broker that coordinates a group or a transactional id. The first request creates the topic of the
//! coordinators.

use kraft_model::ErrorCode;
use kraft_model::metadata::Refusal;
use proto_kafka::messages::find_coordinator_response::Coordinator;
use proto_kafka::messages::{BrokerId, FindCoordinatorRequest, FindCoordinatorResponse};

use super::repeats::limit_repeats;
use super::wire::{NONE, refused, string};
use super::{Api, Call, Granted, Operation, Versions};
use crate::call::{Cluster, CoordinatorKind};

const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;
/// The first version that looks for several coordinators at once (KIP-699).
const LIST_VERSION: i16 = 4;

impl Api for FindCoordinatorRequest {
    const SERVED: Versions = 0..=6;

    fn drop_repeats(&mut self) {
        limit_repeats(&mut self.coordinator_keys, Clone::clone);
    }

    async fn answer(self, call: &Call) -> FindCoordinatorResponse {
        let keys = match call.version >= LIST_VERSION {
            true => &self.coordinator_keys[..],
            false => std::slice::from_ref(&self.key),
        };
        let wanted: Vec<_> = keys.iter().map(|key| wanted(call, self.key_type, key)).collect();
        let creation = match wanted.iter().find_map(|wanted| wanted.as_ref().ok()) {
            Some(&(kind, name)) => call.ensure_coordinators(kind, name.with(())).await,
            None => Ok(()),
        };
        let cluster = call.cluster();
        let found = wanted.into_iter().map(|wanted| {
            let (kind, name) = wanted?;
            creation.clone()?;
            endpoint(call, &cluster, kind, name)
        });
        let coordinators = keys.iter().zip(found).map(|(key, found)| {
            let coordinator = Coordinator::default().with_key(key.clone());
            match found {
                Ok((id, host, port)) => {
                    coordinator.with_node_id(id).with_host(string(host)).with_port(port)
                }
                Err(refusal) => {
                    let (code, message) = refused(&refusal);
                    let nobody = coordinator.with_node_id(BrokerId(-1)).with_port(-1);
                    nobody.with_error_code(code).with_error_message(message)
                }
            }
        });
        let mut coordinators: Vec<_> = coordinators.collect();
        if call.version >= LIST_VERSION {
            return FindCoordinatorResponse::default().with_coordinators(coordinators);
        }
        let only = coordinators.pop().unwrap_or_default();
        let message =
            if only.error_code == NONE { Some(string("NONE")) } else { only.error_message };
        FindCoordinatorResponse::default()
            .with_error_code(only.error_code)
            .with_error_message(message)
            .with_node_id(only.node_id)
            .with_host(only.host)
            .with_port(only.port)
    }
}

/// Refuses what no broker coordinates with errors that clients do not take for temporary.
fn wanted<'a>(
    call: &Call,
    key_type: i8,
    key: &'a str,
) -> Result<(CoordinatorKind, Granted<&'a str>), Refusal> {
    // Other APIs have no message for this, but their clients come here first.
    let explained = |code| match code {
        ErrorCode::InvalidGroupId | ErrorCode::InvalidRequest => {
            let (length, most) = (key.len(), call.config().longest_id);
            Refusal::new(
                code,
                format!("the id has {length} bytes, coordinator.id.max.bytes is {most}"),
            )
        }
        denied => denied.into(),
    };
    match key_type {
        GROUP => {
            let group = call.authorize_group(Operation::Describe, key);
            Ok((CoordinatorKind::Group, group.map_err(explained)?))
        }
        TRANSACTION => {
            let id = call.authorize_transactional_id(Operation::Describe, key);
            Ok((CoordinatorKind::Transaction, id.map_err(explained)?))
        }
        _ => {
            let message = "there are only coordinators of consumer groups and transactions";
            Err(Refusal::new(ErrorCode::InvalidRequest, message))
        }
    }
}

fn endpoint<'a>(
    call: &Call,
    cluster: &'a Cluster<'_>,
    kind: CoordinatorKind,
    name: Granted<&str>,
) -> Result<(BrokerId, &'a str, i32), Refusal> {
    let leader = call.coordinator(kind, name).filter(|&leader| cluster.is_reachable(leader));
    let broker = leader.and_then(|leader| cluster.broker(leader));
    let found = broker.and_then(|broker| {
        let (host, port) = cluster.endpoint(broker)?;
        Some((BrokerId(broker.id.0), host, port))
    });
    found.ok_or_else(|| {
        let message = "the coordinator's partition has no leader at present";
        Refusal::new(ErrorCode::CoordinatorNotAvailable, message)
    })
}
