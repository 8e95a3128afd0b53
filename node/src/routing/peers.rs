//! Distributes the events of links.
//!
//! ```text
//!             ┌── replication ──▶ shards
//!   links ────┤                              main thread
//!             └── all else ──── a channel ──▶ ControlEvents ──▶ quorum, controller client
//! ```

use std::future::ready;
use std::sync::Arc;

use actix::{Addr, Recipient};
use futures_util::future::BoxFuture;
use kraft_base::mailbox::{post, post_or_drop, post_to};
use kraft_base::registry::{RegistryAnswer, RegistryQuestion};
use kraft_broker::shard::ReplicationRouter;
use kraft_controller::client::{Answer, Answered, ControllerEvent, ControllerRequests};
use kraft_controller::quorum::{DISCOVERY_ID, Input, Requester};
use kraft_model::metadata::Response;
use kraft_model::raft::VoterChangeError;
use kraft_model::{ErrorCode, NodeId};
use kraft_peer::{BrokerAnswer, BrokerQuestion, LinkEvent, LinkHandler, LinkId, Links, Message};
use tokio::sync::mpsc;
use tracing::{debug, warn};

use crate::monitoring::metrics::Metrics;
use crate::routing::pulses::SharedMonitor;

/// Runs on the threads of the links, so that no records pass through the main thread.
pub(crate) struct PeerDispatcher {
    /// Only on a broker.
    pub replication: Option<Arc<ReplicationRouter>>,
    pub monitor: SharedMonitor,
    /// To [`ControlEvents`].
    pub control: mpsc::Sender<LinkEvent>,
}

impl LinkHandler for PeerDispatcher {
    fn handle<'a>(&'a self, links: &'a Links, event: LinkEvent) -> BoxFuture<'a, bool> {
        match event {
            LinkEvent::Received { peer, is_proved, message: Message::Pulse(pulse), .. } => {
                self.monitor.receive(peer, is_proved, pulse);
                return Box::pin(ready(true));
            }
            LinkEvent::Gone { peer, incarnation } => self.monitor.process_ended(peer, incarnation),
            _ => {}
        }
        let rest = match &self.replication {
            Some(replication) => replicate(replication, links, event),
            None => Some(event),
        };
        match rest {
            Some(event) => Box::pin(async { self.control.send(event).await.is_ok() }),
            None => Box::pin(ready(true)),
        }
    }
}

/// Passes the event to the shards if it concerns them. Returns it if the main thread needs it too.
fn replicate(
    replication: &Arc<ReplicationRouter>,
    links: &Links,
    event: LinkEvent,
) -> Option<LinkEvent> {
    match event {
        LinkEvent::Received { peer, link, message: Message::ReplicaFetch(request), .. } => {
            if let Some(answer) = replication.fetch_on(Some(link), peer, request) {
                // If the link's queue is full, the response is lost. The follower's next request
                // gets another one.
                let _ = links.reply(link, Message::ReplicaFetched(answer));
            }
            return None;
        }
        LinkEvent::Received { peer, message: Message::ReplicaFetched(answer), .. } => {
            replication.fetched(peer, answer);
            return None;
        }
        LinkEvent::Received { peer, message: Message::CleanPoints(points), .. } => {
            replication.clean_points(peer, points);
            return None;
        }
        LinkEvent::Received {
            link, message: Message::HighWatermarks { id, partitions }, ..
        } => {
            let (replication, links) = (Arc::clone(replication), links.clone());
            tokio::spawn(async move {
                let found = replication.high_watermarks(&partitions).await;
                // Without a response the requester has a gap in its metrics.
                let _ = links.reply(link, Message::HighWatermarksFound { id, found });
            });
            return None;
        }
        LinkEvent::Received {
            is_proved,
            message: Message::HighWatermarksFound { id, found },
            ..
        } => {
            if is_proved {
                replication.high_watermarks_found(id, found);
            }
            return None;
        }
        LinkEvent::Received {
            link,
            is_proved,
            message: Message::BrokerQuestion { id, question },
            ..
        } => {
            let (replication, links) = (Arc::clone(replication), links.clone());
            // Markers of a stranger could tear a transaction.
            if is_proved {
                tokio::spawn(async move {
                    let answer = replication.answer(question).await;
                    // Without an answer the other broker asks again.
                    let _ = links.reply(link, Message::BrokerAnswer { id, answer });
                });
            } else if let BrokerQuestion::Registry(
                RegistryQuestion::Forward(_) | RegistryQuestion::Revision,
            ) = question
            {
                // A slow name server can delay the proof for seconds. A registry repeats a refused
                // request, but would wait for a dropped one until its client's time is over.
                let refusal = RegistryAnswer::Response(Err(ErrorCode::NotLeaderOrFollower.into()));
                let answer = BrokerAnswer::Registry(refusal);
                let _ = links.reply(link, Message::BrokerAnswer { id, answer });
            }
            return None;
        }
        LinkEvent::Received {
            is_proved, message: Message::BrokerAnswer { id, answer }, ..
        } => {
            if is_proved {
                replication.answered(id, answer);
            }
            return None;
        }
        LinkEvent::Received {
            peer, is_proved, message: Message::Repair { id, repair }, ..
        } => {
            if is_proved {
                replication.repair(peer, id, repair);
            }
            return None;
        }
        LinkEvent::Up { peer, link, .. } => replication.link_up(peer, link),
        LinkEvent::Down { peer, link, .. } => replication.link_down(peer, link),
        _ => {}
    }
    Some(event)
}

