//! Where to begin and where to end.

use futures_util::future::try_join_all;
use kraft_formats::moment;
use kraft_model::collect::CollectByInsert;

use kraft_client::{Client, ClientError, Offsets, Partitions, Start};
use kraft_output::{Context, Failure, warn};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Begin {
    At(Start),
    /// `-o json`, which means the format for everybody who knows kubectl.
    Json,
}

/// Kafka's, kcat's and rpk's words.
pub(super) fn begin(text: &str) -> Result<Begin, String> {
    Ok(Begin::At(match text {
        "json" => return Ok(Begin::Json),
        "start" | "beginning" | "earliest" | "oldest" => Start::Earliest,
        "end" | "latest" | "newest" => Start::Latest,
        _ => match text.strip_prefix("s@").or_else(|| text.strip_prefix('@')) {
            Some(text) => Start::Time(moment::of_option(text)?),
            None => match text.parse::<i64>() {
                Ok(last) if last < 0 => Start::Last(last.saturating_neg()),
                Ok(offset) => Start::Offset(offset),
                Err(_) => Start::Time(
                    moment::of_option(text)
                        .map_err(|_| "start, end, N, -N or @TIME is expected")?,
                ),
            },
        },
    }))
}

pub(super) async fn check_offset(
    client: &Client,
    topic: &str,
    partitions: &[i32],
    offset: i64,
) -> Result<(), Failure> {
    let failed = || format!("cannot consume '{topic}'");
    let firsts = client.earliest_offsets(topic, partitions).await.doing(failed)?;
    let ends = client.latest_offsets(topic, partitions).await.doing(failed)?;
    match firsts.into_iter().zip(ends.into_values()).find(|((_, first), end)| !(first..=end).contains(&&offset)) {
        Some(((index, first), end)) => Err(Failure::new(failed())
            .because(format!("offset {offset} is not in the log of {topic}/{index}, which begins at {first} and ends at {end}"))
            .next("--from-beginning prints all that is there")),
        None => Ok(()),
    }
}

/// Parses a time, with or without the `@` of `--offset`.
pub(super) fn until(text: &str) -> Result<i64, String> {
    const EARLY_1970_MS: i64 = 1_000_000;
    let time = moment::of_option(text.strip_prefix('@').unwrap_or(text))?;
    if time < EARLY_1970_MS {
        // Still true: the command obeys the time as it is written.
        warn(format!("--until {text} is a time in 1970; a time before now has a unit, as in 10m"));
    }
    Ok(time)
}

/// Up to where the partitions can be read now, but not beyond the time `until_ms`.
pub(super) async fn ends(
    client: &Client,
    all: &Partitions,
    committed_only: bool,
    until_ms: Option<i64>,
) -> Result<Offsets, ClientError> {
    let asked = all.iter().map(|(topic, partitions)| async move {
        let mut ends = match committed_only {
            true => client.stable_offsets(topic, partitions).await?,
            false => client.latest_offsets(topic, partitions).await?,
        };
        if let Some(time) = until_ms {
            for (partition, offset) in client.offsets_at(topic, partitions, time).await? {
                ends.entry(partition).and_modify(|end| *end = offset.min(*end));
            }
        }
        Ok::<_, ClientError>((topic.clone(), ends))
    });
    Ok(try_join_all(asked).await?.into_iter().collect_by_insert())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_is_a_place_a_number_or_a_time() {
        assert_eq!(begin("start"), Ok(Begin::At(Start::Earliest)));
        assert_eq!(begin("-5"), Ok(Begin::At(Start::Last(5))));
        assert_eq!(begin("5"), Ok(Begin::At(Start::Offset(5))));
        assert_eq!(begin("s@7"), Ok(Begin::At(Start::Time(7))));
        assert!(matches!(begin("@-1h"), Ok(Begin::At(Start::Time(_)))));
        assert_eq!(begin("json"), Ok(Begin::Json));
        assert!(begin("middle").is_err() && begin("@noon").is_err());
    }
}
