//! A client's connection: receives requests, and sends the responses in the order of the requests.
//!
//! ```text
//!  socket ──▶ FrameReader ──▶ decode ──▶ handler, polled once ──▶ Answers (ordered) ──▶ socket
//!               │ memory for the request ───────▶│ memory for the answer ─────────────▶│
//!                                                │ a Produce is submitted here
//! ```
//!
//! Handlers of one connection run concurrently, up to a limit. Each is polled once before the next
//! frame is read, so that the connection's batches reach the log in order.

use std::future::{poll_fn, ready};
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;

use bytes::BytesMut;
use futures_util::future::poll_immediate;
use kraft_base::limits;
use kraft_base::limits::budget::Taken;
use kraft_base::limits::memory::{Memory, RequestMemory};
use kraft_base::limits::one_at_a_time::OneAtATime;
use kraft_base::secure::sasl::SessionError;
use kraft_model::quota::QuotaKind;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;

use super::answers::{Answers, SendError};
use super::backend::Backend;
use super::call::{Call, Context, Origin};
use super::connection_limits::ConnectionLimits;
use super::frame::{Frame, FrameError, FrameReader};
use super::handler::{Handlers, Pending};
use super::login;
use super::request::{self, ClientRequest, RequestError};
use super::socket::{Socket, next_turn};

