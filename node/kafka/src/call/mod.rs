//! One request, and the only way from an API to topics, partitions, the cluster's metadata and the
//! controller.
//!
//! ```text
//!              ┌──▶ authorize_topic, authorize_cluster ──▶ Granted ──┐
//!  Api::answer ┤                                                     ├──▶ partitions.rs ──▶ the shards
//!              └──▶ cluster.rs: the metadata that clients may see ───┤    controller.rs ──▶ the controller
//!                                                                    └──▶ groups.rs ──▶ the groups' coordinators
//! ```
//!
//! Each method that changes something, or returns records, groups or topics, either asks the authorizer or needs a
//! [`Granted`] value.

mod audit;
mod cluster;
mod controller;
mod coordinator_topics;
mod groups;
mod late_requests;
mod local;
mod logins;
mod mutations;

mod partitions;
mod shares;
mod slices;
mod transactions;

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;

use kraft_base::limits::FREE_ANSWER;
use kraft_base::limits::budget::{Budget, Taken};
use kraft_base::limits::memory::{Memory, RequestMemory};
use kraft_base::partitions::Waits;
use kraft_base::secure::sasl::Session;
use kraft_config::NodeConfig;
use kraft_model::ErrorCode;
use kraft_model::access::{Client, Principal};
use kraft_model::metadata::Refusal;
use tokio::sync::Mutex;

pub(crate) use cluster::Cluster;
pub(crate) use controller::no_result;
pub(crate) use kraft_config::CoordinatorKind;
pub(crate) use mutations::AboveQuota;
pub(crate) use partitions::FetchLimits;
pub(crate) use shares::ByPartition;

use super::access::{self, Asking, Auditor, Granted, Operation, Resource, WholeCluster};
use super::backend::Backend;
use super::batches::KnownRules;
use super::fetch_session::FetchSession;
use super::request_metrics::RequestMetrics;
use super::round_trip::RoundTrip;
use crate::quota::Throttle;

/// Where a connection comes from.
#[derive(Clone, Debug)]
pub struct Origin {
    /// The listener that accepted the connection. Clients get the endpoints of this listener.
    pub listener: Rc<str>,
    pub address: IpAddr,
    /// The user who has authenticated.
    pub principal: Principal,
    /// The connection's logins.
    pub session: Rc<Session>,
    /// The node's connections are numbered from 1, in the order in which they were accepted (N4).
    pub number: u64,
}

/// The state that the requests of one connection share.
pub struct Context {
    /// Private to this module: APIs reach the broker only through [`Call`].
    backend: Rc<dyn Backend>,
    origin: Origin,
    /// The origin, as ACLs see it.
    client: Client,
    /// The rules of the topics that the connection writes to.
    rules: KnownRules,
    /// The connection's batches reach the log in the order of their requests, even if they have to
    /// wait.
    pub(crate) produce_order: Arc<Mutex<()>>,
    /// Only one Fetch of a connection waits or has a response in memory, and it has the session.
    pub(crate) fetches: Arc<Mutex<Option<FetchSession>>>,
    pub waits: Rc<Waits>,
    /// The connection's.
    pub memory: Memory,
    pub(crate) throttle: Throttle,
    pub(super) round_trip: RoundTrip,
    /// The client is librdkafka, and has not asked for metadata on this connection yet.
    pub(super) is_bootstrapping: Cell<bool>,
    is_audited: bool,
    has_share_sessions: Cell<bool>,
    late_requests: late_requests::LateRequests,
    presence: local::Presence,
}

impl Context {
    pub fn metrics(&self) -> Option<&RequestMetrics> {
        self.backend.request_metrics()
    }

    pub fn new(backend: Rc<dyn Backend>, origin: Origin, memory: Memory) -> Context {
        let (produce_order, fetches) = (Arc::default(), Arc::default());
        let (rules, waits) = (KnownRules::default(), Rc::default());
        // An IPv4 client of an IPv6 socket has the address that it has elsewhere.
        let host = origin.address.to_canonical().to_string();
        let client = Client { principal: origin.principal.clone(), host };
        let throttle = Throttle::new(Arc::clone(backend.usage()));
        let is_audited = backend.audit().is_on();
        Context {
            backend,
            origin,
            client,
            rules,
            produce_order,
            fetches,
            waits,
            memory,
            throttle,
            round_trip: RoundTrip::default(),
            is_bootstrapping: Cell::new(false),
            is_audited,
            has_share_sessions: Cell::new(false),
            late_requests: Default::default(),
            presence: Default::default(),
        }
    }

    /// `legacy.clients.enable`
    pub(crate) fn serves_legacy_clients(&self) -> bool {
        self.backend.config().legacy_clients
    }

