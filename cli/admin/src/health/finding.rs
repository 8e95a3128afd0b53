//! One problem or hint.

use serde::Serialize;

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Finding {
    pub kind: &'static str,
    pub what: String,
    pub next: String,
    pub partitions: Vec<String>,
    /// Where clients are stuck, if offsets say that.
    pub offsets: Vec<Offsets>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Offsets {
    pub partition: String,
    pub broker: i32,
    pub first: i64,
    pub last: i64,
}

/// The remedy for a disk without space.
pub(super) const MAKE_ROOM: &str =
    "enlarge it, delete records with 'kraft topics trim', or add a broker and run 'kraft balance'";

pub(super) fn finding(kind: &'static str, what: String, next: &str) -> Finding {
    Finding { kind, what, next: next.to_owned(), partitions: Vec::new(), offsets: Vec::new() }
}
