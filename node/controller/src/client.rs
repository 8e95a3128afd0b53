//! Requests to the active controller, in this process or over a link.
//!
//! Requests wait while no controller is known, and are sent again if the controller has lost its
//! leadership or its link. A topic that is created by a repeated request is not created twice.

use std::collections::BTreeMap;
use std::time::Duration;

use actix::{Actor, Addr, AsyncContext, Context, Handler, Message, MessageResult, SpawnHandle};
use kraft_base::controller_requests::ControllerRequest;
use kraft_base::limits::CONTROLLER_REQUESTS;
use kraft_base::mailbox::post;
use kraft_base::quorum_view::QuorumView;
use kraft_model::NodeId;
use kraft_model::metadata::{Request, Response};
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_peer::{self as peer, LinkError, Links};
use kraft_storage::VoterEndpoint;
use tokio::sync::oneshot;

use crate::quorum::{Input, QuorumActor, Requester};

/// A request to the active controller.
#[derive(Clone)]
enum Question {
    Request(Request),
    DescribeQuorum,
    ChangeVoters { change: VoterChange, endpoints: Vec<VoterEndpoint> },
}

impl Question {
    /// Whether the request is sent once. If a voter change were sent again, a completed change
    /// would look like an impossible one. A lost description is requested again by its caller.
    fn may_repeat(&self) -> bool {
        matches!(self, Question::Request(_))
    }
}

pub enum Answer {
    Response(Response),
    Quorum(QuorumView),
    VotersChanged(Result<(), VoterChangeError>),
}

/// Why a request has no response.
enum Unanswered {
    /// No controller has received it.
    NotSent,
    /// The link to the controller closed.
    Lost,
    TimedOut,
}

/// A handle for requests to the active controller, from any thread.
#[derive(Clone)]
pub struct ControllerClient {
    requests: Addr<ControllerRequests>,
}

impl ControllerClient {
    pub fn new(requests: Addr<ControllerRequests>) -> ControllerClient {
        ControllerClient { requests }
    }

    /// The controller's response, or [`Response::NotController`] after a timeout. If the caller
    /// drops this future, the request is not sent to another controller.
    pub async fn request(&self, request: Request, timeout: Duration) -> Response {
        match self.ask(Question::Request(request), timeout).await {
            Ok(Answer::Response(response)) => response,
            _ => Response::NotController { leader: None },
        }
    }

    /// As [`ControllerClient::request`]. The error is a response that is not the request's own.
    pub async fn call<T>(
        &self,
        request: ControllerRequest<T>,
        timeout: Duration,
    ) -> Result<T, Response> {
        (request.answer)(self.request(request.request, timeout).await)
    }

    /// The quorum according to its leader. `None` if there is no leader or it does not respond in
    /// time.
    pub async fn describe(&self, timeout: Duration) -> Option<QuorumView> {
        match self.ask(Question::DescribeQuorum, timeout).await {
            Ok(Answer::Quorum(view)) => Some(view),
            _ => None,
        }
    }

    /// Requests a voter change from the quorum's leader, once.
    pub async fn change_voters(
        &self,
        change: VoterChange,
        endpoints: Vec<VoterEndpoint>,
        timeout: Duration,
    ) -> Result<(), VoterChangeError> {
        match self.ask(Question::ChangeVoters { change, endpoints }, timeout).await {
            Ok(Answer::VotersChanged(result)) => result,
            Err(Unanswered::NotSent) => Err(VoterChangeError::NotLeader),
            Ok(_) | Err(Unanswered::Lost) => Err(VoterChangeError::LostLeadership),
            Err(Unanswered::TimedOut) => Err(VoterChangeError::NotCommitted),
        }
    }

    /// Q15: the active controller, if its log does not continue this node's copy of the metadata.
    pub async fn refused_by(&self) -> Option<NodeId> {
        self.requests.send(WhoRefuses).await.ok().flatten()
    }

    async fn ask(&self, question: Question, timeout: Duration) -> Result<Answer, Unanswered> {
        let asked = async {
            let answer = self.requests.send(Ask(question)).await.ok().flatten();
            answer.ok_or(Unanswered::NotSent)?.await.map_err(|_| Unanswered::Lost)
        };
        tokio::time::timeout(timeout, asked).await.unwrap_or(Err(Unanswered::TimedOut))
    }
}

