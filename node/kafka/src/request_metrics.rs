//! The times and the errors of clients' requests, by API.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use kraft_model::ErrorCode;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;
use proto_kafka::messages::ApiKey;

/// The upper bounds of the buckets, in seconds. The library writes the last one as `+Inf`.
const BOUNDS: [f64; 15] = [
    0.0002,
    0.0005,
    0.001,
    0.002,
    0.005,
    0.01,
    0.02,
    0.05,
    0.1,
    0.2,
    0.5,
    1.0,
    5.0,
    30.0,
    f64::MAX,
];
/// Above each API's key.
const KEYS: usize = 128;

/// Clones share their values.
#[derive(Clone, Debug, Default)]
pub struct RequestMetrics {
    times: Times,
    errors: Family<[(&'static str, String); 2], Counter>,
}

/// By API key. The library's histograms would take two locks for each request.
#[derive(Clone, Debug)]
struct Times(Arc<[Histogram]>);

#[derive(Debug, Default)]
struct Histogram {
    buckets: [AtomicU64; BOUNDS.len()],
    microseconds: AtomicU64,
}

impl Default for Times {
    fn default() -> Times {
        Times((0..KEYS).map(|_| Histogram::default()).collect())
    }
}

impl RequestMetrics {
    pub(crate) fn count_time(&self, key: i16, time: Duration) {
        let (histogram, seconds) = (&self.times.0[key as usize], time.as_secs_f64());
        histogram.buckets[BOUNDS.partition_point(|&bound| bound < seconds)].fetch_add(1, Relaxed);
        histogram.microseconds.fetch_add(time.as_micros() as u64, Relaxed);
    }

    /// `code` is a response's first error.
    pub(crate) fn count_error(&self, key: i16, code: Option<i16>) {
        let Some(code) = code else { return };
        let error =
            ErrorCode::from_code(code).map_or_else(|| code.to_string(), |it| it.name().to_owned());
        self.errors.get_or_create(&[("api", name(key)), ("error", error)]).inc();
    }

    pub fn register(&self, registry: &mut Registry) {
        registry.register(
            "request_errors",
            "Responses with errors, by the first one",
            self.errors.clone(),
        );
        registry.register_collector(Box::new(self.times.clone()));
    }
}

fn name(key: i16) -> String {
    ApiKey::try_from(key).map_or_else(|_| key.to_string(), |api| format!("{api:?}"))
}

impl Collector for Times {
    fn encode(&self, mut encoder: DescriptorEncoder) -> fmt::Result {
        let help = "Time from a decoded request to its response";
        let mut metric =
            encoder.encode_descriptor("request_seconds", help, None, MetricType::Histogram)?;
        for (key, histogram) in (0..).zip(self.0.iter()) {
            let buckets = Vec::from_iter(
                BOUNDS.into_iter().zip(histogram.buckets.iter().map(|it| it.load(Relaxed))),
            );
            let (count, sum) = (
                buckets.iter().map(|it| it.1).sum(),
                histogram.microseconds.load(Relaxed) as f64 / 1e6,
            );
            if count > 0 {
                metric
                    .encode_family(&[("api", name(key))])?
                    .encode_histogram::<NoLabelSet>(sum, count, &buckets, None)?;
            }
        }
        Ok(())
    }
}
