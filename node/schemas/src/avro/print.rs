//! Prints a schema as Java's `Schema.toString()` does, down to the order of the attributes.
//!
//! A registry stores this text, and compares it to find a schema again. Avro's Parsing Canonical Form
//! would not do, because it drops the defaults.

use super::types::{
    Avro, Definition, Field, Kind, Primitive, Shape, Type, namespace_of, simple_name,
};
use crate::json::{Json, Member};
use crate::problem::Problem;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    /// Imported types have only their names.
    Plain,
    /// Imported types are defined where they are first used.
    Inlined,
    /// This is `Plain` with full names, and with aliases and properties sorted.
    Normalized,
}

struct Printer<'a> {
    avro: &'a Avro,
    style: Style,
    /// For each definition, whether a reader of the text knows it by now, so that its name is enough.
    is_known: Vec<bool>,
}

impl Avro {
    pub(crate) fn printed(&self) -> Json {
        self.print(Style::Plain)
    }

    pub(crate) fn inlined(&self) -> Json {
        self.print(Style::Inlined)
    }

    pub(crate) fn normalized(&self) -> Result<Json, Problem> {
        self.check_default_values()?;
        Ok(self.print(Style::Normalized))
    }

    fn print(&self, style: Style) -> Json {
        let is_known = |definition: &Definition| definition.is_imported && style != Style::Inlined;
        let is_known = self.definitions.iter().map(is_known).collect();
        Printer { avro: self, style, is_known }.schema(&self.root, "")
    }
}

impl Printer<'_> {
    /// Prints a type. Here and below, `namespace` is that of the definition around it.
    fn schema(&mut self, schema: &Type, namespace: &str) -> Json {
        let type_name = Json::text(self.avro.name_of(schema));
        let content = match &schema.kind {
            Kind::Primitive(_) if schema.properties.is_empty() => return type_name,
            Kind::Primitive(_) => None,
            Kind::Array(items) => Some(Member::new("items", self.schema(items, namespace))),
            Kind::Map(values) => Some(Member::new("values", self.schema(values, namespace))),
            Kind::Union(branches) => {
                let printed = branches.iter().map(|branch| self.schema(branch, namespace));
                return Json::Array(printed.collect());
            }
            Kind::Named(index) => return self.named(*index, namespace),
        };
        let mut members = vec![Member::new("type", type_name)];
        members.extend(content);
        members.extend(self.properties(&schema.properties));
        Json::Object(members)
    }

    /// Prints the definition of a type where it first occurs, and its name from then on.
    fn named(&mut self, index: usize, namespace: &str) -> Json {
        let definition = &self.avro.definitions[index];
        if self.is_known[index] {
            return self.reference(&definition.full_name, namespace);
        }
        self.is_known[index] = true;
        self.definition(definition, namespace)
    }

    fn definition(&mut self, definition: &Definition, outer: &str) -> Json {
        let Definition { full_name, aliases, doc, properties, shape, .. } = definition;
        let namespace = namespace_of(full_name);
        let (keyword, content) = match shape {
            Shape::Record { fields, is_error } => {
                let fields = fields.iter().map(|field| self.field(field, namespace)).collect();
                let keyword = if *is_error { "error" } else { "record" };
                (keyword, Member::new("fields", Json::Array(fields)))
            }
            Shape::Enum { symbols, .. } => {
                let symbols = symbols.iter().map(Json::text).collect();
                ("enum", Member::new("symbols", Json::Array(symbols)))
            }
            Shape::Fixed { size } => ("fixed", Member::new("size", Json::number(size))),
            Shape::Undefined => return relative_name(full_name, outer),
        };
        let has_full_name = self.style == Style::Normalized;
        let name = if has_full_name { full_name } else { simple_name(full_name) };
        let mut members = vec![text_member("type", keyword), text_member("name", name)];
        // A name without a dot would inherit the outer namespace.
        if namespace != outer && (namespace.is_empty() || !has_full_name) {
            members.push(text_member("namespace", namespace));
        }
        if let Some(doc) = doc {
            members.push(text_member("doc", doc));
        }
        members.push(content);
        if let Shape::Enum { default: Some(default), .. } = shape {
            members.push(text_member("default", default));
        }
        members.extend(self.properties(properties));
        let aliases = aliases.iter().map(|alias| self.reference(alias, namespace)).collect();
        members.extend(self.aliases(aliases));
        Json::Object(members)
    }

    fn field(&mut self, field: &Field, namespace: &str) -> Json {
        let mut members = vec![
            text_member("name", &field.name),
            Member::new("type", self.schema(&field.schema, namespace)),
        ];
        if let Some(doc) = &field.doc {
            members.push(text_member("doc", doc));
        }
        if let Some(default) = &field.default {
            members.push(Member::new("default", default.clone()));
        }
        if let Some(order) = &field.order {
            members.push(text_member("order", order));
        }
        members.extend(self.aliases(field.aliases.iter().map(Json::text).collect()));
        members.extend(self.properties(&field.properties));
        Json::Object(members)
    }

    fn properties(&self, properties: &[Member]) -> Vec<Member> {
        if self.style == Style::Normalized {
            return Json::Object(properties.to_vec()).sorted().members().to_vec();
        }
        properties.to_vec()
    }

    /// The member `aliases`, which is left out if there are none.
    fn aliases(&self, mut aliases: Vec<Json>) -> Option<Member> {
        if aliases.is_empty() {
            return None;
        }
        if self.style == Style::Normalized {
            aliases.sort();
        }
        Some(Member::new("aliases", Json::Array(aliases)))
    }

    fn reference(&self, full_name: &str, namespace: &str) -> Json {
        match self.style {
            Style::Normalized => Json::text(full_name),
            Style::Plain | Style::Inlined => relative_name(full_name, namespace),
        }
    }
}

fn text_member(name: &str, text: &str) -> Member {
    Member::new(name, Json::text(text))
}

/// A name is printed without the namespace around it, unless the rest is a word of Avro.
fn relative_name(full_name: &str, namespace: &str) -> Json {
    let simple = simple_name(full_name);
    let is_reserved = Primitive::named(simple).is_some()
        || ["record", "enum", "array", "map", "union", "fixed"].contains(&simple);
    let is_enough = namespace_of(full_name) == namespace && !is_reserved;
    Json::text(if is_enough { simple } else { full_name })
}
