//! The work of `kraft copy`: a sink that writes records to another topic.

mod new_topic;
mod schemas;

use futures_util::future::LocalBoxFuture;
use kraft_admin::signals::Signals;
use kraft_client::{Client, Fetched, Producer, ProducerConfig};
use kraft_formats::lines::Decoded;
use kraft_formats::moment::{iso, now_ms};
use kraft_formats::records::FileRecord;
use kraft_output::{Context, Failure, command};
use kraft_records::{BatchView, Codec, Record};
use kraft_schemas::wire::SchemaId;
use serde::Serialize;

pub use self::new_topic::topic_like;
pub use self::schemas::Translation;
use crate::reading::{self, Origin, Selection, Sink, Stop, Subscription, Taken, Underway};
use crate::writing::{Rules, Writer};

/// A topic in its cluster.
#[derive(Clone, Copy)]
pub struct Place<'a> {
    pub client: &'a Client,
    pub topic: &'a str,
    pub partitions: usize,
}

pub struct Plan<'a> {
    pub from: Place<'a>,
    pub to: Place<'a>,
    /// The words with which a failure begins.
    pub failed: String,
    /// Otherwise a record's key chooses its partition.
    pub keeps_partitions: bool,
    pub keeps_timestamps: bool,
    /// `None` if the ids of schemas stay as they are.
    pub translation: Option<Translation>,
    pub is_dry_run: bool,
}

#[derive(Default, Serialize)]
pub struct Counts {
    pub read: u64,
    pub matched: u64,
    /// The brokers have acknowledged these.
    pub copied: u64,
    pub schemas: usize,
}

/// A copy that has ended early has its counts, too.
pub type Outcome = (Counts, Result<(), Stop>);

struct Copier<'a> {
    plan: Plan<'a>,
    selection: Selection,
    signals: Signals,
    writing: Writing<'a>,
}

struct Writing<'a> {
    /// It is opened with the codec of the first batch.
    producer: Option<Producer>,
    writer: Writer<'a>,
    /// Of the two topics.
    rules: [Rules; 2],
    /// Since the last time that all was acknowledged.
    underway: Underway,
}

/// The future is boxed so that the loop over the records is compiled here, and not in the less optimised caller.
pub fn copy<'a>(
    subscription: Subscription,
    selection: Selection,
    plan: Plan<'a>,
) -> LocalBoxFuture<'a, Result<Outcome, Failure>> {
    Box::pin(async move {
        let Plan { from, to, .. } = plan;
        let rules =
            tokio::join!(Rules::of(from.client, from.topic), Rules::of(to.client, to.topic)).into();
        let mut writer = Writer::new(to.client, to.topic, plan.failed.clone());
        writer.keeps_partitions = true;
        let writing = Writing { producer: None, writer, rules, underway: Underway::new() };
        let mut copier = Copier { plan, selection, signals: Signals::catch()?, writing };
        let result = reading::read(subscription, &mut copier).await;
        let counts = Counts {
            read: copier.selection.read,
            matched: copier.selection.chosen,
            copied: copier.writing.producer.as_ref().map_or(0, Producer::acknowledged),
            schemas: copier.plan.translation.as_ref().map_or(0, Translation::count),
        };
        Ok((counts, result))
    })
}

impl Plan<'_> {
    /// Its `line` is the original's offset. The ids are those of the schemas that have decoded it.
    fn copy_of(
        &self,
        origin: &Origin<'_>,
        record: &Record<'_>,
    ) -> (FileRecord, [Option<SchemaId>; 2]) {
        // Records without a key stay together, and in their order.
        let stays = self.keeps_partitions || record.key.is_none();
        let copy = FileRecord {
            line: record.offset.0 as usize,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: record
                .headers()
                .map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec)))
                .collect(),
            timestamp_ms: self.keeps_timestamps.then_some(record.timestamp_ms),
            partition: stays.then(|| origin.partition % self.to.partitions as i32),
            ..FileRecord::default()
        };
        let id =
            |part: &Option<Decoded>| part.as_ref().filter(|it| it.json.is_ok()).map(|it| it.id);
        (copy, origin.decoded.each_ref().map(id))
    }
}

