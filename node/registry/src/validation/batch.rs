//! Walks through the keys and values of a produced batch, and finds the schemas that they name.

use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;
use kraft_records::BatchIter;
use kraft_schemas::wire::{Framed, SchemaId};

/// One of the two parts of a record that can have a schema.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Part {
    Key,
    Value,
}

impl Part {
    fn name(self) -> &'static str {
        match self {
            Part::Key => "key",
            Part::Value => "value",
        }
    }

    /// The subject that serializers use by default, such as `orders-value`.
    pub(super) fn subject(self, topic: &str) -> String {
        format!("{topic}-{}", self.name())
    }
}

/// Where a key or a value is in its batch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    /// The index of the record.
    pub record: usize,
    pub part: Part,
}

impl Position {
    pub(super) const FIRST: Position = Position { record: 0, part: Part::Key };
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the {} of record {} of a batch", self.part.name(), self.record)
    }
}

/// An id as a key or a value names it. The part matters, because its subject chooses the context.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NamedSchema {
    pub part: Part,
    pub id: SchemaId,
}

/// A produced batch, and which parts of its records are checked.
#[derive(Clone)]
pub(super) struct Batch {
    pub bytes: Bytes,
    pub checks_keys: bool,
    pub checks_values: bool,
}

impl Batch {
    /// Returns each schema once, in the order of the records.
    pub(super) fn named_schemas(&self) -> Vec<NamedSchema> {
        let (mut named, mut seen) = (Vec::new(), BTreeSet::new());
        self.for_each_part(|position, framed| {
            let Some(framed) = framed else { return };
            let schema = NamedSchema { part: position.part, id: framed.id };
            if seen.insert(schema) {
                named.push(schema);
            }
        });
        named
    }

    /// Calls `visit` for each part that is checked and not null, with `None` if it names no schema.
    pub(super) fn for_each_part(&self, mut visit: impl FnMut(Position, Option<Framed<'_>>)) {
        let mut index = 0;
        for batch in BatchIter::new(self.bytes.clone()).flatten() {
            // This cannot fail, because the broker has read the batch before.
            let _ = batch.for_each_record(&mut Vec::new(), |record| {
                let [key, value] = Framed::of_record([record.key, record.value], record.headers());
                if self.checks_keys && record.key.is_some() {
                    visit(Position { record: index, part: Part::Key }, key);
                }
                if self.checks_values && record.value.is_some() {
                    visit(Position { record: index, part: Part::Value }, value);
                }
                index += 1;
            });
        }
    }
}
