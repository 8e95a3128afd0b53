//! This crate makes the report about an application (docs/report.md) from the entries of a
//! [tap](kraft_base::tap), in which the brokers note what they see of their clients. It does no I/O.
//! The verdict of `kraft crash-test` is given in `kraft-crash`, which uses this report as evidence.
//!
//! ```text
//!   entries ──▶ Observer ──┬─ for each partition: log, retries, cursor, shares ────────┬──▶ Report
//!                          └─ groups, owners, transactions, connections, topics, ... ──┘
//! ```
//!
//! Later events can clear a client: a record that seemed lost returns with its leader, and a skipped
//! one is fetched. So the parts keep facts, and each one judges them only when a report is wanted,
//! in its method `judge`. Their memory is limited (`room`). Where they forget, they find less,
//! never more.
//!
//! | module | finds |
//! |---|---|
//! | `log`, `retries` | records that are lost in a failover, or repeated or reordered by a retry |
//! | `sequences` | records with the sequence numbers of an aborted batch |
//! | `partition` | settings of producers and consumers that put records at risk |
//! | `cursor`, `shares`, `owners` | records that a group skips or gets again, and wrong commits |
//! | `groups`, `group`, `member` | members that are too slow, or end without leaving |
//! | `transactions` | transactions that are left open, and ids that two producers share |
//! | `connections`, `topics`, `schemas` | a connection for each record, mistyped topics, and refused schemas |
//! | `recoveries` | no mistake, but how long clients take to recover from a fault |
//!
//! Read [`Observer`], [`Finding`] and the table of [`Kind`]s first.

#![warn(unreachable_pub)]

mod connections;
mod cursor;
mod findings;
mod group;
mod groups;
mod kinds;
mod log;
mod member;
mod observer;
mod owners;
mod partition;
mod ranges;
mod recoveries;
mod report;
mod retries;
mod room;
mod schemas;
mod sequences;
mod shares;
#[cfg(test)]
mod tests;
mod topics;
mod transactions;

pub use kinds::{Kind, Level};
pub use observer::Observer;
pub use ranges::Ranges;
pub use report::{ClientSummary, Finding, Recovery, Report, Subject};
