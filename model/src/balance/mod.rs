//! Plans where replicas should be. A plan only names targets; the reassignment (P7) gets there safely.
//!
//! A [`Planner`] changes a copy of the placement step by step, and [`Planner::moves`] is the difference. So a replica
//! that two steps move is copied once. No step gives up what an earlier one of this list has reached:
//!
//! | step | afterwards |
//! |---|---|
//! | `evacuate`, `resize` | leaving brokers are empty, and a partition has the wanted number of replicas |
//! | `spread_over_racks` | each partition's replicas are spread evenly over the racks |
//! | `even_replicas` | brokers have equally many replicas, as far as the racks allow |
//! | `even_bytes` | their bytes are within a tenth of their share, as far as the partitions' sizes allow |
//! | `even_leaders` | they are the preferred leaders of equally many partitions, which copies nothing |

mod even;
mod leaders;
mod place;
mod planner;
mod shares;
#[cfg(test)]
mod tests;

pub use planner::{Host, Move, Placed, Planner, Reason, Standing};
