//! Where a consumer gets its records: topics that may appear or grow later, read alone or in a group.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::rc::Rc;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use futures_util::future::{LocalBoxFuture, select_all};
use kraft_client::{
    Client, ClientError, Consumer, ConsumerConfig, Fetched, GroupConsumer, GroupConsumerConfig,
    Next, Offsets, Start, TopicMetadata, is_unknown_topic,
};
use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;

use kraft_output::warn;

/// The longest wait for records, after which deadlines are checked.
const TICK: Duration = Duration::from_millis(50);
/// Between two searches for topics and partitions, and between two commits.
const UPKEEP: Duration = Duration::from_secs(1);
/// However short the deadline is, the cluster has this time for the first question.
const PATIENCE: Duration = Duration::from_secs(2);

type Found = Result<Vec<TopicMetadata>, ClientError>;

#[derive(Clone)]
pub enum Topics {
    /// It is an error if one is deleted.
    Existing(Vec<String>),
    Named {
        name: String,
        may_create: bool,
    },
    Matching(Rc<dyn Fn(&TopicMetadata) -> bool>),
}

pub struct Wanted {
    pub topics: Topics,
    /// Empty for all.
    pub partitions: Vec<i32>,
    /// Where to begin without a committed offset.
    pub start: Start,
    pub group: Option<String>,
    pub commits: bool,
    /// Where to go on if a position is not in its log: `auto.offset.reset`.
    pub reset: Start,
    pub reports_resets: bool,
    pub config: ConsumerConfig,
}

pub struct Subscription {
    client: Client,
    wanted: Wanted,
    /// The partitions of each topic. `None` before the first search.
    known: Option<BTreeMap<String, Vec<i32>>>,
    last_upkeep: Instant,
    /// It goes on beside the fetches, because it may ask a broker that is paused.
    search: Option<LocalBoxFuture<'static, Found>>,
    /// Without a group.
    consumers: Vec<(String, Consumer)>,
    member: Option<GroupConsumer>,
    /// From these offsets on, records were returned and not printed.
    held: BTreeMap<(String, i32), i64>,
    /// By the last commit of this generation.
    committed: Offsets,
}

impl Topics {
    async fn find(self, client: Client) -> Found {
        match self {
            Topics::Existing(names) => {
                let mut found = Vec::new();
                for name in names {
                    found.push(client.existing_topic(&name).await?);
                }
                Ok(found)
            }
            Topics::Named { name, may_create } => {
                let found = match may_create {
                    true => client.topic_or_create(&name).await,
                    false => client.existing_topic(&name).await,
                };
                match found {
                    Err(error) if is_unknown_topic(&error) => Ok(Vec::new()),
                    found => Ok(vec![found?]),
                }
            }
            Topics::Matching(matches) => {
                Ok(client.metadata(None).await?.topics.into_values().filter(&*matches).collect())
            }
        }
    }
}

impl Subscription {
    pub fn new(client: Client, wanted: Wanted) -> Subscription {
        let (known, search, consumers, member, held, committed) = Default::default();
        let last_upkeep = Instant::now();
        Subscription {
            client,
            wanted,
            known,
            last_upkeep,
            search,
            consumers,
            member,
            held,
            committed,
        }
    }

    /// Begins with the topics that must exist. Others are searched when records are wanted.
    pub(super) async fn open(&mut self) -> Result<(), ClientError> {
        if let topics @ Topics::Existing(_) = self.wanted.topics.clone() {
            let found = topics.find(self.client.clone()).await?;
            self.follow(found).await?;
        }
        Ok(())
    }

