//! Lines of plain JSON can be fed as Avro, Protobuf or JSON Schema. Their bytes contain the id of a
//! schema, which each scenario's registry gives anew. So the input remembers only where the schemas
//! are, and each scenario encodes the lines for itself.

use std::path::PathBuf;

use kraft_admin::registry::{Registry, SchemaFile};
use kraft_formats::records::FileRecord;
use kraft_output::Failure;
use kraft_transfer::fixture::lines;
use kraft_transfer::writing::Encoder;

use crate::plan::Plan;

/// Where the schemas of one file's lines are.
pub(in crate::engine) struct Encoding {
    pub(super) topic: String,
    /// The directory of the fixture that has the file. Its schemas come before those of `--schema`.
    pub(super) fixture_dir: Option<PathBuf>,
}

impl Encoding {
    /// Reads the schema of the keys and that of the values, each if there is one.
    pub(super) fn schema_files(&self, plan: &Plan<'_>) -> Result<[Option<SchemaFile>; 2], Failure> {
        let [mut key, mut value] = match &self.fixture_dir {
            Some(dir) => lines::schema_files(dir, &self.topic)?,
            None => [None, None],
        };
        if key.is_none() {
            key = given_schema(plan, &format!("{}-key", self.topic))?;
        }
        if value.is_none() {
            value = given_schema(plan, &format!("{}-value", self.topic))?;
        }
        Ok([key, value])
    }

    /// Registers the schemas, and returns an encoder that has their ids.
    pub(in crate::engine) async fn encoder(
        &self,
        plan: &Plan<'_>,
        registry: Option<&Registry>,
    ) -> Result<Encoder, Failure> {
        Encoder::of_files(registry, &self.topic, self.schema_files(plan)?).await
    }
}

/// Reads the last `--schema` of this subject, if there is one.
fn given_schema(plan: &Plan<'_>, subject: &str) -> Result<Option<SchemaFile>, Failure> {
    match plan.schemas.iter().rfind(|(given, _)| given == subject) {
        Some((_, file)) => SchemaFile::read(file).map(Some),
        None => Ok(None),
    }
}

/// Returns the record with its key and its value encoded, or why one does not fit its schema.
///
/// A key or a value that begins with the byte 0 is no JSON. It stays as it is, and so can be a
/// poison record.
pub(in crate::engine) fn encoded(
    record: &FileRecord,
    encoder: &Encoder,
) -> Result<FileRecord, String> {
    let is_raw = |bytes: &mut Vec<u8>| bytes.first() == Some(&0);
    let mut record = record.clone();
    let raw_key = record.key.take_if(is_raw);
    let raw_value = record.value.take_if(is_raw);
    encoder.encode(&mut record)?;
    Ok(FileRecord { key: raw_key.or(record.key), value: raw_value.or(record.value), ..record })
}