/// Why a connection ended, unless the client closed it between two requests.
#[derive(Debug, thiserror::Error)]
pub enum ConnectionError {
    #[error("a request could not be received")]
    Frame(#[from] FrameError),
    #[error("a request is invalid")]
    Request(#[from] RequestError),
    #[error(transparent)]
    Session(#[from] SessionError),
    #[error(transparent)]
    Send(#[from] SendError),
    #[error("the client disconnected before the response to its last request")]
    Closed,
}

/// Serves a client until it disconnects, is silent for too long, or sends something invalid.
/// `first_bytes` were already read from the stream.
///
/// # Errors
/// Why the connection had to be closed. The stream is dropped in any case.
pub async fn serve<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    first_bytes: BytesMut,
    origin: Origin,
    backend: Rc<dyn Backend>,
    limits: ConnectionLimits,
) -> Result<(), ConnectionError> {
    let socket = Socket::new(stream, |_, _, _| Poll::Ready(Ok(None)), false);
    serve_socket(&socket, first_bytes, origin, backend, limits, Handlers::compiled_by_caller())
        .await
}

pub(crate) async fn serve_socket<S: AsyncRead + AsyncWrite + Unpin>(
    socket: &Socket<S>,
    first_bytes: BytesMut,
    origin: Origin,
    backend: Rc<dyn Backend>,
    limits: ConnectionLimits,
    handlers: Handlers,
) -> Result<(), ConnectionError> {
    let (pending, queue) = mpsc::channel(limits::REQUESTS_IN_FLIGHT);
    let memory = limits.memory.of_connection();
    let context = Rc::new(Context::new(backend, origin, memory.clone()));
    let answers =
        Answers::new(socket, queue, memory.clone(), Rc::clone(&context.waits), limits.frame);
    let mut requests = Requests {
        frames: FrameReader::new(socket, first_bytes, limits, memory, Rc::clone(&context.waits)),
        context,
        handlers,
        slots: Arc::new(Semaphore::new(limits::REQUESTS_IN_FLIGHT)),
        pending,
        takes_turns: socket.is_encrypted,
    };
    let reading = async move { requests.run().await };
    let writing = answers.run();
    tokio::pin!(reading, writing);
    tokio::select! {
        // A client that has closed its sending side still gets the responses that it waits for.
        read = &mut reading => match read {
            Ok(()) => timeout(limits::CLIENT_CLOSED_TIME, writing)
                .await
                .map_err(|_| ConnectionError::Closed)?
                .map_err(Into::into),
            Err(error) => Err(error),
        },
        written = &mut writing => written.map_err(Into::into),
    }
}

/// The reading half: from frames to running handlers.
struct Requests<R> {
    frames: FrameReader<R>,
    context: Rc<Context>,
    handlers: Handlers,
    slots: Arc<Semaphore>,
    pending: mpsc::Sender<Pending>,
    takes_turns: bool,
}

impl<R: AsyncRead + Unpin> Requests<R> {
    async fn run(&mut self) -> Result<(), ConnectionError> {
        let mut requests_of_turn = 0;
        loop {
            let unanswered = limits::REQUESTS_IN_FLIGHT - self.slots.available_permits();
            requests_of_turn = unanswered.min(requests_of_turn + 1);
            if self.takes_turns && requests_of_turn >= limits::ENCRYPTED_TURN_REQUESTS {
                next_turn().await.yield_and_release().await;
                requests_of_turn = 0;
            }
            let slot = Arc::clone(&self.slots).acquire_owned();
            // The channel is never closed, because the writing half outlives this one.
            let Ok(slot) = self.frames.wait_for(slot).await? else { return Ok(()) };
            let is_idle = || self.slots.available_permits() + 1 == limits::REQUESTS_IN_FLIGHT;
            let throttle = &self.context.throttle;
            let Some(frame) = self.frames.next(is_idle, throttle).await? else { return Ok(()) };
            let Frame { mut bytes, mut memory } = frame;
            if let Some(input) = login::input(&bytes) {
                self.context.receive(input)?;
            }
            self.context.select_quotas(request::client_id(&bytes));
            let read = || ClientRequest::read_with(&bytes, self.context.serves_legacy_clients());
            let request = throttle.timed(read).inspect_err(|error| {
                if let RequestError::Version { api, .. } = error {
                    self.context.observe_refused_version(request::client_id(&bytes), api, error);
                }
            })?;
            if request.is_produce() {
                throttle.charge(QuotaKind::Produce, bytes.len() as f64);
            }
            let paid = pay(&self.context.memory, &mut memory, &bytes, &request);
            self.frames.wait_for(paid).await?;
            let client_id =
                request.client_id(&bytes, self.context.is_audited() || self.context.is_observed());
            let call = Call::new(Rc::clone(&self.context), request.header, client_id, memory);
            call.observe_request(request.body(&bytes));
            let asked = throttle.timed(|| self.handlers.prepare(&request, &mut bytes, call))?;
            drop(bytes);
            let room = self.frames.wait_for(room(&self.context, asked.answer_bytes)).await?;
            let permit = match room {
                Some(_) => Some(self.frames.wait_for(OneAtATime::of_thread().acquire()).await?),
                None => None,
            };
            let answering = timed(&self.context, (asked.answer)(room, slot));
            let pending = begin(answering).await;
            if let Some(permit) = permit {
                permit.yield_and_release().await;
            }
            if self.pending.send(pending).await.is_err() {
                return Ok(());
            }
        }
    }
}

/// Reserves the memory for a frame and the decoded request.
async fn pay(memory: &Memory, taken: &mut RequestMemory, frame: &[u8], request: &ClientRequest) {
    let needed = frame.len() + request.decoded_bytes();
    if request.is_for_controller() && needed > limits::BUDGET_SMALL {
        memory.pay_for_controller(taken, needed).await;
    }
    memory.pay(taken, needed, needed).await;
}

/// Reserves the memory that a response needs in addition to its request's, before it is built. No
/// later request starts meanwhile: responses are sent in order, so a later one could hold the
/// memory that this one waits for.
async fn room(context: &Context, expected: usize) -> Option<Taken> {
    if expected <= limits::FREE_ANSWER {
        return None;
    }
    let answers = &context.memory.answers;
    // A larger response reserves the rest when it is built, which each thread does for one response
    // at a time. If it waited for all of it now, it would wait until no other client of its share
    // has any memory.
    let expected = expected.min(answers.most() / 4);
    let room = answers.try_take(expected);
    if room.is_none() {
        // Responses behind a waiting fetch may hold the memory.
        context.waits.end();
        return Some(answers.take(expected).await);
    }
    room
}

/// Measures the time in which a handler runs, but not the time in which it waits.
fn timed(context: &Rc<Context>, mut answering: Pending) -> Pending {
    if !context.throttle.has(QuotaKind::Request) {
        return answering;
    }
    let context = Rc::clone(context);
    Box::pin(poll_fn(move |task| context.throttle.timed(|| answering.as_mut().poll(task))))
}

/// Polls a handler once. After this, a Produce request's batches are queued for the log in order.
async fn begin(mut answering: Pending) -> Pending {
    match poll_immediate(&mut answering).await {
        Some(answer) => Box::pin(ready(answer)),
        None => answering,
    }
}
