//! `kraft schemas register`, for a file or a directory.

use std::path::{Path, PathBuf};

use kraft_admin::registry::{Entry, Registration, Registry};
use kraft_output::{Failure, OutputArgs, counted, or_dash, visible};

use super::options::TreeArgs;

#[derive(Debug, clap::Args)]
pub(super) struct RegisterArgs {
    /// The subject, such as orders-value, or a directory with schemas
    #[arg(value_name = "SUBJECT|DIR")]
    subject: String,
    /// The schema file for the subject
    file: Option<PathBuf>,
    #[command(flatten)]
    tree: TreeArgs,
}

impl RegisterArgs {
    pub(super) async fn run(
        &self,
        registry: impl Fn() -> Result<Registry, Failure>,
        output: OutputArgs,
    ) -> Result<(), Failure> {
        let subject = &self.subject;
        match &self.file {
            Some(path) => {
                let file = self.tree.for_single_files()?.read(path)?;
                file.warn();
                let entry = registry()?.register(subject, &file).await?;
                output.answer(&entry, |entry| line(subject, entry))
            }
            None if Path::new(subject).is_dir() => self.register_tree(&registry()?, output).await,
            None => Err(Failure::usage(format!("cannot register '{subject}'"))
                .because("it is no directory, and no file follows it")
                .next("pass SUBJECT FILE, or DIR")),
        }
    }

    /// It ends at the first schema that the registry refuses, and prints those before it.
    async fn register_tree(&self, registry: &Registry, output: OutputArgs) -> Result<(), Failure> {
        let tree = self.tree.read(&mut self.tree.includes.files()?, Path::new(&self.subject))?;
        let mut registration = Registration::new(registry, &tree);
        let mut entries = Vec::new();
        let mut lines = Vec::new();
        let mut result = Ok(());
        for (subject, file) in &tree.by_subject {
            file.warn();
            match registration.register(subject, file).await {
                Ok(entry) => {
                    lines.push(line(subject, &entry));
                    entries.push(entry);
                }
                Err(failure) => {
                    let _ = failure.printed();
                    let all = counted(tree.by_subject.len(), "schema");
                    result = Err(Failure::new(format!("only {} of {all} and their imports are registered", entries.len()))
                        .next("repeat the command when that is mended; 'kraft schemas check DIR' lists the incompatible schemas of a directory"));
                    break;
                }
            }
        }
        output.answer(&entries, |_| lines.join("\n")).and(result)
    }
}

fn line(subject: &str, entry: &Entry) -> String {
    format!(
        "subject '{}': version {}, id {}",
        visible(subject),
        or_dash(entry.version),
        or_dash(entry.id)
    )
}
