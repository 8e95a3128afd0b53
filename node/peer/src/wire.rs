//! Encodes messages as frames: record batches are replaced by an index, and follow as attachments.

use bytes::{Bytes, BytesMut};
use kraft_base::registry::{ApiRequest, RegistryAnswer, RegistryQuestion};
use kraft_model::metadata::{Request, Response};
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::replica;
use kraft_model::{Offset, TopicPartition, raft};
use tokio_util::codec::{Decoder, Encoder};

use super::frame::{FrameCodec, FrameError, FrameKind, Incoming, Outgoing};
use super::message::{
    Attached, BrokerAnswer, BrokerQuestion, CleanPoint, DeletedProducers, FetchedHeader,
    FetchedPartition, Message, Repair, ReplicaFetch, ReplicaFetched, Supply,
};
use super::time::{TimeRequest, TimeResponse};
use super::trust::Trust;
use kraft_base::quorum_view::QuorumView;
use kraft_records::{BatchError, RecordBatch, Records};
use kraft_storage::{VoterEndpoint, decode_producers, encode_producers};

/// In a frame, [`RegistryQuestion::Revision`] is a forwarded request with this method, which the REST API lacks.
const REVISION: &str = "REVISION";

/// The bytes of `message` as one frame.
///
/// # Errors
/// If it is larger than a peer would accept.
pub fn encode_message(message: Message) -> Result<Bytes, FrameError> {
    let mut bytes = BytesMut::new();
    FrameCodec::link(Trust::new(true)).encode(frame(message)?, &mut bytes)?;
    Ok(bytes.freeze())
}

/// Decodes `bytes`, a message as received on a link. For fuzzing.
///
/// # Errors
/// Everything for which a link is closed.
pub fn decode_frame(bytes: &[u8]) -> Result<Message, FrameError> {
    let mut buffer = BytesMut::from(bytes);
    let frame = FrameCodec::link(Trust::new(true)).decode(&mut buffer)?;
    match frame.filter(|_| buffer.is_empty()) {
        Some(frame) => message(&frame),
        None => Err(FrameError::Short { length: bytes.len() }),
    }
}

pub(super) fn frame(message: Message) -> Result<Outgoing, FrameError> {
    let mut attachments = Vec::new();
    match message {
        Message::Quorum(message) => {
            let body = without_records(message, &mut attachments);
            Outgoing::new(FrameKind::Quorum, &body, attachments)
        }
        Message::Controller { id, request } => {
            Outgoing::new(FrameKind::Controller, &(id, request), attachments)
        }
        Message::ControllerReply { id, response } => {
            Outgoing::new(FrameKind::ControllerReply, &(id, response), attachments)
        }
        Message::ReplicaFetch(fetch) => {
            Outgoing::direct(FrameKind::ReplicaFetch, &fetch, attachments)
        }
        Message::ReplicaFetched(fetched) => {
            let body = fetched_header(fetched, &mut attachments);
            Outgoing::direct(FrameKind::ReplicaFetched, &body, attachments)
        }
        Message::CleanPoints(points) => Outgoing::new(FrameKind::CleanPoints, &points, attachments),
        Message::HighWatermarks { id, partitions } => {
            Outgoing::new(FrameKind::HighWatermarks, &(id, partitions), attachments)
        }
        Message::HighWatermarksFound { id, found } => {
            Outgoing::new(FrameKind::HighWatermarksFound, &(id, found), attachments)
        }
        Message::BrokerQuestion { id, question } => {
            let mut question = question_for_frame(question);
            attachments.extend(body_of_question(&mut question).map(std::mem::take));
            Outgoing::new(FrameKind::BrokerQuestion, &(id, question), attachments)
        }
        Message::BrokerAnswer { id, mut answer } => {
            attachments.extend(body_of_answer(&mut answer).map(std::mem::take));
            Outgoing::new(FrameKind::BrokerAnswer, &(id, answer), attachments)
        }
        Message::DescribeQuorum { id } => {
            Outgoing::new(FrameKind::DescribeQuorum, &id, attachments)
        }
        Message::QuorumDescribed { id, view } => {
            Outgoing::new(FrameKind::QuorumDescribed, &(id, view), attachments)
        }
        Message::TimeRequest(request) => {
            Outgoing::new(FrameKind::DescribeQuorum, &request.id(), attachments)
        }
        Message::TimeResponse(response) => {
            let body = (response.request.id(), response.view());
            Outgoing::new(FrameKind::QuorumDescribed, &body, attachments)
        }
        Message::ChangeVoters { id, change, endpoints } => {
            Outgoing::new(FrameKind::ChangeVoters, &(id, change, endpoints), attachments)
        }
        Message::VotersChanged { id, result } => {
            Outgoing::new(FrameKind::VotersChanged, &(id, result), attachments)
        }
        Message::Repair { id, repair } => {
            let mut attach =
                |it| put(Some(it), &mut attachments).map_or(Supply::Later, Supply::Records);
            let body = repair.try_map(|it| Ok::<_, FrameError>(attach(it)))?;
            Outgoing::new(FrameKind::Repair, &(id, body), attachments)
        }
        Message::NotContinued(point) => Outgoing::new(FrameKind::NotContinued, &point, attachments),
        Message::Pulse(pulse) => Outgoing::new(FrameKind::Pulse, &pulse, attachments),
        Message::Ping => Outgoing::new(FrameKind::Ping, &(), attachments),
        Message::Pong => Outgoing::new(FrameKind::Pong, &(), attachments),
    }
}

