//! The topics that clients or `KAFKA_CREATE_TOPICS` have needed and the controller has refused, for `kraft health`.
//!
//! A topic that nobody needs is no problem: many clusters of one broker could not create `__transaction_state`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use kraft_base::controller_requests::create_topics;
use kraft_base::partitions::Trouble;
use kraft_controller::client::ControllerClient;
use kraft_model::ErrorCode;
use kraft_model::metadata::{Image, NewTopic, Refusal};

/// How long a refusal counts. A client that waits asks again much sooner; the user of one that has given up needs this time to
/// run `kraft health`.
const REMEMBERED: Duration = Duration::from_secs(10 * 60);
/// `kraft status` waits only briefly for a broker. After this time the last refusal counts.
const QUESTION_TIME: Duration = Duration::from_millis(100);

/// By the names of the topics: three internal ones, and those of the variable.
#[derive(Clone, Default)]
pub(crate) struct RefusedTopics(Arc<Mutex<BTreeMap<String, Refused>>>);

#[derive(Clone)]
struct Refused {
    topic: NewTopic,
    refusal: Refusal,
    at: Instant,
}

impl RefusedTopics {
    /// Notes that a client has needed the topic in vain. A controller that does not respond has refused nothing.
    pub(crate) fn note(&self, topic: NewTopic, refusal: Refusal) {
        use ErrorCode::{NotController, RequestTimedOut, TopicAlreadyExists};
        if ![NotController, RequestTimedOut, TopicAlreadyExists].contains(&refusal.code) {
            self.all().insert(topic.name.clone(), Refused { topic, refusal, at: Instant::now() });
        }
    }

    /// Those that the controller still refuses. So a remedy shows at once, also if no client asks again.
    pub(crate) async fn troubles(
        &self,
        image: &Image,
        controller: &ControllerClient,
    ) -> Vec<Trouble> {
        self.all().retain(|name, refused| {
            refused.at.elapsed() < REMEMBERED && !image.topic_ids.contains_key(name.as_str())
        });
        let remembered = Vec::from_iter(self.all().values().cloned());
        let ask_again = async |Refused { topic, refusal, .. }| {
            let question = create_topics(vec![topic.clone()], true);
            let results = controller.call(question, QUESTION_TIME).await;
            let refusal = match results.ok().and_then(|mut results| results.pop()) {
                Some((_, Err(now))) if now.code != ErrorCode::TopicAlreadyExists => now,
                Some(_) => {
                    self.all().remove(&topic.name);
                    return None;
                }
                None => refusal,
            };
            Some(trouble(topic, refusal, image))
        };
        join_all(remembered.into_iter().map(ask_again)).await.into_iter().flatten().collect()
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<String, Refused>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn trouble(topic: NewTopic, refusal: Refusal, image: &Image) -> Trouble {
    let wanted = topic.replication_factor.and_then(|factor| usize::try_from(factor).ok());
    let wanted = wanted.filter(|_| refusal.code == ErrorCode::InvalidReplicationFactor);
    let missing_brokers = wanted.unwrap_or(0).saturating_sub(image.brokers.len());
    Trouble::Uncreated { topic: topic.name, missing_brokers, why: refusal.message }
}
