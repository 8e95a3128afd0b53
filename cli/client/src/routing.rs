//! The client: bootstrap servers, a cache of metadata and leaders, one connection per broker.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kraft_model::ErrorCode;
use proto_kafka::messages::metadata_request::MetadataRequestTopic;
use proto_kafka::messages::{ApiKey, MetadataRequest, TopicName};
use proto_kafka::protocol::{Request, StrBytes};
use tokio::sync::OnceCell;

use crate::connection::Connection;
use crate::deadline::Deadline;
use crate::error::{ClientError, check_lengths};
use crate::frame::HTTP;
use crate::introduction::Introduction;
use crate::metadata::{Broker, ClusterMetadata, Leaders, TopicMetadata};
use crate::options::ClientOptions;
use crate::overlap::take_first;
use crate::retry::{Retry, retrying};

/// How long a new topic may be missing from a broker's metadata.
const METADATA_LAG: Duration = Duration::from_millis(500);
const METADATA_PAUSE: Duration = Duration::from_millis(25);
/// When a server has been silent for so long, the next one is tried beside it.
const HEAD_START: Duration = Duration::from_secs(1);

/// How long another broker may take to correct metadata that is out of date.
const ANOTHER_VIEW: Duration = Duration::from_secs(1);

/// A handle on the cluster; clones share connections and cache.
#[derive(Clone, Debug)]
pub struct Client {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    options: ClientOptions,
    state: Mutex<State>,
    introduction: OnceCell<Introduction>,
    has_offsets_topic: AtomicBool,
}

#[derive(Debug, Default)]
struct State {
    brokers: BTreeMap<i32, Broker>,
    topics: BTreeMap<String, TopicMetadata>,
    connections: BTreeMap<(Purpose, String), Arc<Connection>>,
    /// Locked while an address is connected to, so that there is one connection for each purpose: on two, requests
    /// could overtake each other.
    connecting: BTreeMap<(Purpose, String), Arc<tokio::sync::Mutex<()>>>,
    /// Where the next search for any broker begins, so that one slow broker is not always first.
    rotation: usize,
    /// The addresses of brokers that may be cut off from the cluster, the latest first. They are the last choice among any brokers.
    doubted: Vec<String>,
}

/// A broker answers the requests of a connection in order, and a fetch can wait for records. So fetches have their own
/// connections. Otherwise each commit of a consumer would take as long.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Purpose {
    Requests,
    Fetches,
    /// A broker holds DescribeQuorum until it reaches a controller.
    Quorum,
}

impl Client {
    /// Nothing is connected before the first call.
    pub fn new(options: ClientOptions) -> Client {
        let (state, introduction, has_offsets_topic) = Default::default();
        Client { shared: Arc::new(Shared { options, state, introduction, has_offsets_topic }) }
    }

    /// It is set once the cluster is known to have the topic of the groups' coordinators.
    pub(crate) fn has_offsets_topic(&self) -> &AtomicBool {
        &self.shared.has_offsets_topic
    }

    pub fn options(&self) -> &ClientOptions {
        &self.shared.options
    }

