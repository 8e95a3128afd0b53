//! Coordinators: machines whose decisions are records of a replicated log (K1 to K3).
//!
//! ```text
//!   Request ──▶ service decides on the latest state ──▶ records ──▶ Append
//!                               ▲                          │ replayed at once
//!                               └────── latest state ◀─────┘
//!   Committed ──▶ committed state ──▶ responses that waited for the commit
//!   LostLeadership ──▶ waiting requests fail, the latest state is dropped
//! ```
//!
//! A [`Coordinator`] is active while its node leads the log. One of them is the metadata
//! controller, with the log of the quorum. The same rules apply to every coordinator, and the
//! checkers test them with the same bugs.
//!
//! A [`Service`] adds the decisions of one kind of coordinator. Its state has three parts:
//!
//! | type | contents | lifetime |
//! |---|---|---|
//! | [`Service::State`] | the result of replaying the log | as long as the log |
//! | [`Service::Active`] | sessions, and requests that wait for other requests | until the leadership is lost |
//! | the service itself | configuration, links | as long as the process |

#[cfg(feature = "check")]
mod checked;
mod fold;
mod machine;
mod place;
mod service;
#[cfg(test)]
pub(crate) mod tests;
mod traced;

pub use fold::Fold;
pub use machine::Coordinator;
pub use place::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, partition_of};
pub use service::{Effect, Event, RecordOf, RequestId, Service, Step, Unfinished, fit};
