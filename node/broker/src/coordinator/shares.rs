//! Connects the share partitions of this broker with the coordinators of their groups, on whichever broker these are.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{LocalBoxFuture, join_all};
use kraft_base::limits::{MESSAGE_PARTITIONS, METRICS_PEER_TIME};
use kraft_base::partitions::ListOffset;
use kraft_base::shares::{AtLeader, Demand, ShareLeader, Sharer};
use kraft_model::group::share::{ShareRequest, ShareResponse};
use kraft_model::group::{OFFSETS_TOPIC, Request, Response};
use kraft_model::share::{Acknowledgement, Reset, Settings};
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset, TopicPartition};
use kraft_peer::{BrokerAnswer, BrokerQuestion, ShareQuestion};
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use super::brokers::Brokers;
use crate::shard::{CoordinatorAnswer, CoordinatorRequest, CoordinatorSender, CoordinatorTask};

/// The pauses between the attempts to reach a coordinator double.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

pub(super) struct Leader {
    brokers: Arc<Brokers>,
    coordinators: CoordinatorSender,
}

impl Leader {
    pub(super) fn new(brokers: Brokers) -> Leader {
        let brokers = Arc::new(brokers);
        let own = Arc::clone(&brokers);
        let coordinators =
            Arc::new(move |request| drop(tokio::spawn(Arc::clone(&own).run(request))));
        Leader { brokers, coordinators }
    }
}

impl ShareLeader for Leader {
    fn acknowledge(
        &self,
        sharer: &Sharer,
        settings: Settings,
        partition: TopicPartition,
        parts: Vec<Acknowledgement>,
    ) -> oneshot::Receiver<Result<(), ErrorCode>> {
        self.brokers.partitions.acknowledge(sharer, settings, partition, parts)
    }

    fn offer<'a>(
        &'a self,
        demand: &'a Arc<Demand>,
        partitions: Vec<(TopicPartition, u64)>,
    ) -> LocalBoxFuture<'a, ()> {
        Box::pin(self.brokers.partitions.offer(demand, partitions, &self.coordinators))
    }

    fn leave(&self, sharer: &Sharer) {
        self.brokers.partitions.leave(sharer);
    }

    fn standings<'a>(
        &'a self,
        group: &'a str,
        partitions: Vec<TopicPartition>,
    ) -> LocalBoxFuture<'a, Vec<AtLeader>> {
        let image = self.brokers.images.borrow().clone();
        let mut by_leader: BTreeMap<Option<NodeId>, Vec<TopicPartition>> = BTreeMap::new();
        for id in partitions {
            by_leader.entry(image.partition(id).and_then(|it| it.leader)).or_default().push(id);
        }
        let ask = async move |(leader, part): (Option<NodeId>, &[TopicPartition])| {
            let asked =
                self.brokers.ask_share(leader?, group, ShareQuestion::Standings(part.to_vec()));
            match timeout(METRICS_PEER_TIME, asked).await {
                Ok(Some(BrokerAnswer::Standings(found))) => Some(found),
                _ => None,
            }
        };
        Box::pin(async move {
            let parts = by_leader.iter().flat_map(|(&leader, all)| {
                all.chunks(MESSAGE_PARTITIONS).map(move |part| (leader, part))
            });
            join_all(parts.map(&ask)).await.into_iter().flatten().flatten().collect()
        })
    }
}

impl Brokers {
    /// S28: nothing is rolled back, so a request is repeated as long as its machine lives.
    async fn run(self: Arc<Self>, CoordinatorRequest { from, task }: CoordinatorRequest) {
        let (mut pause, mut question) = (FIRST_PAUSE, None);
        while !from.has_ended() {
            // S25: records that arrive while the coordinator is away come after the proposed start.
            if question.is_none() {
                question = self.question(from.key.0, &task).await;
            }
            if let Some(question) = question.clone()
                && let Some(answer) = self.attempt(&from.key.1, question).await
            {
                return self.partitions.answer_share(from, answer);
            }
            sleep(pause).await;
            pause = LONGEST_PAUSE.min(2 * pause);
        }
    }

