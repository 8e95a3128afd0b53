//! The limits that several files share, by subject, each with its reason.

mod budgets;
mod connections;
mod handshakes;
mod links;
mod monitoring;
mod registry;
mod replication;
mod requests;
mod shards;
mod shared_work;
mod threads;

pub use budgets::*;
pub use connections::*;
pub use handshakes::*;
pub use links::*;
pub use monitoring::*;
pub use registry::*;
pub use replication::*;
pub use requests::*;
pub use shards::*;
pub use shared_work::*;
pub use threads::*;
