//! A schema with its GUID.

use std::sync::Arc;

use kraft_model::schemas::Schema;
use md5::{Digest, Md5};

/// The GUID is the MD5 of the text and the references, as with Confluent. Metadata and rules count in a form of kraft's own.
pub(crate) fn with_guid(schema: Schema) -> Arc<Schema> {
    let mut hash = Md5::new_with_prefix(&schema.text);
    for reference in &schema.references {
        hash.update(&reference.name);
        hash.update(&reference.subject);
        hash.update(reference.version.to_be_bytes());
    }
    [&schema.metadata, &schema.rules].into_iter().flatten().for_each(|json| hash.update(json));
    Arc::new(Schema { guid: u128::from_be_bytes(hash.finalize().into()), ..schema })
}

/// The inverse of [`SchemaId::Guid`](kraft_schemas::wire::SchemaId)'s text.
pub(crate) fn parse_guid(text: &str) -> Option<u128> {
    let digits = Some(text.replace('-', "")).filter(|it| it.len() == 32)?;
    u128::from_str_radix(&digits, 16).ok()
}
