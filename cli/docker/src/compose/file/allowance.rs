//! Limits what a project's files expand to.
//!
//! Variables, aliases, `include`, `extends`, ranges of ports and replicas each multiply a small
//! file, and each other. So all of them spend from one allowance of bytes, which bounds both the
//! memory and the time.

use std::cell::Cell;
use std::rc::Rc;

use kraft_output::Failure;

/// A file of 1,000 lines takes less than 1 MiB, and a range of all ports 5 MiB.
const MEBIBYTES: usize = 128;
/// Opening a file costs as much as these bytes, so a project reads at most 8,192 files.
pub(super) const BYTES_OF_OPENING: usize = 16 << 10;
/// Reading a line costs as much as these bytes, however short it is.
pub(super) const BYTES_OF_LINE: usize = 100;
/// Each container is a group of processes on one machine. A service without replicas counts as one.
pub(super) const MOST_CONTAINERS: u64 = 2_000;
/// Each published port of a stand-in is a socket of kraft's engine.
pub(super) const MOST_PORTS: usize = 1_000;

/// Copies share what is spent.
#[derive(Clone, Default)]
pub(super) struct Allowance(Rc<Cell<usize>>);

impl Allowance {
    /// `purpose` names what needs these bytes. After one error, all later calls fail.
    pub(super) fn spend(&self, bytes: usize, purpose: &str) -> Result<(), String> {
        self.0.set(self.0.get().saturating_add(bytes));
        if self.is_exceeded() {
            return Err(format!(
                "with {purpose} the project expands to more than {MEBIBYTES} MiB, which is \
                 kraft's limit. Look for variables, aliases, 'include' or 'extends' that multiply \
                 each other"
            ));
        }
        Ok(())
    }

    pub(super) fn is_exceeded(&self) -> bool {
        self.0.get() > MEBIBYTES << 20
    }
}

pub(super) fn too_large(service: &str, why: String) -> Failure {
    Failure::new(format!("cannot use service '{service}'")).because(why)
}
