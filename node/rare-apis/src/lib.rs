//! The machine code of the APIs that clients seldom use, such as CreateAcls. Their source is in `kraft-protocol`.
//!
//! Rust compiles an async or generic function in the crate that calls it, with that crate's level of optimisation. This
//! crate calls the rare APIs, and is not optimised. That saves an install more than a minute of processor time.

use kraft_protocol::Handlers;

/// The handlers for `Listener::run_with`.
#[inline(never)]
pub fn handlers() -> Handlers {
    Handlers::compiled_by_caller()
}
