//! A member of a group, and its waiting request.

use crate::coordinator::RequestId;
use crate::{ErrorCode, Rules};

use super::embedded::Protocol;
use super::record::StoredMember;
use super::request::{Connection, Join, JoinError, Response};
use super::service::Step;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Member {
    /// The instance id of a static member, which keeps its place when its process restarts.
    pub instance: Option<String>,
    pub client_id: String,
    pub client_host: String,
    pub session_timeout: i32,
    pub rebalance_timeout: i32,
    /// In order of preference.
    pub protocols: Vec<Protocol>,
    /// The number of the connection of its last JoinGroup request (G18). 0 if another coordinator
    /// has handled that request.
    pub accepted: u64,
    /// The same for its last OffsetCommit request (O3). Some clients use another connection for it.
    pub committed_on: u64,
    /// The earlier connection on which a JoinGroup request was refused since then, or 0 (G18).
    pub refused_on: u64,
    /// The request that waits for a response.
    pub parked: Option<Parked>,
    /// It has received no response to a JoinGroup request yet, so it is in no generation.
    pub is_new: bool,
    /// It has joined the generation, and must send SyncGroup (G30).
    pub owes_sync: bool,
}

/// A request whose response depends on other members.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Parked {
    pub kind: ParkedKind,
    pub request: RequestId,
    pub connection: Connection,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ParkedKind {
    /// Waits until all members have joined.
    Join,
    /// Waits for the leader's assignment.
    Sync,
}

impl Member {
    /// The member that joins with this request.
    pub fn joining(request: RequestId, join: Join) -> Member {
        let connection = join.connection;
        Member {
            instance: join.instance,
            client_id: join.client_id,
            client_host: join.client_host,
            session_timeout: join.session_timeout,
            rebalance_timeout: join.rebalance_timeout,
            protocols: join.protocols,
            accepted: join.accepted,
            committed_on: 0,
            refused_on: 0,
            parked: Some(Parked { kind: ParkedKind::Join, request, connection }),
            is_new: true,
            owes_sync: false,
        }
    }

    /// A member from the record of a group with this protocol.
    pub fn load(protocol: &str, stored: &StoredMember) -> Member {
        let metadata = stored.subscription.clone();
        Member {
            instance: stored.instance.clone(),
            client_id: stored.client_id.clone(),
            client_host: stored.client_host.clone(),
            session_timeout: stored.session_timeout,
            rebalance_timeout: stored.rebalance_timeout,
            protocols: vec![Protocol { name: protocol.to_owned(), metadata }],
            accepted: 0,
            committed_on: 0,
            refused_on: 0,
            parked: None,
            is_new: false,
            owes_sync: false,
        }
    }

    pub fn has_joined(&self) -> bool {
        #[cfg(test)]
        super::visits::note();
        self.parked.as_ref().is_some_and(|parked| parked.kind == ParkedKind::Join)
    }

    pub fn supports(&self, protocol: &str) -> bool {
        self.protocols.iter().any(|own| own.name == protocol)
    }

    /// The member's metadata for a protocol. Empty if it does not support the protocol.
    pub fn metadata(&self, protocol: &str) -> &[u8] {
        let own = self.protocols.iter().find(|own| own.name == protocol);
        own.map_or(&[], |own| &own.metadata)
    }

    /// Roughly the bytes that it keeps in memory.
    pub fn bytes(&self) -> usize {
        #[cfg(test)]
        super::visits::note();
        bytes(&self.client_id, self.instance.as_deref(), &self.protocols)
    }

    /// Roughly its size in the group's record, without the assignment.
    pub fn size(&self) -> usize {
        #[cfg(test)]
        super::visits::note();
        size(&self.client_id, self.instance.as_deref(), &self.protocols)
    }
}

impl Join {
    /// Roughly the bytes that the member keeps in memory.
    pub(crate) fn member_bytes(&self) -> usize {
        bytes(&self.client_id, self.instance.as_deref(), &self.protocols)
    }

    /// The size of the member that joins with this request.
    pub(crate) fn member_size(&self) -> usize {
        size(&self.client_id, self.instance.as_deref(), &self.protocols)
    }
}

fn bytes(client: &str, instance: Option<&str>, protocols: &[Protocol]) -> usize {
    let protocols = protocols.iter().map(|own| 64 + own.name.len() + own.metadata.len());
    512 + names(client, instance) + protocols.sum::<usize>()
}

fn size(client: &str, instance: Option<&str>, protocols: &[Protocol]) -> usize {
    // The constant is for the rest of the member id and for the client's address.
    let metadata = protocols.iter().map(|own| own.metadata.len()).max();
    128 + names(client, instance) + metadata.unwrap_or_default()
}

/// A member id begins with the instance id or, without one, with the client id.
fn names(client: &str, instance: Option<&str>) -> usize {
    client.len() + instance.map_or(client.len(), |instance| 2 * instance.len())
}

impl Parked {
    pub fn refuse<R: Rules>(self, code: ErrorCode, member: &str, step: &mut Step<'_, R>) {
        let response = match self.kind {
            ParkedKind::Join => Response::Join(Err(JoinError { code, member: member.to_owned() })),
            ParkedKind::Sync => Response::Sync(Err(code)),
        };
        step.reply(self.request, response);
    }
}