    /// Finds the quotas for the next request.
    pub(crate) fn select_quotas(&self, client_id: &[u8]) {
        self.throttle.select(&self.backend.image(), &self.client.principal, client_id);
    }
}

/// A request's header.
#[derive(Clone, Copy, Debug)]
pub struct Header {
    pub api: &'static str,
    pub correlation_id: i32,
    /// The version in which to answer.
    pub version: i16,
    /// The client requested a version that is newer than ours.
    pub(crate) is_newer: bool,
}

/// A request without its body.
pub struct Call {
    pub context: Rc<Context>,
    pub correlation_id: i32,
    /// The version in which to answer.
    pub version: i16,
    /// The client requested a version that is newer than ours.
    pub(crate) is_newer: bool,
    api: &'static str,
    /// The hashes of the decisions that the audit log has. An API may ask several times.
    audited: RefCell<Option<HashSet<u64>>>,
    /// The client id, if the API or the audit log needs it.
    client_id: String,
    /// The request's memory, until the request is no longer needed.
    memory: RefCell<Option<RequestMemory>>,
    /// The size of that memory at the beginning.
    request_bytes: usize,
    /// The response's memory.
    room: RefCell<Option<Taken>>,
    observed: local::ObservedRequest,
    /// Why the connection is closed instead of a response.
    pub(super) closes: Cell<Option<&'static str>>,
}

impl Call {
    pub fn new(
        context: Rc<Context>,
        header: Header,
        client_id: String,
        memory: RequestMemory,
    ) -> Call {
        let Header { api, correlation_id, version, is_newer } = header;
        context.round_trip.asked();
        let request_bytes = memory.bytes();
        let (memory, room) = (RefCell::new(Some(memory)), RefCell::default());
        let audited = RefCell::default();
        Call {
            context,
            correlation_id,
            version,
            is_newer,
            api,
            audited,
            client_id,
            memory,
            request_bytes,
            room,
            observed: Default::default(),
            closes: Cell::new(None),
        }
    }

    /// The client id. Only for APIs that set [`super::Api::NEEDS_CLIENT_ID`].
    pub fn client_id(&self) -> &str {
        &self.client_id
    }

    /// The number of this connection, counted from 1 in the order in which they were accepted.
    pub(crate) fn connection_number(&self) -> u64 {
        self.context.origin.number
    }

    /// The client's address in Kafka's format.
    pub fn client_host(&self) -> String {
        format!("/{}", self.context.origin.address)
    }

    /// The node's configuration.
    pub fn config(&self) -> &NodeConfig {
        self.context.backend.config()
    }

    /// The time of the cluster, in milliseconds since 1970.
    pub fn now_ms(&self) -> i64 {
        self.context.backend.now_ms()
    }

    /// The cluster's id as clients see it.
    pub fn cluster_name(&self) -> String {
        self.context.backend.cluster_name()
    }

    /// The name of the user who has authenticated.
    pub fn user(&self) -> &str {
        self.context.origin.principal.name()
    }

    pub(crate) fn is_anonymous(&self) -> bool {
        self.context.origin.principal == Principal::anonymous()
    }

