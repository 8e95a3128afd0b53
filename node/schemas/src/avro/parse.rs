//! Turns the text of an Avro schema into types.
//!
//! A name may be used before its definition: its first use reserves an entry, which the definition
//! fills. The entries that stay empty are the imports that the schema needs. Invalid defaults are
//! accepted, as Confluent's registry accepts them.

use std::collections::{BTreeMap, BTreeSet};

use super::java;
use super::types::{
    Avro, Definition, Field, Kind, Primitive, Shape, Type, namespace_of, simple_name,
};
use crate::import::{Import, Interface, Need};
use crate::json::{Json, Member};
use crate::limits::{Budget, NAME_BYTES};
use crate::problem::{Problem, wrong};

/// The attributes that Avro knows for a type. All others are properties.
const TYPE_ATTRIBUTES: &[&str] = &[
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
/// The attributes that Avro knows for a field.
const FIELD_ATTRIBUTES: &[&str] = &["aliases", "default", "doc", "name", "order", "type"];

#[derive(Default)]
struct Parser {
    definitions: Vec<Definition>,
    /// The index in `definitions` of each full name.
    indexes: BTreeMap<String, usize>,
}

impl Avro {
    pub(crate) fn parse(text: &str, imports: &[Import]) -> Result<Avro, Problem> {
        let mut parser = Parser::default();
        for import in imports {
            parser.document(&import.text).map_err(|problem| problem.in_reference(&import.name))?;
            for definition in &mut parser.definitions {
                definition.is_imported = true;
            }
        }
        let root = parser.document(text)?;
        if let Some(name) = parser.undefined_names().first() {
            return wrong(format!(
                "'{name}' is no type: it is neither defined here nor by a reference"
            ));
        }
        let avro = Avro { root, definitions: parser.definitions };
        avro.check_depth(&avro.root, &mut BTreeSet::new(), &mut Budget::default())?;
        Ok(avro)
    }

    pub(crate) fn interface(text: &str) -> Result<Interface, Problem> {
        let mut parser = Parser::default();
        let root = parser.document(text)?;
        let outermost = BTreeSet::from_iter(
            root.branches().iter().map(|branch| branch.name(&parser.definitions)),
        );
        let defined = parser.definitions.iter().filter(|definition| definition.is_defined());
        let (names, inner_names) = defined
            .map(|definition| definition.full_name.clone())
            .partition(|name| outermost.contains(name.as_str()));
        let needs = parser.undefined_names().into_iter().map(Need::named).collect();
        Ok(Interface { names, inner_names, needs })
    }

    /// Types that are used before their definitions can nest deeper than their JSON does, and the
    /// printer follows them by recursion.
    fn check_depth(
        &self,
        schema: &Type,
        visited: &mut BTreeSet<usize>,
        budget: &mut Budget,
    ) -> Result<(), Problem> {
        budget.enter()?;
        match &schema.kind {
            Kind::Array(inner) | Kind::Map(inner) => self.check_depth(inner, visited, budget)?,
            Kind::Union(branches) => {
                for branch in branches {
                    self.check_depth(branch, visited, budget)?;
                }
            }
            Kind::Named(index) if visited.insert(*index) => {
                for field in self.definitions[*index].fields() {
                    self.check_depth(&field.schema, visited, budget)?;
                }
            }
            Kind::Named(_) | Kind::Primitive(_) => {}
        }
        budget.leave();
        Ok(())
    }
}

impl Parser {
    fn document(&mut self, text: &str) -> Result<Type, Problem> {
        self.schema(&java::parse_json(text)?, "")
    }

    fn undefined_names(&self) -> Vec<String> {
        let undefined = self.definitions.iter().filter(|definition| !definition.is_defined());
        undefined.map(|definition| definition.full_name.clone()).collect()
    }

    /// Parses a type. Here and below, `namespace` is that of the definition around it.
    fn schema(&mut self, json: &Json, namespace: &str) -> Result<Type, Problem> {
        let kind = match json {
            Json::Text(name) => self.resolve(name, namespace),
            Json::Array(branches) => self.union(branches, namespace)?,
            Json::Object(_) => match required_text(json, "type")? {
                "array" => Kind::Array(Box::new(self.schema(required(json, "items")?, namespace)?)),
                "map" => Kind::Map(Box::new(self.schema(required(json, "values")?, namespace)?)),
                keyword @ ("record" | "error" | "enum" | "fixed") => {
                    self.define(keyword, json, namespace)?
                }
                name => self.resolve(name, namespace),
            },
            _ => return wrong(format!("{} is no type", json.brief())),
        };
        if let Kind::Named(_) = kind {
            return Ok(Type::without_properties(kind));
        }
        Ok(Type { kind, properties: properties(json, TYPE_ATTRIBUTES) })
    }

    /// Finds the type that a name means: a primitive, one in this namespace, or one without any.
    fn resolve(&mut self, name: &str, namespace: &str) -> Kind {
        if let Some(primitive) = Primitive::named(name) {
            return Kind::Primitive(primitive);
        }
        let full_name = qualified(name, namespace);
        match self.indexes.get(&full_name).or(self.indexes.get(name)) {
            Some(index) => Kind::Named(*index),
            None => Kind::Named(self.reserve(&full_name)),
        }
    }

    /// Returns the index for a name, and adds an undefined entry if the name is new.
    fn reserve(&mut self, full_name: &str) -> usize {
        if let Some(index) = self.indexes.get(full_name) {
            return *index;
        }
        let index = self.definitions.len();
        self.definitions.push(Definition { full_name: full_name.to_owned(), ..Default::default() });
        self.indexes.insert(full_name.to_owned(), index);
        index
    }

    fn union(&mut self, written: &[Json], namespace: &str) -> Result<Kind, Problem> {
        let mut branches = Vec::new();
        for branch in written {
            branches.push(self.schema(branch, namespace)?);
        }
        let mut names = BTreeSet::new();
        for branch in &branches {
            if let Kind::Union(_) = branch.kind {
                return wrong("a union cannot have a union");
            }
            let name = branch.name(&self.definitions);
            if !names.insert(name) {
                return wrong(format!("a union has {name} twice"));
            }
        }
        Ok(Kind::Union(branches))
    }

    /// Parses the definition of a named type. `keyword` is the value of its `type`.
    fn define(&mut self, keyword: &str, json: &Json, outer: &str) -> Result<Kind, Problem> {
        let full_name =
            qualified(required_text(json, "name")?, json.text_at("namespace").unwrap_or(outer));
        let index = self.begin_definition(&full_name)?;
        let namespace = namespace_of(&full_name);
        let shape = match keyword {
            "enum" => enum_shape(json)?,
            "fixed" => fixed_shape(json, &full_name)?,
            _ => Shape::Record {
                fields: self.fields(json, namespace)?,
                is_error: keyword == "error",
            },
        };
        let mut properties = properties(json, TYPE_ATTRIBUTES);
        if keyword == "enum" {
            properties.retain(|property| property.name != "default");
        }
        let aliases = aliases(json)?.iter().map(|alias| qualified(alias, namespace)).collect();
        let doc = json.text_at("doc").map(str::to_owned);
        self.definitions[index] =
            Definition { full_name, aliases, doc, properties, shape, is_imported: false };
        Ok(Kind::Named(index))
    }

    /// Checks that a name is valid and free, and takes it. The name of an imported type is free.
    fn begin_definition(&mut self, full_name: &str) -> Result<usize, Problem> {
        check_name(simple_name(full_name))?;
        if full_name.len() > NAME_BYTES {
            return wrong(format!(
                "a full name has more than {NAME_BYTES} bytes, which is the limit"
            ));
        }
        let index = self.reserve(full_name);
        let definition = &mut self.definitions[index];
        let is_taken = definition.is_defined() && !definition.is_imported;
        if is_taken || Primitive::named(full_name).is_some() {
            return wrong(format!("'{full_name}' is defined twice"));
        }
        // Any shape will do for now. It keeps the type's own fields from defining the name again.
        definition.shape = Shape::Fixed { size: 0 };
        definition.is_imported = false;
        Ok(index)
    }

    fn fields(&mut self, record: &Json, namespace: &str) -> Result<Vec<Field>, Problem> {
        let Some(Json::Array(written)) = record.get("fields") else {
            return wrong("a record needs a list \"fields\"");
        };
        let mut names = BTreeSet::new();
        let mut fields = Vec::new();
        for json in written {
            let name = required_text(json, "name")?;
            if !names.insert(name) {
                return wrong(format!("there are two fields '{name}'"));
            }
            fields.push(self.field(name, json, namespace).map_err(|problem| problem.within(name))?);
        }
        Ok(fields)
    }

    fn field(&mut self, name: &str, json: &Json, namespace: &str) -> Result<Field, Problem> {
        check_name(name)?;
        let schema = self.schema(required(json, "type")?, namespace)?;
        Ok(Field {
            name: name.to_owned(),
            doc: json.text_at("doc").map(str::to_owned),
            default: field_default(json, &schema),
            order: field_order(json)?,
            aliases: aliases(json)?,
            properties: properties(json, FIELD_ATTRIBUTES),
            schema,
        })
    }
}

/// Java reads the default `"1"` of a float or a double as the number `1.0`.
fn field_default(field: &Json, schema: &Type) -> Option<Json> {
    let default = field.get("default")?;
    if (schema.is(Primitive::Float) || schema.is(Primitive::Double))
        && let Some(number) = default.as_text().and_then(java::parse_double)
    {
        return Some(number);
    }
    Some(default.clone())
}

fn field_order(field: &Json) -> Result<Option<String>, Problem> {
    let order = field.text_at("order").map(str::to_lowercase);
    match order.as_deref() {
        None | Some("ascending") => Ok(None),
        Some("descending" | "ignore") => Ok(order),
        Some(_) => wrong("its order is not ascending, descending or ignore"),
    }
}

fn enum_shape(json: &Json) -> Result<Shape, Problem> {
    let symbols = strings(required(json, "symbols")?, "symbols")?;
    let mut known = BTreeSet::new();
    for symbol in &symbols {
        check_name(symbol)?;
        if !known.insert(symbol.as_str()) {
            return wrong(format!("an enum has the symbol {symbol} twice"));
        }
    }
    let default = json.text_at("default");
    if let Some(default) = default
        && !known.contains(default)
    {
        return wrong(format!("the default {default} is none of its enum's symbols"));
    }
    Ok(Shape::Enum { symbols, default: default.map(str::to_owned) })
}

fn fixed_shape(json: &Json, full_name: &str) -> Result<Shape, Problem> {
    match required(json, "size")?.as_number::<i32>() {
        Some(size @ 0..) => Ok(Shape::Fixed { size: size as usize }),
        _ => wrong(format!("the size of {full_name} is no whole number from 0 on")),
    }
}

fn check_name(name: &str) -> Result<(), Problem> {
    let begins_well = name.starts_with(|first: char| !first.is_numeric());
    if begins_well && name.chars().all(|letter| letter.is_alphanumeric() || letter == '_') {
        return Ok(());
    }
    wrong(format!(
        "'{name}' is no name: that has letters, digits and '_', and begins with no digit"
    ))
}

/// The full name for a name that is written within a namespace. A name with a dot is already full.
fn qualified(name: &str, namespace: &str) -> String {
    if name.contains('.') || namespace.is_empty() {
        name.strip_prefix('.').unwrap_or(name).to_owned()
    } else {
        format!("{namespace}.{name}")
    }
}

fn required<'a>(json: &'a Json, attribute: &str) -> Result<&'a Json, Problem> {
    match json.get(attribute) {
        Some(value) => Ok(value),
        None => wrong(format!("{} has no \"{attribute}\"", json.brief())),
    }
}

