//! Schemas in files, with the files that they import.
//!
//! `texts` reads a file and tells its format, `search` finds the file for an import, and `tree` takes all
//! schemas of a directory. [`SchemaFiles`] joins them, and reads each file once.

mod search;
mod texts;
mod tree;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_isolation::{Schema, Source, Workers};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, notice, visible, warn};
use kraft_platform::stand_in::{canonicalize, locate};
use kraft_schemas::{Format, Link, collect_imports};

use self::search::Search;
pub use self::texts::shown;
use self::texts::{has_schema_ending, located, unparsed, wrong};
pub use self::tree::{SubjectNames, Tree, topic_subject};

/// A registry takes no more references for one schema.
const MAX_IMPORTS: usize = 500;

pub struct SchemaFile {
    pub schema: Schema,
    pub(super) stored: Arc<Stored>,
}

/// A file as a registry gets it.
pub(super) struct Stored {
    pub path: PathBuf,
    pub format: Format,
    pub text: String,
    pub references: Vec<Link<Arc<Stored>>>,
}

impl SchemaFile {
    /// Whether a word that may be a subject is meant as a file.
    pub fn is_named(word: &str) -> bool {
        let path = &locate(word);
        let is_like_a_file = has_schema_ending(path) || word.contains('/') && path.is_file();
        is_like_a_file && path.exists() || word.starts_with(['.', '/'])
    }

    pub fn read(path: &Path) -> Result<SchemaFile, Failure> {
        SchemaFiles::new(&[])?.read(path)
    }

    pub fn path(&self) -> &Path {
        &self.stored.path
    }

    /// Tells the user of the parts of the schema that have no effect, or keep it from checking records.
    pub fn warn(&self) {
        let unknown = |why| vec![format!("kraft cannot tell whether it can check records: {why}")];
        for warning in self.schema.warnings().unwrap_or_else(unknown) {
            // Still true: the schema is stored and compared as it is written.
            warn(format!("'{}': {warning}", shown(self.path())));
        }
    }
}

pub struct SchemaFiles {
    search: Search,
    stored: BTreeMap<PathBuf, Arc<Stored>>,
}

impl SchemaFiles {
    /// `includes` are further roots for imports.
    pub fn new(includes: &[PathBuf]) -> Result<SchemaFiles, Failure> {
        Ok(SchemaFiles { search: Search::new(includes)?, stored: BTreeMap::new() })
    }

    /// No import is searched for in these directories, which have other versions of the schemas.
    #[must_use]
    pub fn avoiding(mut self, dirs: &[PathBuf]) -> SchemaFiles {
        self.search.avoided = dirs.iter().filter_map(|dir| canonicalize(dir).ok()).collect();
        self
    }

    /// The files that were read as schemas or as their imports.
    pub fn used(&self) -> BTreeSet<PathBuf> {
        self.stored.keys().cloned().collect_by_insert()
    }

    pub fn read(&mut self, given: &Path) -> Result<SchemaFile, Failure> {
        if locate(given).is_dir() {
            return Err(wrong(given, "it is a directory").next(
                "name a file in it, or register all of them with 'kraft schemas register DIR'",
            ));
        }
        let path = located(given).map_err(|why| wrong(given, why))?;
        let format = self.search.texts.read(&path, None)?.format;
        Ok(SchemaFile { schema: self.parse(&path, format)?, stored: self.stored(&path, format)? })
    }

    fn parse(&mut self, path: &Path, format: Format) -> Result<Schema, Failure> {
        let mut by_name = BTreeMap::new();
        let imports =
            collect_imports(self.search.links(path, format)?, |Link { name, target }| {
                let text = self.search.texts.read(target, Some(format))?;
                let (other, of_other) =
                    by_name.entry(name.clone()).or_insert((target.clone(), text.clone()));
                // Only a `$ref` is relative to its file.
                if format != Format::Json && of_other.text != text.text {
                    let (one, other) = (shown(other), shown(target));
                    return Err(wrong(
                        path,
                        format!("its imports use '{name}' for both '{one}' and '{other}'"),
                    )
                    .next(
                        "name the root of the right one with --include DIR, or rename one of them",
                    ));
                }
                Ok((text.text.clone(), self.search.links(target, format)?))
            })?;
        let text = self.search.texts.read(path, Some(format))?.text.clone();
        let source = Source { format, text, imports, is_stored: false };
        let parsed = Workers::of_command().and_then(|workers| Schema::parse(&workers, source));
        parsed.map_err(|error| unparsed(path, format, &error))
    }

    fn stored(&mut self, path: &Path, format: Format) -> Result<Arc<Stored>, Failure> {
        if let Some(known) = self.stored.get(path) {
            return Ok(Arc::clone(known));
        }
        let mut text = self.search.texts.read(path, Some(format))?.text.clone();
        let mut references = Vec::new();
        if self.imports_itself(path, format)? {
            // A reference needs a registered version, which no file of a circle can have first.
            text = self
                .parse(path, format)?
                .bundled()
                .map_err(|error| unparsed(path, format, &error))?;
            notice(&visible(&format!(
                "'{}': its imports lead back to it, so a registry gets them within its own text",
                shown(path)
            )));
        } else {
            for Link { name, target } in self.search.links(path, format)? {
                references.push(Link { name, target: self.stored(&target, format)? });
            }
        }
        let stored = Arc::new(Stored { path: path.to_owned(), format, text, references });
        self.stored.insert(path.to_owned(), Arc::clone(&stored));
        Ok(stored)
    }

    fn imports_itself(&mut self, path: &Path, format: Format) -> Result<bool, Failure> {
        let mut imported = BTreeSet::new();
        let mut pending = self.search.links(path, format)?;
        while let Some(Link { target, .. }) = pending.pop() {
            if imported.insert(target.clone()) {
                pending.extend(self.search.links(&target, format)?);
            }
        }
        if imported.len() > MAX_IMPORTS {
            return Err(wrong(
                path,
                format!("it imports more than {MAX_IMPORTS} files, which is the limit"),
            ));
        }
        Ok(imported.contains(path))
    }
}
