//! `kraft consume --share`.

use std::time::{Duration, Instant};

use kraft_client::{
    Client, ClientError, CommitOffset, Offsets, Partitions, ResourceKind, ShareConsumer, Start,
};
use kraft_model::ErrorCode;
use kraft_model::share::Verdict;
use kraft_output::{Failure, command, notice};
use kraft_transfer::reading::{Printer, Stop};

use super::ConsumeArgs;
use super::begin::ends;

/// The records of one fetch, as with Java's consumer.
const RECORDS: u64 = 500;

pub(super) async fn consume(
    args: &ConsumeArgs,
    client: &Client,
    group: &str,
    partitions: &Partitions,
    printer: &mut Printer<'_>,
) -> Result<(), Stop> {
    let ends = printer
        .signals
        .unless(prepare(args, client, group, partitions))
        .await
        .map_err(Stop::Signal)??;
    let mut consumer =
        ShareConsumer::new(client, group, &Vec::from_iter(partitions.keys().cloned()));
    let mut last_record = Instant::now();
    let printing = async {
        while printer.left > 0
            && args.idle_ms.is_none_or(|ms| last_record.elapsed() < Duration::from_millis(ms))
        {
            if print_some(&mut consumer, printer).await? {
                last_record = Instant::now();
            }
            let is_done = async {
                Ok::<_, Stop>(
                    args.exit_at_end && unfinished(client, group, &ends, false).await?.is_empty(),
                )
            };
            if printer.signals.unless(is_done).await.map_err(Stop::Signal)?? {
                break;
            }
        }
        Ok(())
    };
    let printed: Result<(), Stop> = printing.await;
    let left = printer.signals.unless(consumer.leave()).await.map_err(Stop::Impatience)?;
    printed.and(left.map_err(Stop::Client))
}

/// Sets the place to begin, and returns the ends.
async fn prepare(
    args: &ConsumeArgs,
    client: &Client,
    group: &str,
    partitions: &Partitions,
) -> Result<Offsets, Stop> {
    let mut committed_only = false;
    if args.exit_at_end {
        // A client that may not ask gets the default.
        let configs = client.describe_configs(ResourceKind::Group, group).await.unwrap_or_default();
        committed_only = configs.iter().any(|it| {
            it.name == "share.isolation.level" && it.value.as_deref() == Some("read_committed")
        });
    }
    let ends = ends(client, partitions, committed_only, None).await?;
    if args.start() == Start::Latest {
        return Ok(ends);
    }
    match begin(client, group, &ends, args.start()).await {
        Err(error) if error.code() == Some(ErrorCode::NonEmptyGroup.code()) => {
            let alter = command!(
                "kraft configs alter group {} --set share.auto.offset.reset=earliest",
                group
            );
            let failure = Failure::new(args.failed())
                .because("a share group with members takes no start offsets");
            Err(Stop::Failed(
                failure.next(format!("leave out the place to begin, after '{alter}'")),
            ))
        }
        result => Ok(result.map(|()| ends)?),
    }
}

/// Accepts what is printed. Returns whether there were records.
async fn print_some(consumer: &mut ShareConsumer, printer: &mut Printer<'_>) -> Result<bool, Stop> {
    let most = printer.left.min(RECORDS) as i32;
    let taken = printer.meanwhile(consumer.take(most)).await??;
    // Kafka 4.1 hands out whole batches, whatever the limit is.
    printer.left = printer.left.max(taken.iter().map(|it| it.end.abs_diff(it.fetched.from)).sum());
    let (mut whole, mut printed) = (0, Ok(()));
    for it in &taken {
        let rest;
        (rest, printed) = printer.print(&it.topic, &it.fetched, it.end).await;
        whole += usize::from(rest.is_none_or(|rest| rest >= it.end));
        if printed.is_err() {
            break;
        }
    }
    if whole > 0 {
        let accepted =
            printer.signals.unless(consumer.acknowledge(&taken[..whole], Verdict::Accept));
        if let Err(error) = accepted.await.map_err(Stop::Signal)? {
            notice(&format!("the last records may be delivered again: {error}"));
        }
    }
    printed.map(|()| !taken.is_empty())
}

/// The partitions in which the group has no start offset and, unless `only_new`, those where it is below their end.
async fn unfinished(
    client: &Client,
    group: &str,
    ends: &Offsets,
    only_new: bool,
) -> Result<Offsets, ClientError> {
    let mut left = ends.clone();
    for it in client.share_offsets(group).await? {
        let topic = left.entry(it.topic).or_default();
        // Kafka reports a start offset late, but its lag at once.
        if only_new || it.lag == Some(0) || topic.get(&it.partition) <= Some(&it.start) {
            topic.remove(&it.partition);
        }
    }
    left.retain(|_, partitions| !partitions.is_empty());
    Ok(left)
}

/// Gives the group a start offset where it has none.
async fn begin(
    client: &Client,
    group: &str,
    ends: &Offsets,
    start: Start,
) -> Result<(), ClientError> {
    let mut offsets = Vec::new();
    for (topic, partitions) in unfinished(client, group, ends, true).await? {
        let found =
            client.start_offsets(&topic, &Vec::from_iter(partitions.into_keys()), start).await?;
        offsets.extend(found.into_iter().map(|(partition, offset)| CommitOffset {
            topic: topic.clone(),
            partition,
            offset,
        }));
    }
    if offsets.is_empty() {
        return Ok(());
    }
    match client.reset_share_offsets(group, &offsets).await {
        // Another consumer has done the same at this moment.
        Err(error)
            if error.code() == Some(ErrorCode::NonEmptyGroup.code())
                && unfinished(client, group, ends, true).await?.is_empty() =>
        {
            Ok(())
        }
        result => result,
    }
}
