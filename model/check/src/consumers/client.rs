//! Clients that behave like Kafka's.

use super::state::{Bits, Client, GROUP, HeartbeatAnswer, IDS, Sent};
use kraft_model::collect::CollectByInsert;
use kraft_model::group::{Beat, ConsumerHeartbeat, Partitions};
use kraft_model::{ErrorCode, TopicId, TopicPartition};

/// The topic that the group reads.
pub(super) const TOPIC: TopicId = TopicId(1);

impl Client {
    /// It has sent its next heartbeat.
    pub fn sent(&mut self) {
        self.member.sent();
        if self.member.epoch == 0 {
            self.is_removed = false;
        }
    }

    /// Its connection has broken, so that it does not know what has arrived.
    pub(crate) fn reconnect(&mut self) {
        self.connection += 1;
        (self.waits, self.response) = (false, None);
        self.member.fail();
    }

    pub fn receive(&mut self, answer: HeartbeatAnswer, has_callbacks: bool) {
        if answer == HeartbeatAnswer::Lost {
            self.stop();
            self.is_on = true;
        }
        self.member.receive(answer, has_callbacks);
    }

    /// It leaves, and may be started again.
    pub fn stop(&mut self) {
        let Client { connection, late, .. } = *self;
        *self = Client { connection, late, ..Client::default() };
    }
}

pub(crate) fn partitions(bits: Bits) -> Partitions {
    let all = (0..Bits::BITS as i32).filter(|partition| bits >> partition & 1 == 1);
    all.map(|partition| TopicPartition { topic: TOPIC, partition }).collect_by_insert()
}

pub(crate) fn bits<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> Bits {
    partitions.into_iter().fold(0, |all, it| all | 1 << it.partition)
}

/// A client's heartbeat as the coordinator receives it.
pub(crate) fn heartbeat(client: usize, connection: u8, sent: Sent) -> ConsumerHeartbeat {
    ConsumerHeartbeat {
        accepted: u64::from(connection) + 1,
        group: GROUP.to_owned(),
        member: IDS[client].to_owned(),
        epoch: sent.epoch,
        rebalance_timeout: sent.is_full.then_some(1),
        topics: sent.is_full.then(|| vec!["t".to_owned()]),
        owned: sent.owned.map(partitions),
        ..ConsumerHeartbeat::default()
    }
}

/// A response as the client understands it.
pub(crate) fn answer_of(result: Result<Beat, ErrorCode>) -> HeartbeatAnswer {
    match result {
        Ok(beat) => HeartbeatAnswer::Beat {
            epoch: beat.epoch,
            assigned: beat.assignment.as_ref().map(bits),
        },
        Err(ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch) => HeartbeatAnswer::Lost,
        Err(ErrorCode::NotCoordinator) => HeartbeatAnswer::NotCoordinator,
        Err(code) => panic!("no client of this model asks for {code:?}"),
    }
}
