//! `kafka-get-offsets`.

use std::collections::BTreeMap;
use std::ops::Range;

use kraft_admin::block_on;
use kraft_client::Client;
use kraft_output::{Failure, line, notice};

use super::connect::Cluster;
use super::fault::{Fault, exception, said};
use super::pattern::{Pattern, all_topics, topic_pattern};

/// The protocol's timestamps -1, -2 ...
const TIMES: [&str; 6] = [
    "latest",
    "earliest",
    "max-timestamp",
    "earliest-local",
    "latest-tiered",
    "earliest-pending-upload",
];

/// Kafka's kafka-get-offsets, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-get-offsets")]
pub(crate) struct Args {
    /// A name or a regular expression [default: all topics]
    #[arg(long)]
    topic: Option<String>,
    /// Only these partitions, such as 0,1,2 [default: all]
    #[arg(long)]
    partitions: Option<String>,
    /// Patterns with a partition or a range, which excludes its end: orders:0,pay.*:1-3,:5-
    #[arg(long, conflicts_with_all = ["topic", "partitions"])]
    topic_partitions: Option<String>,
    /// The offset to show: latest or -1, earliest or -2, max-timestamp or -3, or milliseconds since
    /// 1970
    #[arg(long, default_value = "latest", value_parser = timestamp)]
    time: i64,
    /// Leave out internal topics, such as __consumer_offsets
    #[arg(long)]
    exclude_internal_topics: bool,
    /// Options of Kafka 2, which had no effect there
    #[arg(long, alias = "max-wait-ms", hide = true)]
    offsets: Vec<String>,
    #[command(flatten)]
    cluster: Cluster,
}

fn timestamp(text: &str) -> Result<i64, String> {
    let named =
        TIMES.iter().zip(1..).find(|(name, _)| **name == text).map(|(_, count): (_, i64)| -count);
    named.or(text.parse().ok()).ok_or_else(|| format!("expected a number, or {}", TIMES.join(", ")))
}

/// Topics, and the ranges of their partitions.
type Rule = (Pattern, Vec<Range<i64>>);

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let (rules, client) = (self.rules()?, self.cluster.client()?);
        block_on(async { Ok(self.print(&client, &rules).await?) })
    }

    async fn print(&self, client: &Client, rules: &[Rule]) -> Result<(), Fault> {
        // Kafka sorts by this text, so that partition 10 comes before 2.
        let (mut lines, mut has_matched) = (BTreeMap::new(), false);
        for (name, topic) in all_topics(client, self.topic.as_deref()).await? {
            let rules = rules.iter().filter(|(pattern, _)| pattern.matches(&name));
            let ranges: Vec<_> = rules.flat_map(|(_, ranges)| ranges).collect();
            let mut partitions = topic.partitions;
            partitions.retain(|it| ranges.iter().any(|range| range.contains(&it.index.into())));
            if partitions.is_empty() || (topic.internal && self.exclude_internal_topics) {
                continue;
            }
            has_matched = true;
            let (led, offline): (Vec<_>, Vec<_>) =
                partitions.iter().partition(|it| it.leader.is_some());
            let skip = |index: i32, why: &str| {
                notice(&format!(
                    "Skip getting offsets for topic-partition {name}-{index} due to error: {why}"
                ));
            };
            offline.iter().for_each(|it| skip(it.index, "it has no leader"));
            let led: Vec<i32> = led.iter().map(|it| it.index).collect();
            match client.offsets_for(&name, &led, self.time).await {
                Ok(offsets) => {
                    lines.extend(offsets.into_iter().filter(|(_, offset)| *offset >= 0).map(
                        |(index, offset)| {
                            (format!("{name}-{index}"), format!("{name}:{index}:{offset}"))
                        },
                    ))
                }
                Err(error) => led.iter().for_each(|index| skip(*index, &exception(&error))),
            }
        }
        if !has_matched {
            return said("Could not match any topic-partitions with the specified filters");
        }
        Ok(lines.values().try_for_each(|text| line(text))?)
    }

    fn rules(&self) -> Result<Vec<Rule>, Fault> {
        if let Some(rules) = &self.topic_partitions {
            return rules.split(',').map(rule).collect();
        }
        let ranges = match self.partitions.as_deref() {
            None | Some("") => Some(std::iter::once(0..i64::MAX).collect()),
            Some(list) => list.split_terminator(',').map(|it| one(it.parse().ok()?)).collect(),
        };
        let Some(ranges) = ranges else {
            return said("--partitions takes numbers with commas: 0,1,2");
        };
        Ok(vec![(topic_pattern(self.topic.as_deref().unwrap_or(".*"))?, ranges)])
    }
}

fn one(index: i64) -> Option<Range<i64>> {
    Some(index..index.checked_add(1)?)
}

fn rule(text: &str) -> Result<Rule, Fault> {
    let (topic, partitions) = text.split_once(':').unwrap_or((text, ""));
    let bound =
        |text: &str, default| if text.is_empty() { Some(default) } else { text.parse().ok() };
    let range = match partitions.split_once('-') {
        Some((first, end)) => {
            bound(first, 0).zip(bound(end, i64::MAX)).map(|(first, end)| first..end)
        }
        None if partitions.is_empty() => Some(0..i64::MAX),
        None => partitions.parse().ok().and_then(one),
    };
    let Some(range) = range else { return said(format!("Invalid rule specification: {text}")) };
    Ok((topic_pattern(if topic.is_empty() { ".*" } else { topic })?, vec![range]))
}
