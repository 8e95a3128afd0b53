//! The broker machine: registration, heartbeats and controlled shutdown (B1, B2, L6).
//!
//! ```text
//!   Starting ──▶ Recovering ──▶ Running ──▶ ControlledShutdown ──▶ Stopped
//!   (register)   (fenced: catch    (unfenced)    (leaders move away)
//!                 up, heartbeat)
//! ```
//!
//! Read [`Event`] and [`Effect`] first, then [`Broker`].

#[cfg(feature = "check")]
mod checked;
mod event;
mod machine;
mod previous_epoch;
mod traced;

pub use event::{Effect, Effects, Event, Timer};
pub use machine::{Broker, State};
pub use previous_epoch::PreviousEpoch;
pub use traced::Start;
