//! The choice of what the repair of a segment writes (D9, C14).
//!
//! ```text
//!   Damage ──▶ Search ── question ──▶ another replica
//!               │  ▲                        │
//!               │  └──────── Event ─────────┘
//!               ▼ no question is left
//!            Remedy
//! ```
//!
//! The machine sees only offsets and sizes. Its shell keeps the records, and writes the segment. A search lasts for one
//! attempt at one segment, and is not recorded in traces. Read [`Search`] and [`Remedy`] next.

mod event;
mod search;

pub use event::{Answer, Damage, Event, Progress, Question, Remedy, Segment, Situation};
pub use search::{PATCH_BYTES, Search, sources};
