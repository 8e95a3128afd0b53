//! From a decoded request to its response, and the memory for the response.

use std::future::Future;
use std::pin::Pin;
use std::time::Instant;

use bytes::Bytes;
use kraft_base::limits::budget::Taken;
use kraft_base::limits::memory::RequestMemory;
use kraft_base::limits::{BUDGET_SMALL, FREE_ANSWER};
use proto_kafka::error::ProtoError;
use tokio::sync::OwnedSemaphorePermit;

use super::answer::{Answer, AnswerError, AnswerFrame, Held, encode};
use super::api::{Api, Reply};
use super::apis::{self, Visitor};
use super::call::Call;
use super::request::{ClientRequest, RequestError};

/// A response in progress, and its place among those of its connection.
pub(crate) type Pending = Pin<Box<dyn Future<Output = (Answer, OwnedSemaphorePermit)>>>;

/// A decoded request that waits for memory for its response.
pub(crate) struct Asked {
    /// The memory that the response needs in addition to the request's.
    pub answer_bytes: usize,
    /// Builds the response in the reserved memory. The request keeps its place until the response
    /// is sent.
    pub answer: Box<dyn FnOnce(Option<Taken>, OwnedSemaphorePermit) -> Pending>,
}

/// The compiled code of all APIs, from the body of a request to its response.
#[derive(Clone, Copy)]
pub struct Handlers {
    rare: fn(i16, i16, &mut Bytes, Call) -> Result<Asked, ProtoError>,
}

impl Handlers {
    /// The crate that calls this function compiles the APIs that clients seldom use. This crate has compiled the others.
    #[inline]
    pub fn compiled_by_caller() -> Handlers {
        Handlers { rare: prepare_among::<false> }
    }

    /// Decodes the request in `frame`, and prepares its response.
    pub(crate) fn prepare(
        self,
        request: &ClientRequest,
        frame: &mut Bytes,
        call: Call,
    ) -> Result<Asked, RequestError> {
        request.decode_by(frame, |key, version, body| match apis::is_frequent(key) {
            true => prepare_among::<true>(key, version, body, call),
            false => (self.rare)(key, version, body, call),
        })
    }
}

fn prepare_among<const FREQUENT: bool>(
    key: i16,
    version: i16,
    body: &mut Bytes,
    call: Call,
) -> Result<Asked, ProtoError> {
    apis::decode_among::<FREQUENT, _>(key, version, body, Prepare(call))
}

/// Prepares a request of any API.
struct Prepare(Call);

impl Visitor for Prepare {
    type Output = Asked;

    fn visit<A: Api>(self, mut request: A) -> Asked {
        let Prepare(call) = self;
        request.drop_repeats();
        let answer_bytes = request.answer_bytes(&call);
        let answer = move |room, slot| -> Pending {
            call.give_room(room);
            Box::pin(async move {
                let answer = answer(request, &call).await;
                answer.frame.iter().for_each(|frame| call.observe_response(frame));
                (answer, slot)
            })
        };
        Asked { answer_bytes, answer: Box::new(answer) }
    }
}

/// Handles a request. Its memory is returned as soon as the request is no longer needed.
async fn answer<A: Api>(request: A, call: &Call) -> Answer {
    let measured = call.context.metrics().map(|metrics| (metrics, Instant::now()));

    let reply: Reply<A::Response> = request.answer(call).await.into();
    if let Some((metrics, began)) = measured {
        metrics.count_time(A::KEY, began.elapsed());
        if let Reply::Response(response) = &reply {
            metrics.count_error(A::KEY, A::first_error(response));
        }
    }
    let frame = match call.closes.get().map_or(reply, Reply::Close) {
        Reply::Response(mut response) => {
            A::set_throttle_time(&mut response, call.context.throttle.settle());

            encode(&response, call.correlation_id, call.version)
        }
        Reply::Encoded(answer) => return answer,
        Reply::Silent => {
            call.context.throttle.settle();
            Ok(AnswerFrame::default())
        }
        Reply::Close(reason) => Err(AnswerError::Silent(reason)),
    };
    let size = frame.as_ref().map_or(0, AnswerFrame::len);
    if size > BUDGET_SMALL {
        // An earlier fetch that waits would delay this response, which holds its memory meanwhile.
        call.context.waits.end();
    }
    match held(call, size) {
        Some(held) => Answer { frame, held },
        None => Answer { frame: Err(AnswerError::NoMemory(size)), held: Held::default() },
    }
}

/// The memory that a response of this size holds until it is sent. This never waits for memory,
/// because responses behind it may hold it. If there is too little, the response keeps the
/// request's memory. `None` if that is far too little: no API can exceed the budget by a wrong estimate.
fn held(call: &Call, size: usize) -> Option<Held> {
    let (room, request) = (call.room(), call.release());
    if size <= FREE_ANSWER {
        return Some(Held::default());
    }
    let mut room = room.unwrap_or_else(|| call.context.memory.answers.nothing());
    let request = if room.resize(size) { None } else { request };
    let reserved = room.bytes() + request.as_ref().map_or(0, RequestMemory::bytes);
    let request = request.map(RequestMemory::without_controller);
    (size <= reserved + BUDGET_SMALL).then(|| Held::of_answer(room, request))
}