    /// Records and their topic. They count as done unless they are [held](Self::hold). `None` at the `ends`, or at the
    /// deadline, which the time to join a group moves.
    pub(super) async fn next(
        &mut self,
        mut deadline: Option<Instant>,
        ends: Option<&Offsets>,
    ) -> Result<Option<(String, Fetched)>, ClientError> {
        while !self.has_reached(ends) {
            let began = Instant::now();
            if self.upkeep(deadline).await? {
                deadline = deadline.map(|deadline| deadline + began.elapsed());
            }
            match self.fetch().await {
                Ok(Next::Records(topic, fetched)) => return Ok(Some((topic, fetched))),
                Ok(Next::Nothing) if deadline.is_some_and(|it| Instant::now() >= it) => break,
                Ok(Next::Nothing) => {}
                Ok(Next::Rebalance) => {
                    self.commit().await?;
                    self.join().await?;
                    deadline = deadline.map(|deadline| deadline + began.elapsed());
                }
                Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange.code()) => {
                    self.reset().await?
                }
                // The next search notices that a topic was deleted.
                Err(error) if is_unknown_topic(&error) => tokio::time::sleep(TICK).await,
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    pub(super) fn has_reached(&mut self, ends: Option<&Offsets>) -> bool {
        ends.is_some_and(|ends| {
            self.consumers()
                .all(|(topic, it)| ends.get(topic).is_none_or(|ends| it.has_reached(ends)))
        })
    }

    /// No commit passes this offset.
    pub(super) fn hold(&mut self, topic: String, partition: i32, offset: i64) {
        self.held.entry((topic, partition)).or_insert(offset);
    }

    /// Keeps the place in the group while no records are taken.
    pub(super) async fn keep_alive(&mut self) -> Infallible {
        match &mut self.member {
            Some(member) => member.keep_alive().await,
            None => std::future::pending().await,
        }
    }

    /// Commits, and leaves the group.
    pub(super) async fn close(&mut self) -> Result<(), ClientError> {
        let committed = self.commit().await;
        match self.member.take() {
            // Without a coordinator, leaving would take as long again.
            Some(member) if !committed.as_ref().is_err_and(ClientError::is_retriable) => {
                committed.and(member.leave().await)
            }
            _ => committed,
        }
    }

    fn consumers(&mut self) -> impl Iterator<Item = (&String, &mut Consumer)> {
        let own = self.consumers.iter_mut().map(|(topic, consumer)| (&*topic, consumer));
        own.chain(self.member.iter_mut().flat_map(GroupConsumer::consumers))
    }

    /// The next offset to print of each partition.
    fn positions(&mut self) -> Offsets {
        let mut all =
            Offsets::from_iter(self.consumers().map(|(topic, it)| (topic.clone(), it.returned())));
        for ((topic, partition), offset) in &self.held {
            if let Some(position) = all.get_mut(topic).and_then(|it| it.get_mut(partition)) {
                *position = *offset;
            }
        }
        all
    }

    /// Commits and searches when it is time. Returns whether the partitions have changed.
    async fn upkeep(&mut self, deadline: Option<Instant>) -> Result<bool, ClientError> {
        let has_none = self.known.as_ref().is_none_or(BTreeMap::is_empty);
        if has_none || self.last_upkeep.elapsed() >= UPKEEP {
            self.commit().await?;
            self.last_upkeep = Instant::now();
            let (topics, client) = (self.wanted.topics.clone(), self.client.clone());
            self.search.get_or_insert_with(|| topics.find(client).boxed_local());
        }
        let Some(search) = &mut self.search else { return Ok(false) };
        let left =
            |deadline: Instant| deadline.saturating_duration_since(Instant::now()).max(PATIENCE);
        let found = match has_none {
            true => tokio::time::timeout(deadline.map_or(Duration::MAX, left), search).await.ok(),
            false => search.now_or_never(),
        };
        let Some(found) = found else { return Ok(false) };
        self.search = None;
        match found {
            // Kafka's consumer waits for its cluster without end.
            Err(error) if error.is_retriable() => Ok(false),
            found => self.follow(found?).await,
        }
    }

    /// Begins anew if there are other partitions than before. Returns whether it did that.
    async fn follow(&mut self, found: Vec<TopicMetadata>) -> Result<bool, ClientError> {
        let only = &self.wanted.partitions;
        let indexes = |it: &TopicMetadata| {
            Vec::from_iter(
                it.partitions
                    .iter()
                    .map(|it| it.index)
                    .filter(|it| only.is_empty() || only.contains(it)),
            )
        };
        let found = found.iter().map(|it| (it.name.clone(), indexes(it)));
        let found = found.filter(|(_, all)| !all.is_empty()).collect_by_insert::<BTreeMap<_, _>>();
        if self.known.as_ref() == Some(&found) {
            return Ok(false);
        }
        // All records of a partition that appears later are new ones.
        let start = match (self.wanted.start, &self.known) {
            (start, None) => start,
            (start @ Start::Offset(_), _) if !only.is_empty() => start,
            _ => Start::Earliest,
        };
        match self.wanted.group.clone() {
            Some(group) => {
                self.subscribe(&group, &Vec::from_iter(found.keys().cloned()), start).await?
            }
            None => self.assign(&found, start).await?,
        }
        self.known = Some(found);
        Ok(true)
    }

    async fn assign(
        &mut self,
        topics: &BTreeMap<String, Vec<i32>>,
        start: Start,
    ) -> Result<(), ClientError> {
        let mut before = self.positions();
        self.consumers.clear();
        for (topic, partitions) in topics {
            let mut positions = before.remove(topic).unwrap_or_default();
            positions.retain(|index, _| partitions.contains(index));
            let new =
                Vec::from_iter(partitions.iter().copied().filter(|it| !positions.contains_key(it)));
            positions.extend(self.client.start_offsets(topic, &new, start).await?);
            let consumer = Consumer::at(&self.client, topic, positions, self.wanted.config.clone());
            self.consumers.push((topic.clone(), consumer));
        }
        Ok(())
    }

    async fn subscribe(
        &mut self,
        group: &str,
        topics: &[String],
        start: Start,
    ) -> Result<(), ClientError> {
        // Without commits, the earliest offset would repeat what the old partitions have.
        let start =
            if self.member.is_some() && !self.wanted.commits { self.wanted.reset } else { start };
        self.close().await?;
        let config = GroupConsumerConfig {
            consumer: self.wanted.config.clone(),
            ..GroupConsumerConfig::default()
        };
        self.member = (!topics.is_empty())
            .then(|| GroupConsumer::new(&self.client, group, topics, start, config));
        self.join().await
    }

    async fn join(&mut self) -> Result<(), ClientError> {
        (self.held, self.committed) = Default::default();
        match &mut self.member {
            Some(member) => member.join_again().await,
            None => Ok(()),
        }
    }

    /// Also for partitions without new records. Otherwise a consumer that begins at the end could miss some after a restart.
    async fn commit(&mut self) -> Result<(), ClientError> {
        let positions = self.positions();
        if let Some(member) =
            self.member.as_ref().filter(|_| self.wanted.commits && positions != self.committed)
        {
            member.commit(&positions).await?;
            self.committed = positions;
        }
        Ok(())
    }

    async fn reset(&mut self) -> Result<(), ClientError> {
        let Wanted { reset, reports_resets, .. } = self.wanted;
        for (topic, consumer) in self.consumers() {
            let before = consumer.positions().clone();
            consumer.reset(reset).await?;
            for ((index, was), now) in before.iter().zip(consumer.positions().values()) {
                if reports_resets && was != now {
                    // Still true: these records are gone, and the command goes on with all that are left.
                    warn(format!(
                        "offset {was} is not in the log of {topic}/{index}; going on at {now}"
                    ));
                }
            }
        }
        Ok(())
    }

    async fn fetch(&mut self) -> Result<Next, ClientError> {
        if let Some(member) = &mut self.member {
            return member.next_before(Instant::now() + TICK).await;
        }
        if self.consumers.is_empty() {
            tokio::time::sleep(TICK).await;
            return Ok(Next::Nothing);
        }
        // Otherwise a busy topic would keep the others waiting.
        self.consumers.rotate_left(1);
        let all = self.consumers.iter_mut().map(|(topic, consumer)| {
            Box::pin(async {
                consumer.next().await.map(|fetched| Next::Records(topic.clone(), fetched))
            })
        });
        tokio::time::timeout(TICK, select_all(all))
            .await
            .map_or(Ok(Next::Nothing), |(next, ..)| next)
    }
}
