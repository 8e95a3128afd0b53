//! The bytes of records and messages, which other releases must be able to read.

mod file;
mod messages;
mod registry;
mod requests;
mod shared_frames;
mod shares;
