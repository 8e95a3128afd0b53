//! The coordinator of consumer groups: members, their partitions, and committed offsets.
//!
//! ```text
//!   JoinGroup ──▶ members wait for each other ──▶ SyncGroup ──▶ their leader assigns ──▶ Record::Group
//!   OffsetCommit ─────────────────────────────────────────────────────────────────────▶ Record::Offset
//! ```
//!
//! A group belongs to one partition of `__consumer_offsets`, and the leader of that partition
//! coordinates it. Each partition has a [`GroupCoordinator`] of its own, which is a
//! [`Coordinator`](crate::coordinator::Coordinator):
//!
//! | what | where | lasts |
//! |---|---|---|
//! | committed offsets; the members of the last complete generation, with their assignments | `state.rs` | as long as the log |
//! | who joins, who waits, whose session runs | `classic.rs`, one for each group with members | until leadership is lost |
//!
//! These groups speak the classic protocol, in which the members agree on a leader that assigns the
//! partitions. Those of the consumer protocol are in the folder `consumer`, and the change between the
//! two is in `migration`. [`share`] and [`streams`] have the other types of groups.
//! Offsets can be a part of a transaction (`transactions.rs`).

mod active;
#[cfg(feature = "check")]
mod checked;
mod classic;
pub mod codec;
mod config;
mod consumer;
mod copied;
mod counts;
mod delete;
mod describe;
mod description;
mod embedded;
mod event;
mod join;
mod kinds;
mod late_joins;
mod member;
mod members;
mod migration;
mod offsets;
mod open_transactions;
mod operations;
mod protocols;
mod readers;
mod rebalance;
mod record;
mod replace;
mod request;
mod service;
pub mod share;
mod state;
mod store;
pub mod streams;
mod sync;
mod tally;
#[cfg(test)]
mod tests;
mod traced;
mod transactions;
#[cfg(test)]
mod visits;

pub use crate::coordinator::{OFFSETS_TOPIC, partition_of};
#[cfg(feature = "check")]
pub use checked::member_suffix;
#[cfg(feature = "check")]
pub use classic::{ClassicGroup, Phase};
pub use config::{GroupConfig, Membership, MigrationPolicy, OwnTimes};
#[cfg(feature = "check")]
pub use consumer::MemberPhase;
pub use consumer::{
    Beat, ClassicMember, ConsumerGroup, ConsumerHeartbeat, ConsumerRecord, KnownTopic, Partitions,
    ResolvedPattern, Subscriber, Topics, Unresolved,
};
pub use copied::copied_bytes;
pub use description::*;
pub use embedded::{ConsumerMetadata, Protocol, read_assignment, write_assignment};
pub use event::{Effect, Event, Notice, Report, Timer, TimerKey};
pub use record::{GroupMetadata, Record, StoredMember, StoredOffset};
pub use request::*;
pub use service::{GroupCoordinator, GroupService};
pub use state::{GroupOffsets, GroupState};
pub use traced::Start;
