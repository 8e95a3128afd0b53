//! Registers files, each behind the files that it imports.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_isolation::Schema;
use kraft_model::collect::CollectByInsert;
use kraft_output::Failure;
use kraft_schemas::Link;
use serde_json::{Value, json};

use super::api::{Entry, Reference};
use super::files::{SchemaFile, Stored, Tree, shown};
use super::http::Registry;

/// The version of an import that a dry run has not found in the registry.
const UNREGISTERED: i32 = -1;

/// It registers each import once.
pub struct Registration<'a> {
    registry: &'a Registry,
    /// The subjects of the files in a tree.
    subjects: BTreeMap<PathBuf, String>,
    /// The file for which each subject is used.
    owners: BTreeMap<String, PathBuf>,
    /// The subjects that the registry had before. They are asked for at the first import outside the tree.
    existing: Option<Vec<String>>,
    done: BTreeMap<Link<PathBuf>, Reference>,
    is_dry_run: bool,
}

impl Registry {
    pub async fn register(&self, subject: &str, file: &SchemaFile) -> Result<Entry, Failure> {
        Registration::new(self, &Tree::default()).register(subject, file).await
    }
}

impl<'a> Registration<'a> {
    pub fn new(registry: &'a Registry, tree: &Tree) -> Registration<'a> {
        let pairs =
            tree.by_subject.iter().map(|(subject, file)| (subject.clone(), file.path().to_owned()));
        let subjects = pairs.clone().map(|(subject, path)| (path, subject)).collect_by_insert();
        Registration {
            registry,
            subjects,
            owners: pairs.collect_by_insert(),
            existing: None,
            done: BTreeMap::new(),
            is_dry_run: false,
        }
    }

    /// This one only checks. The entry of a schema that would be new has no version and no id.
    pub fn dry_run(registry: &'a Registry, tree: &Tree) -> Registration<'a> {
        Registration { is_dry_run: true, ..Registration::new(registry, tree) }
    }

    pub async fn register(&mut self, subject: &str, file: &SchemaFile) -> Result<Entry, Failure> {
        self.owners.insert(subject.to_owned(), file.path().to_owned());
        let body = self.body_of(&file.stored).await?;
        self.submit(subject, &body, Some(&file.schema)).await
    }

    async fn submit(
        &self,
        subject: &str,
        body: &Value,
        schema: Option<&Schema>,
    ) -> Result<Entry, Failure> {
        if !self.is_dry_run {
            return self.registry.register_body(subject, body).await;
        }
        let whole = Some(body).filter(|body| self.has_imports_of(body));
        if whole.is_some()
            && let Some(entry) = self.registry.look_up(subject, body).await?
        {
            return Ok(entry);
        }
        // A file of the tree is checked in its own turn, and not as an import.
        if schema.is_some() || !self.subjects.values().any(|own| own == subject) {
            self.registry.check_new_version(subject, whole, schema).await?;
        }
        let entry: Entry = serde_json::from_value(body.clone()).unwrap_or_default();
        Ok(Entry { subject: Some(subject.to_owned()), ..entry })
    }

    fn has_imports_of(&self, body: &Value) -> bool {
        let mut references = body["references"].as_array().into_iter().flatten();
        !self.is_dry_run || references.all(|reference| reference["version"] != UNREGISTERED)
    }

    /// Registers the imports of a file, and returns the request for the file itself.
    async fn body_of(&mut self, file: &Stored) -> Result<Value, Failure> {
        let mut references = Vec::new();
        for Link { name, target } in &file.references {
            references.push(Box::pin(self.reference(name, target)).await?);
        }
        Ok(json!({"schemaType": file.format, "schema": file.text, "references": references}))
    }

    async fn reference(&mut self, name: &str, file: &Stored) -> Result<Reference, Failure> {
        let link = Link { name: name.to_owned(), target: file.path.clone() };
        if let Some(reference) = self.done.get(&link) {
            return Ok(reference.clone());
        }
        let body = self.body_of(file).await?;
        let subject = match self.subjects.get(&file.path) {
            Some(subject) => subject.clone(),
            None => self.subject_of_import(&link, &body).await?,
        };
        self.owners.entry(subject.clone()).or_insert(file.path.clone());
        let entry = self.submit(&subject, &body, None).await.map_err(|failure| {
            if self.subjects.contains_key(&file.path) || !self.exists(&subject) {
                return failure;
            }
            failure.next(format!(
                "it is the import '{}'. If the subject is of another file with that name, first run 'kraft schemas register DIR' for a directory that has both",
                shown(&file.path)
            ))
        })?;
        let reference = Reference {
            name: name.to_owned(),
            subject,
            version: entry.version.unwrap_or(UNREGISTERED),
        };
        self.done.insert(link, reference.clone());
        Ok(reference)
    }

    fn exists(&self, subject: &String) -> bool {
        self.existing.as_ref().is_some_and(|sorted| sorted.binary_search(subject).is_ok())
    }

    /// An import becomes a subject of its name, as with Confluent's serializers. It gets an end of its path
    /// if a tree has registered it so, or if another file has that name.
    async fn subject_of_import(
        &mut self,
        Link { name, target }: &Link<PathBuf>,
        body: &Value,
    ) -> Result<String, Failure> {
        if self.existing.is_none() {
            // A user may lack the permission to list subjects. Any other failure shows again at the next request.
            self.existing = Some(self.registry.subjects().await.unwrap_or_default());
        }
        let ends = target.ancestors().skip(1).filter_map(|root| target.strip_prefix(root).ok());
        let ends = Vec::from_iter(ends.map(|end| end.display().to_string()));
        for subject in ends.iter().rev().chain([name]).filter(|subject| self.exists(subject)) {
            if self.has_imports_of(body) && self.registry.look_up(subject, body).await?.is_some() {
                return Ok(subject.clone());
            }
        }
        let with_directory = ends.iter().skip(1);
        let of_tree = with_directory.clone().rev().filter(|subject| self.exists(subject));
        let mut subjects = of_tree.chain([name]).chain(with_directory);
        let free =
            subjects.find(|subject| self.owners.get(*subject).is_none_or(|owner| owner == target));
        Ok(free.unwrap_or(name).clone())
    }
}