fn required_text<'a>(json: &'a Json, attribute: &str) -> Result<&'a str, Problem> {
    match required(json, attribute)? {
        Json::Text(text) => Ok(text),
        _ => wrong(format!("the \"{attribute}\" of {} is no string", json.brief())),
    }
}

/// Reads the value of an attribute that must be a list of strings.
fn strings(list: &Json, attribute: &str) -> Result<Vec<String>, Problem> {
    let texts = Vec::from_iter(list.items().iter().filter_map(Json::as_text).map(str::to_owned));
    match list {
        Json::Array(items) if items.len() == texts.len() => Ok(texts),
        _ => wrong(format!("\"{attribute}\" is no list of strings")),
    }
}

/// The aliases of a type or a field in their order, each of them once.
fn aliases(json: &Json) -> Result<Vec<String>, Problem> {
    let Some(written) = json.get("aliases") else { return Ok(Vec::new()) };
    let mut aliases = strings(written, "aliases")?;
    let mut seen = BTreeSet::new();
    aliases.retain(|alias| seen.insert(alias.clone()));
    Ok(aliases)
}

fn properties(json: &Json, attributes: &[&str]) -> Vec<Member> {
    let is_property = |member: &&Member| !attributes.contains(&member.name.as_str());
    json.members().iter().filter(is_property).cloned().collect()
}
