//! Connects the crates of a node, which do not know each other: each file takes the messages of one side to their receivers.

pub(crate) mod clients;
pub(crate) mod local;
pub(crate) mod metadata;
pub(crate) mod peers;
pub(crate) mod pulses;
pub(crate) mod quorum;
pub(crate) mod redirect;
pub(crate) mod redpanda;
pub(crate) mod refused_topics;
pub(crate) mod registry;
pub(crate) mod shards;
pub(crate) mod users;