    async fn question(
        &self,
        partition: TopicPartition,
        task: &CoordinatorTask,
    ) -> Option<ShareQuestion> {
        Some(match *task {
            CoordinatorTask::Load(epoch, reset) => ShareQuestion::Load {
                partition,
                epoch,
                start: self.start(partition, epoch, reset).await?,
            },
            CoordinatorTask::Store(ref store) => {
                ShareQuestion::Store { partition, store: store.clone() }
            }
        })
    }

    /// `None` right after an election.
    async fn start(&self, id: TopicPartition, epoch: LeaderEpoch, reset: Reset) -> Option<Offset> {
        let list = |query| self.partitions.list_offset(id, Some(epoch), query);
        let end = list(ListOffset::Latest).await.ok()?.offset;
        let query = match reset {
            Reset::Latest => return Some(Offset(end)),
            Reset::Earliest => ListOffset::Earliest,
            Reset::Before(ms) => {
                ListOffset::Timestamp(self.partitions.clock().now().ms.saturating_sub(ms).max(0))
            }
        };
        let found = list(query).await.ok()?.offset;
        Some(Offset(if found < 0 { end } else { found }))
    }

    async fn attempt(&self, group: &str, question: ShareQuestion) -> Option<CoordinatorAnswer> {
        use ErrorCode::{FencedLeaderEpoch, FencedStateEpoch, GroupIdNotFound};
        let (_, coordinator) = self.place_in(OFFSETS_TOPIC, group)?;
        match self.ask_share(coordinator?, group, question).await? {
            BrokerAnswer::Loaded(Ok(store)) => Some(CoordinatorAnswer::Loaded(store)),
            BrokerAnswer::Stored(Ok(())) => Some(CoordinatorAnswer::Stored),
            BrokerAnswer::Loaded(Err(FencedLeaderEpoch | GroupIdNotFound))
            | BrokerAnswer::Stored(Err(FencedStateEpoch | GroupIdNotFound)) => {
                Some(CoordinatorAnswer::Refused)
            }
            _ => None,
        }
    }

    async fn ask_share(
        &self,
        broker: NodeId,
        group: &str,
        question: ShareQuestion,
    ) -> Option<BrokerAnswer> {
        let group = group.to_owned();
        match broker == self.me {
            true => Some(self.answer_share(group, question).await),
            false => self.ask(broker, BrokerQuestion::Share { group, question }).await,
        }
    }

    pub(super) async fn answer_share(
        &self,
        group: String,
        question: ShareQuestion,
    ) -> BrokerAnswer {
        match question {
            ShareQuestion::Load { partition, epoch, start } => {
                let response =
                    self.decide(group, ShareRequest::Load { partition, epoch, start }).await;
                BrokerAnswer::Loaded(response.and_then(|response| match response {
                    ShareResponse::Loaded(store) => Ok(store),
                    _ => Err(ErrorCode::UnknownServerError),
                }))
            }
            ShareQuestion::Store { partition, store } => {
                let response = self.decide(group, ShareRequest::Store { partition, store }).await;
                BrokerAnswer::Stored(response.map(drop))
            }
            ShareQuestion::Standings(partitions) => {
                BrokerAnswer::Standings(self.partitions.standings(&group, partitions).await)
            }
        }
    }

    async fn decide(
        &self,
        group: String,
        request: ShareRequest,
    ) -> Result<ShareResponse, ErrorCode> {
        let (at, _) = self.place_in(OFFSETS_TOPIC, &group).ok_or(ErrorCode::NotCoordinator)?;
        match self.groups.ask(&self.requester, at, Request::Share { group, request }).await? {
            Response::Share(response) => response,
            _ => Err(ErrorCode::NotCoordinator),
        }
    }
}
