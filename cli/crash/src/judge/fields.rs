//! This module keeps the named values of a record in two allocations. A test has the input and the
//! results of several runs in memory, and a map of strings takes several times the bytes of a small
//! record.

use std::cmp::Ordering;
use std::collections::BTreeMap;

/// One value of a record, with its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Field<'a> {
    pub name: &'a str,
    pub value: &'a str,
}

/// The fields of one record, sorted by their names.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Fields {
    /// Each name is followed by its value.
    text: Box<str>,
    spans: Box<[Span]>,
}

/// The place of a field in the text. The limits of files and requests keep a record below 4 GiB.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Span {
    name_start: u32,
    value_start: u32,
    end: u32,
}

impl Fields {
    pub(super) fn of(map: &BTreeMap<String, String>) -> Fields {
        let bytes = map.iter().map(|(name, value)| name.len() + value.len()).sum();
        let mut text = String::with_capacity(bytes);
        let mut spans = Vec::with_capacity(map.len());
        for (name, value) in map {
            let name_start = text.len() as u32;
            text.extend([name.as_str(), value]);
            let value_start = name_start + name.len() as u32;
            spans.push(Span { name_start, value_start, end: text.len() as u32 });
        }
        Fields { text: text.into(), spans: spans.into() }
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let at = self.spans.binary_search_by_key(&name, |span| self.name(span)).ok()?;
        Some(self.value(&self.spans[at]))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = Field<'_>> {
        self.spans.iter().map(|span| Field { name: self.name(span), value: self.value(span) })
    }

    fn name(&self, span: &Span) -> &str {
        &self.text[span.name_start as usize..span.value_start as usize]
    }

    fn value(&self, span: &Span) -> &str {
        &self.text[span.value_start as usize..span.end as usize]
    }
}

impl Ord for Fields {
    fn cmp(&self, other: &Fields) -> Ordering {
        self.iter().cmp(other.iter())
    }
}

impl PartialOrd for Fields {
    fn partial_cmp(&self, other: &Fields) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