/// The receivers on the main thread.
pub(crate) struct ControlEvents {
    pub quorum: Recipient<Input>,
    pub requests: Addr<ControllerRequests>,
    pub metrics: Arc<Metrics>,
    pub links: Links,
}

impl ControlEvents {
    pub(crate) async fn run(self, mut events: mpsc::Receiver<LinkEvent>) {
        while let Some(event) = events.recv().await {
            self.dispatch(event);
        }
    }

    fn dispatch(&self, event: LinkEvent) {
        match event {
            LinkEvent::Up { peer, link, incarnation, roles, endpoint, is_proved } => {
                let up = Input::LinkUp { peer, link, incarnation, roles, endpoint, is_proved };
                post_to(&self.quorum, up);
                post(&self.requests, ControllerEvent::LinkUp(peer));
            }
            LinkEvent::Proved { link, .. } => post_to(&self.quorum, Input::LinkProved(link)),
            LinkEvent::Down { peer, link, .. } => {
                post_to(&self.quorum, Input::LinkDown { peer, link });
                post(&self.requests, ControllerEvent::LinkDown(peer));
            }
            LinkEvent::Received { peer, link, is_proved, message } => {
                if let Some(refusal) = self.received(peer, link, is_proved, message) {
                    // Without the link there is no requester.
                    let _ = self.links.respond(link, refusal);
                }
            }
            LinkEvent::Gone { peer, incarnation } => {
                self.metrics.peers_gone.inc();
                post_to(&self.quorum, Input::Gone { peer, incarnation });
            }
            // The links have logged it.
            LinkEvent::Refused { .. } => {}
        }
    }

