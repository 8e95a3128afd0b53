//! The shells, which connect the machines with network, disks and clocks.
//!
//! ```text
//!                 ┌─────────── shell ───────────┐
//!   inputs ──▶ events ──▶ machine ──▶ effects ──┼──▶ Platform ──▶ sockets, files, clocks
//!      ▲          └───────────────────────────┘ │
//!      └───────────────── completed jobs ◀──────┴──────────────────────┘
//! ```
//!
//! A shell makes no decisions of the protocol, but it can violate its rules, for example by sending
//! a vote that is not on disk yet (Q2). Therefore its parts that can violate them have no sockets, files or clocks: the
//! node has these in its [`Platform`]s, and tests need none.

pub mod coordinator;
mod groups;
pub mod quorum;
mod replies;

pub use groups::{config_notice, topic_notices};
pub use replies::Replies;

/// The functions that a shell needs from its process.
///
/// It is always a type parameter, so that calls are static. No method waits. When a job is
/// complete, the process calls the shell's method for it.
pub trait Platform {
    /// The receiver of a message: another node, or the sender of a request.
    type Peer;
    type Message;
    type Timer;
    type Job;

    /// Sends a message, which may be lost.
    fn send(&mut self, to: Self::Peer, message: Self::Message);

    /// Starts or restarts a timer.
    fn set_timer(&mut self, timer: Self::Timer);

    fn cancel_timer(&mut self, timer: Self::Timer);

    /// Starts work that waits for a disk.
    fn start(&mut self, job: Self::Job);
}
