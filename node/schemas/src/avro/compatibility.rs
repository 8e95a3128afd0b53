//! Decides whether one schema can read what another has written, as Java's `SchemaCompatibility` does.
//!
//! These are the rules of Avro's schema resolution: fields are matched by name or alias, a new field
//! needs a default, a number may be promoted to a wider one, and every branch that a union may have
//! written must be readable.

use std::collections::{BTreeMap, BTreeSet};

use super::types::{Avro, Definition, Field, Kind, Primitive, Shape, Type, simple_name};
use crate::limits::Budget;
use crate::problem::Problem;

/// At most so many problems are reported for one type.
const MAX_PROBLEMS: usize = 20;

struct Comparison<'a> {
    reader: &'a Avro,
    writer: &'a Avro,
    /// The problems of the named types that were compared. A pair that is still being compared has
    /// none, which ends the recursion of a record that contains itself.
    compared: BTreeMap<NamedPair, Vec<Problem>>,
    budget: Budget,
}

/// The indexes of two definitions, each in its own schema.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct NamedPair {
    reader: usize,
    writer: usize,
}

impl Avro {
    pub(crate) fn problems_reading(&self, writer: &Avro) -> Result<Vec<Problem>, Problem> {
        let budget = Budget::default();
        let mut comparison = Comparison { reader: self, writer, compared: BTreeMap::new(), budget };
        let problems = comparison.types(&self.root, &writer.root);
        comparison.budget.check().map(|()| problems)
    }
}

impl Comparison<'_> {
    fn types(&mut self, reader: &Type, writer: &Type) -> Vec<Problem> {
        if self.budget.enter().is_err() {
            return Vec::new();
        }
        let problems = match (&reader.kind, &writer.kind) {
            (_, Kind::Union(written)) => self.all_written_branches(reader, written),
            (Kind::Union(branches), _) => self.any_read_branch(reader, branches, writer),
            (Kind::Array(read), Kind::Array(written)) | (Kind::Map(read), Kind::Map(written)) => {
                self.types(read, written)
            }
            (&Kind::Named(read), &Kind::Named(written)) if self.names_match(read, written) => {
                self.named(NamedPair { reader: read, writer: written })
            }
            (Kind::Primitive(read), Kind::Primitive(written)) if can_read(*read, *written) => {
                Vec::new()
            }
            _ => self.mismatch(reader, writer),
        };
        self.budget.leave();
        problems
    }

    fn mismatch(&self, reader: &Type, writer: &Type) -> Vec<Problem> {
        let written = self.writer.describe(writer);
        let read = self.reader.describe(reader);
        vec![Problem::new(format!("it is written as {written}, and read as {read}"))]
    }

    fn all_written_branches(&mut self, reader: &Type, branches: &[Type]) -> Vec<Problem> {
        let mut problems = Vec::new();
        for branch in branches {
            problems.extend(self.types(reader, branch));
            if problems.len() >= MAX_PROBLEMS {
                break;
            }
        }
        problems.truncate(MAX_PROBLEMS);
        problems
    }

    /// One branch of the reader's union must read the type. If none does, the problems of the branch
    /// with the same name say the most.
    fn any_read_branch(&mut self, union: &Type, branches: &[Type], writer: &Type) -> Vec<Problem> {
        let written_name = simple_name(self.writer.name_of(writer));
        let mut of_namesake = None;
        for branch in branches {
            let problems = self.types(branch, writer);
            if problems.is_empty() {
                return problems;
            }
            if simple_name(self.reader.name_of(branch)) == written_name {
                of_namesake = Some(problems);
            }
        }
        of_namesake.unwrap_or_else(|| self.mismatch(union, writer))
    }

    /// The namespace may change freely. A new name needs the old full name as an alias.
    fn names_match(&self, reader_index: usize, writer_index: usize) -> bool {
        let reader = &self.reader.definitions[reader_index];
        let written_name = &self.writer.definitions[writer_index].full_name;
        simple_name(&reader.full_name) == simple_name(written_name)
            || reader.aliases.contains(written_name)
    }

    fn named(&mut self, pair: NamedPair) -> Vec<Problem> {
        if let Some(problems) = self.compared.get(&pair) {
            return problems.clone();
        }
        self.compared.insert(pair, Vec::new());
        let problems = self.definitions(
            &self.reader.definitions[pair.reader],
            &self.writer.definitions[pair.writer],
        );
        self.compared.insert(pair, problems.clone());
        problems
    }

    fn definitions(&mut self, reader: &Definition, writer: &Definition) -> Vec<Problem> {
        let name = &reader.full_name;
        match (&reader.shape, &writer.shape) {
            (Shape::Record { fields, .. }, Shape::Record { fields: written, .. }) => {
                self.fields(fields, written)
            }
            (Shape::Enum { default: Some(_), .. }, Shape::Enum { .. }) => Vec::new(),
            (Shape::Enum { symbols, .. }, Shape::Enum { symbols: written, .. }) => {
                missing_symbols(name, symbols, written)
            }
            (Shape::Fixed { size }, Shape::Fixed { size: written }) if size == written => {
                Vec::new()
            }
            (Shape::Fixed { size }, Shape::Fixed { size: written }) => vec![Problem::new(format!(
                "{name} is written with {written} bytes, and read with {size}"
            ))],
            _ => {
                vec![Problem::new(format!("{name} is another kind of type than it was written as"))]
            }
        }
    }

    /// A field that only the writer has is skipped, so only the reader's fields matter.
    fn fields(&mut self, read: &[Field], written: &[Field]) -> Vec<Problem> {
        let mut written_types = BTreeMap::new();
        for field in written {
            written_types.insert(&field.name, &field.schema);
        }
        let mut problems = Vec::new();
        for field in read {
            let mut names = std::iter::once(&field.name).chain(&field.aliases);
            let of_field = match names.find_map(|name| written_types.get(name)) {
                Some(written_type) => self.types(&field.schema, written_type),
                None if field.default.is_some() => continue,
                None => vec![Problem::new(
                    "the field is not written, and the reader has no default for it",
                )],
            };
            problems.extend(of_field.into_iter().map(|problem| problem.within(&field.name)));
            problems.truncate(MAX_PROBLEMS);
        }
        problems
    }
}

/// A primitive is read as itself, or as one to which Avro promotes it.
fn can_read(reader: Primitive, writer: Primitive) -> bool {
    use Primitive::{Bytes, Double, Float, Int, Long, String};
    match reader {
        Long => matches!(writer, Int | Long),
        Float => matches!(writer, Int | Long | Float),
        Double => matches!(writer, Int | Long | Float | Double),
        Bytes | String => matches!(writer, Bytes | String),
        _ => reader == writer,
    }
}

fn missing_symbols(enum_name: &str, read: &[String], written: &[String]) -> Vec<Problem> {
    let mut known = BTreeSet::new();
    known.extend(read);
    let mut problems = Vec::new();
    for symbol in written.iter().filter(|symbol| !known.contains(symbol)).take(MAX_PROBLEMS) {
        problems.push(Problem::new(format!(
            "the reader's enum {enum_name} has neither the symbol {symbol} nor a default"
        )));
    }
    problems
}
