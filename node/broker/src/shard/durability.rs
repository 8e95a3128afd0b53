//! The consequences of a disk's failures for the records on it.

use super::command::FlushedLog;
use super::dependencies::DiskFailure;

/// Where the records of some logs are after their last flush, from best to worst (L6).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Durability {
    #[default]
    OnDisk,
    /// The disk is full. As after a kill, the kernel has all records until the machine goes down.
    InCache,
    /// The kernel may have dropped records that it could not write.
    Unknown,
}

impl Durability {
    pub(super) fn after(failure: &DiskFailure) -> Durability {
        if failure.is_full { Durability::InCache } else { Durability::Unknown }
    }

    pub(super) fn of<T>(result: &Result<T, DiskFailure>) -> Durability {
        result.as_ref().err().map_or(Durability::OnDisk, Durability::after)
    }

    pub(super) fn of_group<T>(group: &[FlushedLog<T>]) -> Durability {
        group.iter().map(|log| Durability::of(&log.result)).max().unwrap_or_default()
    }

    /// A later success does not repair an earlier failure, because a disk reports a loss only once.
    pub(super) fn lower_to(&mut self, other: Durability) {
        *self = other.max(*self);
    }
}
