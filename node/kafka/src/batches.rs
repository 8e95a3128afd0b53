//! Validation of a client's batch: its header, its checksum, and every record.
//!
//! This runs on the connection's thread, which also serves a shard. The check of a large batch
//! therefore yields regularly.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use kraft_base::limits::one_at_a_time::OneAtATime;
use kraft_base::limits::permits::Permits;
use kraft_config::effective::Effective;
use kraft_config::{NodeConfig, TopicRules};
use kraft_model::metadata::{Configs, Image, Refusal, ResourceKind, Topic};
use kraft_model::shared_map::SharedMap;
use kraft_model::{ErrorCode, Offset, TopicId};
use kraft_records::{
    BatchError, Codec, Compression, Fault, Inspection, Reason, RecordBatch, RecordError,
    RecordRules, Refused, USUAL_INFLATED,
};
use kraft_storage::clock::now_ms;
use tokio::sync::OwnedSemaphorePermit;

#[cfg(test)]
mod tests;

/// The first version of Produce that supports zstd (KIP-110).
const ZSTD_VERSION: i16 = 7;
/// The number of topics whose rules a connection caches.
const KNOWN_TOPICS: usize = 256;
/// The decompression buffer that a thread keeps while it is not in use.
const KEPT_SCRATCH: usize = 1024 * 1024;

thread_local! {
    /// A decompression buffer that is not in use.
    static SCRATCH: Cell<Vec<u8>> = Cell::default();
    /// For a batch that decompresses to more than [`USUAL_INFLATED`]. So a thread has only one of the largest size.
    static LARGE_BATCH: OneAtATime = OneAtATime::default();
}

/// The rules of the topics that a connection writes to. They are read again after a configuration
/// change.
#[derive(Debug, Default)]
pub(crate) struct KnownRules(RefCell<Known>);

#[derive(Debug, Default)]
struct Known {
    /// The configurations from which the rules were read.
    configs: SharedMap<(ResourceKind, String), Arc<Configs>>,
    topics: HashMap<TopicId, TopicRules>,
}

/// What the check of a batch needs of its request and its broker.
#[derive(Clone, Copy)]
pub(crate) struct Checker<'a> {
    /// That of Produce.
    pub version: i16,
    pub cluster_ms: i64,
    /// `message.max.decompressed.bytes`
    pub decompressed_bytes: usize,
    pub turns: &'a Permits,
}

/// Why a batch is rejected, and the invalid records if only some are.
#[derive(Clone, Debug)]
pub(crate) struct Rejected {
    pub refusal: Refusal,
    pub records: Vec<InvalidRecord>,
}

/// An entry of RecordErrors (KIP-467).
#[derive(Clone, Debug)]
pub(crate) struct InvalidRecord {
    /// Its index in the batch.
    pub index: i32,
    pub why: String,
}

impl From<Refusal> for Rejected {
    fn from(refusal: Refusal) -> Rejected {
        Rejected { refusal, records: Vec::new() }
    }
}

impl From<ErrorCode> for Rejected {
    fn from(code: ErrorCode) -> Rejected {
        Refusal::from(code).into()
    }
}

impl KnownRules {
    /// The current rules of `topic`.
    pub(crate) fn of(&self, topic: &Topic, image: &Image, config: &NodeConfig) -> TopicRules {
        let mut known = self.0.borrow_mut();
        // Images share configurations that have not changed, so this compares two pointers.
        if known.configs != image.configs || known.topics.len() >= KNOWN_TOPICS {
            *known = Known { configs: image.configs.clone(), topics: HashMap::new() };
        }
        let effective = Effective { image, config };
        let read = || TopicRules::read(|key| effective.topic_value(&topic.name, key));
        *known.topics.entry(topic.id).or_insert_with(read)
    }
}

