//! `kraft schemas check`: may a file, or each file of a directory, follow its earlier versions?

use std::path::{Path, PathBuf};

use kraft_admin::registry::{
    Compatibility, Registry, Schema, SchemaFile, SchemaFiles, shown, topic_subject,
};
use kraft_output::{Failure, Gap, OutputArgs, Waivers, counted, visible, warn};
use kraft_schemas::{Format, Level, Policy};
use serde::Serialize;

use super::options::{TreeArgs, VARIABLE};

#[derive(Debug, clap::Args)]
pub(super) struct CheckArgs {
    /// The file with the new schema, or a directory with schemas
    #[arg(value_name = "FILE|DIR")]
    file: PathBuf,
    /// The subject of the file [default: orders-value for orders.avsc]
    #[arg(long)]
    subject: Option<String>,
    /// Earlier versions of the file or the directory, the oldest first. No registry is asked
    #[arg(long, value_name = "FILE|DIR", num_args = 1.., conflicts_with = "subject")]
    against: Vec<PathBuf>,
    /// The compatibility level: BACKWARD, FORWARD or FULL, each also with _TRANSITIVE, or NONE
    /// [default: that of the subject, or BACKWARD]
    #[arg(long)]
    level: Option<Level>,
    /// The compatibility policy for JSON Schema: STRICT, or LENIENT, with which an open object may get
    /// properties [default: that of the subject, or STRICT]
    #[arg(long)]
    policy: Option<Policy>,
    /// A subject without an earlier version is a failure, with the exit code 3
    #[arg(long)]
    require_subject: bool,
    #[command(flatten)]
    waivers: Waivers,
    #[command(flatten)]
    tree: TreeArgs,
}

/// What a schema is compared with.
struct History {
    compatibility: Compatibility,
    is_empty: bool,
    /// The versions that the level chooses, each with its name for a message.
    relevant: Vec<(String, Schema)>,
}

#[derive(Serialize)]
struct Checked {
    compatible: bool,
    level: &'static str,
    policy: &'static str,
    /// Whether it has no earlier version.
    new: bool,
    checked: Vec<String>,
    problems: Vec<String>,
}

#[derive(Serialize)]
struct CheckedFile {
    file: String,
    subject: String,
    #[serde(flatten)]
    result: Checked,
}

#[derive(Serialize)]
struct CheckedTree {
    compatible: bool,
    schemas: Vec<CheckedFile>,
}

impl CheckArgs {
    pub(super) async fn run(
        &self,
        registry: impl Fn() -> Result<Registry, Failure>,
        output: OutputArgs,
    ) -> Result<(), Failure> {
        let advice = format!("pass --against FILE or --schema-registry URL, or set {VARIABLE}");
        let registry = || {
            let needed = self.against.is_empty().then(&registry);
            needed.transpose().map_err(|failure| failure.next(&advice))
        };
        let mut gaps = Vec::new();
        let (is_compatible, shown) = if self.file.is_dir() {
            let checked = self.check_tree(registry()?, &mut gaps).await?;
            (checked.compatible, output.answer(&checked, tree_text))
        } else {
            let checked = self.check_file(registry, &mut gaps).await?;
            (checked.compatible, output.answer(&checked, file_text))
        };
        self.waivers
            .judge(!is_compatible, gaps)
            .conclude("cannot tell whether the change is compatible")
            .and(shown)
    }

    async fn check_file(
        &self,
        registry: impl Fn() -> Result<Option<Registry>, Failure>,
        gaps: &mut Vec<Gap>,
    ) -> Result<Checked, Failure> {
        let mut files = self.tree.for_single_files()?;
        let new = files.read(&self.file)?;
        self.warn_of_idle_policy([&new]);
        let subject = self.subject.clone().unwrap_or_else(|| topic_subject(&self.file));
        let history =
            match registry()? {
                Some(registry) => {
                    let history = self.history_in(&registry, &subject).await?;
                    if history.is_empty {
                        let similar = registry.similar_subjects(&[&subject]).await.pop();
                        let what = similar
                            .unwrap_or_else(|| format!("the registry has no subject '{subject}'"));
                        gaps.push(new_subject(what).next(
                            "name the subject with --subject; 'kraft schemas list' shows them",
                        ));
                    }
                    history
                }
                None => {
                    let relevant = self.level.unwrap_or_default().relevant(&self.against);
                    let earlier: Vec<_> = relevant
                        .iter()
                        .map(|path| self.read_earlier(path, &files, SchemaFiles::read))
                        .collect::<Result<_, _>>()?;
                    History { is_empty: false, ..self.history_of(earlier.iter().collect()) }
                }
            };
        self.compare(&new, &subject, history)
    }

