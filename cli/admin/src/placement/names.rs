//! Partitions as people name them.

use std::str::FromStr;

use kraft_client::{Client, PartitionName};

use kraft_output::{Context, Failure};

/// `orders` for all its partitions, or `orders/0`, `orders:0` or `orders-0`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Selector {
    pub topic: String,
    pub index: Option<i32>,
}

impl FromStr for Selector {
    type Err = String;

    fn from_str(text: &str) -> Result<Selector, String> {
        let Some((topic, index)) = text.split_once(['/', ':']) else {
            return Ok(Selector { topic: text.to_owned(), index: None });
        };
        match index.parse() {
            Ok(index @ 0..) if !topic.is_empty() => {
                Ok(Selector { topic: topic.to_owned(), index: Some(index) })
            }
            _ => Err(format!("'{text}' is not TOPIC or TOPIC/PARTITION")),
        }
    }
}

impl Selector {
    /// `orders-0` as a partition, which is how Kafka's messages write it.
    pub fn as_partition(&self) -> Option<Selector> {
        let (topic, index) = self.topic.rsplit_once('-').filter(|_| self.index.is_none())?;
        Some(Selector { topic: topic.to_owned(), index: Some(index.parse().ok()?) })
    }

    /// A topic of the name `orders-0` comes first.
    pub(crate) fn among(&self, is_topic: impl Fn(&str) -> bool) -> Selector {
        self.as_partition()
            .filter(|it| !is_topic(&self.topic) && is_topic(&it.topic))
            .unwrap_or(self.clone())
    }

    pub async fn resolved(&self, client: &Client) -> Result<Selector, Failure> {
        let Some(other) = self.as_partition() else { return Ok(self.clone()) };
        let found = client.metadata(Some(&[&self.topic, &other.topic])).await;
        let topics = found.doing(|| format!("cannot find '{}'", self.topic))?.topics;
        Ok(self.among(|name| topics.get(name).is_some_and(|it| !it.partitions.is_empty())))
    }
}

pub fn named((topic, index): &PartitionName) -> String {
    format!("{topic}/{index}")
}

/// The first few, and the number of the others. Internal topics come last.
pub fn some<'a>(partitions: impl IntoIterator<Item = &'a PartitionName>) -> String {
    const SHOWN: usize = 5;
    let mut all = Vec::from_iter(partitions);
    all.sort_by_key(|it| (it.0.starts_with("__"), *it));
    let first = all.iter().take(SHOWN).map(|it| named(it)).collect::<Vec<_>>().join(", ");
    match all.len().saturating_sub(SHOWN) {
        0 => first,
        others => format!("{first} and {others} more"),
    }
}