/// A batch must fit into one segment.
fn fit(rules: &TopicRules, batch: Bytes) -> Result<Bytes, Rejected> {
    let (size, most) = (batch.len(), rules.segment_bytes);
    if size as i64 <= most {
        return Ok(batch);
    }
    let message = format!("the batch has {size} bytes, segment.bytes is {most}");
    Err(Refusal::new(ErrorCode::RecordListTooLarge, message).into())
}

/// A timestamp is valid by the cluster's time or by this host's: when all clocks jump, the cluster follows a moment later.
fn record_rules(rules: &TopicRules, cluster_ms: i64) -> RecordRules {
    let times = if rules.has_append_time {
        (i64::MIN, i64::MAX)
    } else {
        let own_ms = now_ms();
        let (early, late) = (cluster_ms.min(own_ms), cluster_ms.max(own_ms));
        (early.saturating_sub(rules.before_max_ms), late.saturating_add(rules.after_max_ms))
    };
    let max_bytes = usize::try_from(rules.max_bytes).unwrap_or(0);
    RecordRules { needs_keys: rules.is_compacted, times, max_bytes }
}

/// Returns the batch to append: `bytes` with a corrected maximum timestamp, and compressed as the topic
/// requires. At most `room` invalid records are listed.
///
/// # Errors
/// The batch must not be appended. The code is Kafka's.
pub(crate) async fn admit(
    bytes: Bytes,
    rules: &TopicRules,
    room: usize,
    checker: Checker<'_>,
) -> Result<Bytes, Rejected> {
    let batch = check_header(&bytes, rules.max_bytes, checker.version)?;
    let inspected =
        inspect(batch, &bytes, record_rules(rules, checker.cluster_ms), room, checker).await;
    let Inspected { largest, record_bytes } = inspected.map_err(rejected)?;
    let other = rules.compression.filter(|other| other.codec.id() != batch.compression());
    if let Some(other) = other {
        let permit = checker.turns.for_recompressing(record_bytes).await;
        return fit(rules, recompress(batch, bytes, other, rules.max_bytes, permit).await?);
    }
    if largest == batch.max_timestamp {
        return fit(rules, bytes);
    }
    fit(rules, batch.with_max_timestamp(bytes, largest))
}

/// Compresses the batch in another way, on a thread for slow work.
async fn recompress(
    batch: RecordBatch,
    bytes: Bytes,
    compression: Compression,
    limit: i64,
    permit: Option<OwnedSemaphorePermit>,
) -> Result<Bytes, Refusal> {
    let work = move || {
        // The permit ends with the work, which goes on if the client disconnects.
        let _permit = permit;
        batch.recompress(&bytes, &mut Vec::new(), compression)
    };
    let done: Result<Vec<u8>, RecordError> = kraft_platform::spawn_blocking(work)
        .await
        .map_err(|error| Refusal::new(ErrorCode::UnknownServerError, error.to_string()))?;
    let whole = done
        .map_err(|error| Refusal::new(ErrorCode::UnsupportedCompressionType, error.to_string()))?;
    check_size(whole.len(), limit)?;
    // Frees the spare capacity, which no budget counts.
    Ok(whole.into_boxed_slice().into())
}

fn check_size(size: usize, limit: i64) -> Result<(), Refusal> {
    if size as u64 <= u64::try_from(limit).unwrap_or(0) {
        return Ok(());
    }
    let message = format!("the batch has {size} bytes, max.message.bytes is {limit}");
    Err(Refusal::new(ErrorCode::MessageTooLarge, message))
}