impl Writing<'_> {
    async fn write(
        &mut self,
        plan: &mut Plan<'_>,
        batch: &BatchView,
        (mut record, ids): (FileRecord, [Option<SchemaId>; 2]),
        now_ms: i64,
    ) -> Result<(), Failure> {
        let [of_source, of_target] = &self.rules;
        let expires =
            |ms: &i64| of_target.has_expired(*ms, now_ms) && !of_source.has_expired(*ms, now_ms);
        if let Some(ms) = record.timestamp_ms.filter(expires) {
            let keep = command!("kraft topics alter {} --set retention.ms=-1", plan.to.topic);
            return Err(Failure::new(&plan.failed)
                .because(format!(
                    "{} {} has the time {}, so retention.ms would delete its copy",
                    self.writer.place,
                    record.line,
                    iso(ms)
                ))
                .next(format!("pass --new-timestamps, or keep records longer: {keep}")));
        }
        if let Some(translation) = &mut plan.translation {
            translation
                .apply(&mut record, ids, [plan.from.topic, plan.to.topic], plan.is_dry_run)
                .await?;
        }
        if plan.is_dry_run {
            return self.writer.predict(
                of_target,
                &record,
                batch.header.compression() != 0,
                now_ms,
            );
        }
        let producer = match &mut self.producer {
            Some(producer) => producer,
            none => {
                let config = ProducerConfig {
                    codec: Codec::from_id(batch.header.compression()).unwrap_or(Codec::None),
                    delivery_timeout: plan.to.client.options().total_timeout,
                    ..ProducerConfig::default()
                };
                none.insert(
                    Producer::open(plan.to.client, plan.to.topic, config)
                        .await
                        .doing(|| plan.failed.clone())?,
                )
            }
        };
        self.writer.write(producer, &record).await
    }
}

impl Sink for Copier<'_> {
    fn selection(&self) -> &Selection {
        &self.selection
    }

    fn signals(&mut self) -> &mut Signals {
        &mut self.signals
    }

    async fn take(&mut self, topic: &str, fetched: &Fetched) -> Taken {
        let Copier { plan, selection, signals, writing } = self;
        writing.writer.place = format!("{topic}/{} offset", fetched.partition);
        writing.underway.entry((topic.to_owned(), fetched.partition)).or_insert(fetched.from);
        let (mut next, mut copies) = (fetched.from, Vec::new());
        let copying = async {
            selection.prepare(fetched).await?;
            for batch in &fetched.batches {
                let (rest, result) = selection.for_each(topic, fetched, batch, |origin, record| {
                    copies.push(plan.copy_of(origin, record));
                    Ok(())
                });
                let now_ms = now_ms() as i64;
                for copy in copies.drain(..) {
                    next = copy.0.line as i64;
                    writing.write(plan, batch, copy, now_ms).await.map_err(Stop::Failed)?;
                }
                if rest.is_some() {
                    return Ok((rest, result));
                }
            }
            Ok((None, Ok(())))
        };
        let copied = signals.unless(copying).await.map_err(Stop::Signal).flatten();
        if writing.writer.has_failed {
            writing.underway.clear();
        }
        copied.unwrap_or_else(|stop| (Some(next), Err(stop)))
    }

    async fn drain(&mut self) -> Result<(), Stop> {
        if let Some(producer) = &self.writing.producer {
            let flushed = self.signals.unless(producer.flush()).await.map_err(Stop::Signal)?;
            flushed.doing(|| self.plan.failed.clone()).map_err(Stop::Failed)?;
        }
        self.writing.underway.clear();
        Ok(())
    }

    async fn underway(&mut self) -> Result<Underway, Stop> {
        if !self.writing.underway.is_empty() {
            self.drain().await?;
        }
        Ok(Underway::new())
    }
}
