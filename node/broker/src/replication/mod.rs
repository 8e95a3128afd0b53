//! Replication between brokers, as streams in both directions.
//!
//! ```text
//!   follower's shard                                   leader's shards
//!   Fetchers ── ReplicaFetch: positions that moved ──▶ split ──▶ Sessions
//!            ◀───────── ReplicaFetched: records, high watermarks ─────┘
//! ```
//!
//! Each fetcher, which is one shard of a follower and one leader, has a session. It begins with all
//! positions (sequence 0). Afterwards the follower sends only positions that have changed, and each
//! shard of the leader sends new records. Neither side waits for a response before it sends more:
//!
//! * The leader answers a position once with records, a divergence or a refusal. The position is
//!   then *spent*, and the leader sends nothing more for the partition until it receives another
//!   one.
//! * A response with only a new high watermark or log start does not spend the position.
//! * For each session and shard, `max_bytes` limits the bytes that were sent and whose positions
//!   have not been replaced yet. So neither side stores more than that.
//! * An idle session sends one empty [`kraft_peer::ReplicaFetch`] from time to time, for any
//!   number of partitions. It shows the leader that the follower is alive.
//!
//! Read on: `Fetchers` (follower) and `Sequences` (leader) in [`kraft_model::broker`], then `Sessions` (leader).

mod activity;
mod fetcher;
mod request;
mod session;
mod signs_of_life;

pub(crate) use activity::FollowerActivity;
pub(crate) use fetcher::{Fetchers, fetch_message};
pub(crate) use kraft_model::broker::{Sequences, SessionKey};
pub(crate) use request::split;
pub(crate) use session::{SessionPart, Sessions};
pub(crate) use signs_of_life::SignsOfLife;