pub(super) fn message(frame: &Incoming) -> Result<Message, FrameError> {
    match frame.kind {
        FrameKind::Quorum => {
            let (body, attachments) = frame.read::<raft::Message<Attached>>()?;
            let mut attachments = Attachments::new(attachments);
            let message = with_records(body, &mut attachments)?;
            attachments.done(Message::Quorum(message))
        }
        FrameKind::Controller => {
            let (id, request) = plain::<(u64, Request)>(frame)?;
            Ok(Message::Controller { id, request })
        }
        FrameKind::ControllerReply => {
            let (id, response) = plain::<(u64, Response)>(frame)?;
            Ok(Message::ControllerReply { id, response })
        }
        FrameKind::CleanPoints => plain::<Vec<CleanPoint>>(frame).map(Message::CleanPoints),
        FrameKind::ReplicaFetch => {
            let (body, attachments) = frame.read_direct::<ReplicaFetch>()?;
            Attachments::new(attachments).done(Message::ReplicaFetch(body))
        }
        FrameKind::ReplicaFetched => {
            let (body, attachments) = frame.read_direct::<FetchedHeader>()?;
            let mut attachments = Attachments::new(attachments);
            let fetched = fetched(body, &mut attachments)?;
            attachments.done(Message::ReplicaFetched(fetched))
        }
        FrameKind::HighWatermarks => {
            let (id, partitions) = plain::<(u64, Vec<TopicPartition>)>(frame)?;
            Ok(Message::HighWatermarks { id, partitions })
        }
        FrameKind::HighWatermarksFound => {
            let (id, found) = plain::<(u64, Vec<(TopicPartition, Offset)>)>(frame)?;
            Ok(Message::HighWatermarksFound { id, found })
        }
        FrameKind::BrokerQuestion => {
            let (id, question) = with_body(frame, body_of_question)?;
            Ok(Message::BrokerQuestion { id, question: question_of_frame(question) })
        }
        FrameKind::BrokerAnswer => {
            let (id, answer) = with_body(frame, body_of_answer)?;
            Ok(Message::BrokerAnswer { id, answer })
        }
        FrameKind::DescribeQuorum => {
            let id = plain(frame)?;
            Ok(TimeRequest::of_id(id).map_or(Message::DescribeQuorum { id }, Message::TimeRequest))
        }
        FrameKind::QuorumDescribed => {
            let (id, view) = plain::<(u64, QuorumView)>(frame)?;
            let Some(request) = TimeRequest::of_id(id) else {
                return Ok(Message::QuorumDescribed { id, view });
            };
            let response = TimeResponse::of_view(request, &view);
            response.map(Message::TimeResponse).ok_or(FrameError::Unexpected(frame.kind))
        }
        FrameKind::ChangeVoters => {
            let (id, change, endpoints) = plain::<(u64, VoterChange, Vec<VoterEndpoint>)>(frame)?;
            Ok(Message::ChangeVoters { id, change, endpoints })
        }
        FrameKind::VotersChanged => {
            let (id, result) = plain::<(u64, Result<(), VoterChangeError>)>(frame)?;
            Ok(Message::VotersChanged { id, result })
        }
        FrameKind::Repair => repair(frame),
        FrameKind::NotContinued => plain(frame).map(Message::NotContinued),
        FrameKind::Pulse => plain(frame).map(Message::Pulse),
        FrameKind::Ping => plain(frame).map(|()| Message::Ping),
        FrameKind::Pong => plain(frame).map(|()| Message::Pong),
        kind @ (FrameKind::Hello | FrameKind::Refusal | FrameKind::Ready | FrameKind::Login) => {
            Err(FrameError::Unexpected(kind))
        }
    }
}

