//! What stops a broker's clients although the metadata shows nothing wrong.

use std::ops::Range;

use kraft_messages::{DescribeLogDirsRequest, TroubleEntry};
use proto_kafka::messages::ApiKey;

use super::partitions::PartitionName;
use crate::error::ClientError;
use crate::routing::Client;

/// The first version of DescribeLogDirs with tagged fields.
const FLEXIBLE: i16 = 2;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Trouble {
    /// The broker's replica lacks the records at these offsets.
    Damaged(PartitionName, Range<i64>),
    /// A power failure has taken the committed records at these offsets from the partition.
    Lost(PartitionName, Range<i64>),
    /// The replica's journal was lost, and no other replica is known to have its last records.
    LostJournal(PartitionName),
    /// The partition's coordinator cannot read the records at this offset.
    Unloadable(PartitionName, i64),
    /// The transaction that begins at this offset hangs: no coordinator ends it.
    Hanging(PartitionName, i64),
    /// The partition refuses producers until the load of its fixture ends.
    Loading(PartitionName),
    /// A log directory refuses producers, because fewer than `minimum` bytes are free.
    Full { dir: String, minimum: u64 },
    /// The leader has held the records from `offset` on for long, because the broker `by` has not stored them.
    Held { partition: PartitionName, offset: i64, by: i32 },
    /// This member of an ISR has stopped to fetch from the broker. A write would wait for it.
    Silent { follower: i32 },
    /// Clients wait for a topic that the controller refuses. It lacks so many brokers, if that is the reason.
    Uncreated { topic: String, missing_brokers: usize, why: String },
    /// The log of this active controller does not continue the broker's copy of the metadata.
    NotContinued { controller: i32 },
    /// One that a later release has added.
    Unknown,
}

impl From<TroubleEntry> for Trouble {
    fn from(entry: TroubleEntry) -> Trouble {
        let TroubleEntry { kind, partition, from, to, .. } = entry;
        let name = entry.name.to_string();
        match kind {
            TroubleEntry::DAMAGED => Trouble::Damaged((name, partition), from..to),
            TroubleEntry::LOST => Trouble::Lost((name, partition), from..to),
            TroubleEntry::LOST_JOURNAL => Trouble::LostJournal((name, partition)),
            TroubleEntry::UNLOADABLE => Trouble::Unloadable((name, partition), from),
            TroubleEntry::HANGING => Trouble::Hanging((name, partition), from),
            TroubleEntry::LOADING => Trouble::Loading((name, partition)),
            TroubleEntry::FULL => Trouble::Full { dir: name, minimum: from.unsigned_abs() },
            TroubleEntry::HELD => i32::try_from(to).map_or(Trouble::Unknown, |by| Trouble::Held {
                partition: (name, partition),
                offset: from,
                by,
            }),
            TroubleEntry::UNCREATED => Trouble::Uncreated {
                topic: name,
                missing_brokers: usize::try_from(from).unwrap_or(0),
                why: entry.reason(),
            },
            TroubleEntry::SILENT => {
                i32::try_from(to).map_or(Trouble::Unknown, |follower| Trouble::Silent { follower })
            }
            TroubleEntry::NOT_CONTINUED => i32::try_from(to)
                .map_or(Trouble::Unknown, |controller| Trouble::NotContinued { controller }),
            _ => Trouble::Unknown,
        }
    }
}

impl Client {
    /// Apache Kafka reports none. Sent once.
    pub async fn troubles(&self, broker: i32) -> Result<Vec<Trouble>, ClientError> {
        let connection = self.broker(broker).await?;
        if connection.version(ApiKey::DescribeLogDirs)? < FLEXIBLE {
            return Ok(Vec::new());
        }
        let extension = Some((TroubleEntry::TAG, bytes::Bytes::new()));
        let request = DescribeLogDirsRequest { topics: Some(Vec::new()), extension };
        let response = connection.call(&request, self.options().request_timeout).await?;
        ClientError::check(ApiKey::DescribeLogDirs, response.error_code, None)?;
        let Some((TroubleEntry::TAG, content)) = response.extension else { return Ok(Vec::new()) };
        let known = |entries: Vec<TroubleEntry>| entries.into_iter().map(Trouble::from).collect();
        Ok(TroubleEntry::list(content).map_or_else(|_| vec![Trouble::Unknown], known))
    }
}
