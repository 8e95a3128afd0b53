//! Whether one schema can read what another has written, as Java's `SchemaCompatibility` decides it.

use std::collections::{BTreeMap, BTreeSet};

use super::types::Primitive::{Bytes, Double, Float, Int, Long, String};
use super::types::{Avro, Field, Kind, Named, Shape, Type, split};
use crate::limits::Budget;
use crate::problem::Problem;

/// More are not reported for one type.
const MOST: usize = 20;

struct Comparison<'a> {
    reader: &'a Avro,
    writer: &'a Avro,
    /// By the places of two named types. A pair that is being compared has no problems, which ends recursion.
    known: BTreeMap<(usize, usize), Vec<Problem>>,
    budget: Budget,
}

impl Avro {
    pub(crate) fn problems_reading(&self, writer: &Avro) -> Vec<Problem> {
        let mut comparison =
            Comparison { reader: self, writer, known: BTreeMap::new(), budget: Budget::default() };
        let problems = comparison.types(&self.root, &writer.root);
        comparison.budget.check().map_or_else(|it| vec![it], |()| problems)
    }
}

impl Comparison<'_> {
    fn types(&mut self, reader: &Type, writer: &Type) -> Vec<Problem> {
        if self.budget.enter().is_err() {
            return Vec::new();
        }
        let problems = match (&reader.kind, &writer.kind) {
            (_, Kind::Union(written)) => {
                Some(written.iter().flat_map(|it| self.types(reader, it)).take(MOST).collect())
            }
            (Kind::Union(branches), _) => self.any_branch(branches, writer),
            (Kind::Array(reader), Kind::Array(writer)) | (Kind::Map(reader), Kind::Map(writer)) => {
                Some(self.types(reader, writer))
            }
            (Kind::Named(reader), Kind::Named(writer)) => self.named(*reader, *writer),
            (Kind::Primitive(reader), Kind::Primitive(writer)) => {
                let widens = matches!(
                    (writer, reader),
                    (Int, Long)
                        | (Int | Long, Float)
                        | (Int | Long | Float, Double)
                        | (Bytes, String)
                        | (String, Bytes)
                );
                (reader == writer || widens).then(Vec::new)
            }
            _ => None,
        };
        self.budget.leave();
        let mismatch = || {
            format!(
                "it is written as {}, and read as {}",
                self.writer.describe(writer),
                self.reader.describe(reader)
            )
        };
        problems.unwrap_or_else(|| vec![Problem::new(mismatch())])
    }

    /// Without a fit, the problems of the branch with the same name.
    fn any_branch(&mut self, branches: &[Type], writer: &Type) -> Option<Vec<Problem>> {
        let mut nearest = None;
        for branch in branches {
            let problems = self.types(branch, writer);
            if problems.is_empty() {
                return Some(problems);
            } else if split(self.reader.name_of(branch)).1 == split(self.writer.name_of(writer)).1 {
                nearest = Some(problems);
            }
        }
        nearest
    }

    /// `None` if they are different types.
    fn named(&mut self, reader: usize, writer: usize) -> Option<Vec<Problem>> {
        let (pair, reader, writer) =
            ((reader, writer), &self.reader.named[reader], &self.writer.named[writer]);
        let Named { name, aliases, shape, .. } = reader;
        if split(name).1 != split(&writer.name).1 && !aliases.contains(&writer.name) {
            return None;
        } else if let Some(known) = self.known.get(&pair) {
            return Some(known.clone());
        }
        self.known.insert(pair, Vec::new());
        let problems = match (shape, &writer.shape) {
            (Shape::Record { fields, .. }, Shape::Record { fields: written, .. }) => {
                self.fields(fields, written)
            }
            (Shape::Enum { default: Some(_), .. }, Shape::Enum { .. }) => Vec::new(),
            (Shape::Enum { symbols, .. }, Shape::Enum { symbols: written, .. }) => {
                let known = BTreeSet::from_iter(symbols);
                let lacks = |it| {
                    Problem::new(format!(
                        "the reader's enum {name} has neither the symbol {it} nor a default"
                    ))
                };
                written.iter().filter(|it| !known.contains(it)).take(MOST).map(lacks).collect()
            }
            (Shape::Fixed(size), Shape::Fixed(written)) if size == written => Vec::new(),
            (Shape::Fixed(size), Shape::Fixed(written)) => vec![Problem::new(format!(
                "{name} is written with {written} bytes, and read with {size}"
            ))],
            _ => {
                vec![Problem::new(format!("{name} is another kind of type than it was written as"))]
            }
        };
        self.known.insert(pair, problems.clone());
        Some(problems)
    }

    fn fields(&mut self, fields: &[Field], written: &[Field]) -> Vec<Problem> {
        let (written, mut problems) =
            (BTreeMap::from_iter(written.iter().map(|it| (&it.name, &it.of))), Vec::new());
        for Field { name, of, default, aliases, .. } in fields {
            let found = match [name].into_iter().chain(aliases).find_map(|it| written.get(it)) {
                Some(writer) => self.types(of, writer),
                None if default.is_some() => continue,
                None => vec![Problem::new(
                    "the field is not written, and the reader has no default for it",
                )],
            };
            problems.extend(found.into_iter().map(|it| it.within(name)));
            problems.truncate(MOST);
        }
        problems
    }
}
