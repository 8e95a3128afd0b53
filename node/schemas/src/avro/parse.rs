//! The text of a schema as types. Invalid defaults are accepted, as Confluent's registry accepts them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::value::RawValue;

use super::types::{Avro, Field, Kind, Named, Primitive, Shape, Type, split};
use crate::import::Import;
use crate::json::{Json, Members};
use crate::limits::{Budget, NAME_BYTES};
use crate::problem::{Problem, wrong};

/// The attributes that are no properties.
const OF_TYPES: &[&str] = &[
    "aliases",
    "doc",
    "fields",
    "items",
    "name",
    "namespace",
    "size",
    "symbols",
    "type",
    "values",
];
const OF_FIELDS: &[&str] = &["aliases", "default", "doc", "name", "order", "type"];

#[derive(Default)]
struct Parser {
    named: Vec<Named>,
    places: BTreeMap<String, usize>,
}

impl Avro {
    pub(crate) fn parse(text: &str, imports: &[Import]) -> Result<Avro, Problem> {
        let mut parser = Parser::default();
        for Import { name, text } in imports {
            parser
                .document(text)
                .map_err(|it| Problem::new(format!("in the reference {name}: {it}")))?;
            parser.named.iter_mut().for_each(|it| it.is_imported = true);
        }
        let root = parser.document(text)?;
        if let Some(name) = parser.undefined().next() {
            return wrong(format!(
                "'{name}' is no type: it is neither defined here nor by a reference"
            ));
        }
        let avro = Avro { root, named: parser.named };
        avro.check_depth(&avro.root, &mut BTreeSet::new(), &mut Budget::default()).map(|()| avro)
    }

    pub(crate) fn needs(text: &str) -> Result<Vec<String>, Problem> {
        let mut parser = Parser::default();
        parser.document(text).map(|_| parser.undefined().collect())
    }

    /// Types that are used before their definitions can nest deeper than their JSON does.
    fn check_depth(
        &self,
        of: &Type,
        seen: &mut BTreeSet<usize>,
        budget: &mut Budget,
    ) -> Result<(), Problem> {
        budget.enter()?;
        match &of.kind {
            Kind::Array(inner) | Kind::Map(inner) => self.check_depth(inner, seen, budget)?,
            Kind::Union(all) => all.iter().try_for_each(|it| self.check_depth(it, seen, budget))?,
            Kind::Named(at) if seen.insert(*at) => {
                if let Shape::Record { fields, .. } = &self.named[*at].shape {
                    fields.iter().try_for_each(|it| self.check_depth(&it.of, seen, budget))?;
                }
            }
            _ => {}
        }
        budget.leave();
        Ok(())
    }
}

impl Parser {
    fn document(&mut self, text: &str) -> Result<Type, Problem> {
        let mut json = Json::parse(&without_comments(text))?;
        json.each(&as_java_prints_it);
        self.of(&json, "")
    }

    fn undefined(&self) -> impl Iterator<Item = String> {
        self.named
            .iter()
            .filter(|it| matches!(it.shape, Shape::Undefined))
            .map(|it| it.name.clone())
    }

    fn of(&mut self, json: &Json, space: &str) -> Result<Type, Problem> {
        let plain = |kind| Ok(Type { kind, properties: Members::new() });
        let kind = match json {
            Json::Text(name) => return plain(self.by_name(name, space)),
            Json::Array(branches) => return plain(self.union(branches, space)?),
            Json::Object(_) => match text(json, "type")? {
                "array" => Kind::Array(Box::new(self.of(required(json, "items")?, space)?)),
                "map" => Kind::Map(Box::new(self.of(required(json, "values")?, space)?)),
                kind @ ("record" | "error" | "enum" | "fixed") => {
                    return plain(self.define(kind, json, space)?);
                }
                name => match self.by_name(name, space) {
                    primitive @ Kind::Primitive(_) => primitive,
                    named => return plain(named),
                },
            },
            _ => return wrong(format!("{} is no type", json.brief())),
        };
        Ok(Type { kind, properties: others(json, OF_TYPES) })
    }

    fn by_name(&mut self, name: &str, space: &str) -> Kind {
        if let Some(primitive) = Primitive::named(name) {
            return Kind::Primitive(primitive);
        }
        let full = full_name(name, space);
        let known = self.places.get(&full).or(self.places.get(name)).copied();
        Kind::Named(known.unwrap_or_else(|| self.place_of(full)))
    }

