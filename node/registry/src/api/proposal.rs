//! Turns the schema in a request's body into the form in which it would be stored: parsed, printed
//! again, and with its GUID. Two spellings of one schema then have the same text.

use std::sync::Arc;

use kraft_isolation::Schema as Parsed;
use kraft_model::schemas::{Reference, Registry, Schema};
use kraft_schemas::Format;
use serde_json::json;

use super::Request;
use super::body::SchemaBody;
use super::error::Error;
use super::settings::is_enabled;
use super::versions::latest_live;
use crate::guid::with_given_guid;
use crate::json::{DEFAULT_SCHEMA_TYPE, canonical};

/// A reference with this version means the latest one.
const LATEST: i32 = -1;

pub(super) struct Proposal {
    /// The schema as it would be stored, but only with the metadata that the client has sent.
    pub schema: Arc<Schema>,
    pub parsed: Parsed,
    /// The Base64 that the client has sent, if it was a descriptor of Protobuf. Python's client keeps
    /// the text of a response, and later takes it for the descriptor that it has sent.
    pub descriptor: Option<String>,
    pub is_normalized: bool,
    /// The id that the client demands. Only an import may have one.
    pub id: Option<i32>,
    /// The number that the client demands for the version.
    pub version: Option<i32>,
}

impl Proposal {
    pub(super) fn of(
        Request { registry, call, parser, .. }: Request<'_>,
        subject: &str,
        body: SchemaBody,
    ) -> Result<Proposal, Error> {
        let Some(text) = body.schema.filter(|text| !text.trim().is_empty()) else {
            return Err(Error::invalid_schema("it is empty"));
        };
        let schema_type = body.schema_type.filter(|name| !name.is_empty());
        let mut schema = Schema {
            guid: 0,
            format: schema_type.unwrap_or_else(|| DEFAULT_SCHEMA_TYPE.to_owned()),
            text,
            references: body.references.unwrap_or_default(),
            metadata: canonical(json!(body.metadata)),
            rules: canonical(json!(body.rule_set)),
        };
        for reference in &mut schema.references {
            pin_latest(registry, subject, reference);
        }
        let mut parsed = parser.proposed(registry, subject, &schema)?;
        let is_protobuf = parsed.format() == Format::Protobuf;
        let is_descriptor = is_protobuf && !schema.text.contains([';', '{', ' ']);
        let descriptor = is_descriptor.then(|| schema.text.clone());

        // Clients send 0 or -1 for none.
        let id = body.id.filter(|id| *id > 0);
        let version = body.version.filter(|number| *number > 0);
        let is_import = id.is_some();
        let wants_normalized = call.flag("normalize") || is_enabled(registry, subject, "normalize");
        let is_normalized = wants_normalized && !is_import;
        if is_normalized {
            schema.references.sort();
            schema.references.dedup();
            schema.text = parsed.normalized()?;
        } else {
            schema.text = parsed.printed()?;
        }
        // A descriptor can say what no text can. Readers get the text, so that is what must be judged.
        if is_protobuf {
            parsed = parser.proposed(registry, subject, &schema)?;
        }
        let given_guid = if is_import { body.guid.as_deref() } else { None };
        let schema = with_given_guid(schema, given_guid);
        Ok(Proposal { schema, parsed, descriptor, is_normalized, id, version })
    }

    /// An import copies a version from another registry, so it is neither normalised nor compared.
    pub(super) fn is_import(&self) -> bool {
        self.id.is_some()
    }
}

/// Gives a reference to the latest version its number, so that the schema's meaning cannot change.
fn pin_latest(registry: &Registry, referrer: &str, reference: &mut Reference) {
    if reference.version != LATEST {
        return;
    }
    let (subject, _) = reference.place(referrer);
    if let Some(latest) = latest_live(registry, &subject) {
        reference.version = latest.number;
    }
}
