//! `kraft bench produce`: how many records a second one producer gets acknowledged.

use std::time::Instant;

use kraft_client::{Producer, ProducerConfig};
use kraft_formats::moment::now_ms;
use kraft_local::target::Target;
use kraft_output::{Context, Failure};
use kraft_transfer::writing::send_copies;
use serde::Serialize;

use super::latencies::{Latencies, Percentiles};
use super::{ensure_topic, payload, rounded};
use crate::produce::ProducerArgs;
use crate::progress::Progress;

/// After this number of records the clock is read and the progress is shown.
const STRIDE: u64 = 256;

/// Produce as fast as the cluster takes it
///
/// JSON: {records, bytes, seconds, records_per_second, megabytes_per_second, latency_ms: {mean,
/// p50, p90, p95, p99, p999, max}}; latency is from 'send' to the acknowledgement, time in the
/// producer's buffer included; bytes are those of the values.
#[derive(Debug, clap::Args)]
pub(super) struct ProduceArgs {
    /// The topic to write to. It is created if it does not exist
    topic: String,
    /// The number of records to write
    #[arg(long, default_value_t = 1_000_000)]
    records: u64,
    /// The size of each value in bytes
    #[arg(long, default_value_t = 100)]
    size: usize,
    /// The topic's partitions, if it must be created
    #[arg(long)]
    partitions: Option<i32>,
    /// The topic's replication factor, if it must be created
    #[arg(long)]
    replication_factor: Option<i16>,
    #[command(flatten)]
    options: ProducerArgs,
    #[command(flatten)]
    target: Target,
}

#[derive(Serialize)]
pub(super) struct Measured {
    records: u64,
    bytes: u64,
    seconds: f64,
    records_per_second: f64,
    megabytes_per_second: f64,
    latency_ms: Percentiles,
}

pub(super) async fn measure(args: &ProduceArgs) -> Result<Measured, Failure> {
    let client = args.target.client()?;
    args.options.before_producing(&args.target, &args.topic)?;
    ensure_topic(&client, &args.topic, args.partitions, args.replication_factor).await?;
    let failed = || format!("cannot produce to '{}'", args.topic);
    let (reports, mut received) = tokio::sync::mpsc::unbounded_channel();
    let config = ProducerConfig { reports: Some(reports), ..args.options.config() };
    let producer = Producer::open(&client, &args.topic, config).await.doing(failed)?;
    let value = payload(args.size);
    let mut latencies = Latencies::default();
    let mut collect = |histogram: &mut Latencies| {
        while let Ok(report) = received.try_recv() {
            let report: kraft_client::BatchReport = report;
            for appended in report.appended {
                histogram.record(report.acknowledged - appended);
            }
        }
    };
    let mut progress = Progress::counting("producing", Some(args.records));
    let began = Instant::now();
    for sent in (0..args.records).step_by(STRIDE as usize) {
        collect(&mut latencies);
        progress.set(sent);
        let count = STRIDE.min(args.records - sent);
        send_copies(&producer, now_ms() as i64, &value, count).await.doing(failed)?;
    }
    let records = producer.close().await.doing(failed)?;
    let seconds = began.elapsed().as_secs_f64();
    progress.finish();
    collect(&mut latencies);
    let bytes = records * args.size as u64;
    Ok(Measured {
        records,
        bytes,
        seconds: rounded(seconds),
        records_per_second: (records as f64 / seconds).round(),
        megabytes_per_second: rounded(bytes as f64 / seconds / 1e6),
        latency_ms: latencies.percentiles(),
    })
}