    /// How long a broker may work on an administrative request.
    pub(crate) fn operation_timeout_ms(&self) -> i32 {
        i32::try_from(self.options().request_timeout.as_millis()).unwrap_or(i32::MAX)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.shared.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn known_introduction(&self) -> &OnceCell<Introduction> {
        &self.shared.introduction
    }

    /// Calls any broker, with retries.
    pub async fn call_any<R: Request>(&self, request: &R) -> Result<R::Response, ClientError> {
        retrying(self.options(), async || {
            self.any().await?.call(request, self.options().request_timeout).await
        })
        .await
    }

    /// A connection for requests that the controller handles. With a quorum, any broker passes them on. With ZooKeeper,
    /// one broker is the controller, and the others refuse them.
    pub(crate) async fn controller(&self) -> Result<Arc<Connection>, ClientError> {
        let any = self.any().await?;
        if any.version(ApiKey::DescribeQuorum).is_ok() {
            return Ok(any);
        }
        match self.refresh(Some(&[])).await?.controller {
            Some(id) => self.broker(id).await,
            None => Ok(any),
        }
    }

    /// Sent once.
    pub(crate) async fn call_controller<R: Request>(
        &self,
        request: &R,
    ) -> Result<R::Response, ClientError> {
        self.controller().await?.call(request, self.options().request_timeout).await
    }

    /// A connection to any broker: the informant or an open one, else the first broker or bootstrap server that accepts one.
    pub async fn any(&self) -> Result<Arc<Connection>, ClientError> {
        let doubted = self.state().doubted.clone();
        let informant = self.options().informant.address().filter(|it| !doubted.contains(it));
        let is_usable = |((purpose, address), open): &(&(Purpose, String), &Arc<Connection>)| {
            *purpose == Purpose::Requests
                && open.is_open()
                && !doubted.contains(address)
                && informant.as_ref().is_none_or(|informant| informant == address)
        };
        if let Some((_, open)) = self.state().connections.iter().find(is_usable) {
            return Ok(Arc::clone(open));
        }
        let (mut tried, mut is_refusal) = (Vec::new(), true);
        // The next attempt would fail, too.
        let mut wrong = None;
        let candidates = self.candidates();
        let (mut untried, mut attempts) = (candidates.iter(), Vec::new());
        while !attempts.is_empty() || untried.len() > 0 {
            if let Some(address) = untried.next() {
                attempts.push(Box::pin(self.connection(address)));
            }
            let Ok(result) = tokio::time::timeout(HEAD_START, take_first(&mut attempts)).await
            else {
                continue;
            };
            match result {
                Ok(connection) => return Ok(connection),
                // Each further attempt would be answered more slowly.
                Err(error @ ClientError::Login { .. }) => return Err(error),
                Err(ClientError::Closed { address, reason }) if reason == HTTP => {
                    wrong = Some(ClientError::Decode { address, api: ApiKey::ApiVersions, reason });
                }
                Err(error) => {
                    if matches!(error, ClientError::Handshake { .. }) {
                        wrong = Some(error.clone());
                    }
                    is_refusal &= matches!(error, ClientError::Connect { is_refusal: true, .. });
                    tried.push(error.to_string());
                }
            }
        }
        if let Some(error) = wrong {
            return Err(error);
        }
        Err(ClientError::Bootstrap { tried: tried.join("; "), is_refusal })
    }

    pub(crate) fn candidates(&self) -> Vec<String> {
        let mut state = self.state();
        let mut addresses: Vec<_> = state.brokers.values().map(Broker::address).collect();
        addresses.extend(self.options().bootstrap.iter().cloned());
        if !addresses.is_empty() {
            let first = state.rotation % addresses.len();
            addresses.rotate_left(first);
            state.rotation = state.rotation.wrapping_add(1);
        }
        addresses.splice(..0, self.options().informant.address());
        let mut seen = std::collections::BTreeSet::new();
        addresses.retain(|address| seen.insert(address.clone()));
        addresses.sort_by_key(|address| state.doubted.contains(address));
        addresses
    }

    /// Questions for any broker go to another one from now on. Returns false if the cluster has no other.
    pub(crate) fn doubt(&self, address: &str) -> bool {
        let mut state = self.state();
        let others = state.brokers.len().saturating_sub(1);
        state.doubted.retain(|doubted| doubted != address);
        state.doubted.insert(0, address.to_owned());
        state.doubted.truncate(others);
        others > 0
    }

    /// The broker was only slow.
    pub(crate) fn end_doubt(&self, address: &str) {
        self.state().doubted.retain(|doubted| doubted != address);
    }

    /// The requests that wait on them fail.
    pub(crate) fn close_connections(&self, address: &str, reason: &str) {
        let state = self.state();
        let connections = state.connections.values();
        connections.filter(|open| open.address() == address).for_each(|open| open.close(reason));
    }

    /// A connection to the broker `id`, which metadata must have named.
    pub async fn broker(&self, id: i32) -> Result<Arc<Connection>, ClientError> {
        self.connection(&self.address_of(id).await?).await
    }

    /// The same for requests that wait for records.
    pub(crate) async fn broker_for_fetches(&self, id: i32) -> Result<Arc<Connection>, ClientError> {
        self.connect((Purpose::Fetches, self.address_of(id).await?)).await
    }

    pub(crate) async fn connection_for_quorum(
        &self,
        address: &str,
    ) -> Result<Arc<Connection>, ClientError> {
        self.connect((Purpose::Quorum, address.to_owned())).await
    }

    pub(crate) async fn address_of(&self, id: i32) -> Result<String, ClientError> {
        let known = self.state().brokers.get(&id).map(Broker::address);
        match known {
            Some(address) => Ok(address),
            None => {
                self.refresh(Some(&[])).await?;
                let found = self.state().brokers.get(&id).map(Broker::address);
                found.ok_or(ClientError::UnknownBroker(id))
            }
        }
    }

    pub(crate) async fn connection(&self, address: &str) -> Result<Arc<Connection>, ClientError> {
        self.connect((Purpose::Requests, address.to_owned())).await
    }

    async fn connect(&self, key: (Purpose, String)) -> Result<Arc<Connection>, ClientError> {
        if let Some(open) = self.open_connection(&key) {
            return Ok(open);
        }
        let (address, opening) = (key.1.clone(), Box::pin(self.open(key)));
        let Some(deadline) = Deadline::current() else { return opening.await };
        tokio::time::timeout(deadline.left(), opening).await.unwrap_or_else(|_| {
            let reason = format!("no response in {} ms", deadline.limit.as_millis());
            Err(ClientError::Connect { address, reason, is_refusal: false })
        })
    }

    async fn open(&self, key: (Purpose, String)) -> Result<Arc<Connection>, ClientError> {
        let lock = Arc::clone(self.state().connecting.entry(key.clone()).or_default());
        let _connecting = lock.lock().await;
        if let Some(open) = self.open_connection(&key) {
            return Ok(open);
        }
        let opened = Connection::open(&key.1, self.options()).await;
        let mut state = self.state();
        match opened {
            Ok(opened) => {
                let opened = Arc::new(opened);
                state.connections.insert(key, Arc::clone(&opened));
                Ok(opened)
            }
            Err(error) => {
                state.connections.remove(&key);
                Err(error)
            }
        }
    }

    fn open_connection(&self, key: &(Purpose, String)) -> Option<Arc<Connection>> {
        let known = self.state().connections.get(key).cloned();
        known.filter(|known| known.is_open())
    }

    /// Asks for `topics` (all if `None`) and remembers the answer.
    pub async fn refresh(&self, topics: Option<&[&str]>) -> Result<ClusterMetadata, ClientError> {
        self.ask_for(topics, false).await
    }

    /// A topic as it is. Brokers with `auto.create.topics.enable` create a missing one, which is unknown for a moment.
    pub async fn topic_or_create(&self, name: &str) -> Result<TopicMetadata, ClientError> {
        let metadata = retrying(self.options(), async || self.ask_for(Some(&[name]), true).await);
        topic_in(&metadata.await?, name).cloned()
    }

    async fn ask_for(
        &self,
        topics: Option<&[&str]>,
        may_create: bool,
    ) -> Result<ClusterMetadata, ClientError> {
        check_lengths(ApiKey::Metadata, topics.unwrap_or_default())?;
        let named = |name: &&str| {
            let name = TopicName(StrBytes::from_string((*name).to_owned()));
            MetadataRequestTopic::default().with_name(Some(name))
        };
        let request = MetadataRequest::default()
            .with_topics(topics.map(|topics| topics.iter().map(named).collect()))
            .with_allow_auto_topic_creation(may_create);
        let connection = self.any().await?;
        let metadata = self.learn(&connection, &request).await?;
        // A broker that others have replaced names no controller.
        if metadata.controller.is_none() && self.doubt(connection.address()) {
            let from_another = async { self.learn(&*self.any().await?, &request).await };
            if let Ok(Ok(newer)) = tokio::time::timeout(ANOTHER_VIEW, Box::pin(from_another)).await
            {
                return Ok(newer);
            }
        }
        Ok(metadata)
    }

    async fn learn(
        &self,
        connection: &Connection,
        request: &MetadataRequest,
    ) -> Result<ClusterMetadata, ClientError> {
        let response = connection.call(request, self.options().request_timeout).await?;
        let metadata = ClusterMetadata::from(response);
        let mut state = self.state();
        if !metadata.brokers.is_empty() {
            state.brokers = metadata.brokers.clone();
        }
        for (name, topic) in &metadata.topics {
            state.topics.insert(name.clone(), topic.clone());
        }
        Ok(metadata)
    }

    /// The metadata of every topic, with retries.
    pub async fn metadata(&self, topics: Option<&[&str]>) -> Result<ClusterMetadata, ClientError> {
        retrying(self.options(), async || self.refresh(topics).await).await
    }

    /// A topic, once all its partitions have a leader. It is for work that needs all of them.
    pub async fn topic(&self, name: &str) -> Result<TopicMetadata, ClientError> {
        retrying(self.options(), async || {
            let topic = self.existing_topic(name).await?;
            match topic.partitions.iter().find(|partition| partition.leader.is_none()) {
                None if topic.partitions.is_empty() => {
                    Err(ClientError::NoLeader { topic: name.to_owned(), partition: 0 })
                }
                None => Ok(topic),
                Some(leaderless) => Err(ClientError::NoLeader {
                    topic: name.to_owned(),
                    partition: leaderless.index,
                }),
            }
        })
        .await
    }

    /// A topic as it is. If the broker does not know it, asks again for a moment: the topic may just have been
    /// created through another broker.
    pub async fn existing_topic(&self, name: &str) -> Result<TopicMetadata, ClientError> {
        let lag_ends = Instant::now() + METADATA_LAG.min(self.options().total_timeout);
        let mut retry = Retry::of(self.options());
        loop {
            match retry.deadline.over(self.refresh_topic(name)).await {
                Err(ClientError::UnknownTopic(_)) if Instant::now() < lag_ends => {
                    tokio::time::sleep(METADATA_PAUSE).await;
                }
                Err(error) if retry.pause(&error).await => {}
                result => return result,
            }
        }
    }

    /// One Metadata call for one topic. A topic that does not exist is an error at once.
    pub async fn refresh_topic(&self, name: &str) -> Result<TopicMetadata, ClientError> {
        topic_in(&self.refresh(Some(&[name])).await?, name).cloned()
    }

    /// The leaders as the cache has them. A missing one asks for a refresh.
    pub(crate) fn cached_leaders(&self, topic: &str) -> Leaders {
        self.state().topics.get(topic).map(TopicMetadata::leaders).unwrap_or_default()
    }

    /// Each of these partitions with its leader epoch, as the cache has it.
    pub(crate) fn cached_epochs(&self, topic: &str, partitions: &[i32]) -> Vec<(i32, i32)> {
        let state = self.state();
        let Some(known) = state.topics.get(topic) else { return Vec::new() };
        let partitions = partitions.iter().filter_map(|index| known.partition(*index));
        partitions.map(|partition| (partition.index, partition.leader_epoch)).collect()
    }

    /// `None` also for a broker that has no ids.
    pub(crate) fn cached_id(&self, topic: &str) -> Option<uuid::Uuid> {
        self.state().topics.get(topic).map(|known| known.id).filter(|id| !id.is_nil())
    }

    /// Forgets a partition's leader, after a request to it has failed.
    pub(crate) fn forget_leader(&self, topic: &str, partition: i32) {
        let mut state = self.state();
        let Some(known) = state.topics.get_mut(topic) else { return };
        if let Some(place) = known.place_of(partition) {
            known.partitions[place].leader = None;
        }
    }
}

pub(crate) fn topic_in<'a>(
    metadata: &'a ClusterMetadata,
    name: &str,
) -> Result<&'a TopicMetadata, ClientError> {
    let topic = metadata.topics.get(name);
    let topic = topic.ok_or_else(|| ClientError::UnknownTopic(name.to_owned()))?;
    match topic.error {
        0 => Ok(topic),
        code if code == ErrorCode::UnknownTopicOrPartition.code() => {
            Err(ClientError::UnknownTopic(name.to_owned()))
        }
        // Partitions carry their own error; the list is still good.
        code if code == ErrorCode::LeaderNotAvailable.code() => Ok(topic),
        code => Err(ClientError::Response { api: ApiKey::Metadata, code, message: None }),
    }
}
