//! `kraft schemas register`, for a file or a directory.

use std::path::{Path, PathBuf};

use kraft_admin::registry::{Entry, Registration, Registry, Tree};
use kraft_local::target::{Action, Target};
use kraft_output::{Failure, OutputArgs, counted, or_dash, visible};

use super::options::TreeArgs;

#[derive(Debug, clap::Args)]
pub(super) struct RegisterArgs {
    /// The subject, such as orders-value, or a directory with schemas
    #[arg(value_name = "SUBJECT|DIR")]
    subject: String,
    /// The schema file for the subject
    file: Option<PathBuf>,
    /// Only check whether the registry would take the schemas, and show which are new
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    tree: TreeArgs,
}

impl RegisterArgs {
    pub(super) async fn run(
        &self,
        target: &Target,
        registry: impl Fn() -> Result<Registry, Failure>,
        output: OutputArgs,
    ) -> Result<(), Failure> {
        let subject = &self.subject;
        match &self.file {
            Some(path) => {
                let file = self.tree.for_single_files()?.read(path)?;
                file.warn();
                let registry = registry()?;
                let mut entry = Registration::dry_run(&registry, &Tree::default())
                    .register(subject, &file)
                    .await?;
                if entry.id.is_none() {
                    // Still true: the schema is registered under the name that the user has given.
                    registry.similar_subjects(&[subject]).await.iter().for_each(kraft_output::warn);
                }
                let what = format!("register a schema for '{subject}'");
                registry.identify().await;
                target.before_change(Action::RegisterSchema, &what, self.dry_run)?;
                if !self.dry_run {
                    entry = registry.register(subject, &file).await?;
                }
                output.answer(&entry, |entry| line(subject, entry))
            }
            None if kraft_platform::stand_in::locate(subject).is_dir() => {
                self.register_tree(target, &registry()?, output).await
            }
            None => Err(Failure::usage(format!("cannot register '{subject}'"))
                .because("it is no directory, and no file follows it")
                .next("pass SUBJECT FILE, or DIR")),
        }
    }

    /// If the registry refuses a schema in spite of the check, this ends there, and prints those before it.
    async fn register_tree(
        &self,
        target: &Target,
        registry: &Registry,
        output: OutputArgs,
    ) -> Result<(), Failure> {
        let tree = self.tree.read(&mut self.tree.includes.files()?, Path::new(&self.subject))?;
        let checked = check_tree(registry, &tree).await?;
        let what = format!("register {}", counted(checked.len(), "schema"));
        registry.identify().await;
        target.before_change(Action::RegisterSchema, &what, self.dry_run)?;
        if self.dry_run {
            let lines =
                tree.by_subject.keys().zip(&checked).map(|(subject, entry)| line(subject, entry));
            return output.answer(&checked, |_| Vec::from_iter(lines).join("\n"));
        }
        let mut registration = Registration::new(registry, &tree);
        let mut entries = Vec::new();
        let mut lines = Vec::new();
        let mut result = Ok(());
        for (subject, file) in &tree.by_subject {
            match registration.register(subject, file).await {
                Ok(entry) => {
                    lines.push(line(subject, &entry));
                    entries.push(entry);
                }
                Err(failure) => {
                    let _ = failure.printed();
                    let all = counted(tree.by_subject.len(), "schema");
                    result = Err(Failure::new(format!("only {} of {all} and their imports are registered", entries.len()))
                        .next("fix that, then run the command again; 'kraft schemas check DIR' lists the incompatible schemas of a directory"));
                    break;
                }
            }
        }
        output.answer(&entries, |_| lines.join("\n")).and(result)
    }
}

/// Reports each schema that the registry would refuse.
async fn check_tree(registry: &Registry, tree: &Tree) -> Result<Vec<Entry>, Failure> {
    let mut registration = Registration::dry_run(registry, tree);
    let (mut entries, mut refused) = (Vec::new(), 0);
    // A registry that does not answer is reported once, and not for each schema.
    if let Some(subject) = tree.by_subject.keys().next() {
        registry.versions(subject).await?;
    }
    for (subject, file) in &tree.by_subject {
        file.warn();
        match registration.register(subject, file).await {
            Ok(entry) => entries.push(entry),
            Err(failure) => {
                let _ = failure.printed();
                refused += 1;
            }
        }
    }
    if refused == 0 {
        return Ok(entries);
    }
    Err(Failure::new("no schema is registered")
        .because(format!(
            "{refused} of {} would be refused",
            counted(tree.by_subject.len(), "schema")
        ))
        .next("fix that, then run the command again"))
}

fn line(subject: &str, entry: &Entry) -> String {
    if entry.id.is_none() {
        return format!("subject '{}': would get a new version", visible(subject));
    }
    format!(
        "subject '{}': version {}, id {}",
        visible(subject),
        or_dash(entry.version),
        or_dash(entry.id)
    )
}
