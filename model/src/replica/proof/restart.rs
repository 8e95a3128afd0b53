//! The proof's step from what is stored to the replica of a new process.

use crate::Offset;
use crate::proof::require;
use crate::replica::role::Role;

/// What a new process finds beside a log.
pub(in crate::replica) struct Stored {
    pub checkpoint: Offset,
    pub log_start: Offset,
    /// The checkpoint was written for the records that the log has.
    pub is_same_log: bool,
}

/// The process takes all records below `trusted` as committed.
pub(in crate::replica) fn trust_checkpoint(stored: &Stored, trusted: Offset) {
    require(
        "a new process trusts only a checkpoint of the log that it finds",
        trusted <= stored.log_start || (stored.is_same_log && trusted <= stored.checkpoint),
    );
}

/// From that offset it has made a replica with this high watermark and this role.
pub(in crate::replica) fn create_replica(trusted: Offset, high_watermark: Offset, role: &Role) {
    require(
        "a new replica's high watermark is not above the stored one",
        high_watermark <= trusted,
    );
    require("a new replica has no role", *role == Role::Idle);
}