/// The requests of this process without a response yet.
pub struct ControllerRequests {
    me: NodeId,
    links: Links,
    /// Used while this node is the active controller.
    quorum: Option<Addr<QuorumActor>>,
    leader: Option<NodeId>,
    refused_by: Option<NodeId>,
    next: u64,
    waiting: BTreeMap<u64, Waiting>,
    retry: Option<SpawnHandle>,
    pause: Duration,
}

struct Waiting {
    question: Question,
    answer: oneshot::Sender<Answer>,
    /// The controller that has received the request and may still respond.
    sent_to: Option<NodeId>,
}

/// The pause before a request is repeated that a controller has refused or that could not be sent.
const RETRY: Duration = Duration::from_millis(20);
/// A new leader becomes active within a round trip. So the pause begins with this, and doubles.
const FIRST_RETRY: Duration = Duration::from_millis(1);

impl ControllerRequests {
    pub fn new(me: NodeId, links: Links) -> ControllerRequests {
        ControllerRequests {
            me,
            links,
            quorum: None,
            leader: None,
            refused_by: None,
            next: 0,
            waiting: BTreeMap::new(),
            retry: None,
            pause: RETRY,
        }
    }

    fn send_waiting(&mut self, context: &mut Context<Self>) {
        self.waiting.retain(|_, waiting| !waiting.answer.is_closed());
        let unsent = self.waiting.iter().filter(|(_, waiting)| waiting.sent_to.is_none());
        let unsent: Vec<u64> = unsent.map(|(&id, _)| id).collect();
        unsent.into_iter().for_each(|id| self.send(id, context));
    }

    fn send(&mut self, id: u64, context: &mut Context<Self>) {
        let Some(leader) = self.leader else { return };
        let Some(waiting) = self.waiting.get_mut(&id) else { return };
        let question = waiting.question.clone();
        if leader == self.me {
            let Some(quorum) = &self.quorum else { return };
            ask_here(quorum, id, question, context.address());
            waiting.sent_to = Some(leader);
            return;
        }
        let message = match question {
            Question::Request(request) => peer::Message::Controller { id, request },
            Question::DescribeQuorum => peer::Message::DescribeQuorum { id },
            Question::ChangeVoters { change, endpoints } => {
                peer::Message::ChangeVoters { id, change, endpoints }
            }
        };
        match self.links.send(leader, message) {
            Ok(()) => waiting.sent_to = Some(leader),
            // It is too large for any link.
            Err(LinkError::Frame(error)) => {
                tracing::warn!(%error, "a request to the controller is too large");
                self.answer(id, Answer::Response(Response::TooLarge));
            }
            Err(LinkError::Down | LinkError::Full) => {}
        }
    }

    fn answer(&mut self, id: u64, answer: Answer) {
        if let Some(waiting) = self.waiting.remove(&id) {
            // The client may have stopped waiting.
            drop(waiting.answer.send(answer));
        }
    }

    /// Sends waiting requests from time to time.
    fn retry_later(&mut self, context: &mut Context<Self>) {
        if self.waiting.is_empty() || self.retry.is_some() {
            return;
        }
        self.retry = Some(context.run_later(self.pause, |requests, context| {
            requests.pause = RETRY.min(2 * requests.pause);
            requests.retry = None;
            requests.send_waiting(context);
            requests.retry_later(context);
        }));
    }
}

/// Sends the request to the controller of this process.
fn ask_here(
    quorum: &Addr<QuorumActor>,
    id: u64,
    question: Question,
    requests: Addr<ControllerRequests>,
) {
    let input = match question {
        Question::Request(request) => {
            Input::LocalRequest { request, answer: forward(id, Answer::Response, requests) }
        }
        Question::DescribeQuorum => Input::Describe(forward(id, Answer::Quorum, requests)),
        Question::ChangeVoters { change, endpoints } => {
            let requester = Requester::Local(forward(id, Answer::VotersChanged, requests));
            Input::ChangeVoters { requester, change, endpoints }
        }
    };
    post(quorum, input);
}

