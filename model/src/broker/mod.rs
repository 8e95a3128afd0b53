//! The broker machine: registration, heartbeats and controlled shutdown (B1, B2, L6).
//!
//! ```text
//!   Starting ──▶ Recovering ──▶ Running ──▶ ControlledShutdown ──▶ Stopped
//!   (register)   (fenced: catch    (unfenced)    (leaders move away)
//!                 up, heartbeat)
//! ```
//!
//! Read [`Event`] and [`Effect`] first, then [`Broker`].
//!
//! Beside it are the broker's decisions that concern no single partition: [`Fetchers`] and [`Sequences`] for the two sides of
//! fetch sessions (L1), and [`NextBatch`] for the replay of the metadata (K4), which controllers use too.

#[cfg(feature = "check")]
mod checked;
mod event;
mod fetchers;
mod machine;
mod next_batch;
mod previous_epoch;
mod sequences;
mod traced;

pub use event::{Effect, Effects, Event, Timer};
pub use fetchers::{Fetchers, SessionRequest};
pub use machine::{Broker, State};
pub use next_batch::NextBatch;
pub use previous_epoch::{LastProcess, PreviousEpoch};
pub use sequences::{Sequences, SessionKey};
pub use traced::Start;
