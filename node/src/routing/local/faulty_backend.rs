//! Answers requests with the errors that `kraft answer` has ordered, and passes all others on.

use std::future::ready;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use kraft_base::audit::Audit;
use kraft_base::coordinators::CoordinatorRoutes;
use kraft_base::faults::{Faults, FaultyApi};
use kraft_base::http::Opened;
use kraft_base::limits::fair_queue::Requester;
use kraft_base::partitions::{
    FetchItem, FetchSpec, Fetched, FetchedItem, FileRanges, ListOffset, ListedOffset, LogDirInfo,
    ProduceItem, ProduceOrder, Produced, Question, Trouble, Waits, Watch,
};
use kraft_base::quorum_view::ControllerSettings;
use kraft_base::quorum_view::QuorumView;
use kraft_base::registry::{Checked, Misfit};
use kraft_base::secure::sasl::Logins;
use kraft_base::shares::Shares;
use kraft_config::NodeConfig;
use kraft_model::NodeId;
use kraft_model::access::Client;
use kraft_model::metadata::{Broker, Image, NewTopic, Refusal, Request, Response};
use kraft_model::raft::{VoterChange, VoterChangeError};
use kraft_model::replica::{Acks, Marker, ProducerEntry, ProducerStanding};
use kraft_model::transaction::{Producer, TransactionState};
use kraft_model::{
    ClusterId, EpochEnd, ErrorCode, LeaderEpoch, Offset, TopicPartition, group, transaction,
};
use kraft_protocol::quota::Usage;
use kraft_protocol::{Authorizer, Backend, Operation, RequestMetrics, Resource};
use kraft_storage::VoterEndpoint;

use crate::routing::clients::BrokerBackend;

pub(crate) struct FaultyBackend {
    inner: BrokerBackend,
    faults: Faults,
}

impl FaultyBackend {
    /// Outside local clusters this is `inner` itself.
    pub(crate) fn around(inner: BrokerBackend) -> Rc<dyn Backend> {
        match inner.partitions.faults().clone() {
            faults if faults.is_local() => Rc::new(FaultyBackend { inner, faults }),
            _ => Rc::new(inner),
        }
    }
}

type Later<'a, T> = LocalBoxFuture<'a, Result<T, ErrorCode>>;

/// Methods that no fault changes.
macro_rules! pass_on {
    ($(fn $name:ident $(<$life:lifetime>)? ($($argument:ident: $kind:ty),*) -> $result:ty;)*) => {$(
        fn $name $(<$life>)? (&$($life)? self, $($argument: $kind),*) -> $result {
            self.inner.$name($($argument),*)
        }
    )*};
}

#[deny(clippy::missing_trait_methods, reason = "a default would hide the broker's own method")]
impl Authorizer for FaultyBackend {
    pass_on! {
        fn allows(client: &Client, operation: Operation, resource: Resource<'_>) -> bool;
        fn allows_any_topic(client: &Client, operation: Operation) -> bool;
    }
}

#[deny(clippy::missing_trait_methods, reason = "a default would hide the broker's own method")]
impl Backend for FaultyBackend {
    fn faults(&self) -> Option<&Faults> {
        Some(&self.faults)
    }

    fn append(
        &self,
        mut items: Vec<ProduceItem>,
        acks: Acks,
        timeout: Duration,
        order: ProduceOrder,
    ) -> LocalBoxFuture<'_, Vec<Result<Produced, ErrorCode>>> {
        if !self.faults.is_active() {
            return self.inner.append(items, acks, timeout, order);
        }
        let place = |item: &ProduceItem| item.partition;
        let refused = self.faults.refuse(FaultyApi::Produce, || self.image(), &mut items, place);
        let places: Vec<_> = items.iter().map(place).collect();
        Box::pin(async move {
            let mut results = match items.is_empty() {
                true => Vec::new(),
                false => self.inner.append(items, acks, timeout, order).await,
            };
            for (result, place) in
                results.iter_mut().zip(places).filter(|(result, _)| result.is_ok())
            {
                *result = self.faults.error_after_append(&self.image(), place).map_or(*result, Err);
            }
            refused.among(results, |_, error| Err(error))
        })
    }