/// Checks that `bytes` is exactly one batch with a valid checksum that a client may send.
fn check_header(bytes: &Bytes, limit: i64, version: i16) -> Result<RecordBatch, Refusal> {
    let invalid = |message: &str| Err(Refusal::new(ErrorCode::InvalidRecord, message));
    let batch = RecordBatch::read(bytes).map_err(broken)?;
    if batch.size != bytes.len() {
        return invalid("a request must have exactly one record batch per partition");
    }
    check_size(batch.size, limit)?;
    batch.verify(bytes).map_err(broken)?;
    if batch.base != Offset::ZERO {
        return invalid("the base offset of a client's batch must be 0");
    }
    if batch.record_count <= 0 || i64::from(batch.record_count) != batch.end().since(batch.base) {
        return invalid("the batch's record count does not match its offsets");
    }
    if batch.is_control() {
        return invalid("control batches are not accepted");
    }
    if batch.is_transactional() && batch.producer_id.0 < 0 {
        return invalid("a transactional batch needs a producer id");
    }
    if batch.producer_id.0 >= 0 && (batch.base_sequence < 0 || batch.producer_epoch.0 < 0) {
        return invalid("a batch with a producer id needs a sequence number and an epoch");
    }
    if batch.has_append_time() {
        let message = "clients must not send batches with LogAppendTime";
        return Err(Refusal::new(ErrorCode::InvalidTimestamp, message));
    }
    match batch.codec() {
        Ok(Codec::Zstd) if version < ZSTD_VERSION => {
            let message = "zstd requires version 7 of Produce";
            Err(Refusal::new(ErrorCode::UnsupportedCompressionType, message))
        }
        Ok(_) => Ok(batch),
        Err(error) => Err(Refusal::new(ErrorCode::UnsupportedCompressionType, error.to_string())),
    }
}

fn broken(error: BatchError) -> Refusal {
    let code = match error {
        BatchError::Magic(_) | BatchError::Malformed(_) => ErrorCode::InvalidRecord,
        BatchError::Short { .. } => ErrorCode::InvalidRecord,
        _ => ErrorCode::CorruptMessage,
    };
    Refusal::new(code, error.to_string())
}

struct Inspected {
    /// The largest timestamp.
    largest: i64,
    record_bytes: usize,
}

/// Checks every record.
async fn inspect(
    batch: RecordBatch,
    bytes: &Bytes,
    rules: RecordRules,
    room: usize,
    checker: Checker<'_>,
) -> Result<Inspected, Refused> {
    if batch.compression() == 0 {
        return finish(Inspection::new(batch, bytes, rules, room, &mut Vec::new())?, usize::MAX)
            .await;
    }
    let _permit = checker.turns.for_inflating().await;
    let mut scratch = SCRATCH.take();
    let allowed = checker.decompressed_bytes;
    let inspection = Inspection::up_to(allowed, batch, bytes, rules, room, &mut scratch)?;
    let result = finish(inspection, USUAL_INFLATED).await;
    if scratch.capacity() <= KEPT_SCRATCH {
        SCRATCH.set(scratch);
    }
    result
}

/// Beyond `usual` bytes of records the check waits for the thread's permit for large batches.
async fn finish(mut inspection: Inspection<'_>, usual: usize) -> Result<Inspected, Refused> {
    let mut permit = None;
    loop {
        if let Some(largest) = inspection.advance()? {
            return Ok(Inspected { largest, record_bytes: inspection.inflated() });
        }
        if permit.is_none() && inspection.inflated() > usual {
            permit = Some(LARGE_BATCH.with(OneAtATime::clone).acquire().await);
        }
        tokio::task::yield_now().await;
    }
}

fn rejected(refused: Refused) -> Rejected {
    let mut message = refused.to_string();
    let (code, records) = match refused {
        Refused::Malformed(_) | Refused::Unreadable(_) => (ErrorCode::InvalidRecord, Vec::new()),
        // Java's producers split such a batch and continue.
        Refused::TooLarge(_) => {
            message += ", the broker's message.max.decompressed.bytes";
            (ErrorCode::MessageTooLarge, Vec::new())
        }
        Refused::Records { faults, worst, .. } => match worst {
            Reason::NoKey => (ErrorCode::InvalidRecord, faults),
            Reason::Time { .. } => (ErrorCode::InvalidTimestamp, faults),
        },
    };
    let invalid = |Fault { index, reason }| InvalidRecord { index, why: reason.to_string() };
    let records = records.into_iter().map(invalid).collect();
    Rejected { refusal: Refusal::new(code, message), records }
}
