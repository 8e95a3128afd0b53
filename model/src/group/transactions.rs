//! Offsets that consumers commit as a part of a producer's transaction.

use crate::producer::{Marker, Producer};
use crate::replica::Origin;
use crate::{ErrorCode, Rules};

use super::active::Active;
use super::record::Record;
use super::request::{CommitInTransaction, Response};
use super::service::{GroupService, Step};

impl GroupService {
    /// O5: the coordinator of the transaction must know that it changes offsets here. Otherwise the response
    /// tells since when nothing of the producer was written here (T26), and the shell asks it first.
    pub fn commit_in_transaction<R: Rules>(
        &self,
        active: &mut Active,
        commit: CommitInTransaction,
        step: &mut Step<'_, R>,
    ) -> Response {
        let CommitInTransaction { producer, joined, commit } = commit;
        let producers = &step.latest().transactions().producers;
        match producers.check_offsets(step.rules(), producer.id, producer.epoch, joined) {
            Ok(()) => {}
            Err(ErrorCode::InvalidTxnState) => {
                let standing = producers.standing(producer.id, producer.epoch);
                let (since, coordinator_epoch) = (standing.end, standing.coordinator_epoch);
                return Response::JoinTransaction { since, coordinator_epoch };
            }
            Err(error) => return Response::CommitOffsets(Err(error)),
        }
        if let Err(error) = self.check_transactional(active, &commit, step) {
            return Response::CommitOffsets(Err(error));
        }
        let mut records = Vec::new();
        let group = commit.caller.group;
        let results = commit.offsets.into_iter().map(|offset| {
            if offset.metadata.encode_utf16().count() > self.config.max_offset_metadata {
                return Err(ErrorCode::OffsetMetadataTooLarge);
            }
            if let Record::Offset { group, topic, partition, stored: Some(stored) } =
                self.offset_record(&group, offset, None)
            {
                records.push(Record::PendingOffset { producer, group, topic, partition, stored });
            }
            Ok(())
        });
        let results = results.collect();
        step.append(records);
        Response::CommitOffsets(Ok(results))
    }

    /// T31: the marker of a transaction with offsets here. The response comes when the offsets count.
    pub fn end_transaction<R: Rules>(
        &self,
        producer: Producer,
        marker: Marker,
        origin: Origin,
        step: &mut Step<'_, R>,
    ) -> Result<(), ErrorCode> {
        let producers = &step.latest().transactions().producers;
        producers.check_end(step.rules(), producer.id, producer.epoch, marker, origin)?;
        step.append(vec![Record::Ended { producer, marker }]);
        Ok(())
    }
}
