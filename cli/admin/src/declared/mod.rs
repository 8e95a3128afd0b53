//! Topics, their settings, ACLs and quotas as a file declares them: `kraft export` and `kraft apply`.
//!
//! ```text
//! file ──── read ────▶ Declaration ──┐
//!                                    ├─ Difference ──▶ check each Change ──▶ make them
//! cluster ─ observe ─▶ Declaration ──┘
//!                          └─ write ──▶ file
//! ```
//!
//! `fit` adapts production's file to a cluster for tests.

mod change;
mod declaration;
mod difference;
mod fit;
mod moves;
mod observe;
mod read;
mod write;

pub use change::{Change, Step, check, make};
pub use declaration::{Declaration, Part, is_internal};
pub use difference::Difference;
pub use fit::apply_to_local;
pub use moves::NewFactor;
pub use observe::{Observed, export};
