//! `kraft crash-test` runs a user's application, feeds it, crashes it at the moments that matter,
//! and says whether its results keep its promise, such as at-least-once delivery.
//! docs/crash-test.md describes it for users.
//!
//! ```text
//!            ┌─ engine: clusters, processes, time ─┐         ┌─ judge: no I/O, no clock ─┐
//!   Plan ──▶ │ two undisturbed runs                │── Run ─▶│ learns what is normal     │
//!            │ a run for each scenario             │── Run ─▶│ finds the violations      │──▶ Summary
//!            └─────────────────────────────────────┘         └───────────────────────────┘
//! ```
//!
//! The command (`cli/commands/src/crash_test`) makes a [`Plan`] of its arguments, calls [`run`], and
//! prints the [`Summary`]. The `engine` does things and collects facts. The `judge` makes every
//! decision about a verdict, and does not know the engine. Each of the two has its own map.
//! For `--init`, [`watch`] makes one undisturbed run, and returns a [`Discovery`].
//!
//! Each scenario runs once, and one violation is enough. The exception is a value that differs from
//! the undisturbed runs: a third undisturbed run must first show that it does not vary by itself.
//!
//! # Words
//!
//! * A *disturbance* is one thing that kraft does to the application, such as `kill-after-write`.
//! * A *scenario* is a sequence of disturbances, usually one. The *undisturbed* scenario has none.
//! * A *trial* is a scenario while it runs, in a new cluster. A *run* is the facts that it leaves.
//! * A *copy* is one instance of the application. Some scenarios start a second one.
//! * A *request* is input that the *caller* sends to the application, in the place of a record.
//! * A *call* is what the application sends to a database or another *service*, up to its reply.
//! * A *violation* is what has gone wrong in one run. A *finding* explains all those of one kind,
//!   or for lost results those of one *cause*.
//! * A *tap* is a file to which the brokers of a local cluster write what they see of their clients.
//!   The *report* is what `kraft-verdict` finds in the same tap. That crate does not give the
//!   [`Verdict`] of a crash test.
//!
//! # Adding a scenario
//!
//! 1. Add a row to the table in `judge/table.rs`: the scenario's name and description, what it
//!    needs of an application, what it may do to a correct one, and with which it can share a run.
//! 2. Add its arm to `Script::disturb` in `engine/disturbances.rs`, which does not compile without
//!    it, and write there what happens. `engine/script/steps.rs` has the usual steps.
//!
//! `--list`, `--scenario`, `--skip`, the pairs of `--thorough` and all oracles then know it. Tell
//! users of it in the table of docs/crash-test.md, which a unit test compares with the code.
//!
//! A few rules name single disturbances, and leave a new one out without an error. For example,
//! the oracle for a shared `transactional.id` looks only at `second-copy`. If the new scenario
//! resembles an old one, search the crate for the old one's variant.

#![warn(unreachable_pub)]

mod engine;
mod judge;
mod plan;

pub use engine::{Conclusion, Discovery, run, sweep_after_test, watch};
pub use judge::{
    Acceptance, Actor, Cause, Criteria, Disturbance, Expected, Finding, IdRule, Moment,
    Observation, Outcome, Output, Promise, Scenario, ScenarioSummary, Selection, Sighting, Sink,
    SinkKind, Statement, Summary, Tally, Verdict, ViolationKind, has_secret, masked, secrets_in,
};
pub use plan::{Content, Delivery, Host, HttpTarget, Plan, Requests, Task};
