//! The inputs of the quorum actor from links, this process and administrators.

use actix::{Handler, Message};
use kraft_model::{Incarnation, NodeId, metadata, raft};

use super::replies::{self, Sender};
use super::voters::Requester;
use super::{QuorumActor, Up, Work};
use kraft_base::quorum_view::QuorumView;
use kraft_config::Roles;
use kraft_peer::{Endpoint, LinkId, TimeRequest, TimeResponse};
use kraft_records::Records;
use kraft_storage::VoterEndpoint;

#[derive(Message)]
#[rtype(result = "()")]
pub enum Input {
    /// A message of the quorum from another node.
    Peer {
        peer: NodeId,
        link: LinkId,
        /// Whether the link is proved to be with `peer`.
        is_proved: bool,
        message: raft::Message<Records>,
    },
    /// A broker's request to the controller. The response uses the same link.
    RemoteRequest {
        link: LinkId,
        id: u64,
        request: metadata::Request,
    },
    /// A request of this process.
    LocalRequest {
        request: metadata::Request,
        answer: tokio::sync::oneshot::Sender<metadata::Response>,
    },
    LinkUp {
        peer: NodeId,
        link: LinkId,
        incarnation: Incarnation,
        roles: Roles,
        /// The endpoint that the peer reports.
        endpoint: Endpoint,
        is_proved: bool,
    },
    /// The link is proved to be with its peer.
    LinkProved(LinkId),
    LinkDown {
        peer: NodeId,
        link: LinkId,
    },
    Gone {
        peer: NodeId,
        incarnation: Incarnation,
    },
    Describe(tokio::sync::oneshot::Sender<QuorumView>),
    DescribeRemote {
        link: LinkId,
        id: u64,
    },
    /// A request to change the voters.
    ChangeVoters {
        requester: Requester,
        change: raft::VoterChange,
        endpoints: Vec<VoterEndpoint>,
    },
    /// A controller's response to DescribeQuorum.
    Voters {
        by: NodeId,
        view: QuorumView,
    },
    /// The node stops: resign, so that the other controllers elect a leader at once.
    Resign,
    /// W1: another node asks for the time.
    TimeRequest {
        link: LinkId,
        request: TimeRequest,
    },
    TimeResponse(TimeResponse),
    /// W3: time is skipped, in which these brokers are silent. The active controller answers with those that it fences.
    Skip {
        brokers: Vec<NodeId>,
        by: std::time::Duration,
        answer: tokio::sync::oneshot::Sender<Option<Vec<NodeId>>>,
    },
    /// H2, H5: the monitor's word on a broker.
    Diagnosed(metadata::Notice),
    /// H1: the active controller has stopped to echo this node's pulses.
    LeaderOverdue,
    /// Q15: the log of this leader lacks this node's commit point.
    NotContinued {
        by: NodeId,
        point: raft::CommitPoint,
    },
}

impl Handler<Input> for QuorumActor {
    type Result = ();

    fn handle(&mut self, input: Input, context: &mut Self::Context) {
        match input {
            Input::Peer { peer, link, is_proved, message } => {
                self.received(peer, link, is_proved, message, context);
            }
            // Q15: a broker does not obey a controller whose metadata it does not follow.
            Input::RemoteRequest { link, id, .. } if self.missing_commit_point(link).is_some() => {
                let response = metadata::Response::NotController { leader: None };
                let reply = kraft_peer::Message::ControllerReply { id, response };
                replies::respond(&self.links, link, reply);
            }
            Input::NotContinued { by, point } => self.on_not_continued(by, point),
            Input::RemoteRequest { link, id, request } => {
                let id = self.replies.expect(Sender::Remote { link, id });
                self.request(id, request, context);
            }
            Input::LocalRequest { request, answer } => {
                let id = self.replies.expect(Sender::Local(answer));
                self.request(id, request, context);
            }
            Input::LinkUp { peer, link, incarnation, roles, endpoint, is_proved } => {
                self.discovery.peer_connected(peer, roles.controller, endpoint);
                self.up.insert(link, Up { peer, incarnation, is_proved });
                self.note_release(peer, context);
                if is_proved {
                    self.link_up(peer, incarnation, context);
                }
            }
            Input::LinkProved(link) => self.link_proved(link, context),
            Input::LinkDown { peer, link } => {
                self.note_release(peer, context);
                self.link_down(peer, link, context);
            }
            Input::Gone { peer, incarnation } => self.gone(peer, incarnation, context),
            Input::Describe(answer) => {
                // The receiver may have stopped waiting.
                let _ = answer.send(self.describe());
            }
            Input::TimeRequest { link, request } => self.tell_time(link, request),
            Input::TimeResponse(response) => self.on_time(response),
            Input::DescribeRemote { link, id } => {
                let view = self.describe();
                replies::respond(
                    &self.links,
                    link,
                    kraft_peer::Message::QuorumDescribed { id, view },
                );
            }
            Input::ChangeVoters { requester, change, endpoints } => {
                self.change_voters(requester, change, endpoints, context);
            }
            Input::Voters { by, view } => self.on_voters(by, &view, context),
            Input::Skip { brokers, by, answer } => {
                drop(answer.send(self.shorten_sessions(&brokers, by, context)))
            }
            Input::Diagnosed(notice) => {
                self.run(Work::Controller(metadata::Event::Notice(notice)), context);
            }
            Input::LeaderOverdue => self.leader_overdue(context),
            Input::Resign => self.run(Work::Quorum(raft::Event::Resign, None), context),
        }
    }
}
