//! Wall clocks that jump.

use super::Cluster;
use crate::faults::Fault;

const DAY_MS: i64 = 24 * 3_600_000;

impl Cluster {
    /// At most one clock is wrong at a time. The last one stays wrong when the faults end, because the cluster must work
    /// with it.
    pub(super) fn inject_clock_fault(&mut self, fault: Fault, at: usize) -> bool {
        if fault != Fault::ClockJump {
            return false;
        }
        let is_correction = self.nodes[at].clock_error_ms != 0 && self.random.bool();
        self.nodes.iter_mut().for_each(|node| node.clock_error_ms = 0);
        if !is_correction {
            let sign = if self.random.bool() { 1 } else { -1 };
            let error_ms = sign * self.random.i64(DAY_MS..40 * DAY_MS);
            tracing::info!(node = at + 1, error_ms, "has a wrong clock");
            self.nodes[at].clock_error_ms = error_ms;
            self.workload.borrow_mut().has_had_fast_clock |= error_ms > 0;
        }
        true
    }
}