    /// Passes a message on. Returns the response to a request that the quorum cannot take now: the
    /// requester does not repeat it by itself.
    fn received(
        &self,
        peer: NodeId,
        link: LinkId,
        is_proved: bool,
        message: Message,
    ) -> Option<Message> {
        match message {
            // This node sends requests only to nodes that it has dialled, and receives the
            // responses on the same links.
            Message::ControllerReply { .. }
            | Message::VotersChanged { .. }
            | Message::QuorumDescribed { .. }
            | Message::TimeResponse(_)
            | Message::NotContinued(_)
                if !is_proved =>
            {
                debug!(%peer, "a response from a node whose identity is not proved");
            }
            Message::Quorum(message) => {
                post_or_drop(&self.quorum, Input::Peer { peer, link, is_proved, message });
            }
            Message::Controller { request, .. }
                if request.speaks_for().is_some_and(|broker| broker != peer) =>
            {
                warn!(%peer, "ignored a request in the name of another broker");
            }
            Message::Controller { id, request } => {
                if !post_or_drop(&self.quorum, Input::RemoteRequest { link, id, request }) {
                    let response = Response::NotController { leader: None };
                    return Some(Message::ControllerReply { id, response });
                }
            }
            Message::ControllerReply { id, response } => {
                self.answer(id, Answer::Response(response))
            }
            Message::DescribeQuorum { id } => {
                post_or_drop(&self.quorum, Input::DescribeRemote { link, id });
            }
            Message::ChangeVoters { id, change, endpoints } => {
                let requester = Requester::Remote { link, id };
                let input = Input::ChangeVoters { requester, change, endpoints };
                if !post_or_drop(&self.quorum, input) {
                    let result = Err(VoterChangeError::NotLeader);
                    return Some(Message::VotersChanged { id, result });
                }
            }
            Message::VotersChanged { id, result } => self.answer(id, Answer::VotersChanged(result)),
            Message::QuorumDescribed { id: DISCOVERY_ID, view } => {
                post_to(&self.quorum, Input::Voters { by: peer, view });
            }
            Message::QuorumDescribed { id, view } => self.answer(id, Answer::Quorum(view)),
            Message::TimeRequest(request) => {
                post_or_drop(&self.quorum, Input::TimeRequest { link, request });
            }
            Message::TimeResponse(response) => {
                // A node has a say only about its own clock.
                if response.sender == peer {
                    post_or_drop(&self.quorum, Input::TimeResponse(response));
                }
            }
            Message::NotContinued(point) => {
                post_or_drop(&self.quorum, Input::NotContinued { by: peer, point });
            }
            // A controller has no partitions to fetch.
            Message::ReplicaFetch(_)
            | Message::ReplicaFetched(_)
            | Message::CleanPoints(_)
            | Message::Repair { .. }
            | Message::HighWatermarks { .. }
            | Message::HighWatermarksFound { .. }
            | Message::BrokerQuestion { .. }
            | Message::BrokerAnswer { .. } => {}
            Message::Pulse(_) | Message::Ping | Message::Pong => {}
        }
        None
    }

    fn answer(&self, id: u64, answer: Answer) {
        post(&self.requests, Answered { id, answer });
    }
}

#[cfg(test)]
mod tests {
    use actix::{Actor, Context, Handler};
    use kraft_model::metadata::Request;
    use kraft_model::{ClusterId, DirectoryId, Incarnation};

    use super::*;
    use kraft_config::Roles;
    use kraft_peer::{LocalPeer, Timing};

    /// A quorum that has no time.
    struct Busy;

    impl Actor for Busy {
        type Context = Context<Busy>;
    }

    impl Handler<Input> for Busy {
        type Result = ();

        fn handle(&mut self, _: Input, _: &mut Context<Busy>) {}
    }

    #[test]
    fn a_request_that_the_quorum_cannot_take_is_refused_so_that_it_is_repeated() {
        actix::System::new().block_on(async {
            let local = LocalPeer {
                cluster: ClusterId::ZERO,
                node: NodeId(1),
                directory: DirectoryId(1),
                roles: Roles { controller: true, broker: false },
                incarnation: Incarnation::ZERO,
                endpoint: ("127.0.0.1".to_owned(), 1),
                credentials: None,
                settings: None,
            };
            let (events, _) = mpsc::channel(1);
            let links = Links::new(local, Arc::new(|_| Ok(())), Timing::default(), events);
            let control = ControlEvents {
                quorum: Busy.start().recipient(),
                requests: ControllerRequests::new(NodeId(1), links.clone()).start(),
                metrics: Arc::default(),
                links,
            };
            // The actor does not run meanwhile, because nothing here waits.
            let refusal = (0..10_000).find_map(|id| {
                let request = Request::DeleteTopics { topics: Vec::new() };
                let message = Message::Controller { id, request };
                control.received(NodeId(2), LinkId(1), true, message).map(|refusal| (id, refusal))
            });
            let (id, refusal) = refusal.expect("no mailbox holds 10,000 requests");
            let response = Response::NotController { leader: None };
            assert_eq!(refusal, Message::ControllerReply { id, response });
        });
    }
}
