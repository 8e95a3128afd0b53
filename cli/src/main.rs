//! `kraft`: the node, local clusters, administration, checks and benchmarks in one binary.
//!
//! The modules are `args` (the commands), `commands` (one file for each family), `cluster` (the
//! processes on this machine and their supervisor), `admin` (describing and changing a cluster),
//! `quorum` (requests to controllers without a broker), `verify` (checks the logs of a cluster by
//! the invariants of the models), `ui` (the live page), `docker` (a stand-in for it), `node`
//! (running this process as a node; `container`, `parent` and `ready` are what its surroundings
//! need), and `log` (the node's log output).

mod access;
mod admin;
mod args;
mod cluster;
mod commands;
mod container;
mod delay;
mod docker;
mod ids;
mod joining;
mod kafka_tools;
mod log;
mod moment;
mod node;
mod output;
mod parent;
mod progress;
mod quorum;
mod ready;
mod report;
mod storage;
mod ui;
mod verify;
mod visible;

use std::ffi::OsString;
use std::process::ExitCode;

fn main() -> ExitCode {
    let words: Vec<OsString> = std::env::args_os().collect();
    match kafka_tools::run(&words).unwrap_or_else(|| args::parse(words).run()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => failure.exit(),
    }
}
