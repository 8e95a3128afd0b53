//! Writes the records of a file, and names the line of one that its topic refuses.

use std::ops::RangeInclusive;

use kraft_client::{Client, Producer, ResourceKind};
use kraft_formats::moment::{iso, now_ms};
use kraft_formats::records::FileRecord;
use kraft_output::{Context, Failure, command};

/// No topic is expected to refuse such a record, if it has a key and the present time.
const SMALL: usize = 512;

pub(crate) struct Writer<'a> {
    client: &'a Client,
    topic: &'a str,
    /// What has failed, if a write does.
    failed: String,
    rules: Option<Rules>,
    /// It has reported the failure of the producer.
    pub has_failed: bool,
    /// A record that names a partition goes there.
    pub keeps_partitions: bool,
}

/// What a topic demands of each record.
struct Rules {
    largest: usize,
    needs_key: bool,
    /// Relative to the present.
    times_ms: RangeInclusive<i64>,
}

impl Rules {
    /// Kafka's defaults, for a client that may not ask.
    async fn of(client: &Client, topic: &str) -> Rules {
        let configs = client.describe_configs(ResourceKind::Topic, topic).await.unwrap_or_default();
        let text = |key| {
            configs
                .iter()
                .find(|it| it.name == key)
                .and_then(|it| it.value.as_deref())
                .unwrap_or_default()
        };
        let distance = |key, default: i64| match text("message.timestamp.type") {
            "LogAppendTime" => i64::MAX,
            _ => text(key).parse().unwrap_or(default),
        };
        Rules {
            largest: text("max.message.bytes").parse().unwrap_or(1 << 20),
            needs_key: text("cleanup.policy").contains("compact"),
            times_ms: distance("message.timestamp.before.max.ms", i64::MAX).saturating_neg()
                ..=distance("message.timestamp.after.max.ms", 3_600_000),
        }
    }

    /// Why the topic may refuse the record, and the cure. The broker decides: a record may fit when it is compressed.
    fn doubt(&self, topic: &str, record: &FileRecord, now_ms: i64) -> Option<(String, String)> {
        let set =
            |setting: &str| command!("kraft topics alter {} --set {}", topic, setting).to_string();
        if record.size() > self.largest {
            return Some((
                "is too large".to_owned(),
                format!(
                    "raise the limit: {}",
                    set(&format!("max.message.bytes={}", record.size()))
                ),
            ));
        } else if self.needs_key && record.key.is_none() {
            return Some((
                "has no key, and the topic is compacted".to_owned(),
                "give it a key, or remove it".to_owned(),
            ));
        }
        let ms = record
            .timestamp_ms
            .filter(|it| *it != -1 && !self.times_ms.contains(&it.saturating_sub(now_ms)))?;
        let (when, side) = if ms > now_ms { ("future", "after") } else { ("past", "before") };
        let cure = format!(
            "correct it, or allow it: {}",
            set(&format!("message.timestamp.{side}.max.ms={}", i64::MAX))
        );
        Some((format!("has the time {}, too far in the {when}", iso(ms)), cure))
    }
}

impl<'a> Writer<'a> {
    pub(crate) fn new(client: &'a Client, topic: &'a str, failed: String) -> Writer<'a> {
        Writer { client, topic, failed, rules: None, has_failed: false, keeps_partitions: false }
    }

    /// A record that may be refused goes alone. So all before it are written, and none behind it.
    pub(crate) async fn write(
        &mut self,
        producer: &Producer,
        record: &FileRecord,
    ) -> Result<(), Failure> {
        let is_harmless =
            record.size() <= SMALL && record.key.is_some() && record.timestamp_ms.is_none();
        if self.rules.is_none() && !is_harmless {
            self.rules = Some(Rules::of(self.client, self.topic).await);
        }
        let (now_ms, failed) = (now_ms() as i64, || self.failed.clone());
        let doubt = self.rules.as_ref().and_then(|it| it.doubt(self.topic, record, now_ms));
        if doubt.is_some() {
            producer.flush().await.doing(failed)?;
        }
        let partition = record.partition.filter(|_| self.keeps_partitions);
        let sending = record.send(now_ms, async |new| match partition {
            Some(partition) => producer.send_record_to(partition, new).await,
            None => producer.send_record(new).await,
        });
        sending.await.doing(failed)?;
        let Some((fault, cure)) = doubt else { return Ok(()) };
        let flushed = producer.flush().await;
        self.has_failed = flushed.is_err();
        match flushed {
            Err(error) if error.code().is_some() => Err(Failure::new(failed())
                .because(format!(
                    "line {} {fault}; only the records before it are written ({error})",
                    record.line
                ))
                .next(cure)),
            flushed => flushed.doing(failed),
        }
    }
}
