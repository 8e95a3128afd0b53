//! What a connection remembers from one Fetch to the next, so that a fetch costs as much as the
//! partitions that have changed.
//!
//! A client can ask for a session (KIP-227). Then requests and responses name only the changes.
//! Other clients name all their partitions each time, and get all of them in the response. They
//! have a session without knowing it, so that their idle partitions are not read either.
//!
//! A session ends with its connection. Clients then begin another one, as they do when Kafka
//! evicts theirs.

mod partitions;

use std::sync::Arc;

use kraft_base::limits::SESSION_ITEM_BYTES;
use kraft_base::limits::budget::{Budget, Taken};
use kraft_model::ErrorCode;
use kraft_model::limits::MAX_TOPIC_NAME;
use proto_kafka::messages::{FetchRequest, FetchResponse};

pub(crate) use partitions::{Circumstances, SessionPartitions};

const FIRST_EPOCH: i32 = 0;
const FINAL_EPOCH: i32 = -1;
/// The id in a response without a session.
const NO_SESSION: i32 = 0;
/// The first version with sessions.
const SESSIONS_VERSION: i16 = 7;
/// The first version of Fetch and Produce with topic ids instead of names (KIP-516).
pub(crate) const TOPIC_IDS_VERSION: i16 = 13;

pub(crate) struct FetchSession {
    /// [`NO_SESSION`] if the client does not know of it.
    id: i32,
    /// That of the next request.
    epoch: i32,
    has_topic_ids: bool,
    pub partitions: SessionPartitions,
    memory: Taken,
}

/// Applies a request to the connection's session. Afterwards there is a session exactly if the
/// request is served by it.
///
/// # Errors
/// The request continues a session that the connection does not have.
pub(crate) fn apply(
    slot: &mut Option<FetchSession>,
    request: &FetchRequest,
    version: i16,
    budget: &Arc<Budget>,
) -> Result<(), ErrorCode> {
    let epoch = if version < SESSIONS_VERSION { FINAL_EPOCH } else { request.session_epoch };
    let has_topic_ids = version >= TOPIC_IDS_VERSION;
    let is_whole = matches!(epoch, FIRST_EPOCH | FINAL_EPOCH);
    let named = || request.topics.iter().map(|topic| topic.partitions.len()).sum::<usize>();
    let mut session = match epoch {
        FIRST_EPOCH => FetchSession::new(fastrand::i32(1..), has_topic_ids, budget),
        // There is nothing to leave out.
        FINAL_EPOCH if named() < 2 => {
            *slot = None;
            return Ok(());
        }
        FINAL_EPOCH => {
            let hidden = slot.take().filter(|it| it.id == NO_SESSION);
            hidden.unwrap_or_else(|| FetchSession::new(NO_SESSION, has_topic_ids, budget))
        }
        _ => continued(slot, request, has_topic_ids)?,
    };
    *slot = None;
    // Sessions only save time, so they leave half of the memory to requests that must wait. A name
    // that no topic can have would be hashed for each of its partitions.
    let most = session.partitions.len() + if is_whole { 0 } else { named() };
    let bytes = most.max(named()) * SESSION_ITEM_BYTES + request.rack_id.len();
    let is_sane = request.topics.iter().all(|topic| topic.topic.len() <= MAX_TOPIC_NAME);
    let more = bytes.saturating_sub(session.memory.bytes());
    if !(is_sane && budget.can_spare(more) && session.memory.resize(bytes)) {
        return if is_whole { Ok(()) } else { Err(ErrorCode::FetchSessionIdNotFound) };
    }
    session.epoch = session.epoch.checked_add(1).unwrap_or(1);
    if is_whole {
        session.partitions.replace(&request.topics);
    } else {
        session.partitions.update(&request.topics, &request.forgotten_topics_data);
    }
    *slot = Some(session).filter(|session| is_whole || !session.partitions.is_empty());
    Ok(())
}

/// Takes the session out if the request is its next one.
fn continued(
    slot: &mut Option<FetchSession>,
    request: &FetchRequest,
    has_topic_ids: bool,
) -> Result<FetchSession, ErrorCode> {
    match slot.as_ref().filter(|it| it.id == request.session_id && it.id != NO_SESSION) {
        None => Err(ErrorCode::FetchSessionIdNotFound),
        Some(it) if it.epoch != request.session_epoch => Err(ErrorCode::InvalidFetchSessionEpoch),
        Some(it) if it.has_topic_ids != has_topic_ids => Err(ErrorCode::FetchSessionTopicIdError),
        Some(_) => slot.take().ok_or(ErrorCode::FetchSessionIdNotFound),
    }
}

impl FetchSession {
    fn new(id: i32, has_topic_ids: bool, budget: &Arc<Budget>) -> FetchSession {
        let (partitions, memory) = (SessionPartitions::default(), budget.nothing());
        FetchSession { id, epoch: FIRST_EPOCH, has_topic_ids, partitions, memory }
    }
}

/// Makes the client's response from that for the partitions that were read. A session of which the
/// client does not know stays only if it can save a read.
pub(crate) fn complete(slot: &mut Option<FetchSession>, response: &mut FetchResponse) {
    let Some(session) = slot else { return };
    response.session_id = session.id;
    response.responses = session.partitions.settle(std::mem::take(&mut response.responses));
    slot.take_if(|session| session.id == NO_SESSION && !session.partitions.has_idle());
}

/// The session id for a response without partitions. A session cannot begin with it, because its
/// first response must have them all.
pub(crate) fn id_when_throttled(slot: &mut Option<FetchSession>) -> i32 {
    slot.take_if(|session| session.partitions.is_whole());
    slot.as_ref().map_or(NO_SESSION, |session| session.id)
}
