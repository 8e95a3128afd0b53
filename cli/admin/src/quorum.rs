//! The metadata quorum as its controllers describe it, over the protocol between nodes. This works while no
//! broker is up.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use kraft_base::quorum_view::{QuorumView, VoterView};
use kraft_model::collect::CollectByInsert;
use kraft_model::raft::VoterChange;
use kraft_model::{NodeId, ReplicaKey};
use kraft_peer::{
    Admit, HandshakeError, LinkEvent, Links, LocalPeer, Message, Passes, Timing, identify,
};
use kraft_storage::VoterEndpoint;
use kraft_text::HostPort;
use serde::Serialize;
use tokio::sync::mpsc;

use crate::access::Access;
use crate::protection::{self, Action, Sighting};
use kraft_output::Failure;

/// How long one controller may take to respond.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(20);

/// The quorum as one node sees it.
#[derive(Clone, Debug, Default)]
pub struct Quorum {
    pub leader: Option<i32>,
    pub epoch: i32,
    pub high_watermark: i64,
    pub replicas: Vec<Replica>,
}

impl Quorum {
    /// The leader's log end offset. `None` unless the description is the leader's own.
    pub fn leader_end(&self) -> Option<i64> {
        let leader = self.replicas.iter().find(|replica| replica.status == "leader")?;
        Some(leader.log_end_offset).filter(|end| *end >= 0)
    }
}

#[derive(Clone, Debug, Serialize)]
pub struct Replica {
    pub id: i32,
    pub directory_id: String,
    pub log_end_offset: i64,
    /// The lag behind the leader, `null` without a leader.
    pub lag: Option<i64>,
    pub last_fetch_ms: i64,
    pub last_caught_up_ms: i64,
    /// `leader`, `follower` or `observer`.
    pub status: &'static str,
    /// A controller's address, HOST:PORT; `null` for a broker, or if it is not known.
    pub endpoint: Option<String>,
}

/// A voter change, with the endpoints of a voter to add.
#[derive(Clone, Debug)]
pub struct Change {
    pub change: VoterChange,
    pub endpoints: Vec<VoterEndpoint>,
}

/// Why a voter change was not made.
#[derive(Debug)]
pub enum ChangeFailed {
    /// The leader, or the node that was asked, refused.
    Refused { why: String, retriable: bool },
    /// No response: the change may have been made.
    Unknown(String),
}

/// The leader's view if it responds, else the view with the latest epoch.
pub async fn ask(addresses: &[String], access: &Access) -> Result<Quorum, Failure> {
    let (mut reasons, mut views) = (Vec::new(), Vec::new());
    for address in addresses {
        match tokio::time::timeout(TIMEOUT, describe(address, access)).await {
            Ok(Ok(view)) => views.push(view),
            Ok(Err(reason)) => reasons.push(format!("{address}: {reason}")),
            Err(_) => reasons.push(format!("{address}: no response in {TIMEOUT:?}")),
        }
    }
    views.sort_by_key(|(node, view)| (view.leader == Some(*node), view.epoch));
    if let Some((node, view)) = views.last()
        && let Some(leader) = leader_elsewhere(*node, view)
        && let Ok(Ok(of_leader)) = tokio::time::timeout(TIMEOUT, describe(&leader, access)).await
    {
        // Only the leader knows the other replicas' log ends.
        views.push(of_leader);
    }
    views.pop().map(|(_, view)| quorum(&view)).ok_or_else(|| {
        Failure::new("cannot describe the quorum")
            .because(reasons.join("; "))
            .next("check that the controllers run ('kraft status'), or ask a broker with --bootstrap-server")
    })
}

/// As [`ask`], but while controllers start or elect a leader it asks again, until `patience` is over.
pub async fn ask_until_led(
    addresses: &[String],
    access: &Access,
    patience: Duration,
) -> Result<Quorum, Failure> {
    let began = Instant::now();
    loop {
        let asked = ask(addresses, access).await;
        if asked.as_ref().is_ok_and(|it| it.leader.is_some()) || began.elapsed() >= patience {
            return asked;
        }
        tokio::time::sleep(POLL).await;
    }
}

/// The view of each node at `addresses` that responds in time. All are asked at once.
pub async fn views(
    addresses: &[String],
    access: &Access,
    timeout: Duration,
) -> BTreeMap<i32, QuorumView> {
    let asked = addresses.iter().map(|at| tokio::time::timeout(timeout, describe(at, access)));
    let answers = join_all(asked).await.into_iter();
    answers
        .filter_map(|answer| answer.ok()?.ok())
        .map(|(node, view)| (node.0, view))
        .collect_by_insert()
}

/// The address of the leader that `node` names, if it is another node.
fn leader_elsewhere(node: NodeId, view: &QuorumView) -> Option<String> {
    let leader = view.leader.filter(|&leader| leader != node)?;
    view.voters.iter().find(|voter| voter.id == leader).and_then(address_of)
}

pub(crate) fn address_of(replica: &VoterView) -> Option<String> {
    replica.endpoints.first().map(address)
}

pub fn address(endpoint: &VoterEndpoint) -> String {
    HostPort::new(&endpoint.host, endpoint.port).to_string()
}

