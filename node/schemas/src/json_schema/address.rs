//! Finds the schema that a `$ref` means.
//!
//! A `$ref` is an *address*: a URI, which may be relative to the `$id` around it. Its fragment is an
//! anchor or a JSON Pointer. Addresses are only looked up among the given documents, and never fetched.

use std::collections::BTreeMap;

use crate::json::Json;

/// Where a value is among the documents of a schema.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Location {
    /// The index of the document.
    pub document: usize,
    /// A JSON Pointer, which is empty for the whole document.
    pub pointer: String,
}

impl Location {
    pub(super) fn root_of(document: usize) -> Location {
        Location { document, pointer: String::new() }
    }

    /// The location that `pointer` leads to from here.
    pub(super) fn join(&self, pointer: &str) -> Location {
        Location { document: self.document, pointer: format!("{}{pointer}", self.pointer) }
    }

    /// The text that takes the place of a `$ref` to this location: `DOCUMENT#POINTER`.
    pub(super) fn to_link(&self) -> String {
        format!("{}#{}", self.document, self.pointer)
    }

    pub(super) fn find_mut<'a>(&self, documents: &'a mut [Json]) -> Option<&'a mut Json> {
        let mut json = documents.get_mut(self.document)?;
        for step in steps(&self.pointer) {
            json = match json {
                Json::Object(members) => {
                    &mut members.iter_mut().find(|member| member.name == step)?.value
                }
                Json::Array(items) => items.get_mut(step.parse::<usize>().ok()?)?,
                _ => return None,
            };
        }
        Some(json)
    }
}

/// Finds the value for a text of [`Location::to_link`].
pub(super) fn follow_link<'a>(link: &str, documents: &'a [Json]) -> Option<&'a Json> {
    let (document, pointer) = link.split_once('#')?;
    let mut json = documents.get(document.parse::<usize>().ok()?)?;
    for step in steps(pointer) {
        json = match json {
            Json::Array(items) => items.get(step.parse::<usize>().ok()?)?,
            _ => json.get(&step)?,
        };
    }
    Some(json)
}

/// The names and indexes in a JSON Pointer.
fn steps(pointer: &str) -> impl Iterator<Item = String> {
    pointer.split('/').skip(1).map(|step| step.replace("~1", "/").replace("~0", "~"))
}

/// Writes a name as one step of a JSON Pointer.
pub(super) fn escape_step(name: &str) -> String {
    name.replace('~', "~0").replace('/', "~1")
}

/// The schemas that have an address: each document, and each schema with an `$id` or an `$anchor`.
#[derive(Default)]
pub(super) struct Addresses {
    locations: BTreeMap<String, Location>,
}

impl Addresses {
    /// The name of a document wins over an `$id` that is the same.
    pub(super) fn add_document(&mut self, name: &str, document: usize) {
        self.locations.insert(name.to_owned(), Location::root_of(document));
    }

    /// Of two schemas with the same address, the first keeps it.
    pub(super) fn add_schema(&mut self, address: &str, location: &Location) {
        self.locations.entry(address.to_owned()).or_insert_with(|| location.clone());
    }

    /// Returns `None` if the document or the anchor is unknown. A pointer is not followed yet.
    pub(super) fn resolve(&self, base: &str, reference: &str) -> Option<Location> {
        let (file, fragment) = reference.split_once('#').unwrap_or((reference, ""));
        let is_anchor = !fragment.is_empty() && !fragment.starts_with('/');
        // Users name an import by its whole address, or as the `$ref` is written.
        for name in [&join(base, file), file, file.trim_start_matches("./")] {
            if is_anchor {
                if let Some(anchored) = self.locations.get(&format!("{name}#{fragment}")) {
                    return Some(anchored.clone());
                }
            } else if let Some(root) = self.locations.get(name) {
                return Some(root.join(&percent_decoded(fragment)));
            }
        }
        None
    }
}

pub(super) fn without_fragment(address: &str) -> &str {
    address.split_once('#').map_or(address, |(file, _)| file)
}

/// Resolves an address against a base, as a browser resolves a link.
pub(super) fn join(base: &str, relative: &str) -> String {
    if relative.is_empty() || relative.starts_with('#') {
        return format!("{base}{relative}");
    }
    let has_scheme = relative.split('/').next().is_some_and(|first| first.contains(':'));
    if has_scheme {
        return relative.to_owned();
    }
    let mut segments = Vec::from_iter(base.split('/'));
    if !relative.starts_with('/') {
        // Only the name of the base's file goes.
        segments.pop();
    } else if base.contains("://") {
        // Only `https:`, the empty segment and the host stay.
        segments.truncate(3);
    } else {
        segments.clear();
    }
    for segment in relative.trim_start_matches('/').split('/') {
        match segment {
            "." => {}
            ".." if segments.last().is_some_and(|last| *last != "..") => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    segments.join("/")
}

/// A `%` that no two hexadecimal digits follow stays as it is.
fn percent_decoded(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next().unwrap_or_default());
    for part in parts {
        if let Some((digits, rest)) = part.split_at_checked(2)
            && let Ok(byte) = u8::from_str_radix(digits, 16)
        {
            bytes.push(byte);
            bytes.extend(rest.bytes());
        } else {
            bytes.push(b'%');
            bytes.extend(part.bytes());
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
