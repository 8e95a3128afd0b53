//! Topics, their settings, ACLs and quotas as a file declares them: `kraft export` and `kraft apply`.
//!
//! ```text
//! files ─── read ────▶ Declaration ──┐                ┌─▶ Doubts
//!                                    ├─▶ Difference ──┤
//! cluster ─ observe ─▶ Declaration ──┘                └─▶ check ─▶ make what is added ─▶ observe ─▶ delete
//!                          └─ write ──▶ file
//! ```
//!
//! Only `observe`, `export`, `check`, `make` and `moves` talk to the cluster. `difference`, `boundary`,
//! `doubts` and `lockout` decide without it. `fit` adapts production's file to a cluster for tests.

mod boundary;
mod change;
mod check;
mod declaration;
mod difference;
mod doubts;
mod export;
mod fit;
mod lockout;
mod make;
mod moves;
mod observe;
mod read;
#[cfg(test)]
mod tests;
mod tool_topics;
mod write;

pub use change::{Change, Step};
pub use declaration::{Declaration, Part, is_internal};
pub use difference::{Difference, Kept};
pub use doubts::Doubts;
pub use export::{Exported, export};
pub use fit::apply_to_local;
pub use make::{Outcome, Run};
pub use moves::NewFactor;
pub use observe::{Observed, Surroundings};