fn repair(frame: &Incoming) -> Result<Message, FrameError> {
    let ((id, body), attachments) = frame.read::<(TopicPartition, Repair<Attached>)>()?;
    let mut attachments = Attachments::new(attachments);
    let repair = body.try_map(|index| {
        attachments.optional(Some(index)).map(|it| it.map_or(Supply::Later, Supply::Records))
    })?;
    attachments.done(Message::Repair { id, repair })
}

/// The body of a kind without attachments.
pub(super) fn plain<T: serde::de::DeserializeOwned>(frame: &Incoming) -> Result<T, FrameError> {
    let (body, attachments) = frame.read()?;
    Attachments::new(attachments).done(body)
}

fn question_for_frame(question: BrokerQuestion) -> BrokerQuestion {
    let BrokerQuestion::Registry(RegistryQuestion::Revision) = question else { return question };
    let request =
        ApiRequest { method: REVISION.to_owned(), target: "/".to_owned(), body: Bytes::new() };
    BrokerQuestion::Registry(RegistryQuestion::Forward(request))
}

fn question_of_frame(question: BrokerQuestion) -> BrokerQuestion {
    match question {
        BrokerQuestion::Registry(RegistryQuestion::Forward(request))
            if request.method == REVISION =>
        {
            BrokerQuestion::Registry(RegistryQuestion::Revision)
        }
        other => other,
    }
}

/// The body of HTTP, which can be larger than a frame's header may be.
fn body_of_question(question: &mut BrokerQuestion) -> Option<&mut Bytes> {
    let BrokerQuestion::Registry(RegistryQuestion::Forward(it)) = question else {
        return None;
    };
    Some(&mut it.body)
}

fn body_of_answer(answer: &mut BrokerAnswer) -> Option<&mut Bytes> {
    let BrokerAnswer::Registry(RegistryAnswer::Response(Ok(it))) = answer else { return None };
    Some(&mut it.body)
}

fn with_body<T: serde::de::DeserializeOwned + serde::Serialize>(
    frame: &Incoming,
    body_of: fn(&mut T) -> Option<&mut Bytes>,
) -> Result<(u64, T), FrameError> {
    let ((id, mut content), mut attachments) = frame.read::<(u64, T)>()?;
    if let Some(body) = body_of(&mut content) {
        *body = attachments.pop().unwrap_or_default();
    }
    Attachments::new(attachments).done((id, content))
}

/// Moves records to the attachments. No records and an empty batch are the same to a receiver.
fn put(records: Option<Records>, attachments: &mut Vec<Bytes>) -> Option<Attached> {
    records.filter(|records| !records.bytes.is_empty()).map(|records| {
        attachments.push(records.bytes);
        (attachments.len() - 1) as Attached
    })
}

