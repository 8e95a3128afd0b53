//! The keys whose values must not be shown.

use kraft_model::metadata::config::{Kind, listener_key, node_key};

/// The text that replaces a secret.
pub const HIDDEN: &str = "[hidden]";

/// Whether the key's value is secret. Keys that only Kafka has, and misspelt ones, are judged by their names.
pub fn is_secret(key: &str) -> bool {
    let key = listener_key(key).map_or(key, |(_, key)| key);
    match node_key(key) {
        Some(known) => known.kind == Kind::Secret,
        None => kraft_text::is_name_of_secret(key),
    }
}
