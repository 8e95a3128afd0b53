//! Does the tasks of a request, and keeps the schemas that it has parsed. It is the only caller of the parsers.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use fastrand::Rng;
use kraft_schemas::{Level, Problem, Schema};
use serde_bytes::ByteBuf;

use crate::message::{Digest, Generated, Operation, Reply, Request, Source, Task, decode, encode};

/// After this time, or with these bytes, a reply leaves out the remaining tasks. So the parent can let others go first.
const REPLY_TIME: Duration = Duration::from_millis(100);
const REPLY_BYTES: usize = 1 << 20;

#[derive(Default)]
pub(crate) struct Executor {
    /// The parent knows which these are, and limits them.
    schemas: BTreeMap<Digest, Result<Schema, Problem>>,
}

impl Executor {
    /// It calls `begin_step` before each source and each task.
    pub(crate) fn reply(&mut self, request: &[u8], begin_step: impl Fn()) -> io::Result<Vec<u8>> {
        let Request::<Source, Vec<Task>> { forgets, sources, tasks } = decode(request)?;
        if forgets {
            self.schemas.clear();
        }
        for (digest, Source { format, text, imports, is_stored }) in sources {
            begin_step();
            let parse = if is_stored { Schema::parse_stored } else { Schema::parse };
            self.schemas.insert(digest, parse(format, &text, &imports));
        }
        let began = Instant::now();
        let mut reply = Reply::new();
        let mut bytes = 0;
        let mut random = Rng::with_seed(0);
        for task in tasks {
            begin_step();
            let result = self.result(task, &mut random);
            bytes += result.as_ref().map_or_else(|problem| problem.reason.len(), Vec::len);
            reply.push(result.map(ByteBuf::from));
            if bytes >= REPLY_BYTES || began.elapsed() >= REPLY_TIME {
                break;
            }
        }
        Ok(encode(&reply))
    }

    fn schema(&self, digest: &Digest) -> Result<&Schema, Problem> {
        let parsed = self.schemas.get(digest).expect("the parent sends each source before its use");
        parsed.as_ref().map_err(Problem::clone)
    }

    fn result(&self, task: Task, random: &mut Rng) -> Result<Vec<u8>, Problem> {
        let (schema, operation) = match task {
            Task::Interface { format, text } => {
                return Ok(encode(&Schema::interface(format, &text)?));
            }
            Task::On(digest, operation) => (self.schema(&digest)?, operation),
        };
        Ok(match operation {
            Operation::Parse => encode(&()),
            Operation::Printed => encode(&schema.printed()),
            Operation::Inlined => encode(&schema.inlined()),
            Operation::Bundled => encode(&schema.bundled()),
            Operation::Warnings => encode(&schema.warnings()),
            Operation::FurtherRecordTypes => encode(&schema.further_record_types()),
            Operation::HasOnlyStrings => encode(&schema.has_only_strings()),
            Operation::Normalized => encode(&schema.normalized()?),
            Operation::Identity => encode(&schema.identity()),
            Operation::NormalizedIdentity => encode(&schema.normalized_identity()?),
            Operation::Serialized => encode(&schema.serialized()),
            Operation::HasField(name) => encode(&schema.has_field(&name)),
            Operation::Problems { level, policy, old, name } => {
                let level: Level = level.parse().expect("the parent sends the name of a level");
                encode(&level.problems(policy, schema, self.schema(&old)?, &name)?)
            }
            Operation::Validate(payload) => {
                schema.validate(&payload.framed())?;
                encode(&())
            }
            Operation::Decode(payload) => encode(&schema.decode(&payload.framed())?),
            Operation::Edit(payload, changes) => encode(&schema.edit(&payload.framed(), &changes)?),
            Operation::EncodeInput { text, message } => {
                encode(&ByteBuf::from(schema.encode_input(&text, message.as_deref())?))
            }
            Operation::Generate { seed, message } => {
                if let Some(seed) = seed {
                    random.seed(seed);
                }
                let bytes = schema.generate(random, message.as_deref())?.into();
                encode(&Generated { bytes, seed: random.get_seed() })
            }
        })
    }
}
