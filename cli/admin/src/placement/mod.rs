//! Moves replicas and leaders, by Kafka's protocol alone.
//!
//! ```text
//! Survey ── plans, with the planner of kraft-model ──▶ Plan ── carry_out ──▶ throttle, reassign, wait, elect
//! ```

mod carry_out;
mod disks;
pub mod elections;
pub mod file;
mod names;
mod plan;
pub mod plans;
mod standings;
mod survey;
pub mod throttle;

pub use carry_out::{Status, cancel, carry_out};
pub use disks::Disks;
pub use names::{Selector, named, some};
pub use plan::{Plan, Step};
pub use standings::{Order, StandingChange, Standings};
pub(crate) use survey::DISCARDING_KEYS;
pub use survey::{Partition, Survey, Usage};
