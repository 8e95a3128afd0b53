//! Files that the configuration names by a URL.

/// The path in `file:PATH` or `file://PATH`, as Kafka's keys name the files of keys and tokens.
pub fn file_path(url: &str) -> Option<&str> {
    url.strip_prefix("file://").or_else(|| url.strip_prefix("file:"))
}
