//! Records with the sequence numbers of an aborted batch.

use kraft_model::replica::{BatchKind, Marker, ProducerBatch};

use super::*;

const ABORT: BatchKind = BatchKind::Marker(Marker { commits: false, coordinator_epoch: 0 });
const COMMIT: BatchKind = BatchKind::Marker(Marker { commits: true, coordinator_epoch: 0 });

impl Story {
    fn append(&mut self, offset: i64, kind: BatchKind, crc: u32) {
        let producer = Some(ProducerBatch {
            id: ProducerId(1),
            epoch: ProducerEpoch(0),
            first_sequence: 0,
            last_sequence: 0,
            timestamp: 0,
            kind,
        });
        let (base, epoch) = (Offset(offset), LeaderEpoch(self.node));
        let header = BatchHeader { base, end: base.plus(1), epoch, producer };
        self.see(Event::Appended(Appended { place: place(), crc, header }));
    }

    fn respond(&mut self, crc: u32, result: Result<i64, ErrorCode>) {
        let offer = Offer { place: place(), crc, records: 1, producer: 1 };
        let (transaction, batches) = (Some("id".to_owned()), vec![(offer, result)]);
        self.see(Event::Produced { acks: Acks::All, transaction, batches });
    }
}

#[test]
fn a_refusal_shows_reused_sequence_numbers_only_after_an_abort() {
    for (marker, error, expected) in [
        (ABORT, ErrorCode::UnknownProducerId, 1),
        (ABORT, ErrorCode::RequestTimedOut, 0),
        (COMMIT, ErrorCode::UnknownProducerId, 0),
    ] {
        let mut story = Story::default();
        story.append(0, BatchKind::Transactional, 7);
        story.append(1, marker, 0);
        story.respond(8, Err(error));
        assert_eq!(story.count(Kind::ReusedSequence), expected, "{marker:?}, {error:?}");
    }
}

#[test]
fn after_an_abort_a_batch_must_be_acknowledged_with_the_offset_of_its_own_bytes() {
    for (marker, acknowledged, expected) in [(ABORT, 8, 1), (ABORT, 7, 0), (COMMIT, 8, 0)] {
        let mut story = Story::default();
        story.append(0, marker, 0);
        story.append(1, BatchKind::Transactional, 7);
        story.respond(acknowledged, Ok(1));
        assert_eq!(story.count(Kind::ReusedSequence), expected, "{marker:?}, {acknowledged}");
    }
}

#[test]
fn a_batch_that_a_failover_has_removed_stands_for_no_other() {
    let mut story = Story::default();
    story.append(0, ABORT, 0);
    story.append(1, BatchKind::Transactional, 7);
    story.elect(1, 1, 0);
    story.append(1, BatchKind::Transactional, 8);
    story.respond(8, Ok(1));
    assert_eq!(story.count(Kind::ReusedSequence), 0);
}
