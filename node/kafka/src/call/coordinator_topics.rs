//! Creates the topic of a kind of coordinators when the first client looks for one.

use std::collections::HashMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use kraft_config::{CoordinatorKind, CoordinatorTopicConfig};
use kraft_model::ErrorCode;
use kraft_model::limits::MAX_BATCH_BYTES;
use kraft_model::metadata::{NewTopic, Refusal};
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use super::groups::offsets_topic;
use super::{Call, no_result};
use crate::access::Granted;

/// How long the creation may delay a response. The client asks again in any case.
const CREATION_TIME: Duration = Duration::from_secs(2);
/// The pause after a failed creation. Each waiting consumer asks ten times a second.
const PAUSE: Duration = Duration::from_secs(1);
/// The time for a request that a client has sent right behind another one to arrive.
const NEXT_REQUEST: Duration = Duration::from_millis(1);
/// librdkafka waits so long before it opens another connection for a lost request.
const RECONNECT: Duration = Duration::from_millis(50);
/// The shortest back-off of the common clients after NOT_COORDINATOR.
const METADATA_LAG: Duration = Duration::from_millis(100);

/// The topic accepts every batch of a coordinator, whatever `message.max.bytes` the brokers have
/// for other topics: a coordinator would repeat a rejected one forever. The factor of two covers
/// the batch's own overhead.
const MAX_MESSAGE_BYTES: usize = 2 * MAX_BATCH_BYTES;

thread_local! {
    /// One creation at a time, because all clients of a cluster may start at once.
    static CREATION: Rc<Mutex<HashMap<CoordinatorKind, Refused>>> = Rc::default();
}

/// The last creation that failed.
struct Refused {
    at: Instant,
    why: String,
}

impl Call {
    /// A consumer of librdkafka sends FindCoordinator right behind its first Metadata request, and closes the bootstrap connection as
    /// soon as it has the brokers. So that response waits for the other one, which has to create the topic. They then leave together.
    pub(crate) async fn await_first_group_coordinator(&self) {
        if offsets_topic(&self.context.backend.image()).is_none() {
            sleep(NEXT_REQUEST).await;
            drop(timeout(RECONNECT, CREATION.with(Rc::clone).lock()).await);
        }
    }

    /// The broker that has created the topic sends the first member here, possibly before this one has heard of the topic.
    pub(super) async fn await_offsets_topic(&self) {
        let backend = &self.context.backend;
        let arrival = async {
            loop {
                let image = backend.image();
                if offsets_topic(&image).is_some() {
                    return;
                }
                backend.image_changed(image.end).await;
            }
        };
        // Afterwards the client gets NOT_COORDINATOR.
        let _ = timeout(METADATA_LAG, arrival).await;
    }

    /// Creates the topic if it does not exist. The replication factor is the configured one, even
    /// if the cluster has fewer brokers. A smaller one would be permanent, and a single broken disk
    /// could lose the offsets of all groups.
    ///
    /// # Errors
    /// COORDINATOR_NOT_AVAILABLE, with the reason, which is also logged.
    pub(crate) async fn ensure_coordinators(
        &self,
        kind: CoordinatorKind,
        _: Granted<()>,
    ) -> Result<(), Refusal> {
        let is_there = || self.context.backend.image().topic_ids.contains_key(kind.topic());
        if is_there() {
            return Ok(());
        }
        let creation = CREATION.with(Rc::clone);
        let mut refused = creation.lock().await;
        if is_there() {
            return Ok(());
        }
        let unavailable = |why: &str| Err(Refusal::new(ErrorCode::CoordinatorNotAvailable, why));
        if let Some(Refused { at, why }) = refused.get(&kind)
            && at.elapsed() < PAUSE
        {
            return unavailable(why);
        }
        let topic = new_topic(kind, self.config().coordinator_topic(kind));
        let results = self.create_own_topic(topic.clone(), CREATION_TIME).await;
        let result = results.and_then(|all| all.into_iter().next().ok_or_else(no_result)?.1);
        if let Err(refusal) = &result {
            self.context.backend.note_refused_topic(topic, refusal.clone());
        }
        let why = match result {
            Ok(_) => return Ok(()),
            Err(refusal) => match refusal.code {
                ErrorCode::TopicAlreadyExists => return Ok(()),
                ErrorCode::InvalidReplicationFactor => self.missing_brokers(kind, refusal),
                _ => refusal.message,
            },
        };
        if refused.get(&kind).is_none_or(|last| last.why != why) {
            let (who, topic) = (kind.waiting().0, kind.topic());
            tracing::warn!(why, "{who} have to wait: {topic} cannot be created");
        }
        let answer = unavailable(&why);
        refused.insert(kind, Refused { at: Instant::now(), why });
        answer
    }

    fn missing_brokers(&self, kind: CoordinatorKind, refusal: Refusal) -> String {
        let wanted = usize::try_from(self.config().coordinator_topic(kind).replication_factor);
        let present = self.cluster().brokers().count();
        match wanted.map(|wanted| wanted.saturating_sub(present)) {
            Ok(missing @ 1..) => format!(
                "{} is {}, and the cluster has {present} broker(s): start {missing} \
                 more, or set it to {present} for every broker",
                kind.waiting().1,
                present + missing
            ),
            _ => refusal.message,
        }
    }
}

fn new_topic(kind: CoordinatorKind, config: &CoordinatorTopicConfig) -> NewTopic {
    let mut configs = vec![
        ("cleanup.policy".to_owned(), "compact".to_owned()),
        ("compression.type".to_owned(), "producer".to_owned()),
        ("segment.bytes".to_owned(), config.segment_bytes.to_string()),
        ("max.message.bytes".to_owned(), MAX_MESSAGE_BYTES.to_string()),
    ];
    let min_isr = config.min_isr.map(|min_isr| min_isr.to_string());
    configs.extend(min_isr.map(|min_isr| ("min.insync.replicas".to_owned(), min_isr)));
    NewTopic {
        name: kind.topic().to_owned(),
        partitions: Some(config.partitions),
        replication_factor: Some(config.replication_factor),
        assignments: Vec::new(),
        configs,
    }
}
