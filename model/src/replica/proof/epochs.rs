//! The epochs of a log's records. The conditions that compare two logs read these, and never ask the log where an epoch ends,
//! as the machine does.

use crate::traced::RecordedLog;
use crate::{EpochEnd, Offset};

/// Each epoch of a log, with the end of its records.
pub(in crate::replica) struct Epochs(Vec<EpochEnd>);

impl Epochs {
    pub(super) fn of(log: &impl RecordedLog) -> Epochs {
        let mut epochs = Vec::new();
        let mut end = log.end();
        for &(epoch, first_offset) in log.epochs().entries().iter().rev() {
            epochs.push(EpochEnd { epoch, end });
            end = first_offset;
        }
        Epochs(epochs)
    }

    /// Whether the log has records of `epoch` that reach `offset`. By log matching it then continues each log that ends there with
    /// that epoch.
    pub(super) fn reach(&self, epoch: i32, offset: Offset) -> bool {
        self.0.iter().any(|own| own.epoch == epoch && own.end >= offset)
    }

    /// Those up to `epoch`, inclusively.
    pub(super) fn up_to(&self, epoch: i32) -> impl Iterator<Item = &EpochEnd> {
        self.0.iter().filter(move |own| own.epoch <= epoch)
    }
}
