//! The client listener with an in-memory broker.

mod access;
mod audit;
mod client;
mod cluster;
mod configs;
mod consumer_groups;
mod data;
mod fake;
mod fetch_sessions;
mod greed;
mod group_memory;
mod groups;
mod hostile;
mod listener;
mod logins;
mod long_names;
mod memory;
mod metadata;
mod pipeline;
mod quotas;
mod records;
mod repeats;
mod samples;
mod shares;
mod tokens;
mod topics;
mod turns;
mod users;
mod versions;

/// Whether tests judge processor times. They depend on the machine, so only the check `release` asks for it.
fn judges_times() -> bool {
    std::env::var("KRAFT_TEST_LATENCY").is_ok_and(|value| value == "1")
}
