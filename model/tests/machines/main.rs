//! The machines in scenarios, through their public interface.
//!
//! This program uses the machines as the library has compiled them. A unit test that steps a machine
//! compiles it a second time.

mod all_changes;
mod broker;
mod controller;
mod fetchers;
mod group;
mod proofs;
mod purge_points;
mod quorum;
mod round_trip;
mod schemas;
mod script;
mod share;
mod transaction;
