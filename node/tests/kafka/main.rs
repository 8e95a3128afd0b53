//! The client listener with an in-memory broker.

mod access;
mod audit;
mod client;
mod cluster;
mod configs;
mod consumer_groups;
mod data;
mod fake;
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
mod tokens;
mod topics;
mod users;
mod versions;
