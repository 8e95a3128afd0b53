//! The schemas of the input. Each scenario has a registry of its own, which gets them.

use std::path::PathBuf;

use kraft_admin::fixture::load_schemas;
use kraft_admin::registry::{Registry, SchemaFile};
use kraft_client::Client;
use kraft_local::cluster::Ephemeral;
use kraft_output::Failure;

use crate::new_cluster::NewClusterArgs;
use crate::schemas::own_registry;
use kraft_admin::fixture::lines;
use kraft_admin::writing::Encoder;
use kraft_formats::records::FileRecord;

/// Where the schemas of one file's lines are.
pub(super) struct Encoding {
    pub topic: String,
    /// That of a fixture. Its files come before those of `--schema`.
    pub dir: Option<PathBuf>,
}

impl Encoding {
    /// Those of keys and of values.
    pub(super) fn files(&self, new: &NewClusterArgs) -> Result<[Option<SchemaFile>; 2], Failure> {
        let of_dir = self.dir.as_ref().map(|dir| lines::schema_files(dir, &self.topic));
        let mut files = of_dir.transpose()?.unwrap_or_default();
        for (file, part) in files.iter_mut().zip(["key", "value"]).filter(|it| it.0.is_none()) {
            let given = new.schema.iter().rfind(|it| it.0 == format!("{}-{part}", self.topic));
            *file = given.map(|it| SchemaFile::read(&it.1)).transpose()?;
        }
        Ok(files)
    }

    pub(super) async fn encoder(
        &self,
        new: &NewClusterArgs,
        registry: Option<&Registry>,
    ) -> Result<Encoder, Failure> {
        Encoder::of_files(registry, &self.topic, self.files(new)?).await
    }
}

/// A key or a value that begins with the byte 0 is no JSON. It stays as it is, and so can be a poison record.
pub(super) fn encoded(record: &FileRecord, encoder: &Encoder) -> Result<FileRecord, String> {
    let mut record = record.clone();
    let [key, value] =
        [&mut record.key, &mut record.value].map(|it| it.take_if(|it| it.first() == Some(&0)));
    encoder.encode(&mut record)?;
    Ok(FileRecord { key: key.or(record.key), value: value.or(record.value), ..record })
}

/// The schemas of `saved` fixtures need their ids, so they come after those of a saved `--fixture`, and before all others.
pub(super) async fn populate(
    mut new: NewClusterArgs,
    Ephemeral { dir, cluster, .. }: &Ephemeral,
    saved: &[PathBuf],
) -> Result<(), Failure> {
    if !saved.is_empty() {
        let mut first = new.clone();
        (first.schema, first.fixture) = (Vec::new(), new.fixture.take_if(|it| !it.is_dir()));
        first.populate(dir, cluster).await?;
        let (client, registry) =
            (Client::new(cluster.client_options()), own_registry(dir, cluster)?);
        for file in saved {
            load_schemas(&client, registry.as_ref(), file).await?;
        }
    }
    new.populate(dir, cluster).await
}