fn without_records(
    message: raft::Message<Records>,
    attachments: &mut Vec<Bytes>,
) -> raft::Message<Attached> {
    use raft::Message as M;
    match message {
        M::Vote(vote) => M::Vote(vote),
        M::VoteResponse(response) => M::VoteResponse(response),
        M::BeginQuorumEpoch(begin) => M::BeginQuorumEpoch(begin),
        M::BeginQuorumEpochResponse { epoch, leader } => {
            M::BeginQuorumEpochResponse { epoch, leader }
        }
        M::EndQuorumEpoch(end) => M::EndQuorumEpoch(end),
        M::Fetch(fetch) => M::Fetch(fetch),
        M::FetchSnapshot(fetch) => M::FetchSnapshot(fetch),
        M::FetchResponse(response) => {
            use raft::FetchOutcome as O;
            let outcome = match response.outcome {
                O::Records { batch, high_watermark } => {
                    O::Records { batch: put(batch, attachments), high_watermark }
                }
                O::Diverging(end) => O::Diverging(end),
                O::Snapshot(id) => O::Snapshot(id),
                O::Refused(error) => O::Refused(error),
            };
            let raft::FetchResponse { epoch, leader, offset, last_epoch, .. } = response;
            M::FetchResponse(raft::FetchResponse { epoch, leader, offset, last_epoch, outcome })
        }
        M::FetchSnapshotResponse(response) => {
            let chunk = response.chunk.map(|(records, last)| {
                attachments.push(records.bytes);
                ((attachments.len() - 1) as Attached, last)
            });
            let raft::FetchSnapshotResponse { epoch, leader, snapshot, position, .. } = response;
            M::FetchSnapshotResponse(raft::FetchSnapshotResponse {
                epoch,
                leader,
                snapshot,
                position,
                chunk,
            })
        }
    }
}

fn with_records(
    message: raft::Message<Attached>,
    attachments: &mut Attachments,
) -> Result<raft::Message<Records>, FrameError> {
    use raft::Message as M;
    Ok(match message {
        M::Vote(vote) => M::Vote(vote),
        M::VoteResponse(response) => M::VoteResponse(response),
        M::BeginQuorumEpoch(begin) => M::BeginQuorumEpoch(begin),
        M::BeginQuorumEpochResponse { epoch, leader } => {
            M::BeginQuorumEpochResponse { epoch, leader }
        }
        M::EndQuorumEpoch(end) => M::EndQuorumEpoch(end),
        M::Fetch(fetch) => M::Fetch(fetch),
        M::FetchSnapshot(fetch) => M::FetchSnapshot(fetch),
        M::FetchResponse(response) => {
            use raft::FetchOutcome as O;
            let outcome = match response.outcome {
                O::Records { batch, high_watermark } => {
                    O::Records { batch: attachments.optional(batch)?, high_watermark }
                }
                O::Diverging(end) => O::Diverging(end),
                O::Snapshot(id) => O::Snapshot(id),
                O::Refused(error) => O::Refused(error),
            };
            let raft::FetchResponse { epoch, leader, offset, last_epoch, .. } = response;
            M::FetchResponse(raft::FetchResponse { epoch, leader, offset, last_epoch, outcome })
        }
        M::FetchSnapshotResponse(response) => {
            let raft::FetchSnapshotResponse { epoch, leader, snapshot, position, chunk } = response;
            let chunk = match chunk {
                Ok((index, last)) => Ok((attachments.chunk(index, snapshot, position)?, last)),
                Err(error) => Err(error),
            };
            M::FetchSnapshotResponse(raft::FetchSnapshotResponse {
                epoch,
                leader,
                snapshot,
                position,
                chunk,
            })
        }
    })
}

fn fetched_header(fetched: ReplicaFetched, attachments: &mut Vec<Bytes>) -> FetchedHeader {
    use replica::FetchOutcome as O;
    let ReplicaFetched { fetcher, sequence, unknown_session, partitions } = fetched;
    let mut headers = Vec::with_capacity(partitions.len());
    let mut deleted = Vec::new();
    for FetchedPartition { id, position, outcome } in partitions {
        let outcome = match outcome {
            O::Records { records, high_watermark, log_start } => {
                O::Records { records: put(records, attachments), high_watermark, log_start }
            }
            O::Diverging(end) => O::Diverging(end),
            O::OutOfRange { log_start, end } => O::OutOfRange { log_start, end },
            O::Refused(error) => O::Refused(error),
            O::Shorter(leader) => O::Shorter(leader),
            O::OutOfRangeWithProducers { log_start, end, producers } => {
                let snapshot = encode_producers(&producers);
                deleted.push(DeletedProducers { place: headers.len(), snapshot });
                O::OutOfRange { log_start, end }
            }
        };
        headers.push((id, position, outcome));
    }
    FetchedHeader { fetcher, sequence, unknown_session, partitions: headers, producers: deleted }
}

