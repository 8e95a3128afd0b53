//! Checks the keys and values of a produced batch against the schemas that they name.

mod judge;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use kraft_base::http::percent::encode;
use kraft_base::limits::{REGISTRY_OBSERVED, REGISTRY_VALIDATION_TIME};
use kraft_base::registry::{ApiRequest, Checked, Misfit};
use kraft_isolation::{Error, Schema, Source, Workers};
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_model::{ErrorCode, TopicId};
use kraft_schemas::wire::SchemaId;
use kraft_schemas::{Format, Import};
use serde::Deserialize;
use tokio::time::timeout;

use self::judge::{Batch, Judge, PARTS, Parsed};
use crate::broker::Broker;
use crate::lanes::Lane;
use crate::router::Router;

/// Beyond this number of schemas, or these bytes of their texts, they are forgotten.
const KEPT_SCHEMAS: usize = 1_000;
const KEPT_BYTES: usize = 64 << 20;
/// The registry is asked for so many ids of one batch that it lacks. Bytes without a schema can look like any id.
const UNKNOWN_IDS: usize = 8;

/// The id of `_schemas`, a subject and an id. The subject chooses the context.
type Name = (Option<TopicId>, String, SchemaId);

pub struct Validator<B> {
    router: Rc<Router<B>>,
    schemas: RefCell<BTreeMap<Name, Parsed>>,
    kept_bytes: Cell<usize>,
    observed: Cell<usize>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct WithImports {
    schema_type: Format,
    schema: String,
    imports: Vec<(String, String)>,
}

impl<B: Broker> Validator<B> {
    pub fn new(router: Rc<Router<B>>) -> Validator<B> {
        let (schemas, kept_bytes, observed) = Default::default();
        Validator { router, schemas, kept_bytes, observed }
    }

    /// A batch that a producer waits for has at most one: the first. A record that ends its worker is a misfit.
    ///
    /// # Errors
    /// The registry does not answer, no worker does, or the batch takes too long. None of this is a record's fault.
    pub async fn misfits(
        &self,
        topic: &str,
        bytes: Bytes,
        checked: Checked,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        let subjects = PARTS.map(|part| format!("{topic}-{part}"));
        match checked {
            Checked::Parts { key, value } => {
                self.check(&subjects, Batch { bytes, parts: [key, value] }, checked).await
            }
            Checked::WithSubject if self.observed.get() >= REGISTRY_OBSERVED => Ok(Vec::new()),
            Checked::WithSubject => {
                self.observed.update(|count| count + 1);
                let misfits = self.check_with_subject(&subjects, bytes).await;
                self.observed.update(|count| count - 1);
                misfits
            }
        }
    }

    async fn check_with_subject(
        &self,
        subjects: &[String; 2],
        bytes: Bytes,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        let has = async |subject: &String| {
            self.get(format!("/subjects/{}/versions?limit=1", encode(subject))).await
        };
        let parts = [has(&subjects[0]).await?.is_some(), has(&subjects[1]).await?.is_some()];
        self.check(subjects, Batch { bytes, parts }, Checked::WithSubject).await
    }

    async fn check(
        &self,
        subjects: &[String; 2],
        batch: Batch,
        checked: Checked,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        if batch.parts == [false; 2] {
            return Ok(Vec::new());
        }
        let (lanes, is_produced) = (&self.router.leader.lanes, checked != Checked::WithSubject);
        let lane = if is_produced { &lanes.produced } else { &lanes.observed };
        let judging = async {
            let known = self.schemas_of(lane, subjects, batch.clone()).await?;
            let mut judge = Judge::new(batch, known, is_produced);
            loop {
                let is_done;
                (is_done, judge) = lane.run(move || (judge.take_turn(), judge)).await?;
                if is_done.map_err(no_worker)? {
                    return Ok(judge.misfits);
                }
            }
        };
        timeout(REGISTRY_VALIDATION_TIME, judging).await.unwrap_or_else(|_| {
            let seconds = REGISTRY_VALIDATION_TIME.as_secs();
            tracing::warn!(subject = subjects[1], "a batch is not validated within {seconds} s");
            Err(ErrorCode::RequestTimedOut)
        })
    }

    /// Those that the batch names, and that the registry has.
    async fn schemas_of(
        &self,
        lane: &Lane,
        subjects: &[String; 2],
        batch: Batch,
    ) -> Result<BTreeMap<(usize, SchemaId), Parsed>, ErrorCode> {
        let (mut known, mut unknown) = (BTreeMap::new(), 0);
        for (part, id) in lane.run(move || batch.ids()).await? {
            match self.schema(lane, &subjects[part], id).await? {
                Some(schema) => drop(known.insert((part, id), schema)),
                None if unknown == UNKNOWN_IDS => break,
                None => unknown += 1,
            }
        }
        Ok(known)
    }

    async fn schema(
        &self,
        lane: &Lane,
        subject: &str,
        id: SchemaId,
    ) -> Result<Option<Parsed>, ErrorCode> {
        let topic = self.router.broker().images().borrow().topic_ids.get(SCHEMAS_TOPIC).copied();
        let key = (topic, subject.to_owned(), id);
        if let Some(schema) = self.schemas.borrow().get(&key) {
            return Ok(Some(schema.clone()));
        }
        let kind = if matches!(id, SchemaId::Number(_)) { "ids" } else { "guids" };
        let target = format!("/schemas/{kind}/{id}?format=imports&subject={}", encode(subject));
        let Some(body) = self.get(target).await? else { return Ok(None) };
        let (workers, bytes) = (Arc::clone(self.router.leader.parser.workers()), body.len());
        let schema = lane.run(move || parse(&workers, &body)).await?.map_err(no_worker)?;
        let mut schemas = self.schemas.borrow_mut();
        if schemas.len() >= KEPT_SCHEMAS || self.kept_bytes.get() >= KEPT_BYTES {
            schemas.clear();
            self.kept_bytes.set(0);
        }
        self.kept_bytes.update(|kept| kept + bytes);
        schemas.insert(key, schema.clone());
        Ok(Some(schema))
    }

    async fn get(&self, target: String) -> Result<Option<Bytes>, ErrorCode> {
        let response = self
            .router
            .respond(&ApiRequest { method: "GET".to_owned(), target, body: Bytes::new() })
            .await;
        match response.status {
            200 => Ok(Some(response.body)),
            ..500 => Ok(None),
            _ => Err(ErrorCode::LeaderNotAvailable),
        }
    }
}

/// The outer error says nothing about the schema, and so is not kept.
fn parse(workers: &Arc<Workers>, body: &[u8]) -> Result<Parsed, Error> {
    let WithImports { schema_type, schema, imports } = match serde_json::from_slice(body) {
        Ok(response) => response,
        Err(why) => return Ok(Err(why.to_string())),
    };
    let imports = Vec::from_iter(imports.into_iter().map(|(name, text)| Import { name, text }));
    let source = Source { format: schema_type, text: schema, imports, is_stored: true };
    match Schema::parse(workers, source) {
        Err(error @ Error::Unavailable(_)) => Err(error),
        parsed => Ok(parsed.map_err(|why| why.to_string())),
    }
}

fn no_worker(error: Error) -> ErrorCode {
    tracing::warn!("a batch cannot be validated: {error}");
    ErrorCode::UnknownServerError
}
