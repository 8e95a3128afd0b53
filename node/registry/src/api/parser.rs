//! The way from a request to the workers that parse its schemas.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use kraft_isolation::{Error as WorkError, Schema as Parsed, Source, Workers};
use kraft_model::schemas::{Registry, Schema};

use super::Answer;
use super::error::Error;
use super::imports::{format_of, imports};

/// Beyond these bytes the kept texts are forgotten.
const KEPT_BYTES: usize = 64 << 20;

#[derive(Clone, Default)]
pub struct Parser {
    workers: Arc<Workers>,
    forms: Arc<Mutex<Forms>>,
    /// The request holds the other end while somebody waits for it.
    request: Option<Weak<()>>,
}

/// The printed texts of stored schemas. Another registry may have stored a text in any form, and a look-up compares with
/// all versions of its subject.
#[derive(Default)]
struct Forms {
    /// By the address of the schema, which the entry keeps from being used again. Empty if it cannot be parsed.
    texts: HashMap<usize, (Arc<Schema>, Arc<str>)>,
    bytes: usize,
}

impl Parser {
    pub(crate) fn new(workers: Arc<Workers>) -> Parser {
        Parser { workers, ..Parser::default() }
    }

    pub(crate) fn workers(&self) -> &Arc<Workers> {
        &self.workers
    }

    /// One that begins no further schema after `request` is dropped. A subject can have thousands of versions.
    pub(crate) fn while_alive(&self, request: &Arc<()>) -> Parser {
        Parser { request: Some(Arc::downgrade(request)), ..self.clone() }
    }

    /// The schema in a request.
    pub(super) fn proposed(
        &self,
        registry: &Registry,
        subject: &str,
        schema: &Schema,
    ) -> Answer<Parsed> {
        self.parse(source(registry, subject, schema)?)?
    }

    /// The inner error is a mistake in the schema. With the outer one nobody knows whether it has any.
    pub(super) fn stored(
        &self,
        registry: &Registry,
        subject: &str,
        schema: &Schema,
    ) -> Answer<Answer<Parsed>> {
        match source(registry, subject, schema) {
            Ok(source) => self.parse(Source { is_stored: true, ..source }),
            Err(mistake) => Ok(Err(mistake)),
        }
    }

    fn parse(&self, source: Source) -> Answer<Answer<Parsed>> {
        if self.request.as_ref().is_some_and(|request| request.strong_count() == 0) {
            return Err(Error::new(500, "Nobody waits for this response any more"));
        }
        let format = source.format.name();
        match Parsed::parse(&self.workers, source) {
            Err(WorkError::Invalid(why)) => Ok(Err(Error::invalid(format!("as {format}: {why}")))),
            parsed => Ok(Ok(parsed?)),
        }
    }

    /// A text of a stored schema. `None` if the schema is at fault: one bad version must not close its subject.
    pub(super) fn text(
        &self,
        registry: &Registry,
        subject: &str,
        schema: &Schema,
        print: fn(&Parsed) -> Result<String, WorkError>,
    ) -> Answer<Option<String>> {
        match self.stored(registry, subject, schema).and_then(|parsed| Ok(print(&parsed?)?)) {
            Err(error) if error.is_of_server() => Err(error),
            text => Ok(text.ok()),
        }
    }

    /// With its references inlined, if it is Avro. Otherwise the text does not depend on them.
    pub(super) fn inlined(
        &self,
        registry: &Registry,
        subject: &str,
        schema: &Arc<Schema>,
    ) -> Answer<Arc<str>> {
        let key = Arc::as_ptr(schema).addr();
        let forms = || self.forms.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, text)) = forms().texts.get(&key) {
            return Ok(text.clone());
        }
        let text: Arc<str> =
            self.text(registry, subject, schema, Parsed::inlined)?.unwrap_or_default().into();
        let mut forms = forms();
        if forms.bytes > KEPT_BYTES {
            *forms = Forms::default();
        }
        forms.bytes += text.len() + schema.text.len();
        forms.texts.insert(key, (schema.clone(), text.clone()));
        Ok(text)
    }
}

fn source(registry: &Registry, subject: &str, schema: &Schema) -> Answer<Source> {
    Ok(Source {
        format: format_of(&schema.format)?,
        imports: imports(registry, subject, schema)?,
        text: schema.text.clone(),
        is_stored: false,
    })
}