fn fetched(
    header: FetchedHeader,
    attachments: &mut Attachments,
) -> Result<ReplicaFetched, FrameError> {
    use replica::FetchOutcome as O;
    let FetchedHeader { fetcher, sequence, unknown_session, partitions, producers } = header;
    let mut with_records = |(id, position, outcome)| {
        let outcome = match outcome {
            O::Records { records, high_watermark, log_start } => {
                O::Records { records: attachments.optional(records)?, high_watermark, log_start }
            }
            O::Diverging(end) => O::Diverging(end),
            O::OutOfRange { log_start, end } => O::OutOfRange { log_start, end },
            O::Refused(error) => O::Refused(error),
            O::Shorter(leader) => O::Shorter(leader),
            O::OutOfRangeWithProducers { .. } => return Err(FrameError::Producers),
        };
        Ok(FetchedPartition { id, position, outcome })
    };
    let mut partitions: Vec<FetchedPartition> =
        partitions.into_iter().map(&mut with_records).collect::<Result<_, FrameError>>()?;
    for deleted in &producers {
        add_producers(&mut partitions, deleted).ok_or(FrameError::Producers)?;
    }
    Ok(ReplicaFetched { fetcher, sequence, unknown_session, partitions })
}

/// `None` if they cannot be read, or their response is not one that has producers.
fn add_producers(partitions: &mut [FetchedPartition], deleted: &DeletedProducers) -> Option<()> {
    let outcome = &mut partitions.get_mut(deleted.place)?.outcome;
    let replica::FetchOutcome::OutOfRange { log_start, end } = *outcome else { return None };
    let producers = Box::new(decode_producers(&deleted.snapshot)?);
    *outcome = replica::FetchOutcome::OutOfRangeWithProducers { log_start, end, producers };
    Some(())
}

/// The attachments of a frame. Each is taken once and in order.
struct Attachments {
    all: Vec<Bytes>,
    taken: usize,
}

impl Attachments {
    fn new(all: Vec<Bytes>) -> Attachments {
        Attachments { all, taken: 0 }
    }

    fn take(&mut self, index: Attached) -> Result<Bytes, FrameError> {
        let have = || self.all.iter().map(Bytes::len).sum();
        let bytes = self.all.get(index as usize).filter(|_| index as usize == self.taken);
        let bytes = bytes.cloned().ok_or_else(|| FrameError::Attachments { have: have() })?;
        self.taken += 1;
        Ok(bytes)
    }

    fn optional(&mut self, index: Option<Attached>) -> Result<Option<Records>, FrameError> {
        let Some(index) = index else { return Ok(None) };
        let bytes = self.take(index)?;
        let index = index as usize;
        records(bytes).map(Some).map_err(|source| FrameError::Batch { index, source })
    }

    /// A piece of a snapshot's file. It may begin and end inside a batch, so it is not decoded
    /// here. Its extent counts bytes of the file. The batches are read when all pieces are there.
    fn chunk(
        &mut self,
        index: Attached,
        of: raft::SnapshotId,
        position: u64,
    ) -> Result<Records, FrameError> {
        let bytes = self.take(index)?;
        let base = i64::try_from(position).map_or(Offset(-1), Offset);
        let end = base.plus(bytes.len() as i64);
        Ok(Records { bytes, base, end, last_epoch: of.epoch.0 })
    }

    fn done<T>(self, value: T) -> Result<T, FrameError> {
        let have = self.all.iter().map(Bytes::len).sum();
        if self.taken == self.all.len() { Ok(value) } else { Err(FrameError::Attachments { have }) }
    }
}

