//! The logs of the in-memory broker.

use kraft_base::partitions::{FetchRead, ProduceItem, Produced};
use kraft_model::{ErrorCode, Offset, TopicPartition};
use kraft_protocol::Backend;

use super::{Batch, FakeBackend, NODE};

impl FakeBackend {
    pub(super) fn leads(&self, id: TopicPartition) -> Result<(), ErrorCode> {
        let image = self.image();
        let topic = image.topics.get(&id.topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let partition = &topic.partitions[&id.partition];
        if partition.leader == Some(NODE) { Ok(()) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    pub(super) fn append_one(&self, item: ProduceItem) -> Result<Produced, ErrorCode> {
        self.leads(item.partition)?;
        let mut state = self.state.borrow_mut();
        state.submitted.push(item.batch.clone());
        state
            .watches
            .remove(&item.partition)
            .iter()
            .flatten()
            .for_each(|it| it.tell(item.partition));
        let log = state.logs.entry(item.partition).or_default();
        let base = log.last().map_or(0, |batch| batch.end);
        let count = i64::from(i32::from_be_bytes(item.batch[57..61].try_into().expect("a header")));
        let timestamp = i64::from_be_bytes(item.batch[35..43].try_into().expect("a header"));
        let mut bytes = item.batch.to_vec();
        bytes[..8].copy_from_slice(&base.to_be_bytes());
        log.push(Batch { base, end: base + count, timestamp, bytes: bytes.into() });
        Ok(Produced { base: Offset(base), append_time_ms: -1, log_start: Offset(0) })
    }

    pub(super) fn read(&self, id: TopicPartition, from: i64) -> Result<FetchRead, ErrorCode> {
        self.leads(id)?;
        let state = self.state.borrow();
        let log = state.logs.get(&id).map_or(&[][..], Vec::as_slice);
        let end = log.last().map_or(0, |batch| batch.end);
        if from > end {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let records = log.iter().filter(|batch| batch.end > from).map(|batch| batch.bytes.clone());
        Ok(FetchRead {
            high_watermark: Offset(end),
            last_stable: Offset(end),
            below: Offset(end),
            log_start: Offset(0),
            diverging: None,
            records: records.collect(),
            aborted: Vec::new(),
        })
    }
}
