//! The memory for clients.

use std::time::Duration;

use super::{CLIENT_FRAME, REQUEST_ITEM_BYTES, REQUEST_ITEMS};

/// Memory for all clients together. Requests count from their arrival until their records are in
/// the log or their response is ready; responses count until they are sent.
pub(crate) const REQUEST_MEMORY: usize = 512 * 1024 * 1024;
pub(crate) const ANSWER_MEMORY: usize = 512 * 1024 * 1024;

/// Memory for the state of fetches and acknowledgements that wait: 1.3 million partitions of
/// [`WAITING_ITEM_BYTES`], for example 650 consumers with 2,000 each. Fetches beyond the limit do
/// not wait.
pub(crate) const WAITING_MEMORY: usize = 256 * 1024 * 1024;
pub const WAITING_ITEM_BYTES: usize = 200;
/// A partition in a client's fetch session, with its topic's name and its watch.
pub const SESSION_ITEM_BYTES: usize = 800;

/// When the other memory is used up, requests that have arrived in part complete with this reserve.
/// It has the size of the largest frame, decoded.
pub(crate) const LAST_REQUEST_MEMORY: usize = CLIENT_FRAME + REQUEST_ITEMS * REQUEST_ITEM_BYTES;

/// Memory for large requests to the controller. Those beyond the limit wait for it while other
/// requests continue.
pub(crate) const CONTROLLER_REQUEST_MEMORY: usize = 128 * 1024 * 1024;

/// The connections of one user, or those of one address without a login, may take half of each of
/// these budgets, and one connection a quarter, in which a frame of [`CLIENT_FRAME`] fits.
pub(crate) const CLIENT_SHARE: usize = 2;
pub(crate) const CONNECTION_SHARE: usize = 4;

/// A request or response above the first size leaves a quarter of the budget to others, one above
/// the second a half. The first size is enough for most requests and responses, the second for the
/// largest batch of a default configuration.
pub const BUDGET_SMALL: usize = 64 * 1024;
pub(crate) const BUDGET_MEDIUM: usize = 2 * 1024 * 1024;

/// How long memory counts as short after a request did not get enough. Consumers fetch twice a
/// second.
pub(crate) const BUDGET_SHORTAGE: Duration = Duration::from_secs(2);

/// Responses up to this size do not count: with [`REQUESTS_IN_FLIGHT`](super::REQUESTS_IN_FLIGHT) they take less than
/// [`CLIENT_READ`](super::CLIENT_READ), which each connection has anyway.
pub const FREE_ANSWER: usize = 512;

/// If there is no memory for the records of a fetch, it gets an empty response after this time, and
/// the client fetches again.
pub const NO_ROOM_WAIT: Duration = Duration::from_millis(200);