    fn asking(&self) -> Asking<'_> {
        let auditor = self.context.is_audited.then_some(self as &dyn Auditor);
        Asking { authorizer: &*self.context.backend, client: &self.context.client, auditor }
    }

    /// Whether the operation is allowed, without a line in the audit log: for the parts of a response that the
    /// client has not requested by name.
    pub(crate) fn may(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.asking().allows(operation, resource)
    }

    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED, whether the topic exists or not.
    pub(crate) fn authorize_topic<'a>(
        &self,
        operation: Operation,
        name: &'a str,
    ) -> Result<Granted<&'a str>, ErrorCode> {
        access::authorize_topic(self.asking(), operation, name)
    }

    /// The same without a line in the audit log, like [`Call::may`].
    ///
    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED
    pub(crate) fn authorize_topic_unasked<'a>(
        &self,
        operation: Operation,
        name: &'a str,
    ) -> Result<Granted<&'a str>, ErrorCode> {
        access::authorize_topic(Asking { auditor: None, ..self.asking() }, operation, name)
    }

    /// # Errors
    /// GROUP_AUTHORIZATION_FAILED, whether the group exists or not. INVALID_GROUP_ID if the name is
    /// too long.
    pub(crate) fn authorize_group<'a>(
        &self,
        operation: Operation,
        name: &'a str,
    ) -> Result<Granted<&'a str>, ErrorCode> {
        let granted = access::authorize_group(self.asking(), operation, name)?;
        if name.len() > self.config().longest_id {
            Err(ErrorCode::InvalidGroupId)
        } else {
            Ok(granted)
        }
    }

    /// # Errors
    /// TRANSACTIONAL_ID_AUTHORIZATION_FAILED, whether the id exists or not. INVALID_REQUEST if it is too
    /// long.
    pub(crate) fn authorize_transactional_id<'a>(
        &self,
        operation: Operation,
        id: &'a str,
    ) -> Result<Granted<&'a str>, ErrorCode> {
        let granted = access::authorize_transactional_id(self.asking(), operation, id)?;
        if id.len() > self.config().longest_id {
            Err(ErrorCode::InvalidRequest)
        } else {
            Ok(granted)
        }
    }

    /// # Errors
    /// CLUSTER_AUTHORIZATION_FAILED
    pub(crate) fn authorize_cluster(
        &self,
        operation: Operation,
    ) -> Result<Granted<WholeCluster>, ErrorCode> {
        access::authorize_cluster(self.asking(), operation)
    }

    /// A43: an idempotent producer needs a permission for that, or to write to at least one topic (KIP-679).
    ///
    /// # Errors
    /// CLUSTER_AUTHORIZATION_FAILED
    pub(crate) fn authorize_idempotence(&self) -> Result<Granted<WholeCluster>, ErrorCode> {
        access::authorize_idempotence(self.asking())
    }

    /// Creating a topic needs CREATE on the cluster, or on a topic of this name.
    ///
    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED
    pub(crate) fn authorize_new_topic<'a>(
        &self,
        name: &'a str,
    ) -> Result<Granted<&'a str>, ErrorCode> {
        access::authorize_cluster_or_topic(self.asking(), Operation::Create, name)
    }

    /// The operations that the client may perform on a topic, as a bit field.
    pub(crate) fn topic_operations(&self, name: &str) -> i32 {
        access::authorized_operations(self.asking(), Resource::Topic(name))
    }

    /// The operations that the client may perform on a group, as a bit field.
    pub(crate) fn group_operations(&self, name: &str) -> i32 {
        access::authorized_operations(self.asking(), Resource::Group(name))
    }

    /// The operations that the client may perform on the cluster, as a bit field. It is empty if
    /// the client may not describe the cluster.
    pub(crate) fn cluster_operations(&self) -> i32 {
        match self.may(Operation::Describe, Resource::Cluster) {
            true => access::authorized_operations(self.asking(), Resource::Cluster),
            false => 0,
        }
    }

    /// Returns the request's memory. The handler no longer needs the request's frame.
    pub(crate) fn release(&self) -> Option<RequestMemory> {
        self.memory.take()
    }

    /// Keeps a part of the released memory, for the parts of the request that are needed until the
    /// response is built.
    pub fn keep(&self, memory: RequestMemory) {
        self.memory.replace(Some(memory));
    }

    /// Takes over the memory that was reserved for the response.
    pub(crate) fn give_room(&self, room: Option<Taken>) {
        self.room.replace(room);
    }

    pub fn room(&self) -> Option<Taken> {
        self.room.take()
    }

    /// For work whose cost the client chooses. `prepare` returns the work, which runs on another thread. Each user has one
    /// such work at a time, so it delays only its own requests.
    pub(crate) async fn compute<T, W>(&self, prepare: impl FnOnce() -> W) -> Result<T, Refusal>
    where
        T: Send + 'static,
        W: FnOnce() -> Result<T, Refusal> + Send + 'static,
    {
        let turn = Arc::clone(&self.context.memory.turns.slow_work).lock_owned().await;
        let work = prepare();
        // The turn belongs to the work, which goes on if the client disconnects.
        let done = kraft_platform::spawn_blocking(move || (work(), turn).0).await;
        done.map_err(|error| Refusal::new(ErrorCode::UnknownServerError, error.to_string()))?
    }

    /// Reserves memory for a part of the response whose size was unknown at first. Without it the client has to try
    /// again: if it waited, it could wait for the responses behind its own.
    pub(crate) fn has_room_for(&self, bytes: usize) -> bool {
        bytes <= FREE_ANSWER || self.reserve(bytes)
    }

    /// The same without the bytes that each response has for free.
    pub(crate) fn reserve(&self, bytes: usize) -> bool {
        bytes == 0 || self.try_more_room(&self.context.memory.answers, bytes)
    }

    /// Reserves more for the response, if it is free now.
    pub(crate) fn try_more_room(&self, answers: &Arc<Budget>, bytes: usize) -> bool {
        let mut room = self.room.borrow_mut();
        room.get_or_insert_with(|| answers.nothing()).try_grow(bytes)
    }
}
