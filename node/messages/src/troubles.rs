//! What stops a broker's clients, for `kraft health`. A DescribeLogDirs request with [`TroubleEntry::TAG`] gets the list in
//! the same tagged field of its response. Other brokers ignore the field, and other clients never get it.

use bytes::{Bytes, BytesMut};
use proto_kafka::error::Result;
use proto_kafka::protocol::StrBytes;
use proto_kafka::protocol::buf::{ByteBuf, ByteBufMut};

use super::{Form, Structure, Wire};

structure!(TroubleEntry + extension {
    kind with_kind: i16 = 0, 0..;
    name with_name: StrBytes = Default::default(), 0..;
    partition with_partition: i32 = -1, 0..;
    from with_from: i64 = -1, 0..;
    to with_to: i64 = -1, 0..;
});

/// A later release adds tagged fields, not versions.
const FORM: Form = Form { version: 0, is_flexible: true };

impl TroubleEntry {
    /// Kafka's own tags count from 0.
    pub const TAG: usize = 10_002;

    /// This replica lacks the records from `from` to before `to`. `name` is the topic, also in the next three.
    pub const DAMAGED: i16 = 1;
    /// The partition's coordinator cannot read the records at `from`.
    pub const UNLOADABLE: i16 = 2;
    /// The transaction that begins at `from` hangs: no coordinator ends it.
    pub const HANGING: i16 = 3;
    /// The partition refuses producers until the load of its fixture ends.
    pub const LOADING: i16 = 4;
    /// The log directory `name` refuses producers, because fewer than `from` bytes are free.
    pub const FULL: i16 = 5;
    /// The leader has held the records from `from` on for long, because the broker with the id `to` has not stored them.
    pub const HELD: i16 = 6;
    /// Clients wait for the topic `name`, which the controller refuses. It lacks `from` brokers, which may be 0.
    pub const UNCREATED: i16 = 7;
    /// The log of the active controller with the id `to` does not continue the broker's copy of the metadata.
    pub const NOT_CONTINUED: i16 = 8;
    /// A power failure has taken the committed records from `from` up to `to` from the partition.
    pub const LOST: i16 = 9;
    /// The broker with the id `to` is in an ISR of this leader, and has stopped to fetch.
    pub const SILENT: i16 = 10;
    /// The replica's journal was lost, and no other replica is known to have its last records.
    pub const LOST_JOURNAL: i16 = 11;

    /// The tag of an entry's reason.
    const REASON_TAG: usize = 0;

    pub fn with_reason(self, reason: &str) -> TroubleEntry {
        let reason = Bytes::copy_from_slice(reason.as_bytes());
        TroubleEntry { extension: Some((TroubleEntry::REASON_TAG, reason)), ..self }
    }

    /// The broker's own words. They are empty for most kinds.
    pub fn reason(&self) -> String {
        match &self.extension {
            Some((TroubleEntry::REASON_TAG, text)) => String::from_utf8_lossy(text).into_owned(),
            _ => String::new(),
        }
    }

    /// The tagged field with these entries.
    pub fn field(entries: Vec<TroubleEntry>) -> (usize, Bytes) {
        let mut bytes = BytesMut::new();
        entries.put(&mut bytes, FORM);
        (TroubleEntry::TAG, bytes.freeze())
    }

    /// The entries in the content of such a field.
    ///
    /// # Errors
    /// If it is malformed.
    pub fn list(mut content: Bytes) -> Result<Vec<TroubleEntry>> {
        Wire::get(&mut content, FORM)
    }
}
