//! Has the schemas of a request parsed by the workers of `kraft-isolation`.
//!
//! It keeps two failures apart: a schema with a mistake, and a worker that has given no result. A stored
//! schema with a mistake must not close its subject, while a missing result must not pass for a verdict.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use kraft_isolation::{Error as WorkError, Schema as Parsed, Source, Workers};
use kraft_model::schemas::{Registry, Schema};
use kraft_schemas::Format;

use super::code;
use super::error::Error;
use super::imports::imports_of;

/// Beyond these bytes the kept texts are forgotten.
const KEPT_BYTES: usize = 64 << 20;

/// Its clones share the workers and the kept texts.
#[derive(Clone, Default)]
pub struct Parser {
    workers: Arc<Workers>,
    kept: Arc<Mutex<KeptTexts>>,
    /// The request holds the other end while somebody waits for it.
    request: Option<Weak<()>>,
}

/// The verdict on a schema's text.
pub(super) enum Parsing {
    Valid(Parsed),
    /// The schema has a mistake, or a reference that leads nowhere.
    Invalid(Error),
}

impl Parsing {
    pub(super) fn into_result(self) -> Result<Parsed, Error> {
        match self {
            Parsing::Valid(parsed) => Ok(parsed),
            Parsing::Invalid(mistake) => Err(mistake),
        }
    }
}

/// The texts by which two spellings of a schema are found to be the same.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Identity {
    Plain,
    Normalized,
}

impl Identity {
    pub(super) fn of(self, parsed: &Parsed) -> Result<String, WorkError> {
        match self {
            Identity::Plain => parsed.identity(),
            Identity::Normalized => parsed.normalized_identity(),
        }
    }
}

/// The texts that workers have printed for stored schemas. Another registry may have stored a text in
/// any form, and each look-up compares with all versions of its subject.
#[derive(Default)]
struct KeptTexts {
    by_address: HashMap<(usize, Identity), KeptText>,
    bytes: usize,
}

struct KeptText {
    /// While the entry holds the schema, no other one can get its address.
    _schema: Arc<Schema>,
    text: Arc<str>,
}

impl Parser {
    pub(crate) fn new(workers: Arc<Workers>) -> Parser {
        Parser { workers, ..Parser::default() }
    }

    pub(crate) fn workers(&self) -> &Arc<Workers> {
        &self.workers
    }

    /// Returns a parser that begins no further schema once `request` is dropped. A subject can have
    /// thousands of versions.
    pub(crate) fn while_alive(&self, request: &Arc<()>) -> Parser {
        Parser { request: Some(Arc::downgrade(request)), ..self.clone() }
    }

    /// Parses the schema in a request.
    pub(super) fn proposed(
        &self,
        registry: &Registry,
        subject: &str,
        schema: &Schema,
    ) -> Result<Parsed, Error> {
        self.parse(source_of(registry, subject, schema)?)?.into_result()
    }

    /// Parses a schema that the registry has. With an error nobody knows whether it is valid.
    pub(super) fn stored(
        &self,
        registry: &Registry,
        subject: &str,
        schema: &Schema,
    ) -> Result<Parsing, Error> {
        match source_of(registry, subject, schema) {
            Ok(source) => self.parse(Source { is_stored: true, ..source }),
            Err(mistake) => Ok(Parsing::Invalid(mistake)),
        }
    }

    fn parse(&self, source: Source) -> Result<Parsing, Error> {
        if self.request.as_ref().is_some_and(|request| request.strong_count() == 0) {
            let message = "Nobody waits for this response any more";
            return Err(Error::new(code::INTERNAL_SERVER_ERROR, message));
        }
        let format = source.format.name();
        match Parsed::parse(&self.workers, source) {
            Ok(parsed) => Ok(Parsing::Valid(parsed)),
            Err(WorkError::Invalid(why)) => {
                Ok(Parsing::Invalid(Error::invalid_schema(format!("as {format}: {why}"))))
            }
            Err(failure) => Err(failure.into()),
        }
    }

    /// Prints a stored schema. Returns `None` if the schema is at fault, because one bad version must
    /// not close its subject.
    fn print_stored(
        &self,
        registry: &Registry,
        subject: &str,
        schema: &Schema,
        identity: Identity,
    ) -> Result<Option<String>, Error> {
        let parsed = self.stored(registry, subject, schema).and_then(Parsing::into_result);
        match parsed.and_then(|parsed| identity.of(&parsed).map_err(Error::from)) {
            Ok(text) => Ok(Some(text)),
            Err(error) if error.is_of_server() => Err(error),
            Err(_) => Ok(None),
        }
    }

    /// Prints the identity of a stored schema, and keeps it. The text of a schema that cannot
    /// be parsed is empty, and so equals no other.
    pub(super) fn identity(
        &self,
        registry: &Registry,
        subject: &str,
        schema: &Arc<Schema>,
        identity: Identity,
    ) -> Result<Arc<str>, Error> {
        if let Some(text) = self.kept_texts().get(schema, identity) {
            return Ok(text);
        }
        let printed = self.print_stored(registry, subject, schema, identity)?;
        let text: Arc<str> = printed.unwrap_or_default().into();
        self.kept_texts().insert(schema, identity, Arc::clone(&text));
        Ok(text)
    }

    fn kept_texts(&self) -> MutexGuard<'_, KeptTexts> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl KeptTexts {
    fn get(&self, schema: &Arc<Schema>, identity: Identity) -> Option<Arc<str>> {
        let kept = self.by_address.get(&(Arc::as_ptr(schema).addr(), identity))?;
        Some(Arc::clone(&kept.text))
    }

    fn insert(&mut self, schema: &Arc<Schema>, identity: Identity, text: Arc<str>) {
        if self.bytes > KEPT_BYTES {
            *self = KeptTexts::default();
        }
        self.bytes += text.len() + schema.text.len();
        let kept = KeptText { _schema: Arc::clone(schema), text };
        self.by_address.insert((Arc::as_ptr(schema).addr(), identity), kept);
    }
}

fn source_of(registry: &Registry, subject: &str, schema: &Schema) -> Result<Source, Error> {
    Ok(Source {
        format: parse_format(&schema.format)?,
        imports: imports_of(registry, subject, schema)?,
        text: schema.text.clone(),
        is_stored: false,
    })
}

fn parse_format(schema_type: &str) -> Result<Format, Error> {
    serde_json::from_value(schema_type.into()).map_err(|_| {
        let why = format!("its schemaType is '{schema_type}', and not AVRO, PROTOBUF or JSON");
        Error::invalid_schema(why)
    })
}
