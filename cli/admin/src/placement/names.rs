//! Partitions as people name them.

use std::str::FromStr;

use kraft_client::PartitionName;

/// `orders` for all its partitions, or `orders/0`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Selector {
    pub topic: String,
    pub index: Option<i32>,
}

impl FromStr for Selector {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Selector, Self::Err> {
        let (topic, index) = text.split_once('/').map_or((text, None), |it| (it.0, Some(it.1)));
        let index =
            index.map(str::parse).transpose().map_err(|_| "TOPIC or TOPIC/NUMBER is expected")?;
        Ok(Selector { topic: topic.to_owned(), index })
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
