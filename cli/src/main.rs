//! `kraft`: the node, local clusters, administration, checks and benchmarks in one binary.
//!
//! `args` parses the command line, and calls `kraft-commands` or `node`. `node` runs this process as a node, with
//! `log` for its output, and `parent` and `ready` for whoever has started it. Kafka's tools are in `kraft-tools`, and
//! the processes that work on schemas in `kraft-isolation`.
//!
//! This is the only crate of the command line that depends on `kraft-node`, so it is compiled again after each change
//! of the node. Other code belongs in the libraries.

mod args;
mod log;
mod node;
mod panics;
mod parent;
mod ready;

use std::ffi::OsString;
use std::process::ExitCode;

fn main() -> ExitCode {
    if cfg!(without_unwind_tables) {
        panics::report_without_backtrace();
    }
    let words: Vec<OsString> = std::env::args_os().collect();
    kraft_isolation::serve_if_asked(&words);
    match kraft_tools::run(&words).unwrap_or_else(|| args::parse(words).run()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.exit(),
    }
}
