//! The engine carries a crash test out. It starts clusters and processes, feeds and disturbs the
//! application, and gives the facts of each run to the judge.
//!
//! ```text
//!   series ──▶ attempt ──▶ script ──▶ trial ──┬─ trial/copies, process: the application
//!                            │                ├─ feeder, caller: bring the input
//!                      disturbances           ├─ services: proxies and stubs for its calls
//!                                             ├─ topics, decoder, output_command: read the results
//!                                             └─ journal: what brokers, caller and proxies see
//! ```
//!
//! | module | job |
//! |---|---|
//! | `setup`, `input`, `wiring` | read and check files and addresses once, before the first scenario |
//! | `series` | the order of a whole test, its threads, and which scenarios share a run |
//! | `attempt` | a new cluster around one scenario |
//! | `script` | the course of one scenario: start, disturbances, and the wait for the end |
//! | `disturbances` | what each disturbance does |
//! | `trial` | the living parts of one scenario, which move only while the script waits |
//! | `shell` | the commands of `--reset`, `--check`, `--send` and `--output-command` |
//!
//! Each scenario has one thread, and only its `services` run beside its script. Read `series`,
//! `script` and `Trial::wait` first.

mod attempt;
mod caller;
mod decoder;
mod disturbances;
mod feeder;
mod input;
mod journal;
mod output_command;
mod process;
mod script;
mod series;
mod services;
mod setup;
mod shell;
mod topics;
mod trial;
mod wiring;

pub use process::sweep_after_test;
pub use series::{Conclusion, run};

/// Returns the wall clock's time as the taps and the records have it.
fn now_ms() -> i64 {
    kraft_formats::moment::now_ms() as i64
}
