//! A schema that a worker has parsed.

use std::sync::Arc;

use fastrand::Rng;
use kraft_schemas::wire::Framed;
use kraft_schemas::{Changes, Edited, Format, Level, Policy};
use serde::de::DeserializeOwned;

use crate::error::Error;
use crate::message::{Generated, Operation, Payload, Source, Task};
use crate::worker::Named;
use crate::workers::Workers;

/// It holds only the source, which any worker can parse again. The methods are those of [`kraft_schemas::Schema`].
#[derive(Clone)]
pub struct Schema {
    pub(crate) workers: Arc<Workers>,
    pub(crate) named: Arc<Named>,
}

impl Schema {
    pub fn parse(workers: &Arc<Workers>, source: Source) -> Result<Schema, Error> {
        let named = Arc::new(Named { digest: source.digest(), source });
        let schema = Schema { workers: Arc::clone(workers), named };
        schema.result::<()>(Operation::Parse)?;
        Ok(schema)
    }

    fn result<T: DeserializeOwned>(&self, operation: Operation) -> Result<T, Error> {
        self.workers.result(&[&self.named], Task::On(self.named.digest, operation))
    }

    pub fn format(&self) -> Format {
        self.named.source.format
    }

    pub fn printed(&self) -> Result<String, Error> {
        self.result(Operation::Printed)
    }

    pub fn inlined(&self) -> Result<String, Error> {
        self.result(Operation::Inlined)
    }

    pub fn bundled(&self) -> Result<String, Error> {
        self.result(Operation::Bundled)
    }

    pub fn warnings(&self) -> Result<Vec<String>, Error> {
        self.result(Operation::Warnings)
    }

    pub fn further_record_types(&self) -> Result<Vec<String>, Error> {
        self.result(Operation::FurtherRecordTypes)
    }

    pub fn has_only_strings(&self) -> Result<bool, Error> {
        self.result(Operation::HasOnlyStrings)
    }

    pub fn normalized(&self) -> Result<String, Error> {
        self.result(Operation::Normalized)
    }

    pub fn identity(&self) -> Result<String, Error> {
        self.result(Operation::Identity)
    }

    pub fn normalized_identity(&self) -> Result<String, Error> {
        self.result(Operation::NormalizedIdentity)
    }

    pub fn serialized(&self) -> Result<String, Error> {
        self.result(Operation::Serialized)
    }

    pub fn has_field(&self, name: &str) -> Result<bool, Error> {
        self.result(Operation::HasField(name.to_owned()))
    }

    /// Says in sentences why it may not follow `old`. They call `old` by `name`, such as "version 3".
    pub fn problems(
        &self,
        level: Level,
        policy: Policy,
        old: &Schema,
        name: &str,
    ) -> Result<Vec<String>, Error> {
        let operation = Operation::Problems {
            level: level.name().to_owned(),
            policy,
            old: old.named.digest,
            name: name.to_owned(),
        };
        self.workers.result(&[&self.named, &old.named], Task::On(self.named.digest, operation))
    }

    /// [`Payloads`](crate::Payloads) decodes many at once.
    pub fn decode(&self, framed: &Framed<'_>) -> Result<String, Error> {
        self.result(Operation::Decode(Payload::of(framed)))
    }

    pub fn edit(&self, framed: &Framed<'_>, changes: &Changes) -> Result<Edited, Error> {
        self.result(Operation::Edit(Payload::of(framed), changes.clone()))
    }

    /// Makes a payload for the first of these schemas, each with its message of Protobuf: as many as a worker makes in a
    /// moment. They are the same as if they were made one by one.
    pub fn generate(
        wanted: &[(&Schema, Option<&str>)],
        random: &mut Rng,
    ) -> Result<Vec<Result<Vec<u8>, Error>>, Error> {
        let Some((first, _)) = wanted.first() else { return Ok(Vec::new()) };
        // Only the first task has a seed. The others continue its numbers.
        let mut first_seed = Some(random.get_seed());
        let mut sources = Vec::new();
        let mut tasks = Vec::new();
        for (schema, message) in wanted {
            let seed = first_seed.take();
            let message = message.map(str::to_owned);
            sources.push(&*schema.named);
            tasks.push(Task::On(schema.named.digest, Operation::Generate { seed, message }));
        }
        let payload = |result: Result<Generated, Error>| {
            let Generated { bytes, seed } = result?;
            random.seed(seed);
            Ok(bytes.into_vec())
        };
        Ok(first.workers.results(&sources, &tasks)?.into_iter().map(payload).collect())
    }
}
