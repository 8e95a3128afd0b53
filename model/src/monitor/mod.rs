//! Finds a broken broker within two seconds, long before a session or a follower's lag time ends (H1 to H6).
//!
//! ```text
//!   brokers and the active controller ◀── pulses ──▶ each other     Monitor: who responds, and is my disk quick?
//!                                            │
//!                    the active controller:  ├──▶ Diagnosis         who is to blame, if the others work?
//!                                            └──▶ Probations        how long must it work before it returns?
//!                                                     │
//!                                                     ▼
//!                                   Notice::Suspect, Notice::Recovered for the controller machine
//! ```
//!
//! Time is counted in [ticks](TICK_MS) that a node has lived through, so a suspended machine loses none. No guarantee depends
//! on this module: a wrong suspicion costs a change of leaders, and never a record.

mod diagnosis;
mod observer;
mod probation;
mod pulse;
mod redirect;

pub use observer::{DiskWaits, Monitor, Outcome, Surroundings};
pub use pulse::{Delay, DiskReport, Pulse, Report, TICK_MS, Ticks};
pub use redirect::without_leaderships;