    async fn check_tree(
        &self,
        registry: Option<Registry>,
        gaps: &mut Vec<Gap>,
    ) -> Result<CheckedTree, Failure> {
        if self.subject.is_some() {
            return Err(Failure::usage("--subject is for one file, and not for a directory")
                .next("choose the subjects with --subject-names"));
        }
        let mut files = self.tree.includes.files()?.avoiding(&self.against);
        let tree = self.tree.read(&mut files, &self.file)?;
        self.warn_of_idle_policy(tree.by_subject.values());
        let earlier: Vec<_> = self
            .against
            .iter()
            .map(|dir| self.read_earlier(dir, &files, |old, dir| self.tree.read(old, dir)))
            .collect::<Result<_, _>>()?;
        let mut schemas = Vec::new();
        for (subject, file) in &tree.by_subject {
            let history = match &registry {
                Some(registry) => self.history_in(registry, subject).await?,
                None => self.history_of(
                    earlier.iter().filter_map(|old| old.counterpart(&tree, subject)).collect(),
                ),
            };
            let result = self.compare(file, subject, history)?;
            schemas.push(CheckedFile {
                file: shown(file.path()),
                subject: subject.clone(),
                result,
            });
        }
        // A directory may get new subjects. But they may also be old ones under other names.
        let new = schemas.iter().filter(|file| file.result.new);
        let new = Vec::from_iter(new.map(|file| file.subject.as_str()));
        let old = earlier.last().into_iter().flat_map(|last| last.by_subject.keys());
        let gone = old.filter(|subject| !tree.by_subject.contains_key(*subject));
        gaps.extend(gone.map(|subject| {
            Gap::new("gone-subject", format!("no file has the subject '{subject}' any more"))
        }));
        if !new.is_empty() {
            if new.len() == schemas.len() {
                gaps.push(
                    new_subject("no schema has an earlier version".to_owned())
                        .next("check --subject-names"),
                );
            } else if let Some(registry) = &registry {
                gaps.extend(registry.similar_subjects(&new).await.into_iter().map(new_subject));
            }
        }
        Ok(CheckedTree { compatible: schemas.iter().all(|file| file.result.compatible), schemas })
    }

    /// Reads an earlier version with its own imports. A change of one that it shares with the `new` files cannot be seen.
    fn read_earlier<T>(
        &self,
        path: &Path,
        new: &SchemaFiles,
        read: impl Fn(&mut SchemaFiles, &Path) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let includes = self.tree.includes.include.iter();
        let includes = Vec::from_iter(
            includes.map(|dir| earlier_include(dir, &self.file, path).unwrap_or(dir.clone())),
        );
        let mut files = SchemaFiles::new(&includes)?.avoiding(std::slice::from_ref(&self.file));
        let earlier = read(&mut files, path)?;
        let shared = &files.used() & &new.used();
        if let Some(first) = shared.first().filter(|_| path != self.file) {
            // Still true: both versions are compared with the imports that they have.
            warn(format!(
                "both versions import the same {}, such as '{}', so a change there is not compared",
                counted(shared.len(), "file"),
                shown(first)
            ));
        }
        Ok(earlier)
    }

