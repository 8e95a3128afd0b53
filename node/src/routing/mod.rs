//! Connects the crates of a node, which do not know each other: each file takes the messages of one side to their receivers.

pub mod chores;
pub mod clients;
pub mod metadata;
pub mod peers;
pub mod quorum;
pub mod shards;
