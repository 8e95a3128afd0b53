//! A member of a share group (KIP-932).

mod consumer;
mod session;

pub use consumer::ShareConsumer;
pub use session::Taken;