    fn place_of(&mut self, name: String) -> usize {
        *self.places.entry(name).or_insert_with_key(|name| {
            self.named.push(Named { name: name.clone(), ..Named::default() });
            self.named.len() - 1
        })
    }

    fn union(&mut self, branches: &[Json], space: &str) -> Result<Kind, Problem> {
        let branches: Vec<_> =
            branches.iter().map(|it| self.of(it, space)).collect::<Result<_, _>>()?;
        let mut seen = BTreeSet::new();
        for branch in &branches {
            let name = match &branch.kind {
                Kind::Union(_) => return wrong("a union cannot have a union"),
                Kind::Primitive(it) => it.name(),
                Kind::Array(_) => "array",
                Kind::Map(_) => "map",
                Kind::Named(at) => &self.named[*at].name,
            };
            if !seen.insert(name) {
                return wrong(format!("a union has {name} twice"));
            }
        }
        Ok(Kind::Union(branches))
    }

    fn define(&mut self, kind: &str, json: &Json, space: &str) -> Result<Kind, Problem> {
        let name = full_name(
            text(json, "name")?,
            json.get("namespace").and_then(Json::as_text).unwrap_or(space),
        );
        let ((space, simple), at) = (split(&name), self.place_of(name.clone()));
        check_name(simple)?;
        if name.len() > NAME_BYTES {
            return wrong(format!(
                "a full name has more than {NAME_BYTES} bytes, which is the limit"
            ));
        }
        let known = &mut self.named[at];
        if Primitive::named(&name).is_some()
            || !matches!(known.shape, Shape::Undefined) && !known.is_imported
        {
            return wrong(format!("'{name}' is defined twice"));
        }
        // So its own fields cannot define it again.
        (known.shape, known.is_imported) = (Shape::Fixed(0), false);
        let shape = match kind {
            "enum" => symbols(json),
            "fixed" => match required(json, "size")?.as_number::<i32>() {
                Some(size @ 0..) => Ok(Shape::Fixed(size as usize)),
                _ => wrong(format!("the size of {name} is no whole number from 0 on")),
            },
            _ => self
                .fields(json, space)
                .map(|fields| Shape::Record { fields, is_error: kind == "error" }),
        }?;
        let mut properties = others(json, OF_TYPES);
        properties.retain(|it| kind != "enum" || it.0 != "default");
        let aliases = aliases(json)?.iter().map(|it| full_name(it, space)).collect();
        self.named[at] = Named {
            name,
            aliases,
            doc: optional(json, "doc"),
            properties,
            shape,
            is_imported: false,
        };
        Ok(Kind::Named(at))
    }

    fn fields(&mut self, json: &Json, space: &str) -> Result<Vec<Field>, Problem> {
        let (Some(Json::Array(all)), mut seen) = (json.get("fields"), BTreeSet::new()) else {
            return wrong("a record needs a list \"fields\"");
        };
        let field = |json| {
            let name = text(json, "name")?;
            if !seen.insert(name) {
                return wrong(format!("there are two fields '{name}'"));
            }
            self.field(name, json, space).map_err(|it| it.within(name))
        };
        all.iter().map(field).collect()
    }

    fn field(&mut self, name: &str, json: &Json, space: &str) -> Result<Field, Problem> {
        check_name(name)?;
        let (of, order) = (
            self.of(required(json, "type")?, space)?,
            optional(json, "order").map(|it| it.to_lowercase()),
        );
        if order.as_deref().is_some_and(|it| !["ascending", "descending", "ignore"].contains(&it)) {
            return wrong("its order is not ascending, descending or ignore");
        }
        let default = json.get("default").map(|it| {
            match it.as_text().and_then(|it| it.parse::<f64>().ok()) {
                Some(number)
                    if number.is_finite()
                        && (of.is(Primitive::Float) || of.is(Primitive::Double)) =>
                {
                    java_number(number)
                }
                _ => it.clone(),
            }
        });
        let (order, properties) = (order.filter(|it| it != "ascending"), others(json, OF_FIELDS));
        Ok(Field {
            name: name.to_owned(),
            of,
            doc: optional(json, "doc"),
            default,
            order,
            aliases: aliases(json)?,
            properties,
        })
    }
}