/// Records from a peer. Their extent is read from the batches. Checksums are verified before the
/// append.
fn records(bytes: Bytes) -> Result<Records, BatchError> {
    let first = checked_batch(&bytes)?;
    let (mut last, mut at) = (first, first.size);
    while at < bytes.len() {
        let next = checked_batch(&bytes[at..])?;
        if next.base < last.end() {
            return Err(BatchError::Malformed("the batches are not in offset order"));
        }
        at += next.size;
        last = next;
    }
    Ok(Records { bytes, base: first.base, end: last.end(), last_epoch: last.leader_epoch.0 })
}

fn checked_batch(bytes: &[u8]) -> Result<RecordBatch, BatchError> {
    let batch = RecordBatch::read(bytes)?;
    // Leaves room for the offset delta, so that the end offset does not overflow.
    if batch.base < Offset::ZERO || batch.base.0 > i64::MAX - (1 << 32) {
        return Err(BatchError::Malformed("the base offset is impossible"));
    }
    Ok(batch)
}

#[cfg(test)]
mod tests {
    use kraft_model::LeaderEpoch;
    use kraft_model::replica::{
        BatchHeader, BatchKind, FetchOutcome, FetchPosition, ProducerBatch, Producers,
    };
    use kraft_model::{ProducerEpoch, ProducerId};

    use super::super::cbor;
    use super::*;

    const LOG_START: Offset = Offset(1);
    const END: Offset = Offset(3);

    fn response_with_producers() -> ReplicaFetched {
        let batch = ProducerBatch {
            id: ProducerId(7),
            epoch: ProducerEpoch(0),
            first_sequence: 0,
            last_sequence: 0,
            timestamp: 9,
            kind: BatchKind::Plain,
        };
        let epoch = LeaderEpoch(1);
        let mut producers = Box::new(Producers::default());
        producers.replay(&BatchHeader {
            base: Offset::ZERO,
            end: LOG_START,
            epoch,
            producer: Some(batch),
        });
        let position = FetchPosition {
            leader_epoch: epoch,
            offset: Offset::ZERO,
            last_epoch: LeaderEpoch::UNKNOWN,
            log_start: Offset::ZERO,
        };
        let outcomes = [
            FetchOutcome::OutOfRange { log_start: LOG_START, end: END },
            FetchOutcome::OutOfRangeWithProducers { log_start: LOG_START, end: END, producers },
        ];
        let id = TopicPartition::default();
        let partitions = outcomes.map(|outcome| FetchedPartition { id, position, outcome }).into();
        ReplicaFetched { fetcher: 1, sequence: 2, unknown_session: false, partitions }
    }

    #[test]
    fn producers_arrive_with_their_response() {
        let message = Message::ReplicaFetched(response_with_producers());
        let bytes = encode_message(message.clone()).expect("it is small");
        assert_eq!(decode_frame(&bytes).expect("it is valid"), message);
    }

    #[test]
    fn a_release_that_knows_no_producers_reads_the_rest_of_the_response() {
        #[derive(serde::Deserialize)]
        struct ReleasedHeader {
            _fetcher: u32,
            _sequence: u64,
            _unknown_session: bool,
            partitions: Vec<(TopicPartition, FetchPosition, FetchOutcome<Option<Attached>>)>,
        }
        let mut attachments = Vec::new();
        let header = fetched_header(response_with_producers(), &mut attachments);
        let bytes = cbor::encode(&header).expect("it is small");
        let released: ReleasedHeader = cbor::decode(&bytes).expect("it skips the last field");
        let (_, _, outcome) = &released.partitions[1];
        assert_eq!(*outcome, FetchOutcome::OutOfRange { log_start: LOG_START, end: END });
        assert!(attachments.is_empty());
    }

    #[test]
    fn producers_that_are_damaged_or_have_no_response_are_refused() {
        let mistakes: [fn(&mut DeletedProducers); 2] =
            [|deleted| deleted.place = 2, |deleted| deleted.snapshot.truncate(20)];
        for mistake in mistakes {
            let mut header = fetched_header(response_with_producers(), &mut Vec::new());
            mistake(&mut header.producers[0]);
            let read = fetched(header, &mut Attachments::new(Vec::new()));
            assert!(matches!(read, Err(FrameError::Producers)));
        }
    }
}
