//! The options of `kraft produce` that name schemas.

use kraft_admin::writing::Encoder;
use kraft_local::target::Target;
use kraft_output::Failure;

use crate::schemas::RegistryArgs;

#[derive(Debug, clap::Args)]
pub(super) struct SchemaArgs {
    /// Each value is plain JSON, and is written with this schema: a subject's latest one, or a file, which is registered
    /// as TOPIC-value. The registry is that of --schema-registry, of SCHEMA_REGISTRY_URL, or the local cluster's
    #[arg(long, value_name = "FILE|SUBJECT")]
    schema: Option<String>,
    /// As --schema, but for the keys. A file is registered as TOPIC-key
    #[arg(long, value_name = "FILE|SUBJECT")]
    key_schema: Option<String>,
    /// The values' message in a Protobuf schema [default: the first]
    #[arg(long, value_name = "NAME", requires = "schema")]
    message: Option<String>,
    /// Read no input, but write so many random records that fit the schemas
    #[arg(long, value_name = "N", requires = "schema", conflicts_with_all = ["file", "json", "csv", "key_separator", "key", "header"])]
    pub generate: Option<usize>,
    /// The seed of the records of --generate [default: a random one]
    #[arg(long, value_name = "N", requires = "generate")]
    seed: Option<u64>,
    #[command(flatten)]
    registry: RegistryArgs,
}

impl SchemaArgs {
    pub(super) async fn encoder(&self, topic: &str, target: &Target) -> Result<Encoder, Failure> {
        let mut encoder = Encoder::new(self.seed);
        if let Some(source) = &self.key_schema {
            encoder.set_key_schema(&self.registry.any(target)?, topic, source).await?;
        }
        if let Some(source) = &self.schema {
            let registry = self.registry.any(target)?;
            encoder.set_value_schema(&registry, topic, source, self.message.clone()).await?;
        }
        Ok(encoder)
    }
}
