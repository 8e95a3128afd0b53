//! Requests to the share partitions of this broker.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_base::shares::{AtLeader, Delivery, Demand, Seated};
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::{Partition, Refusal};
use kraft_model::quota::QuotaKind;
use kraft_model::share::{Acknowledgement, SessionRequest, Settings, Want};
use kraft_model::{ErrorCode, TopicPartition};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::partitions::FetchLimits;
use super::{Call, Context};
use crate::access::{Granted, Operation};

/// The characters of a member id: a UUID has 36.
const MEMBER_ID: usize = 36;

pub(crate) type ByPartition<T> = BTreeMap<TopicPartition, Result<T, ErrorCode>>;

/// S10: the share sessions of a connection end with it.
impl Drop for Context {
    fn drop(&mut self) {
        self.observe_end();
        if let Some(shares) = self.backend.shares().filter(|_| self.has_share_sessions.get()) {
            shares.disconnected(self.origin.number);
        }
    }
}

impl Call {
    pub(crate) fn share_settings(&self, group: Granted<&str>) -> Settings {
        self.config().shares.of_group(&self.context.backend.image(), &group)
    }

    /// S9: takes the next epoch of the member's share session.
    pub(crate) fn share_session(
        &self,
        group: Granted<&str>,
        member: &str,
        epoch: i32,
        added: &[TopicPartition],
        forgotten: &[TopicPartition],
    ) -> Result<Seated, Refusal> {
        if !(1..=MEMBER_ID).contains(&member.chars().count()) {
            let message = format!("a member id has 1 to {MEMBER_ID} characters");
            return Err(Refusal::new(ErrorCode::InvalidRequest, message));
        }
        let shares = self.context.backend.shares().ok_or(ErrorCode::UnsupportedVersion)?;
        self.context.has_share_sessions.set(true);
        let (connection, user) =
            (self.connection_number(), (!self.is_anonymous()).then(|| self.user()));
        let request =
            SessionRequest { group: &group, member, epoch, connection, user, added, forgotten };
        let seated =
            shares.advance(request, self.config().max_share_sessions, &self.context.memory.waiting);
        seated.map_err(|code| match code {
            ErrorCode::ShareSessionLimitReached => Refusal::new(
                code,
                "The broker has no room for this share session: see group.share.max.share.sessions.",
            ),
            _ => code.into(),
        })
    }

    /// The partitions have the acknowledgements when this returns, so before a fetch that follows (S12).
    pub fn acknowledge(
        &self,
        seated: &Seated,
        settings: Settings,
        all: ByPartition<Vec<Acknowledgement>>,
    ) -> impl Future<Output = ByPartition<()>> + use<'_> {
        let deadline = Instant::now() + self.config().offsets_commit_timeout;
        let observed = self.observe_acknowledgements(seated, &all);
        let send = |id, parts: Result<_, ErrorCode>| {
            self.check_shared(id)?;
            self.admit_acknowledgement(id)?;
            let shares = self.context.backend.shares().ok_or(ErrorCode::UnsupportedVersion)?;
            Ok(shares.leader.acknowledge(&seated.sharer, settings, id, parts?))
        };
        let sent = Vec::from_iter(all.into_iter().map(|(id, parts)| (id, send(id, parts))));
        async move {
            let mut results = ByPartition::new();
            for (id, answered) in sent {
                let result = match answered {
                    Ok(answered) => match timeout_at(deadline, answered).await {
                        Ok(answer) => answer.unwrap_or(Err(ErrorCode::NotLeaderOrFollower)),
                        Err(_) => Err(ErrorCode::RequestTimedOut),
                    },
                    Err(error) => Err(error),
                };
                results.insert(id, result.map_err(|error| self.elsewhere(id, error)));
            }
            observed.end(self, &results).await;
            results
        }
    }

    /// Waits for the first records or errors of the session's partitions.
    pub(crate) async fn acquire(
        &self,
        seated: &Seated,
        settings: Settings,
        want: Want,
        limits: FetchLimits,
    ) -> ByPartition<Delivery> {
        let Some(shares) = self.context.backend.shares() else { return ByPartition::new() };
        let deadline = Instant::now() + limits.max_wait;
        let most = self.config().fetch_max_bytes.min(self.context.throttle.burst(QuotaKind::Fetch));
        let (sharer, memory) =
            (Arc::clone(&seated.sharer), Arc::clone(&self.context.memory.answers));
        let demand = Demand::new(sharer, settings, memory, want, limits.max_bytes.min(most).max(1));
        let mut partitions = seated.partitions.clone();
        partitions.retain(|&(id, _)| {
            self.check_shared(id)
                .and_then(|()| self.admit_share_fetch(id))
                .map_err(|error| demand.fail(id, error))
                .is_ok()
        });
        let waits = !partitions.is_empty() && limits.min_bytes > 0;
        shares.leader.offer(&demand, partitions).await;
        if waits {
            tokio::select! {
                biased;
                () = demand.answerable() => {}
                () = self.context.waits.ended() => {}
                () = sleep_until(deadline) => {}
            }
        }
        let results = demand.close().into_iter();
        let deliveries = results
            .map(|(id, result)| (id, result.map_err(|error| self.elsewhere(id, error))))
            .collect_by_insert();
        self.observe_acquired(seated, settings, &deliveries);
        deliveries
    }

    fn check_shared(&self, id: TopicPartition) -> Result<(), ErrorCode> {
        self.cluster().topic_by_id(Operation::Read, id.topic)?.partition(id.partition)?;
        Ok(())
    }

    /// The partition, if a client that gets this error must be told its leader (KIP-951).
    pub(crate) fn moved(&self, id: TopicPartition, error: ErrorCode) -> Option<Partition> {
        let has_moved =
            matches!(error, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
        self.context.backend.image().partition(id).copied().filter(|_| has_moved)
    }

    /// S8: asks the leaders.
    pub(crate) async fn standings(
        &self,
        group: Granted<&str>,
        partitions: Vec<TopicPartition>,
    ) -> BTreeMap<TopicPartition, AtLeader> {
        let Some(shares) = self.context.backend.shares() else { return BTreeMap::new() };
        let found = shares.leader.standings(&group, partitions).await;
        found.into_iter().map(|it| (it.partition, it)).collect_by_insert()
    }
}
