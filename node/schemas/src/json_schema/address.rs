//! The addresses and the locations of schemas.
//!
//! A `$ref` is an *address*: a URI, which may be relative to the `$id` around it. Its fragment is an
//! anchor or a JSON Pointer. Addresses are only looked up among the given documents, and never fetched.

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

    /// Whether the other location is this one, or within it.
    pub(super) fn contains(&self, other: &Location) -> bool {
        let rest = other.pointer.strip_prefix(&self.pointer);
        self.document == other.document
            && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}

/// Writes a name as one step of a JSON Pointer.
pub(super) fn escape_step(name: &str) -> String {
    name.replace('~', "~0").replace('/', "~1")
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
pub(super) fn percent_decoded(text: &str) -> String {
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
