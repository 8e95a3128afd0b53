//! A schema as Java's `Schema.toString()` prints it. Parsing Canonical Form would drop the defaults.

use super::types::{Avro, Field, Kind, Named, Primitive, Shape, Type, split};
use crate::json::{Json, Members};
use crate::problem::Problem;

struct Printer<'a> {
    avro: &'a Avro,
    /// By place: whether its name is enough.
    is_known: Vec<bool>,
    /// With full names, and with aliases and other attributes sorted.
    is_normal: bool,
}

impl Avro {
    pub(crate) fn printed(&self) -> Json {
        self.printer(false).of(&self.root, "")
    }

    pub(crate) fn inlined(&self) -> Json {
        Printer { is_known: vec![false; self.named.len()], ..self.printer(false) }
            .of(&self.root, "")
    }

    pub(crate) fn normalized(&self) -> Result<Json, Problem> {
        self.check_default_values().map(|()| self.printer(true).of(&self.root, ""))
    }

    fn printer(&self, is_normal: bool) -> Printer<'_> {
        Printer {
            avro: self,
            is_known: self.named.iter().map(|it| it.is_imported).collect(),
            is_normal,
        }
    }
}

impl Printer<'_> {
    fn properties(&self, all: &Members) -> Members {
        if self.is_normal {
            Json::Object(all.clone()).sorted().members().to_vec()
        } else {
            all.clone()
        }
    }

    fn aliases(&self, all: impl Iterator<Item = Json>) -> Option<Json> {
        let mut all = Vec::from_iter(all);
        if self.is_normal {
            all.sort();
        }
        (!all.is_empty()).then_some(Json::Array(all))
    }

    fn name(&self, name: &str, space: &str) -> Json {
        if self.is_normal { Json::text(name) } else { relative(name, space) }
    }

    fn of(&mut self, of: &Type, space: &str) -> Json {
        let name = Json::text(self.avro.name_of(of));
        let inner = match &of.kind {
            Kind::Primitive(_) if of.properties.is_empty() => return name,
            Kind::Primitive(_) => ("", None),
            Kind::Array(items) => ("items", Some(self.of(items, space))),
            Kind::Map(values) => ("values", Some(self.of(values, space))),
            Kind::Union(branches) => {
                return Json::Array(branches.iter().map(|it| self.of(it, space)).collect());
            }
            Kind::Named(at) if std::mem::replace(&mut self.is_known[*at], true) => {
                return self.name(&self.avro.named[*at].name, space);
            }
            Kind::Named(at) => return self.definition(&self.avro.named[*at], space),
        };
        Json::Object(
            [members([("type", Some(name)), inner]), self.properties(&of.properties)].concat(),
        )
    }

    fn definition(
        &mut self,
        Named { name, aliases, doc, properties, shape, .. }: &Named,
        outer: &str,
    ) -> Json {
        let (space, simple) = split(name);
        let (kind, content, default) = match shape {
            Shape::Record { fields, is_error } => {
                let fields = Json::Array(fields.iter().map(|it| self.field(it, space)).collect());
                (if *is_error { "error" } else { "record" }, ("fields", Some(fields)), None)
            }
            Shape::Enum { symbols, default } => (
                "enum",
                ("symbols", Some(Json::Array(symbols.iter().map(Json::text).collect()))),
                default.as_ref().map(Json::text),
            ),
            Shape::Fixed(size) => ("fixed", ("size", Some(Json::number(size))), None),
            Shape::Undefined => return relative(name, outer),
        };
        let first = members([
            ("type", Some(Json::text(kind))),
            ("name", Some(Json::text(if self.is_normal { name } else { simple }))),
            (
                "namespace",
                (space != outer && (space.is_empty() || !self.is_normal))
                    .then(|| Json::text(space)),
            ),
            ("doc", doc.as_ref().map(Json::text)),
            content,
            ("default", default),
        ]);
        let last =
            members([("aliases", self.aliases(aliases.iter().map(|it| self.name(it, space))))]);
        Json::Object([first, self.properties(properties), last].concat())
    }

    fn field(
        &mut self,
        Field { name, of, doc, default, order, aliases, properties }: &Field,
        space: &str,
    ) -> Json {
        let first = members([
            ("name", Some(Json::text(name))),
            ("type", Some(self.of(of, space))),
            ("doc", doc.as_ref().map(Json::text)),
            ("default", default.clone()),
            ("order", order.as_ref().map(Json::text)),
            ("aliases", self.aliases(aliases.iter().map(Json::text))),
        ]);
        Json::Object([first, self.properties(properties)].concat())
    }
}

fn members<const N: usize>(all: [(&str, Option<Json>); N]) -> Members {
    all.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
}

/// Without its namespace if that is the one around it, unless the rest is a word of Avro.
fn relative(name: &str, space: &str) -> Json {
    let (own, simple) = split(name);
    let is_reserved = Primitive::named(simple).is_some()
        || ["record", "enum", "array", "map", "union", "fixed"].contains(&simple);
    Json::text(if own == space && !is_reserved { simple } else { name })
}
