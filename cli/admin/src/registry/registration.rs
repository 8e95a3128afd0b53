//! Registers files, each behind the files that it imports.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_output::Failure;
use kraft_schemas::Link;

use super::api::{Entry, Reference};
use super::files::{SchemaFile, Stored, Tree};
use super::http::Registry;

/// It registers each file once for each of its subjects.
pub struct Registration<'a> {
    registry: &'a Registry,
    /// The subjects of the files in a tree.
    subjects: BTreeMap<PathBuf, String>,
    /// The file for which each subject is used.
    owners: BTreeMap<String, PathBuf>,
    done: BTreeMap<(String, PathBuf), Entry>,
}

impl Registry {
    pub async fn register(&self, subject: &str, file: &SchemaFile) -> Result<Entry, Failure> {
        Registration::new(self, &Tree { by_subject: BTreeMap::new() }).register(subject, file).await
    }
}

impl<'a> Registration<'a> {
    pub fn new(registry: &'a Registry, tree: &Tree) -> Registration<'a> {
        let pairs =
            tree.by_subject.iter().map(|(subject, file)| (subject.clone(), file.path().to_owned()));
        let subjects = pairs.clone().map(|(subject, path)| (path, subject)).collect();
        Registration { registry, subjects, owners: pairs.collect(), done: BTreeMap::new() }
    }

    pub async fn register(&mut self, subject: &str, file: &SchemaFile) -> Result<Entry, Failure> {
        self.owners.insert(subject.to_owned(), file.path().to_owned());
        self.with_imports(subject, &file.stored).await
    }

    async fn with_imports(&mut self, subject: &str, file: &Stored) -> Result<Entry, Failure> {
        let key = (subject.to_owned(), file.path.clone());
        if let Some(entry) = self.done.get(&key) {
            return Ok(entry.clone());
        }
        let mut references = Vec::new();
        for Link { name, target } in &file.references {
            let subject = self.subject_of_import(name, target);
            let entry = Box::pin(self.with_imports(&subject, target)).await?;
            references.push(Reference {
                name: name.clone(),
                subject,
                version: entry.version.unwrap_or(-1),
            });
        }
        let entry =
            self.registry.register_text(subject, file.format, &file.text, references).await?;
        self.done.insert(key, entry.clone());
        Ok(entry)
    }

    /// An import outside the tree becomes a subject of its name, as with Confluent's serializers. If another
    /// file has that subject, it gets the shortest free end of its path.
    fn subject_of_import(&mut self, name: &str, Stored { path, .. }: &Stored) -> String {
        if let Some(subject) = self.subjects.get(path) {
            return subject.clone();
        }
        let ends = path.ancestors().skip(2).filter_map(|root| path.strip_prefix(root).ok());
        let mut subjects =
            [name.to_owned()].into_iter().chain(ends.map(|end| end.display().to_string()));
        let free = subjects
            .find(|subject| self.owners.entry(subject.clone()).or_insert(path.clone()) == path);
        free.unwrap_or_else(|| path.display().to_string())
    }
}