/// A channel whose message becomes the response to request `id`.
fn forward<T: 'static>(
    id: u64,
    answer: fn(T) -> Answer,
    requests: Addr<ControllerRequests>,
) -> oneshot::Sender<T> {
    let (sender, answered) = oneshot::channel();
    actix_rt::spawn(async move {
        if let Ok(value) = answered.await {
            post(&requests, Answered { id, answer: answer(value) });
        }
    });
    sender
}

impl Actor for ControllerRequests {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        context.set_mailbox_capacity(CONTROLLER_REQUESTS);
    }
}

/// `None` if too many requests are open, or if there is no controller for a request that is sent
/// only once.
#[derive(Message)]
#[rtype(result = "Option<oneshot::Receiver<Answer>>")]
struct Ask(Question);

impl Handler<Ask> for ControllerRequests {
    type Result = MessageResult<Ask>;

    fn handle(&mut self, Ask(question): Ask, context: &mut Self::Context) -> Self::Result {
        if self.waiting.len() >= CONTROLLER_REQUESTS {
            return MessageResult(None);
        }
        self.next += 1;
        let (id, may_repeat) = (self.next, question.may_repeat());
        let (answer, answered) = oneshot::channel();
        self.waiting.insert(id, Waiting { question, answer, sent_to: None });
        self.send(id, context);
        if !may_repeat && self.waiting.get(&id).is_some_and(|waiting| waiting.sent_to.is_none()) {
            self.waiting.remove(&id);
            return MessageResult(None);
        }
        self.retry_later(context);
        MessageResult(Some(answered))
    }
}

#[derive(Message)]
#[rtype(result = "Option<NodeId>")]
struct WhoRefuses;

impl Handler<WhoRefuses> for ControllerRequests {
    type Result = Option<NodeId>;

    fn handle(&mut self, _: WhoRefuses, _: &mut Self::Context) -> Option<NodeId> {
        self.refused_by
    }
}

/// The response to the request with this id has arrived.
#[derive(Message)]
#[rtype(result = "()")]
pub struct Answered {
    pub id: u64,
    pub answer: Answer,
}

impl Handler<Answered> for ControllerRequests {
    type Result = ();

    fn handle(&mut self, answered: Answered, _: &mut Self::Context) {
        let Answered { id, answer } = answered;
        if let Answer::Response(Response::NotController { leader }) = answer {
            if let Some(waiting) = self.waiting.get_mut(&id) {
                waiting.sent_to = None;
            }
            self.leader = leader.or(self.leader);
        } else {
            self.answer(id, answer);
        }
    }
}

/// The information that this process receives about the controllers.
#[derive(Message)]
#[rtype(result = "()")]
pub enum ControllerEvent {
    /// The quorum actor of this process.
    LocalQuorum(Addr<QuorumActor>),
    Leader(Option<NodeId>),
    LinkUp(NodeId),
    LinkDown(NodeId),
    /// See [`ControllerClient::refused_by`].
    RefusedBy(Option<NodeId>),
}

impl Handler<ControllerEvent> for ControllerRequests {
    type Result = ();

    fn handle(&mut self, event: ControllerEvent, context: &mut Self::Context) {
        match event {
            ControllerEvent::LocalQuorum(quorum) => self.quorum = Some(quorum),
            ControllerEvent::Leader(leader) => {
                (self.leader, self.pause) = (leader, FIRST_RETRY);
                self.retry.take().inspect(|&retry| _ = context.cancel_future(retry));
                self.retry_later(context);
                let requests = self.waiting.values_mut().filter(|it| it.question.may_repeat());
                requests.for_each(|it| it.sent_to = it.sent_to.filter(|&to| Some(to) == leader));
            }
            ControllerEvent::LinkUp(_) => {}
            ControllerEvent::RefusedBy(leader) => self.refused_by = leader,
            ControllerEvent::LinkDown(peer) => self.waiting.retain(|_, waiting| {
                let is_lost = waiting.sent_to == Some(peer);
                waiting.sent_to = waiting.sent_to.filter(|_| !is_lost);
                !is_lost || waiting.question.may_repeat()
            }),
        }
        self.send_waiting(context);
    }
}
