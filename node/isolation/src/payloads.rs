//! Keys and values that go to a worker together. The way there takes longer than the work on a small record.

use std::marker::PhantomData;
use std::sync::Arc;

use kraft_schemas::wire::Framed;
use serde::de::DeserializeOwned;
use serde_bytes::ByteBuf;

use crate::error::Error;
use crate::message::{Operation, Payload, Task};
use crate::schema::Schema;

/// So many payloads, or so many bytes of them, are worth a request.
const FULL_COUNT: usize = 512;
const FULL_BYTES: usize = 256 << 10;

/// Each result has the label of its payload.
pub type Results<L, T> = Vec<(L, Result<T, Error>)>;

/// Each payload waits for a result `T`, and has a label `L` by which the caller recognises it.
pub struct Payloads<L, T> {
    /// These are the schemas that the tasks name. All of them have the same workers.
    schemas: Vec<Schema>,
    tasks: Vec<Task>,
    labels: Vec<L>,
    bytes: usize,
    /// One of the payloads that wait has made a worker fail.
    has_suspect: bool,
    result: PhantomData<T>,
}

impl<L, T> Default for Payloads<L, T> {
    fn default() -> Payloads<L, T> {
        Payloads {
            schemas: Vec::new(),
            tasks: Vec::new(),
            labels: Vec::new(),
            bytes: 0,
            has_suspect: false,
            result: PhantomData,
        }
    }
}

impl<L> Payloads<L, ()> {
    /// The result says whether the payload is a value of its schema.
    pub fn validate(&mut self, label: L, schema: &Schema, framed: &Framed<'_>) {
        self.bytes += framed.payload.len();
        self.push(label, schema, Operation::Validate(Payload::of(framed)));
    }
}

impl<L> Payloads<L, String> {
    /// The result is the payload as plain JSON.
    pub fn decode(&mut self, label: L, schema: &Schema, framed: &Framed<'_>) {
        self.bytes += framed.payload.len();
        self.push(label, schema, Operation::Decode(Payload::of(framed)));
    }
}

impl<L> Payloads<L, ByteBuf> {
    /// The result is what follows the id in a record with this input. `message` chooses one of Protobuf's.
    pub fn encode(&mut self, label: L, schema: &Schema, text: String, message: Option<String>) {
        self.bytes += text.len();
        self.push(label, schema, Operation::EncodeInput { text, message });
    }
}

impl<L, T: DeserializeOwned> Payloads<L, T> {
    fn push(&mut self, label: L, schema: &Schema, operation: Operation) {
        if !self.schemas.iter().any(|known| Arc::ptr_eq(&known.named, &schema.named)) {
            self.schemas.push(schema.clone());
        }
        self.tasks.push(Task::On(schema.named.digest, operation));
        self.labels.push(label);
    }

    pub fn is_full(&self) -> bool {
        self.tasks.len() >= FULL_COUNT || self.bytes >= FULL_BYTES
    }

    /// The labels of the payloads that wait, in their order.
    pub fn waiting(&self) -> &[L] {
        &self.labels
    }

    /// Takes out the first payloads with their results: as many as a worker does in a moment, and at least one.
    ///
    /// # Errors
    /// The worker has failed, for any one of the payloads that wait. They all stay.
    pub fn try_take(&mut self) -> Result<Results<L, T>, Error> {
        let Some(schema) = self.schemas.first() else { return Ok(Vec::new()) };
        let sources = Vec::from_iter(self.schemas.iter().map(|schema| &*schema.named));
        let results = schema.workers.results(&sources, &self.tasks)?;
        self.tasks.drain(..results.len());
        Ok(self.labelled(results))
    }

    /// As [`try_take`](Self::try_take), but after a worker has failed each payload goes alone. So only the cause has the
    /// error. `None` if no payload waits.
    pub fn take(&mut self) -> Option<Results<L, T>> {
        if self.tasks.len() > 1 && !self.has_suspect {
            match self.try_take() {
                Ok(results) => return Some(results),
                Err(_) => self.has_suspect = true,
            }
        }
        let Task::On(digest, _) = self.tasks.first()? else { return None };
        let schema = self.schemas.iter().find(|schema| schema.named.digest == *digest)?;
        let result = schema.workers.result(&[&schema.named], self.tasks.remove(0));
        Some(self.labelled(vec![result]))
    }

    /// The tasks of these results are taken out already.
    fn labelled(&mut self, results: Vec<Result<T, Error>>) -> Results<L, T> {
        let labelled = self.labels.drain(..results.len()).zip(results).collect();
        if self.tasks.is_empty() {
            *self = Payloads::default();
        }
        labelled
    }
}
