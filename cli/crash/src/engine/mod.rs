//! The engine carries a crash test out. It starts clusters and processes, feeds and disturbs the
//! application, and gives the facts of each run to the judge.
//!
//! ```text
//!   series ──▶ attempt ──▶ script ──▶ trial ──┬─ trial/copies, process: the application
//!                            │                ├─ feeder: writes the input
//!                       disturbances          ├─ topics, decoder, output_command: read the results
//!                                             └─ the tap: what the brokers see of the application
//! ```
//!
//! | module | job |
//! |---|---|
//! | `series` | the order of a whole test, and its threads |
//! | `attempt` | a new cluster around one scenario |
//! | `script` | the course of one scenario: start, disturbances, and the wait for the end |
//! | `disturbances` | what each disturbance does |
//! | `trial` | the living parts of one scenario, which move only while the script waits |
//! | `input` | reads and checks `--input` once, before the first scenario |
//! | `shell` | the commands of `--reset`, `--check` and `--output-command` |
//!
//! Each scenario has one thread, and no task runs beside its script. Read `series`, `script` and
//! `Trial::wait` first.

mod attempt;
mod decoder;
mod disturbances;
mod feeder;
mod input;
mod output_command;
mod process;
mod script;
mod series;
mod shell;
mod topics;
mod trial;

pub use series::{Conclusion, run};

/// Returns the wall clock's time as the taps and the records have it.
fn now_ms() -> i64 {
    kraft_formats::moment::now_ms() as i64
}
