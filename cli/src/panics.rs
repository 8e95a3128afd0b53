//! The report of a panic in a release whose unwind tables the linker has dropped. `build.rs` tries this file in a small program.

use std::io::{Write, stderr};
use std::{panic, thread};

/// Rust's own report obeys `RUST_BACKTRACE`. Without the tables it finds no frame, and a static program aborts in the search,
/// before a node can end with its exit code.
pub fn report_without_backtrace() {
    panic::set_hook(Box::new(|panic| {
        let thread = thread::current();
        let _ = writeln!(stderr(), "thread '{}' {panic}", thread.name().unwrap_or("<unnamed>"));
    }));
}
