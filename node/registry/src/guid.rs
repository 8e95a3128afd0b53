//! The GUID of a schema. It is a hash of the content, so a record's header can name a schema by it in
//! any context, and in any registry.

use std::sync::Arc;

use kraft_model::schemas::Schema;
use md5::{Digest, Md5};

/// Computes the GUID. It is the MD5 of the text and the references, as with Confluent. Metadata and
/// rules count in a form of kraft's own.
pub(crate) fn with_guid(schema: Schema) -> Arc<Schema> {
    let mut hash = Md5::new_with_prefix(&schema.text);
    for reference in &schema.references {
        hash.update(&reference.name);
        hash.update(&reference.subject);
        hash.update(reference.version.to_be_bytes());
    }
    for json in schema.metadata.iter().chain(&schema.rules) {
        hash.update(json);
    }
    Arc::new(Schema { guid: u128::from_be_bytes(hash.finalize().into()), ..schema })
}

/// Keeps the GUID that another registry has given, because records may name the schema by it. Without
/// a valid one, it is computed.
pub(crate) fn with_given_guid(schema: Schema, given: Option<&str>) -> Arc<Schema> {
    match given.and_then(parse_guid) {
        Some(guid) => Arc::new(Schema { guid, ..schema }),
        None => with_guid(schema),
    }
}

/// Reads 32 hexadecimal digits, with or without hyphens.
pub(crate) fn parse_guid(text: &str) -> Option<u128> {
    let digits = text.replace('-', "");
    if digits.len() != 32 {
        return None;
    }
    u128::from_str_radix(&digits, 16).ok()
}
