//! The controller quorum: KRaft, a Raft whose followers pull (rules Q1 to Q13).
//!
//! ```text
//!   Unattached ──▶ Prospective ──▶ Candidate ──▶ Leader ──▶ Resigned
//!       ▲   │ (knows no leader)  (pre-vote)  (real vote)      │
//!       │   └──────────▶ Follower ◀───────────────────────────┘
//!       └── observers are only ever Unattached or Follower
//! ```
//!
//! Read on: [`Event`] is everything that can happen to a node of the quorum, [`Effect`] everything
//! that it can ask for, and [`Message`] what nodes send each other. [`Quorum`] is the machine, with
//! one file for each role and idea: `election`, `leader`, `follower`, `snapshot`, `damage`, `membership` (the
//! voters in force), `reconfigure` (changing them), `claims` (which messages a node believes), and
//! `transition`, the only place where epoch, vote and role change. `proof` checks each step against the proof.

mod claims;
mod commit_point;
mod damage;
mod election;
mod event;
mod follower;
mod leader;
mod membership;
mod message;
#[cfg(feature = "check")]
mod packed;
mod proof;
mod quorum;
mod reconfigure;
mod role;
mod snapshot;
mod step;
mod traced;
mod transition;
mod view;
mod voter_change;
mod voters;

pub use crate::log::{RaftLog, SnapshotId, Voters, VotersRecord};
pub use commit_point::{AtCommitPoint, CommitPoint};
pub use event::{Effect, Effects, ElectionDelay, Event, Gate, StoredState, Timer};
pub use message::{
    BeginQuorumEpoch, EndQuorumEpoch, Fetch, FetchOutcome, FetchResponse, FetchSnapshot,
    FetchSnapshotResponse, Message, Vote, VoteResponse,
};
#[cfg(feature = "check")]
pub use packed::PackedQuorum;
pub use quorum::Quorum;
pub use traced::Start;
pub use voter_change::{VoterChange, VoterChangeError};