/// Sends a voter change to the controller at `address`, which should be the leader.
pub async fn change(
    address: &str,
    access: &Access,
    change: &Change,
    timeout: Duration,
) -> Result<(), ChangeFailed> {
    let action = match change.change {
        VoterChange::Add(_) | VoterChange::Update(_) => Action::AddVoter,
        VoterChange::Remove(_) => Action::RemoveVoter,
    };
    protection::check(action.into())
        .map_err(|why| ChangeFailed::Refused { why, retriable: false })?;
    let Change { change, endpoints } = change.clone();
    let message = Message::ChangeVoters { id: 1, change, endpoints };
    let asked = ask_one(address, access, message, |answer| match answer {
        Message::VotersChanged { result, .. } => Some(result),
        _ => None,
    });
    match tokio::time::timeout(timeout, asked).await {
        Ok(Ok((_, Ok(())))) => Ok(()),
        Ok(Ok((_, Err(error)))) => Err(ChangeFailed::Refused {
            why: format!("{}: {error}", error.code()),
            retriable: kraft_client::is_retriable_code(error.code().code()),
        }),
        Ok(Err(reason)) => Err(ChangeFailed::Unknown(format!("{address}: {reason}"))),
        Err(_) => Err(ChangeFailed::Unknown(format!("{address} did not respond in time"))),
    }
}

/// The node at `address` and its view of the quorum.
async fn describe(address: &str, access: &Access) -> Result<(NodeId, QuorumView), String> {
    let (node, view) = introduce(address, access).await?;
    Ok((node.id, view))
}

/// The same with the directory id that the node runs with.
pub(crate) async fn introduce(
    address: &str,
    access: &Access,
) -> Result<(ReplicaKey, QuorumView), String> {
    ask_one(address, access, Message::DescribeQuorum { id: 1 }, |answer| match answer {
        Message::QuorumDescribed { view, .. } => Some(view),
        _ => None,
    })
    .await
}

/// Sends `question` to the node at `address`. Returns the first message for which `answer` returns a value.
async fn ask_one<T>(
    address: &str,
    access: &Access,
    question: Message,
    answer: impl Fn(Message) -> Option<T>,
) -> Result<(ReplicaKey, T), String> {
    let address = address.parse::<HostPort>().map_err(|why| why.to_string())?;
    let (host, port) = (address.host.as_str(), address.port);
    // The pass may be meant for brokers only, so it is shown only where the controller does not answer without it.
    let (hello, pass) =
        match (identify((host, port), access.credentials.as_ref()).await, &access.pass) {
            (Err(HandshakeError::RefusedByPeer(_)), Some(pass)) => {
                (pass.identify((host, port)).await, Some(pass))
            }
            (hello, _) => (hello, None),
        };
    let hello = hello.map_err(|error| match (&error, std::error::Error::source(&error)) {
        (HandshakeError::RefusedByPeer(_), _) if pass.is_none() => {
            format!("{error}. A command's login and certificates belong in --command-config")
        }
        (_, Some(cause)) if pass.is_some() => format!("{error}: {cause}"),
        _ => error.to_string(),
    })?;
    let id = &hello.cluster.to_string();
    protection::sight(&Sighting { id, brokers: Vec::new(), is_of_broker: false });
    let (events, mut received) = mpsc::channel(16);
    let admit: Admit = Arc::new(|_| Ok(()));
    let local = LocalPeer::tool(hello.cluster, access.credentials.clone());
    let links = Links::new(local, admit, Timing::default(), events);
    links.log_in_with(Passes { to_controllers: pass.cloned(), to_brokers: pass.cloned() });
    links.ensure(hello.node, (host.to_owned(), port));
    while let Some(event) = received.recv().await {
        match event {
            LinkEvent::Up { peer, .. } => {
                links.send(peer, question.clone()).map_err(|error| error.to_string())?;
            }
            // The node may have received the question although the link broke: it is sent only once.
            LinkEvent::Down { cause, .. } => return Err(cause.to_string()),
            LinkEvent::Received { message, .. } => {
                if let Some(answer) = answer(message) {
                    links.close();
                    return Ok((ReplicaKey { id: hello.node, directory: hello.directory }, answer));
                }
            }
            LinkEvent::Refused { reason, .. } => return Err(reason),
            _ => {}
        }
    }
    Err("the link was closed".to_owned())
}

fn quorum(view: &QuorumView) -> Quorum {
    let leader = view.leader.map(|leader| leader.0);
    let replica = |(replica, votes): (&VoterView, bool)| Replica {
        id: replica.id.0,
        directory_id: replica.directory.to_string(),
        log_end_offset: replica.end.0,
        lag: None,
        last_fetch_ms: replica.last_fetch_ms,
        last_caught_up_ms: replica.last_caught_up_ms,
        status: status_of(replica.id.0, leader, votes),
        endpoint: address_of(replica).filter(|_| replica.controller),
    };
    let voters = view.voters.iter().map(|voter| (voter, true));
    let observers = view.observers.iter().map(|observer| (observer, false));
    with_lags(Quorum {
        leader,
        epoch: view.epoch.0,
        high_watermark: view.high_watermark.0,
        replicas: voters.chain(observers).map(replica).collect(),
    })
}

pub fn status_of(id: i32, leader: Option<i32>, votes: bool) -> &'static str {
    match (votes, leader == Some(id)) {
        (_, true) => "leader",
        (true, false) => "follower",
        (false, false) => "observer",
    }
}

/// Each replica's distance from the leader's end, where both are known.
pub(crate) fn with_lags(mut quorum: Quorum) -> Quorum {
    let leader = quorum.replicas.iter().find(|replica| replica.status == "leader");
    let Some(end) = leader.map(|leader| leader.log_end_offset) else { return quorum };
    for replica in &mut quorum.replicas {
        replica.lag = (replica.log_end_offset >= 0).then(|| (end - replica.log_end_offset).max(0));
    }
    quorum
}
