//! What the clients' protocol asks of share partitions. Both sides use these types, so that neither depends on the other.

mod demand;
mod leader;
mod sessions;

pub use demand::{Delivery, Demand, Filling, Sharer};
pub use leader::{AtLeader, ShareLeader};
pub use sessions::{Seated, Shares};
