//! The parts of `kraft durability` that touch real clusters. The search itself is `kraft_check::durability`.
//!
//! ```text
//!   options ─▶ Assumptions ─┬────────────────────────┬─▶ Settings ─▶ the search ─▶ Story ─▶ demonstrate
//!                           └─▶ survey of a cluster ─┘
//! ```

#![warn(unreachable_pub)]

mod assumptions;
mod demonstration;
mod stage;
mod survey;

pub use assumptions::{Assumptions, flush_setting};
pub use demonstration::{Demonstration, demonstrate};
pub use survey::{Question, Survey, survey};