    fn warn_of_idle_policy<'a>(&self, files: impl IntoIterator<Item = &'a SchemaFile>) {
        if self.policy.is_some()
            && files.into_iter().all(|file| file.schema.format() != Format::Json)
        {
            // Still true: the command does all that it would do without this option or key.
            warn("--policy has no effect, because it is only for JSON Schema");
        }
    }

    /// The options win over the settings of a subject.
    fn compatibility(&self, Compatibility { level, policy }: Compatibility) -> Compatibility {
        Compatibility { level: self.level.unwrap_or(level), policy: self.policy.unwrap_or(policy) }
    }

    fn history_of(&self, earlier: Vec<&SchemaFile>) -> History {
        let compatibility = self.compatibility(Compatibility::default());
        let relevant = compatibility.level.relevant(&earlier).iter();
        let relevant = relevant
            .map(|file| (format!("'{}'", shown(file.path())), file.schema.clone()))
            .collect();
        History { compatibility, is_empty: earlier.is_empty(), relevant }
    }

    async fn history_in(&self, registry: &Registry, subject: &str) -> Result<History, Failure> {
        let versions = registry.versions(subject).await?;
        let compatibility = self.compatibility(match registry.compatibility(subject).await {
            // A user who names the level may lack the permission to read settings.
            Err(failure) if self.level.is_some() => {
                // Still true: the level is the user's, and the default policy is the strictest.
                warn(format!("the settings of '{subject}' are not used: {}", failure.reason()));
                Compatibility::default()
            }
            settings => settings?,
        });
        let mut relevant = Vec::new();
        for version in compatibility.level.relevant(&versions) {
            let (_, schema) = registry.schema_of(subject, Some(*version)).await?;
            relevant.push((format!("version {version} of '{subject}'"), schema));
        }
        Ok(History { compatibility, is_empty: versions.is_empty(), relevant })
    }

    fn compare(
        &self,
        new: &SchemaFile,
        subject: &str,
        history: History,
    ) -> Result<Checked, Failure> {
        new.warn();
        let Compatibility { level, policy } = history.compatibility;
        let mut problems = Vec::new();
        if history.is_empty && self.require_subject {
            problems.push(format!(
                "there is no subject '{subject}', and --require-subject demands one"
            ));
        }
        for (name, old) in &history.relevant {
            problems.extend(new.schema.problems(level, policy, old, name).map_err(|why| {
                Failure::new(format!("cannot compare '{}' with {name}", shown(new.path())))
                    .because(why)
            })?);
        }
        Ok(Checked {
            compatible: problems.is_empty(),
            level: level.name(),
            policy: policy.name(),
            new: history.is_empty,
            checked: history.relevant.into_iter().map(|(name, _)| name).collect(),
            problems,
        })
    }
}

fn new_subject(what: String) -> Gap {
    Gap::new("new-subject", what)
}

/// The directory that lies to the `old` schema as `include` does to the `new` one: `old/lib` for `new/lib`.
fn earlier_include(include: &Path, new: &Path, old: &Path) -> Option<PathBuf> {
    let [include, new, old] =
        [include, new, old].map(|path| kraft_platform::stand_in::canonicalize(path).ok());
    let (include, new, old) = (include?, new?, old?);
    // Only what lies within the two checkouts corresponds, and their paths end alike.
    let alike = new.iter().rev().zip(old.iter().rev()).take_while(|(new, old)| new == old).count();
    let mut pairs = new.ancestors().zip(old.ancestors()).take(alike + 1);
    pairs
        .find_map(|(new, old)| Some(old.join(include.strip_prefix(new).ok()?)))
        .filter(|dir| dir.is_dir())
}

fn file_text(Checked { compatible, level, new, checked, problems, .. }: &Checked) -> String {
    match (compatible, checked.is_empty()) {
        (true, _) if *new => "not compared: there is no earlier version".to_owned(),
        (true, true) => {
            format!("compatible: there is no earlier version that {level} would compare it with")
        }
        (true, false) => visible(&format!("compatible ({level}) with {}", checked.join(", "))),
        (false, _) => problems.iter().fold(format!("not compatible ({level})"), |text, problem| {
            format!("{text}\n  {}", visible(problem))
        }),
    }
}

fn tree_text(CheckedTree { schemas, .. }: &CheckedTree) -> String {
    let mut lines = Vec::new();
    let (mut new, mut incompatible) = (0, 0);
    for CheckedFile { file, subject, result } in schemas {
        if !result.compatible {
            incompatible += 1;
            lines.push(format!("{}: {}", visible(file), file_text(result)));
        } else if result.new {
            new += 1;
            lines.push(visible(&format!(
                "{file}: not compared, because the subject '{subject}' is new"
            )));
        }
    }
    let compatible = schemas.len() - new - incompatible;
    lines.push(format!(
        "{}: {compatible} compatible, {new} new, {incompatible} not compatible",
        counted(schemas.len(), "schema")
    ));
    lines.join("\n")
}
