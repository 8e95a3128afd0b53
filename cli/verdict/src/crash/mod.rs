//! The verdict of `kraft crash-test`: whether the results of an application keep its promise.
//!
//! ```text
//!   undisturbed runs ──▶ Baseline ──┐
//!   Scenario ──▶ Run ───────────────┴─▶ Judge ──▶ Harm ──▶ diagnosis, timeline ──▶ Finding
//!                 ▲
//!   taps ──▶ Activity, and Calm, which says when a run is over
//! ```

mod activity;
mod baseline;
mod calm;
mod comparison;
mod diagnosis;
mod fields;
mod harm;
mod judge;
mod order;
mod progress;
mod record;
mod run;
mod scenario;
mod summary;
#[cfg(test)]
mod tests;
mod timeline;

pub use activity::Activity;
pub use baseline::Baseline;
pub use calm::{Calm, Ending, Signs};
pub use harm::{Harm, HarmKind};
pub use judge::{Judge, Promise};
pub use record::{IdRule, Partition, Record};
pub use run::Run;
pub use scenario::{Disturbance, Habits, Scenario};
pub use summary::{Finding, Outcome, ScenarioSummary, Summary, Verdict};
pub use timeline::{Actor, Moment};
