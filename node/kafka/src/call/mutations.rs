//! Creates and deletes partitions within the client's `controller_mutation_rate` (A49, KIP-599).

use std::collections::HashMap;
use std::hash::Hash;
use std::time::Duration;

use kraft_model::ErrorCode;
use kraft_model::limits::MAX_PARTITIONS_PER_TOPIC;
use kraft_model::metadata::{
    CreatePartitions, NewTopic, Refusal, TopicCreated, TopicDeleted, TopicRef,
};
use kraft_model::quota::QuotaKind::Mutation;

use super::Call;
use super::controller::Results;
use crate::access::Granted;

/// The treatment of a topic whose client is above its quota.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AboveQuota {
    /// In requests of this version and later ones the topic gets THROTTLING_QUOTA_EXCEEDED. Older requests
    /// wait until the debt is paid, or get REQUEST_TIMED_OUT.
    RefusedSince(i16),
    /// The topic gets THROTTLING_QUOTA_EXCEEDED in all versions.
    Refused,
}

impl Call {
    pub async fn create_topics(
        &self,
        topics: Vec<Granted<NewTopic>>,
        validate_only: bool,
        above: AboveQuota,
        timeout: Duration,
    ) -> Results<(String, Result<TopicCreated, Refusal>)> {
        let cost = |new: &NewTopic| {
            let assigned = i32::try_from(new.assignments.len()).ok().filter(|&count| count > 0);
            (new.name.clone(), assigned.or(new.partitions).unwrap_or(self.config().num_partitions))
        };
        let send = |topics| self.send_create_topics(topics, validate_only, timeout);
        self.within_quota(topics, above, timeout, cost, send).await
    }

    pub(crate) async fn delete_topics(
        &self,
        topics: Vec<Granted<TopicRef>>,
        above: AboveQuota,
        timeout: Duration,
    ) -> Results<TopicDeleted> {
        let cost = |topic: &TopicRef| (topic.clone(), self.partition_count(topic));
        let send = |topics| self.send_delete_topics(topics, timeout);
        self.within_quota(topics, above, timeout, cost, send).await
    }

    pub async fn create_partitions(
        &self,
        topics: Vec<Granted<CreatePartitions>>,
        validate_only: bool,
        above: AboveQuota,
        timeout: Duration,
    ) -> Results<(String, Result<(), Refusal>)> {
        let cost = |grown: &CreatePartitions| {
            let present = self.partition_count(&TopicRef::Name(grown.topic.clone()));
            (grown.topic.clone(), grown.total.saturating_sub(present))
        };
        let send = |topics| self.send_create_partitions(topics, validate_only, timeout);
        self.within_quota(topics, above, timeout, cost, send).await
    }

    fn partition_count(&self, topic: &TopicRef) -> i32 {
        let image = self.context.backend.image();
        let id = match topic {
            TopicRef::Name(name) => image.topic_ids.get(name.as_str()),
            TopicRef::Id(id) => Some(id),
        };
        id.and_then(|id| image.topic(*id)).map_or(0, |topic| topic.partitions.len() as i32)
    }

    /// Sends the topics that the quota admits. `cost` returns a topic's key in the results, and its number of
    /// partitions. They count at once, so that concurrent requests see them, and are refunded if the controller
    /// refuses the topic.
    async fn within_quota<T, K: Eq + Hash, R>(
        &self,
        mut topics: Vec<Granted<T>>,
        above: AboveQuota,
        timeout: Duration,
        cost: impl Fn(&T) -> (K, i32),
        send: impl AsyncFnOnce(Vec<Granted<T>>) -> Results<(K, Result<R, Refusal>)>,
    ) -> Results<(K, Result<R, Refusal>)> {
        let throttle = &self.context.throttle;
        if topics.is_empty() {
            return Ok(Vec::new());
        }
        let is_old = matches!(above, AboveQuota::RefusedSince(first) if self.version < first);
        if is_old {
            self.wait_for_quota(timeout).await?;
        }
        let (mut counted, mut refused) = (HashMap::<K, f64>::new(), Vec::new());
        topics.retain(|topic| {
            let (key, partitions) = cost(topic);
            if !is_old && throttle.is_in_debt(Mutation) {
                refused.push((key, Err(exceeded(ErrorCode::ThrottlingQuotaExceeded))));
                return false;
            }
            let partitions = f64::from(partitions.clamp(0, MAX_PARTITIONS_PER_TOPIC));
            throttle.count(Mutation, partitions);
            *counted.entry(key).or_default() += partitions;
            true
        });
        let results = if topics.is_empty() { Ok(Vec::new()) } else { send(topics).await };
        let refund = |partitions: f64| throttle.count(Mutation, -partitions);
        match results.as_ref().map_err(|refusal| refusal.code) {
            Ok(results) => {
                let failed = results.iter().filter(|(_, result)| result.is_err());
                failed.filter_map(|(key, _)| counted.remove(key)).for_each(refund);
            }
            Err(ErrorCode::TopicAuthorizationFailed | ErrorCode::ClusterAuthorizationFailed) => {
                counted.into_values().for_each(refund)
            }
            // The controller may have made the changes, for instance after a timeout.
            Err(_) => {}
        }
        if is_old || !refused.is_empty() {
            throttle.charge(Mutation, 0.0);
        }
        Ok(results?.into_iter().chain(refused).collect())
    }

    /// A pause after the request is not enough: the client could avoid it with a new connection.
    async fn wait_for_quota(&self, timeout: Duration) -> Result<(), Refusal> {
        let throttle = &self.context.throttle;
        tokio::select! {
            biased;
            () = throttle.wait_out(Mutation, timeout) => {}
            () = self.context.waits.interrupted() => {}
        }
        if throttle.is_in_debt(Mutation) {
            throttle.charge(Mutation, 0.0);
            return Err(exceeded(ErrorCode::RequestTimedOut));
        }
        Ok(())
    }
}

fn exceeded(code: ErrorCode) -> Refusal {
    let message =
        "The client is above its controller_mutation_rate: try again after the throttle time";
    Refusal::new(code, message)
}
