//! Enforces quotas on a broker: the clock and the lock around the buckets of `kraft_model::quota`.
//!
//! All threads of a broker share one [`Usage`]. Each connection has a [`Throttle`], which charges its requests
//! there, and pauses the connection (A49).

mod metrics;
mod throttle;
mod usage;

pub use metrics::QuotaMetrics;
pub use throttle::Throttle;
pub use usage::Usage;
