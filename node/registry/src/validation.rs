//! Checks the keys and values of a produced batch against the schemas that they name.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use kraft_base::http::percent::encode;
use kraft_base::limits::REGISTRY_OBSERVED;
use kraft_base::registry::{ApiRequest, Checked, Misfit};
use kraft_model::schemas::SCHEMAS_TOPIC;
use kraft_model::{ErrorCode, TopicId};
use kraft_records::BatchIter;
use kraft_schemas::wire::{Framed, SchemaId};
use kraft_schemas::{Format, Import, Schema};
use serde::Deserialize;

use crate::broker::Broker;
use crate::router::Router;

const PARTS: [&str; 2] = ["key", "value"];
/// Beyond this number the parsed schemas are forgotten.
const KEPT_SCHEMAS: usize = 1_000;
/// The registry is asked for so many ids of one batch that it lacks. Bytes without a schema can look like any id.
const UNKNOWN_IDS: usize = 8;

/// Or the reason why it cannot be parsed.
type Parsed = Arc<Result<Schema, String>>;
/// The id of `_schemas`, a subject and an id. The subject chooses the context.
type Name = (Option<TopicId>, String, SchemaId);
type Known = BTreeMap<(usize, SchemaId), Parsed>;

pub struct Validator<B> {
    router: Rc<Router<B>>,

    schemas: RefCell<BTreeMap<Name, Parsed>>,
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
        Validator { router, schemas: RefCell::default(), observed: Cell::new(0) }
    }

    /// # Errors
    /// The registry does not answer.
    pub async fn misfits(
        &self,
        topic: &str,
        batch: Bytes,
        checked: Checked,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        let subjects = PARTS.map(|part| format!("{topic}-{part}"));
        match checked {
            Checked::Parts { key, value } => self.check(&subjects, [key, value], batch).await,
            Checked::WithSubject if self.observed.get() >= REGISTRY_OBSERVED => Ok(Vec::new()),
            Checked::WithSubject => {
                self.observed.update(|it| it + 1);
                let misfits = self.check_with_subject(&subjects, batch).await;
                self.observed.update(|it| it - 1);
                misfits
            }
        }
    }

    async fn check_with_subject(
        &self,
        subjects: &[String; 2],
        batch: Bytes,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        let has = async |subject: &String| {
            self.get(format!("/subjects/{}/versions?limit=1", encode(subject))).await
        };
        self.check(
            subjects,
            [has(&subjects[0]).await?.is_some(), has(&subjects[1]).await?.is_some()],
            batch,
        )
        .await
    }

    async fn check(
        &self,
        subjects: &[String; 2],
        parts: [bool; 2],
        batch: Bytes,
    ) -> Result<Vec<Misfit>, ErrorCode> {
        if parts == [false; 2] {
            return Ok(Vec::new());
        }
        let (leader, copy) = (&self.router.leader, batch.clone());
        let ids = leader.in_pool(move || {
            let mut ids = BTreeSet::new();
            each_part(copy, parts, |_, part, framed| ids.extend(framed.map(|it| (part, it.id))));
            ids
        });
        let (mut known, mut unknown) = (Known::new(), 0);
        for (part, id) in ids.await? {
            match self.schema(&subjects[part], id).await? {
                Some(schema) => drop(known.insert((part, id), schema)),
                None if unknown == UNKNOWN_IDS => break,
                None => unknown += 1,
            }
        }
        leader.in_pool(move || judge(batch, parts, &known)).await
    }

    async fn schema(&self, subject: &str, id: SchemaId) -> Result<Option<Parsed>, ErrorCode> {
        let topic = self.router.broker().images().borrow().topic_ids.get(SCHEMAS_TOPIC).copied();
        let key = (topic, subject.to_owned(), id);
        if let Some(schema) = self.schemas.borrow().get(&key) {
            return Ok(Some(Arc::clone(schema)));
        }
        let kind = if matches!(id, SchemaId::Number(_)) { "ids" } else { "guids" };
        let target = format!("/schemas/{kind}/{id}?format=imports&subject={}", encode(subject));
        let Some(body) = self.get(target).await? else { return Ok(None) };
        let schema = Arc::new(self.router.leader.in_pool(move || parse(&body)).await?);
        let mut schemas = self.schemas.borrow_mut();
        if schemas.len() >= KEPT_SCHEMAS {
            schemas.clear();
        }
        schemas.insert(key, Arc::clone(&schema));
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

fn parse(body: &[u8]) -> Result<Schema, String> {
    let WithImports { schema_type, schema, imports } =
        serde_json::from_slice(body).map_err(|why| why.to_string())?;
    let imports = Vec::from_iter(imports.into_iter().map(|(name, text)| Import { name, text }));
    Schema::parse(schema_type, &schema, &imports).map_err(|why| why.to_string())
}

/// Calls `each` with the record's index and the part, for those that are checked and not null.
fn each_part(
    batch: Bytes,
    parts: [bool; 2],
    mut each: impl FnMut(usize, usize, Option<Framed<'_>>),
) {
    let mut index = 0;
    for batch in BatchIter::new(batch).flatten() {
        // The broker has read the batch before.
        let _ = batch.for_each_record(&mut Vec::new(), |record| {
            let framed = Framed::of_record([record.key, record.value], record.headers());
            for (part, bytes) in [record.key, record.value].into_iter().enumerate() {
                if parts[part] && bytes.is_some() {
                    each(index, part, framed[part]);
                }
            }
            index += 1;
        });
    }
}

fn judge(batch: Bytes, parts: [bool; 2], known: &Known) -> Vec<Misfit> {
    let mut misfits = Vec::new();
    each_part(batch, parts, |index, part, framed| {
        let (has_unknown_id, why) =
            match framed.map(|it| (it, known.get(&(part, it.id)).map(|it| &**it))) {
                None => (false, "has no schema id".to_owned()),
                Some((it, None)) => {
                    (true, format!("has the schema id {}, which the registry lacks", it.id))
                }
                Some((it, Some(Err(why)))) => {
                    (false, format!("has the schema {}, which cannot be parsed: {why}", it.id))
                }
                Some((it, Some(Ok(schema)))) => match schema.validate(&it) {
                    Ok(()) => return,
                    Err(why) => (false, format!("does not fit its schema {}: {why}", it.id)),
                },
            };
        misfits.push(Misfit {
            has_unknown_id,
            why: format!("the {} of record {index} of a batch {why}", PARTS[part]),
        });
    });
    misfits
}
