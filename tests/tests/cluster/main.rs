//! Clusters of real processes that are used, killed, paused, cut off and damaged. One program, because
//! such tests mostly wait, and cargo runs one program at a time.

mod bad_input;
mod clients;
mod damage;
mod differing_files;
mod disks;
mod failover;
mod features;
mod full_disk;
mod groups;
mod joining;
mod kafka_tools;
mod kit;
mod local_cluster;
mod logins;
mod lost_logs;
mod metadata_damage;
mod ordered_faults;
mod panics;
mod permissions;
mod probes;
mod quorum;
mod refusals;
mod restarts;
mod restore;
mod run;
mod secrets;
mod secure;
mod seed_flow;
mod snapshots;
mod stopping;
mod stumbles;
mod transactions;
mod verify;
mod voters;
