//! Makes a failed run simpler: fewer nodes, clients and faults, as long as it breaks the same promise.
//!
//! Each omission changes all later random numbers. So each simpler run gets several attempts, with other
//! random numbers.

use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};

use kraft_model::Bug;
use kraft_simulation::{Setup, parts};

use crate::clusters::{arguments, command, on_threads, promise, start};

const ATTEMPTS: u64 = 12;
/// Numbers of faults to try, the best first.
const FAULTS: [usize; 8] = [0, 1, 2, 3, 5, 8, 13, 21];

struct Shrinking {
    bug: Option<Bug>,
    jobs: usize,
    promise: String,
    setup: Setup,
}

pub fn run(setup: Setup, bug: Option<Bug>, jobs: usize) -> ExitCode {
    let first = start(&setup, bug);
    if first.status.success() {
        println!("this run does not fail");
        return ExitCode::SUCCESS;
    }
    let mut shrinking = Shrinking { bug, jobs, promise: promise(&first), setup };
    println!("{}", shrinking.promise);
    shrinking.leave_out(&parts());
    let mut fewer = FAULTS.into_iter();
    fewer.any(|faults| {
        let setup = Setup { faults: Some(faults), ..shrinking.setup.clone() };
        shrinking.attempt(setup)
    });
    shrinking.leave_out(&parts());
    shrinking.tell();
    ExitCode::FAILURE
}

impl Shrinking {
    /// Leaves out all of these parts or, if the run needs one of them, as many as possible.
    fn leave_out(&mut self, parts: &[&str]) {
        let parts: Vec<&str> = parts.iter().copied().filter(|part| self.setup.has(part)).collect();
        let mut setup = self.setup.clone();
        setup.without.extend(parts.iter().map(|part| (*part).to_owned()));
        if !parts.is_empty() && !self.attempt(setup) && parts.len() > 1 {
            let (one, other) = parts.split_at(parts.len() / 2);
            self.leave_out(one);
            self.leave_out(other);
        }
    }

    /// Adopts this run if it breaks the promise in one of several variants.
    fn attempt(&mut self, setup: Setup) -> bool {
        let (next, found) = (AtomicU64::new(0), Mutex::new(None));
        let is_found = || found.lock().unwrap_or_else(PoisonError::into_inner).is_some();
        on_threads(self.jobs, || {
            while !is_found() {
                let variant = next.fetch_add(1, Relaxed);
                if variant >= ATTEMPTS {
                    return;
                }
                let setup = Setup { variant: self.setup.variant + variant, ..setup.clone() };
                let run = start(&setup, self.bug);
                if !run.status.success() && promise(&run) == self.promise {
                    let mut found = found.lock().unwrap_or_else(PoisonError::into_inner);
                    found.get_or_insert(setup);
                }
            }
        });
        let found = found.into_inner().unwrap_or_else(PoisonError::into_inner);
        let Some(simpler) = found else { return false };
        self.setup = simpler;
        eprintln!("simplest so far: {}", self.options());
        true
    }

    /// They are quoted, because names of parts contain spaces.
    fn options(&self) -> String {
        format!("'{}'", arguments(&self.setup, self.bug).join("' '"))
    }

    /// Prints what happens in the simplest run.
    fn tell(&self) {
        let mut command = command(&self.setup, self.bug);
        let run = command.env("KRAFT_LOG", "kraft_simulation=info").output();
        let run = run.expect("this program can be started");
        let story = String::from_utf8_lossy(&run.stderr);
        println!("\n{story}{}", String::from_utf8_lossy(&run.stdout));
        println!("again: {}", self.options());
    }
}
