//! The feeder writes the input little by little, so that the application has work whenever a
//! disturbance comes.
//!
//! ```text
//!   ├──────── fed ────────┼─── allowed, and flows at the pace ───┼─── kept for later ───┤
//! ```
//!
//! The script allows a part of the input for each of its phases. Each record goes to the same
//! partition in every scenario, and so has the same offset. A request goes to the caller instead.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use kraft_admin::registry::Registry;
use kraft_admin::requests::topics;
use kraft_client::{Client, NewTopic, Producer, ProducerConfig, partition_of_key};
use kraft_formats::records::FileRecord;
use kraft_output::{Context, Failure};
use kraft_records::NewRecord;
use kraft_transfer::writing::Encoder;

use super::caller::Caller;
use super::decoder::Decoder;
use super::input::{Input, InputRecord, encoded};
use super::now_ms;
use crate::judge::{Partition, Position, Record, Side};
use crate::plan::Plan;

/// At a steady pace, the whole input takes so long.
const STEADY_TIME: Duration = Duration::from_secs(3);
/// A longer time since the last flow counts as this one, so that a pause causes no burst.
const LONGEST_STEP: Duration = Duration::from_millis(100);
const TRANSACTIONAL_ID: &str = "kraft-crash-test";

/// How fast the allowed input flows.
#[derive(Clone, Copy)]
pub(super) enum Pace {
    Stopped,
    Steady,
    /// At its first rate, the allowed input would last for this time. The rate falls with the rest,
    /// so a wait of unknown length has input until its end.
    Fading(Duration),
}

pub(super) struct Feeder<'a> {
    input: &'a Input,
    client: Client,
    /// One for each of the input's encodings, with the ids that its schemas have in this scenario.
    encoders: Vec<Encoder>,
    decoder: Decoder,
    /// The number of partitions of each topic of the input.
    partition_counts: BTreeMap<String, usize>,
    producers: BTreeMap<Partition, Producer>,
    pub caller: Option<Caller<'a>>,
    pub pace: Pace,
    /// The number of records that were fed.
    fed: usize,
    /// The number of records that may be fed, including those.
    allowed: usize,
    /// The fraction of the next record that has become due.
    credit: f64,
    flowed_at: Instant,
}