    fn fetch<'a>(
        &'a self,
        mut spec: FetchSpec,
        waits: &'a Waits,
        ranges: Option<&'a FileRanges>,
    ) -> LocalBoxFuture<'a, Fetched> {
        let place = |item: &FetchItem| item.partition;
        let refused = self.faults.refuse(FaultyApi::Fetch, || self.image(), &mut spec.items, place);
        if refused.is_empty() {
            return self.inner.fetch(spec, waits, ranges);
        }
        Box::pin(async move {
            // A response with an error does not wait for records.
            spec.max_wait = Duration::ZERO;
            let mut fetched = match spec.items.is_empty() {
                true => Fetched::default(),
                false => self.inner.fetch(spec, waits, ranges).await,
            };
            fetched.items = refused.among(fetched.items, |partition, error| FetchedItem {
                partition,
                result: Err(error),
            });
            fetched
        })
    }

    /// An injected error must also reach idle partitions.
    fn reports_changes(&self) -> bool {
        !self.faults.is_active()
    }

    fn list_offset(
        &self,
        partition: TopicPartition,
        leader_epoch: Option<LeaderEpoch>,
        query: ListOffset,
    ) -> LocalBoxFuture<'_, Result<ListedOffset, ErrorCode>> {
        let image = || self.image();
        if let Some(error) = self.faults.partition_error(FaultyApi::ListOffsets, image, partition) {
            return Box::pin(ready(Err(error)));
        }
        self.inner.list_offset(partition, leader_epoch, query)
    }

    fn injected_error(&self, api: FaultyApi, partition: TopicPartition) -> Option<ErrorCode> {
        self.faults.partition_error(api, || self.image(), partition)
    }

    fn group<'a>(
        &'a self,
        from: &'a Requester,
        partition: TopicPartition,
        request: group::Request,
    ) -> LocalBoxFuture<'a, Result<group::Response, ErrorCode>> {
        if let Some(error) = self.faults.group_error(&request) {
            return Box::pin(ready(Err(error)));
        }
        let copy = self.faults.is_active().then(|| request.clone());
        let response = self.inner.group(from, partition, request);
        let Some(request) = copy else { return response };
        Box::pin(async move {
            let response = response.await?;
            self.faults.error_after(&request).map_or(Ok(response), Err)
        })
    }

    pass_on! {
        fn config() -> &NodeConfig;
        fn ready() -> LocalBoxFuture<'_, ()>;
        fn image() -> Arc<Image>;
        fn image_changed(seen: Offset) -> LocalBoxFuture<'_, ()>;
        fn is_listed(broker: &Broker) -> bool;
        fn is_replaced() -> bool;
        fn usage() -> &Arc<Usage>;
        fn request_metrics() -> Option<&RequestMetrics>;
        fn serve_http(connection: Opened, logins: Option<Logins>) -> ();
        fn audit() -> &Audit;
        fn now_ms() -> i64;
        fn cluster_id() -> ClusterId;
        fn cluster_name() -> String;
        fn controller(request: Request, timeout: Duration) -> LocalBoxFuture<'_, Response>;
        fn watch<'a>(watch: &'a Arc<Watch>, ids: Vec<TopicPartition>) -> LocalBoxFuture<'a, ()>;
        fn put(id: TopicPartition, question: Question) -> LocalBoxFuture<'_, ()>;
        fn end_of_epoch(id: TopicPartition, current: Option<LeaderEpoch>, epoch: LeaderEpoch)
            -> Later<'_, EpochEnd>;
        fn delete_records(id: TopicPartition, before: i64) -> Later<'_, Offset>;
        fn misfits(topic: &str, batch: Bytes, checked: Checked) -> Later<'static, Vec<Misfit>>;
        fn shares() -> Option<&Shares>;
        fn coordinators() -> &CoordinatorRoutes;
        fn transaction<'a>(from: &'a Requester, id: &'a str, request: transaction::Request)
            -> Later<'a, transaction::Response>;
        fn transaction_anywhere<'a>(from: &'a Requester, id: &'a str, request: transaction::Request)
            -> Later<'a, transaction::Response>;
        fn transactions() -> Later<'_, Vec<TransactionState>>;
        fn producers(id: TopicPartition) -> Later<'_, Vec<ProducerEntry>>;
        fn producer(id: TopicPartition, producer: Producer, announced: Option<i32>)
            -> Later<'_, ProducerStanding>;
        fn write_marker(id: TopicPartition, producer: Producer, marker: Marker) -> Later<'_, ()>;
        fn producer_id() -> Later<'_, i64>;
        fn quorum() -> Later<'_, QuorumView>;
        fn change_voters(change: VoterChange, endpoints: Vec<VoterEndpoint>, timeout: Duration)
            -> LocalBoxFuture<'_, Result<(), VoterChangeError>>;
        fn log_dirs() -> LocalBoxFuture<'_, Vec<LogDirInfo>>;
        fn controller_settings(controller: NodeId) -> Option<ControllerSettings>;
        fn troubles() -> LocalBoxFuture<'_, Vec<Trouble>>;
        fn note_refused_topic(topic: NewTopic, refusal: Refusal) -> ();
    }
}
