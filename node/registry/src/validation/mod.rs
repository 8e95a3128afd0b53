//! Checks the keys and values of a produced batch against the schemas that they name.
//!
//! The [`Validator`] collects the schema ids in the `batch`, takes each schema from its `cache` or from
//! the registry, and lets a `judge` send the payloads to a worker. A key or a value that names no
//! registered schema, or does not fit it, is a [`Misfit`]. The `lease` says when the cache is
//! out of date.
//!
//! The Produce API calls this before it appends to a topic with `confluent.key.schema.validation` or
//! `confluent.value.schema.validation`, and refuses a batch that has a misfit with `INVALID_RECORD`. The
//! id may be that of any subject, and a null key or value always passes.

mod batch;
mod cache;
mod judge;
mod lease;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use kraft_base::http::percent::encode;
use kraft_base::limits::{REGISTRY_OBSERVED, REGISTRY_VALIDATION_TIME};
use kraft_base::registry::{ApiRequest, Checked, Misfit};
use kraft_isolation::Error;
use kraft_model::ErrorCode;
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_schemas::wire::SchemaId;
use tokio::time::timeout;

use self::batch::{Batch, Part};
use self::cache::{Cache, CacheKey, Entry, Registered};
use self::judge::{Judge, Progress, Purpose, Schemas};
use self::lease::Lease;
use crate::broker::Broker;
use crate::lanes::Lane;
use crate::revision::Revision;
use crate::router::Router;

/// After so many ids of one batch that the registry lacks, one more ends the asking. Bytes without a
/// schema can look like any id.
const UNKNOWN_IDS: usize = 8;

pub struct Validator<B> {
    router: Rc<Router<B>>,
    cache: RefCell<Cache>,
    lease: Lease,
    /// The number of batches that are being checked for the report.
    observed: Cell<usize>,
}

impl<B: Broker> Validator<B> {
    pub fn new(router: Rc<Router<B>>) -> Validator<B> {
        Validator {
            router,
            cache: RefCell::default(),
            lease: Lease::default(),
            observed: Cell::new(0),
        }
    }

    /// Finds the misfits of a batch. If a producer waits for it, the search for further ones is
    /// limited. A record that ends its worker is a misfit.
    ///
    /// # Errors
    /// The registry does not answer, no worker does, or the batch takes too long. None of this is a
    /// record's fault.
    pub async fn misfits(
        &self,
        topic: &str,
        bytes: Bytes,
        checked: Checked,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        match checked {
            Checked::Parts { key, value } => {
                let batch = Batch { bytes, checks_keys: key, checks_values: value };
                self.check(topic, batch, Purpose::Enforce).await
            }
            // The report rather misses batches than lets them pile up.
            Checked::WithSubject if self.observed.get() >= REGISTRY_OBSERVED => Ok(Vec::new()),
            Checked::WithSubject => {
                self.observed.update(|count| count + 1);
                let misfits = self.observe(topic, bytes).await;
                self.observed.update(|count| count - 1);
                misfits
            }
        }
    }

    /// Checks those parts of the records for which the topic has a subject.
    async fn observe(&self, topic: &str, bytes: Bytes) -> Result<Vec<Misfit>, ErrorCode> {
        // Without the topic, each question would cost the controller a record (R6).
        if self.router.destination().is_none() {
            return Ok(Vec::new());
        }
        let checks_keys = self.has_subject(&Part::Key.subject(topic)).await?;
        let checks_values = self.has_subject(&Part::Value.subject(topic)).await?;
        self.check(topic, Batch { bytes, checks_keys, checks_values }, Purpose::Observe).await
    }

    async fn has_subject(&self, subject: &str) -> Result<bool, ErrorCode> {
        let versions = self.get(format!("/subjects/{}/versions?limit=1", encode(subject))).await?;
        Ok(versions.is_some())
    }

