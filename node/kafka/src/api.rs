//! [`Api`]: the trait that the request type of each API implements, in a file of `apis`.

use std::fmt::Debug;
use std::future::Future;
use std::ops::RangeInclusive;

use proto_kafka::protocol::Request;

use super::answer::Answer;
use super::call::Call;

/// The first and the last supported version of an API.
pub(crate) type Versions = RangeInclusive<i16>;

/// A request whose response can report the pause of its connection (KIP-219), and errors. The list of APIs implements this.
pub trait Throttled: Request<Response: Debug> + Debug {
    fn set_throttle_time(_response: &mut Self::Response, _millis: i32) {}

    fn first_error(response: &Self::Response) -> Option<i16>;
}

/// A supported request, with everything that is specific to its API.
pub trait Api: Throttled + 'static {
    const SERVED: Versions;
    /// The first version that ApiVersions lists.
    const ADVERTISED_FROM: i16 = *Self::SERVED.start();
    /// The first version with `legacy.clients.enable`, which restores those that Kafka 4 has
    /// removed (KIP-896).
    const LEGACY_FROM: i16 = *Self::SERVED.start();
    /// Whether requests wait for the active controller. Large ones do so one after the other.
    const FOR_CONTROLLER: bool = false;

    /// Whether the API needs the client id ([`Call::client_id`]).
    const NEEDS_CLIENT_ID: bool = false;

    /// Removes repeated names from a read-only request (`apis/repeats.rs`).
    fn drop_repeats(&mut self) {}

    /// How much memory the response needs for data of the cluster. It is reserved before the
    /// response is built. The parts that repeat the request are covered by the request's memory.
    fn answer_bytes(&self, _call: &Call) -> usize {
        0
    }

    /// Without effect: `kraft watch` reads the bytes of a request.
    fn summarized(&self) -> Option<Self> {
        None
    }

    /// Handles the request. Most APIs return the response, a few another `Reply`.
    fn answer(self, call: &Call) -> impl Future<Output = impl Into<Reply<Self::Response>>>;
}

/// The outcome of a request.
pub enum Reply<R> {
    Response(R),
    /// A response that is already encoded, because it shares records with the log's reads.
    Encoded(Answer),
    /// Nothing is sent (Produce with acks=0).
    Silent,
    /// The client expects no response or could not recover from it, but has to notice the error.
    Close(&'static str),
}

impl<R> From<R> for Reply<R> {
    fn from(response: R) -> Reply<R> {
        Reply::Response(response)
    }
}
