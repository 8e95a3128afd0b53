//! Share partitions (KIP-932): a partition's leader hands out single records to the members of a group, under locks.
//!
//! ```text
//!                 acquire: count + 1             accept, reject
//!   Available ───────────────────────▶ Acquired ────────────────▶ Finished
//!       ▲                                 │                          ▲
//!       └── release, expiry, member gone ─┴── the same at the limit ─┘
//! ```
//!
//! A [`SharePartition`] is one group's view of one partition, for one leader epoch. It sees no contents of records, and
//! stores its [`Progress`] at the group's coordinator (`group/share`). [`Sessions`] has a broker's share sessions, which span
//! partitions.

mod acknowledge;
mod acquire;
mod event;
mod machine;
mod progress;
mod records;
mod sessions;
mod settings;
mod step;
mod traced;

pub use event::{Acknowledgement, Acquired, Batch, Content, Effect, Event, Read, Verdict, Want};
pub use machine::SharePartition;
pub use progress::{Fate, Progress, Span, Store};
pub use records::{Member, Standing};
pub use sessions::{CLOSE, OPEN, Seat, SessionRequest, Sessions};
pub use settings::{Reset, Settings};
pub use traced::Start;