    async fn check(
        &self,
        topic: &str,
        batch: Batch,
        purpose: Purpose,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        if !batch.checks_keys && !batch.checks_values {
            return Ok(Vec::new());
        }
        let judging = self.judge_in_turns(topic, batch, purpose);
        let Ok(misfits) = timeout(REGISTRY_VALIDATION_TIME, judging).await else {
            let subject = Part::Value.subject(topic);
            let seconds = REGISTRY_VALIDATION_TIME.as_secs();
            tracing::warn!(subject, "a batch is not validated within {seconds} s");
            return Err(ErrorCode::RequestTimedOut);
        };
        misfits
    }

    async fn judge_in_turns(
        &self,
        topic: &str,
        batch: Batch,
        purpose: Purpose,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        let lane = match purpose {
            Purpose::Enforce => &self.router.leader.lanes.produced,
            Purpose::Observe => &self.router.leader.lanes.observed,
        };
        let schemas = self.schemas_of(lane, topic, batch.clone()).await?;
        let mut judge = Judge::new(batch, schemas, purpose);
        loop {
            // The judge moves to the blocking pool for its turn, and comes back.
            let progress;
            (progress, judge) = lane.run(move || (judge.take_turn(), judge)).await?;
            if progress.map_err(no_worker)? == Progress::Finished {
                return Ok(judge.misfits);
            }
        }
    }

    /// Looks up the schemas that the batch names.
    async fn schemas_of(
        &self,
        lane: &Lane,
        topic: &str,
        batch: Batch,
    ) -> Result<Schemas, ErrorCode> {
        let mut schemas = Schemas::default();
        let revision = self.lease.revision(&self.router).await;
        for named in lane.run(move || batch.named_schemas()).await? {
            match self.schema(lane, named.part.subject(topic), named.id, revision.as_ref()).await? {
                Some(schema) => _ = schemas.registered.insert(named, schema),
                None => _ = schemas.unknown.insert(named),
            }
            if schemas.unknown.len() > UNKNOWN_IDS {
                break;
            }
        }
        Ok(schemas)
    }

    /// Returns `None` if the registry lacks the id. That is not cached, because it may come any moment.
    async fn schema(
        &self,
        lane: &Lane,
        subject: String,
        id: SchemaId,
        revision: Option<&Revision>,
    ) -> Result<Option<Registered>, ErrorCode> {
        let images = self.router.broker().images();
        let schemas_topic = images.borrow().topic_ids.get(SCHEMAS_TOPIC).copied();
        let key = CacheKey { schemas_topic, subject, id };
        if let Some(schema) = self.cache.borrow().get(&key, revision) {
            return Ok(Some(schema));
        }
        let kind = match id {
            SchemaId::Number(_) => "ids",
            SchemaId::Guid(_) => "guids",
        };
        let target =
            format!("/schemas/{kind}/{id}?format=imports&subject={}", encode(&key.subject));
        let Some(body) = self.get(target).await? else {
            self.cache.borrow_mut().remove(&key);
            return Ok(None);
        };
        let bytes = body.len();
        let workers = Arc::clone(self.router.leader.parser.workers());
        let parsed = lane.run(move || Registered::parse(&workers, &body)).await?;
        let schema = parsed.map_err(no_worker)?;
        let entry = Entry { schema: schema.clone(), bytes, revision: revision.cloned() };
        self.cache.borrow_mut().insert(key, entry);
        Ok(Some(schema))
    }

    /// Asks the registry as a client would. Returns the body, or `None` if there is no such thing.
    async fn get(&self, target: String) -> Result<Option<Bytes>, ErrorCode> {
        let request = ApiRequest { method: "GET".to_owned(), target, body: Bytes::new() };
        let response = self.router.respond(&request).await;
        match response.status {
            200 => Ok(Some(response.body)),
            ..500 => Ok(None),
            _ => Err(ErrorCode::LeaderNotAvailable),
        }
    }
}

fn no_worker(error: Error) -> ErrorCode {
    tracing::warn!("a batch cannot be validated: {error}");
    ErrorCode::UnknownServerError
}
