//! For tests: a word in a schema or a record makes its worker fail, as the next bug of a library would.
//!
//! A worker obeys only if its environment has [`VARIABLE`]. No key sets it, and no request.

use std::hint::black_box;
use std::time::Duration;
use std::{env, thread};

const VARIABLE: &str = "KRAFT_TEST_SABOTAGE";
/// This is longer than the turn of a batch, and than the processor time that tests allow.
const DAWDLING: Duration = Duration::from_millis(800);

pub(crate) fn is_allowed() -> bool {
    env::var_os(VARIABLE).is_some()
}

pub(crate) fn obey(request: &[u8]) {
    let text = String::from_utf8_lossy(request);
    if text.contains("sabotage_panic") {
        panic!("a test has asked for it");
    } else if text.contains("sabotage_recurse") {
        recurse(0);
    } else if text.contains("sabotage_loop") {
        loop {
            std::hint::spin_loop();
        }
    } else if text.contains("sabotage_allocate") {
        loop {
            black_box(vec![1_u8; 1 << 20].leak());
        }
    } else if text.contains("sabotage_wait") {
        loop {
            thread::park();
        }
    } else if text.contains("sabotage_dawdle") {
        thread::sleep(DAWDLING);
    }
}

fn recurse(depth: u64) -> u64 {
    if black_box(depth) == u64::MAX { 0 } else { black_box(recurse(depth + 1)) + 1 }
}
