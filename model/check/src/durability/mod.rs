//! Finds the fewest faults that lose an acknowledged record of a partition with given settings.
//!
//! ```text
//!   Settings ─▶ model: the replica machine on each broker, the controller's functions, faults
//!                 └─▶ search: the mildest faults first ─▶ story ─▶ Answer
//! ```
//!
//! The other models look for bugs, and so let every message be late. This one trusts the machines and varies the settings. It must
//! answer in seconds, so the controller and the brokers that reach it talk without delay. [`BOUNDS`] says what that leaves.
//!
//! Read on: [`answer()`], then `model.rs`.

mod advice;
mod answer;
mod controller;
mod fault;
mod machines;
mod model;
mod search;
mod settings;
mod state;
mod story;

pub use advice::{Change, Improvement, improvements};
pub use answer::{Answer, BOUNDS, answer};
pub use fault::{FaultKind, Severity};
pub use model::Action;
pub use settings::{Placement, RuleSet, Settings};
pub use story::{Expectation, Story, StoryStep};