/// Java's parser allows `//` and `/* */`. They become spaces, so that errors keep their positions.
fn without_comments(text: &str) -> String {
    let (mut kept, mut rest) = (String::with_capacity(text.len()), text);
    while let Some(at) = rest.find(['"', '/']) {
        let (before, from) = rest.split_at(at);
        let behind = |end: &str| from[2..].find(end).map(|it| 2 + it + end.len());
        let comment = match from.as_bytes() {
            [b'/', b'/', ..] => Some(behind("\n").unwrap_or(from.len())),
            [b'/', b'*', ..] => behind("*/"),
            _ => None,
        };
        let string =
            || serde_json::Deserializer::from_str(from).into_iter::<&RawValue>().next()?.ok();
        let (token, following) =
            from.split_at(comment.or_else(|| Some(string()?.get().len())).unwrap_or(from.len()));
        kept.push_str(before);
        kept.extend(token.chars().map(|it| if comment.is_none() || it == '\n' { it } else { ' ' }));
        rest = following;
    }
    kept + rest
}

fn symbols(json: &Json) -> Result<Shape, Problem> {
    let (symbols, default) =
        (texts(required(json, "symbols")?, "symbols")?, optional(json, "default"));
    let mut seen = BTreeSet::new();
    for symbol in &symbols {
        check_name(symbol)?;
        if !seen.insert(symbol) {
            return wrong(format!("an enum has the symbol {symbol} twice"));
        }
    }
    match &default {
        Some(default) if !seen.contains(default) => {
            wrong(format!("the default {default} is none of its enum's symbols"))
        }
        _ => Ok(Shape::Enum { symbols, default }),
    }
}

fn check_name(name: &str) -> Result<(), Problem> {
    match name.starts_with(|it: char| !it.is_numeric())
        && name.chars().all(|it| it.is_alphanumeric() || it == '_')
    {
        true => Ok(()),
        false => wrong(format!(
            "'{name}' is no name: that has letters, digits and '_', and begins with no digit"
        )),
    }
}

fn full_name(name: &str, space: &str) -> String {
    match name.contains('.') || space.is_empty() {
        true => name.strip_prefix('.').unwrap_or(name).to_owned(),
        false => format!("{space}.{name}"),
    }
}

fn required<'a>(json: &'a Json, name: &str) -> Result<&'a Json, Problem> {
    json.get(name).ok_or_else(|| Problem::new(format!("{} has no \"{name}\"", json.brief())))
}

fn text<'a>(json: &'a Json, name: &str) -> Result<&'a str, Problem> {
    required(json, name)?
        .as_text()
        .ok_or_else(|| Problem::new(format!("the \"{name}\" of {} is no string", json.brief())))
}

fn optional(json: &Json, name: &str) -> Option<String> {
    json.get(name)?.as_text().map(str::to_owned)
}

fn texts(json: &Json, name: &str) -> Result<Vec<String>, Problem> {
    let all: Option<_> = json.items().iter().map(|it| it.as_text().map(str::to_owned)).collect();
    all.filter(|_| matches!(json, Json::Array(_)))
        .ok_or_else(|| Problem::new(format!("\"{name}\" is no list of strings")))
}

fn aliases(json: &Json) -> Result<Vec<String>, Problem> {
    let (mut all, mut seen) =
        (json.get("aliases").map_or(Ok(Vec::new()), |it| texts(it, "aliases"))?, BTreeSet::new());
    all.retain(|it| seen.insert(it.clone()));
    Ok(all)
}

fn others(json: &Json, known: &[&str]) -> Members {
    json.members().iter().filter(|it| !known.contains(&&*it.0)).cloned().collect()
}

fn as_java_prints_it(json: &mut Json) {
    if let Json::Number(digits) = json
        && digits.contains(['.', 'e', 'E'])
        && let Some(number) = digits.parse::<f64>().ok().filter(|it| it.is_finite())
    {
        *json = java_number(number);
    }
}

/// `Double.toString`.
fn java_number(number: f64) -> Json {
    let with_point =
        |digits: &str| if digits.contains('.') { digits.to_owned() } else { format!("{digits}.0") };
    Json::Number(match format!("{number:e}").split_once('e') {
        Some((digits, exponent)) if number != 0.0 && !(1e-3..1e7).contains(&number.abs()) => {
            format!("{}E{exponent}", with_point(digits))
        }
        _ => with_point(&number.to_string()),
    })
}
