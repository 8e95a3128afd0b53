//! `kraft clock` and `kraft topics compact`: what would take minutes or days happens now.

use std::time::Duration;

use kraft_base::faults::Compacted;
use kraft_client::Client;
use kraft_formats::moment::duration_ms;
use kraft_local::cluster;
use kraft_local::target::{Action, Consent, Dir, Effect, Target};
use kraft_output::{Context, Failure, OutputArgs, command, duration, table};
use kraft_text::date::DAY_MS;
use serde_json::json;

const LONGEST_DAYS: i64 = 36_500;

/// Skip time in a local cluster: kraft clock advance 8d
#[derive(Debug, clap::Args)]
pub struct ClockArgs {
    #[command(subcommand)]
    command: ClockCommand,
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum ClockCommand {
    /// Advance the clock, and wait until retention, compaction and expiry have run
    ///
    /// Offsets, producer ids and transactions expire, and so do the sessions of members that have
    /// gone and of brokers that are cut off. The timestamps of records stay real. JSON:
    /// {advanced_ms, total_ms}.
    Advance {
        /// The time to skip, such as 30s, 15m, 12h or 8d
        #[arg(value_parser = time)]
        time: u64,
        /// The real time after which the command fails, in milliseconds
        #[arg(long, value_name = "MS", default_value_t = 60_000)]
        timeout_ms: u32,
    },
}

fn time(text: &str) -> Result<u64, String> {
    let ms = duration_ms(text).filter(|ms| *ms <= LONGEST_DAYS * DAY_MS);
    ms.map(i64::unsigned_abs).ok_or_else(|| {
        format!("a duration such as 500ms, 1m30s or 7d is expected, up to {LONGEST_DAYS}d")
    })
}

pub fn run(args: &ClockArgs) -> Result<(), Failure> {
    let ClockCommand::Advance { time, timeout_ms } = args.command;
    args.dir.before_change(
        Effect::Destroys,
        "advance the clock, which expires records",
        args.consent,
    )?;
    let total = cluster::advance(
        &args.dir.dir,
        &args.dir.running()?,
        time,
        Duration::from_millis(timeout_ms.into()),
    )?;
    let [now, all] = [time, total.unsigned_abs()].map(|ms| duration(Duration::from_millis(ms)));
    args.output.answer(&json!({ "advanced_ms": time, "total_ms": total }), |_| {
        format!("the clock is advanced by {now}, {all} in all")
    })
}

/// Refuses what [`compact`] would, and changes nothing.
pub(crate) async fn check_compaction(
    target: &Target,
    client: &Client,
    topic: &str,
) -> Result<(), Failure> {
    let failed = || format!("cannot compact '{topic}'");
    if !target.named_brokers()?.is_empty() {
        return Err(Failure::usage(failed())
            .because("only a local cluster takes this order")
            .next("name it with --dir"));
    }
    client.topic(topic).await.doing(failed)?;
    let policy = client
        .topic_values(&[topic], "cleanup.policy")
        .await
        .doing(failed)?
        .remove(topic)
        .unwrap_or_default();
    if !policy.contains("compact") {
        let next = format!(
            "run {:#}",
            command!("kraft topics alter {} --set cleanup.policy=compact", topic)
        );
        return Err(Failure::new(failed())
            .because(format!("its cleanup.policy is '{policy}'"))
            .next(next));
    }
    Ok(())
}

pub(crate) async fn compact(
    target: &Target,
    client: &Client,
    topic: &str,
    output: OutputArgs,
) -> Result<(), Failure> {
    check_compaction(target, client, topic).await?;
    target.before_change(Action::Compact, &format!("compact '{topic}'"), false)?;
    let done = cluster::compact(&target.dir.dir, &target.dir.running()?, topic, target.timeout())?;
    let rest = done.iter().any(|it| it.clean < it.end).then(|| {
        Failure::new("some records are not compacted").because(
            "they are within min.compaction.lag.ms, behind an open transaction or not replicated, or the cleaner is off or has \
             failed, as on a full disk ('kraft logs' has the reason)",
        )
    });
    let row =
        |it: &Compacted| vec![it.partition.to_string(), it.clean.to_string(), it.end.to_string()];
    let columns = ["partition", "compacted below", "end"];
    output.answer(&done, |done| table(&columns, done.iter().map(row)))?;
    rest.map_or(Ok(()), Err)
}
