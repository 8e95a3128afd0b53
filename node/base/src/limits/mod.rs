//! Limits on everything that another party can fill, and the tools that enforce them.
//!
//! | tool | limits | at the limit |
//! |---|---|---|
//! | [`Budget`](budget::Budget) | memory | the request waits or is refused |
//! | [`TokenBucket`](token_bucket::TokenBucket) | a rate | later work waits or is left out |
//! | [`OneAtATime`](one_at_a_time::OneAtATime) | concurrent work | work waits, in the order of its arrival |
//! | [`FairQueue`](fair_queue::FairQueue) | a user's part of one receiver's time | other users come first |
//! | [`TimeSlice`](time_slice::TimeSlice) | the time for one kind of work | the rest is postponed |
//!
//! [`Memory`](memory::Memory) has the budgets of a user or an address, and [`Permits`](permits::Permits) its concurrency
//! limits. The constants are in `values/`. `docs/internals/limits.md` has the table of resources.
//!
//! Some limits only look like these tools:
//!
//! * Clients' quotas use [`kraft_model::quota::Buckets`], because the model cannot use a node's code, and there a lower
//!   rate does not lengthen an earlier debt, as it does here.
//! * The cleaner and the scrubber sleep after each read, because they must not save up for a burst.
//! * A shard's queue counts its bytes with a semaphore, because it admits in order, and a budget lets small requests
//!   overtake.

pub mod budget;
pub mod fair_queue;
pub mod memory;
pub mod moment;
pub mod one_at_a_time;
pub mod permits;
pub mod time_slice;
pub mod token_bucket;
mod values;

pub use values::*;
