//! This module finds the records that a transactional producer has sent with the sequence numbers of an aborted batch,
//! in one partition.
//!
//! When librdkafka aborts, it drops the batches that wait for a retry, and gives their numbers to the next records.
//! Brokers may take those for duplicates:
//!
//! | the dropped batch was appended | kraft | Apache Kafka |
//! |---|---|---|
//! | before the abort | refuses the new batch (I2) | acknowledges the new batch, and does not write it |
//! | after the abort, into the next transaction | as Apache Kafka | the same, and commits the aborted batch in its place |

use std::collections::{BTreeMap, VecDeque};

use kraft_base::tap::{Appended, Offer};
use kraft_model::ErrorCode;
use kraft_model::limits::PRODUCER_BATCHES;
use kraft_model::replica::BatchKind;

use crate::findings::{Culprit, Evidence, Findings, Tally};
use crate::kinds::Kind;
use crate::room::{Room, push_recent};

#[derive(Default)]
pub(crate) struct Sequences {
    /// The transactional producers, by their ids.
    producers: BTreeMap<i64, Producer>,
    /// The cases are kept by client id.
    reused: BTreeMap<String, Tally>,
}

#[derive(Default)]
struct Producer {
    /// The batches that a leader compares with the next one.
    recent: VecDeque<Batch>,
    /// The offset of its last marker, if that is an abort.
    abort: Option<i64>,
}

struct Batch {
    offset: i64,
    records: i64,
    crc: u32,
}

impl Sequences {
    pub(crate) fn appended(&mut self, appended: &Appended, room: &mut Room) {
        let Appended { header, crc, .. } = appended;
        let Some(batch) = header.producer.filter(|batch| batch.kind != BatchKind::Plain) else {
            return;
        };
        let Some(producer) = room.entry(&mut self.producers, &batch.id.0) else { return };
        let offset = header.base.0;
        // A new leader uses the offsets of the batches that it lacks.
        producer.recent.retain(|earlier| earlier.offset < offset);
        match batch.kind {
            BatchKind::Marker(marker) if marker.commits => {
                room.remove(&mut self.producers, &batch.id.0);
            }
            BatchKind::Marker(_) => producer.abort = Some(offset),
            BatchKind::Plain | BatchKind::Transactional => {
                let batch = Batch { offset, records: header.end.0 - offset, crc: *crc };
                push_recent(&mut producer.recent, batch, PRODUCER_BATCHES);
            }
        }
    }

    /// Notes the response for one batch, whose `result` is its base offset.
    pub(crate) fn produced(
        &mut self,
        client: &str,
        offer: &Offer,
        result: Result<i64, ErrorCode>,
        room: &mut Room,
    ) {
        if let Some(producer) = self.producers.get(&offer.producer)
            && let Some(text) = producer.reuse_in(offer, result)
            && let Some(tally) = room.entry(&mut self.reused, client)
        {
            tally.add(offer.records, Evidence::of_partition(&offer.place, text));
        }
    }

    pub(crate) fn judge(&self, findings: &mut Findings) {
        for (client, tally) in &self.reused {
            findings.add_tally(Kind::ReusedSequence, Culprit::client(client), tally);
        }
    }
}

impl Producer {
    /// Returns the evidence, if this response shows that the batch had the sequence numbers of another one.
    fn reuse_in(&self, offer: &Offer, result: Result<i64, ErrorCode>) -> Option<String> {
        let (abort, place) = (self.abort?, &offer.place);
        let mut alike = self.recent.iter().filter(|batch| batch.records == offer.records);
        match result {
            Err(ErrorCode::UnknownProducerId) => {
                alike.find(|batch| batch.offset < abort)?;
                Some(format!(
                    "{place} refused them after the abort at offset {abort}, where Apache Kafka acknowledges and loses them"
                ))
            }
            Ok(offset) if abort < offset => {
                alike.find(|batch| batch.offset == offset && batch.crc != offer.crc)?;
                Some(format!(
                    "{place} acknowledged them with offset {offset}, which has a late batch of the aborted transaction"
                ))
            }
            Ok(_) | Err(_) => None,
        }
    }
}