impl<'a> Feeder<'a> {
    /// Creates the input's topics that do not exist, and registers their schemas.
    pub(super) async fn open(
        client: &Client,
        registry: Option<&Registry>,
        plan: &Plan<'_>,
        input: &'a Input,
        caller: Option<Caller<'a>>,
    ) -> Result<Feeder<'a>, Failure> {
        let partition_counts = create_topics(client, input).await?;
        for record in
            input.records.iter().chain(&input.aborted).filter(|record| !record.is_request())
        {
            check_partition(record, partition_counts[&*record.topic])?;
        }
        let mut encoders = Vec::new();
        for encoding in &input.encodings {
            encoders.push(encoding.encoder(plan, registry).await?);
        }
        Ok(Feeder {
            input,
            client: client.clone(),
            encoders,
            decoder: Decoder::new(registry),
            partition_counts,
            producers: BTreeMap::new(),
            caller,
            pace: Pace::Stopped,
            fed: 0,
            allowed: 0,
            credit: 0.0,
            flowed_at: Instant::now(),
        })
    }

    /// Returns the number of partitions of all the input's topics.
    pub(super) fn partition_count(&self) -> usize {
        self.partition_counts.values().sum()
    }

    /// Lets the input flow up to this fraction of the whole, and at least its first record.
    /// A smaller fraction than an earlier one takes nothing back.
    pub(super) fn allow(&mut self, fraction: f64) {
        let records = (self.input.records.len() as f64 * fraction).round() as usize;
        self.allowed = self.allowed.max(records).max(1);
    }

    /// Returns the fraction of the whole that is allowed.
    pub(super) fn allowed_fraction(&self) -> f64 {
        self.allowed as f64 / self.input.records.len() as f64
    }

    /// Keeps all that is not yet fed for later, so that records come only one by one.
    pub(super) fn withhold(&mut self) {
        self.allowed = self.fed;
    }

    /// Feeds one record, also beyond what is allowed. Returns false if only the last one is left,
    /// which the end of the scenario needs.
    pub(super) async fn feed_one(&mut self) -> Result<bool, Failure> {
        if self.fed + 1 >= self.input.records.len() {
            return Ok(false);
        }
        self.allowed = self.allowed.max(self.fed + 1);
        self.feed(1).await?;
        Ok(true)
    }

    /// Feeds this fraction of all that is left, also beyond what is allowed.
    pub(super) async fn feed_part_of_rest(&mut self, fraction: f64) -> Result<(), Failure> {
        for _ in 0..((self.input.records.len() - self.fed) as f64 * fraction) as usize {
            self.feed_one().await?;
        }
        Ok(())
    }

    /// Whether the caller still expects an answer to a request that was fed.
    pub(super) fn awaits_responses(&self) -> bool {
        self.caller.as_ref().is_some_and(Caller::awaits_responses)
    }

    /// Whether all that is allowed was fed.
    pub(super) fn is_idle(&self) -> bool {
        self.fed >= self.allowed
    }

    /// Feeds the records that have become due at the current pace.
    pub(super) async fn flow(&mut self) -> Result<(), Failure> {
        let step = self.flowed_at.elapsed().min(LONGEST_STEP);
        self.flowed_at = Instant::now();
        self.credit += match self.pace {
            Pace::Stopped => 0.0,
            Pace::Steady => self.input.records.len() as f64 * step.div_duration_f64(STEADY_TIME),
            Pace::Fading(time) => self.waiting() as f64 * step.div_duration_f64(time),
        };
        let due = self.credit as usize;
        self.credit -= due as f64;
        self.feed(due).await
    }

    /// Feeds this fraction of what is still allowed, at once.
    pub(super) async fn burst(&mut self, fraction: f64) -> Result<(), Failure> {
        self.feed((self.waiting() as f64 * fraction).ceil() as usize).await
    }

    /// Feeds the last tenth of what was written to topics once more, and returns its size.
    pub(super) async fn repeat(&mut self) -> Result<usize, Failure> {
        let written =
            Vec::from_iter((0..self.fed).filter(|index| !self.input.records[*index].is_request()));
        let count = written.len().div_ceil(10);
        for &index in &written[written.len() - count..] {
            self.send(index).await?;
        }
        Ok(count)
    }

    /// Writes one of the input's aborted records in a transaction of its own, and aborts that.
    pub(super) async fn write_aborted(&mut self, index: usize) -> Result<Record, Failure> {
        let record = &self.input.aborted[index];
        let content = self.content(record)?;
        let partition = self.partition(&record.topic, &content, index);
        let write = async |new: &NewRecord<'_>| {
            self.client
                .write_aborted(TRANSACTIONAL_ID, (&partition.topic, partition.index), new)
                .await
        };
        content.send(now_ms(), write).await.doing(|| format!("cannot feed {}", record.origin()))?;
        self.decoder.learn_patiently(&content).await?;
        Ok(self.decoder.decode(Side::Input, Position::without_offset(partition), &content))
    }

    /// Waits until the brokers have acknowledged all that was fed.
    pub(super) async fn flush(&self) -> Result<(), Failure> {
        for (partition, producer) in &self.producers {
            producer.flush().await.doing(|| format!("cannot feed '{}'", partition.topic))?;
        }
        Ok(())
    }

    /// Returns the number of records that are allowed, and not yet fed.
    fn waiting(&self) -> usize {
        self.allowed - self.fed
    }

    async fn feed(&mut self, most: usize) -> Result<(), Failure> {
        for _ in 0..most.min(self.waiting()) {
            self.send(self.fed).await?;
            self.fed += 1;
        }
        Ok(())
    }

    async fn send(&mut self, index: usize) -> Result<(), Failure> {
        let record = &self.input.records[index];
        if let Some(caller) = self.caller.as_mut().filter(|_| record.is_request()) {
            caller.release(&record.content);
            return Ok(());
        }
        // A producer sends in the background, so its error may be that of an earlier record.
        let failed = || format!("cannot feed '{}', at or before {}", record.topic, record.origin());
        let content = self.content(record)?;
        let partition = self.partition(&record.topic, &content, index);
        let config =
            ProducerConfig { partition: Some(partition.index), ..ProducerConfig::default() };
        let producer = match self.producers.entry(partition) {
            Entry::Occupied(open) => open.into_mut(),
            Entry::Vacant(vacant) => vacant
                .insert(Producer::open(&self.client, &record.topic, config).await.doing(failed)?),
        };
        content.send(now_ms(), async |new| producer.send_record(new).await).await.doing(failed)
    }

    /// Returns the record as it is written, which is with its schemas if it has any.
    fn content(&self, record: &'a InputRecord) -> Result<Cow<'a, FileRecord>, Failure> {
        let Some(encoding) = record.encoding else { return Ok(Cow::Borrowed(&record.content)) };
        match encoded(&record.content, &self.encoders[encoding]) {
            Ok(content) => Ok(Cow::Owned(content)),
            Err(why) => Err(Failure::new(format!("cannot feed {}", record.origin())).because(why)),
        }
    }

    /// Returns the partition that the record names, or that of its key. Other records take turns by
    /// their `index` in the input.
    fn partition(&self, topic: &str, record: &FileRecord, index: usize) -> Partition {
        let count = self.partition_counts[topic];
        let chosen = match (record.partition, &record.key) {
            (Some(named), _) => named,
            (None, Some(key)) => partition_of_key(key, count) as i32,
            (None, None) => (index % count) as i32,
        };
        Partition::new(topic, chosen)
    }
}

/// Returns the number of partitions of each topic. One that `--topic` has created stays as it is.
async fn create_topics(client: &Client, input: &Input) -> Result<BTreeMap<String, usize>, Failure> {
    let (if_not_exists, dry_run) = (true, false);
    let mut partition_counts = BTreeMap::new();
    for (name, &partitions) in &input.topics {
        let wanted = NewTopic { partitions, ..NewTopic::named(name) };
        topics::create(client, &wanted, if_not_exists, dry_run).await?;
        let topic = client.topic(name).await.doing(|| format!("cannot feed '{name}'"))?;
        partition_counts.insert(name.clone(), topic.partitions.len());
    }
    Ok(partition_counts)
}

fn check_partition(record: &InputRecord, count: usize) -> Result<(), Failure> {
    let InputRecord { topic, content, .. } = record;
    if content.partition.is_some_and(|index| index as usize >= count) {
        return Err(Failure::new(format!("cannot feed '{topic}'"))
            .because(format!("{} names a partition beyond its {count}", record.origin()))
            .next(format!("raise the number in --topic {topic}:{count}")));
    }
    Ok(())
}
