//! All schemas below a directory, each with its subject.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure, counted, notice, visible};
use kraft_schemas::Format;

use super::texts::{files_below, located, shown};
use super::{SchemaFile, SchemaFiles};

/// How the files of a directory get their subjects. A file such as `orders-value.avsc` names its own, except with `Path`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, clap::ValueEnum)]
pub enum SubjectNames {
    /// The full name of an Avro type, and the path of other files
    #[default]
    Record,
    /// orders-value for orders.avsc, unless another file imports it
    Topic,
    /// The path from the directory on
    Path,
}

/// A notice names so many of the files that are left out.
const NAMED_FILES: usize = 10;

#[derive(Default)]
pub struct Tree {
    pub root: PathBuf,
    pub by_subject: BTreeMap<String, SchemaFile>,
}

impl Tree {
    /// The file with this subject, or else the one that lies where the `other` tree has it.
    pub fn counterpart(&self, other: &Tree, subject: &str) -> Option<&SchemaFile> {
        self.by_subject.get(subject).or_else(|| {
            let path =
                self.root.join(other.by_subject[subject].path().strip_prefix(&other.root).ok()?);
            self.by_subject.values().find(|file| file.path() == path)
        })
    }
}

/// The subject that Confluent's serializers use for the topic with the name of this file.
pub fn topic_subject(file: &Path) -> String {
    own_subject(file).unwrap_or_else(|| format!("{}-value", stem(file)))
}

fn own_subject(file: &Path) -> Option<String> {
    Some(stem(file)).filter(|stem| stem.ends_with("-key") || stem.ends_with("-value"))
}

fn stem(file: &Path) -> String {
    file.file_stem().unwrap_or_default().to_string_lossy().trim_end_matches(".schema").to_owned()
}

impl SchemaFiles {
    /// It prints the fault of each file before it fails.
    pub fn read_tree(&mut self, dir: &Path, names: SubjectNames) -> Result<Tree, Failure> {
        let failed = || format!("cannot use the schemas in '{}'", dir.display());
        let root = kraft_platform::stand_in::canonicalize(dir).doing(failed)?;
        self.search.tree = Some(root.clone());
        let mut files = Vec::new();
        let mut left_out = Vec::new();
        let mut faults = BTreeMap::new();
        for path in files_below(&root, true).doing(failed)? {
            let real = located(&path).doing(failed)?;
            if self.search.texts.read(&real, None).is_ok_and(|text| text.is_other_json) {
                left_out.push(real);
                continue;
            }
            match self.read(&path) {
                Ok(file) => {
                    files.push((path.strip_prefix(&root).unwrap_or(&path).to_owned(), file))
                }
                // Each importer of a faulty file has that fault again.
                Err(fault) => _ = faults.insert(fault.to_string(), fault),
            }
        }
        let imported = files.iter().flat_map(|(_, file)| &file.stored.references);
        let imported =
            imported.map(|link| link.target.path.clone()).collect_by_insert::<BTreeSet<_>>();
        left_out.retain(|path| !imported.contains(path));
        if !left_out.is_empty() {
            let names = Vec::from_iter(left_out.iter().take(NAMED_FILES).map(|path| shown(path)));
            let count = counted(left_out.len(), "file");
            notice(&visible(&format!(
                "left out {count} with JSON that is no schema, such as {}",
                names.join(", ")
            )));
        }
        if !faults.is_empty() {
            let count = counted(faults.len(), "file");
            faults.into_values().for_each(|fault| drop(fault.printed()));
            return Err(Failure::new(failed())
                .because(format!("{count} cannot be used, so nothing was done")));
        }
        if files.is_empty() {
            return Err(Failure::new(failed())
                .because("it has no schema in a file such as .avsc, .proto or .json"));
        }
        let mut by_subject = BTreeMap::<String, SchemaFile>::new();
        for (relative, file) in files {
            let subject = self.subject_of(&file, &relative, names, &imported)?;
            if let Some(other) =
                by_subject.get(&subject).filter(|other| other.stored.text != file.stored.text)
            {
                let (one, other) = (shown(other.path()), shown(file.path()));
                return Err(Failure::new(failed())
                    .because(format!(
                        "both '{one}' and '{other}' would have the subject '{subject}'"
                    ))
                    .next("pass --subject-names path, or take the files one by one"));
            }
            by_subject.insert(subject, file);
        }
        Ok(Tree { root, by_subject })
    }

    fn subject_of(
        &mut self,
        file: &SchemaFile,
        relative: &Path,
        names: SubjectNames,
        imported: &BTreeSet<PathBuf>,
    ) -> Result<String, Failure> {
        let text = self.search.texts.read(file.path(), None)?;
        Ok(match (names, own_subject(relative), &text.interface(file.path())?.names[..]) {
            (SubjectNames::Path, ..) => relative.display().to_string(),
            (_, Some(own), _) => own,
            (SubjectNames::Topic, ..) if !imported.contains(file.path()) => topic_subject(relative),
            (.., [only]) if text.format == Format::Avro => only.clone(),
            _ => relative.display().to_string(),
        })
    }
}
