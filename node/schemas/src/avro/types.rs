//! A parsed schema.

use crate::json::{Json, Members};

pub(crate) struct Avro {
    pub(super) root: Type,
    /// With those of the imports.
    pub(super) named: Vec<Named>,
}

pub(super) struct Type {
    pub kind: Kind,
    /// The attributes that Avro itself does not know, such as `logicalType`. A named type has them in its definition.
    pub properties: Members,
}

pub(super) enum Kind {
    Primitive(Primitive),
    Array(Box<Type>),
    Map(Box<Type>),
    Union(Vec<Type>),
    /// Its place in [`Avro::named`].
    Named(usize),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Primitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

const PRIMITIVES: [(Primitive, &str); 8] = [
    (Primitive::Null, "null"),
    (Primitive::Boolean, "boolean"),
    (Primitive::Int, "int"),
    (Primitive::Long, "long"),
    (Primitive::Float, "float"),
    (Primitive::Double, "double"),
    (Primitive::Bytes, "bytes"),
    (Primitive::String, "string"),
];

impl Primitive {
    pub(super) fn named(name: &str) -> Option<Primitive> {
        PRIMITIVES.iter().find(|it| it.1 == name).map(|it| it.0)
    }

    pub(super) fn name(self) -> &'static str {
        PRIMITIVES[self as usize].1
    }
}

#[derive(Default)]
pub(super) struct Named {
    /// With its namespace, as are the aliases.
    pub name: String,
    pub aliases: Vec<String>,
    pub doc: Option<String>,
    pub properties: Members,
    pub shape: Shape,
    pub is_imported: bool,
}

#[derive(Default)]
pub(super) enum Shape {
    /// It is used before its definition. None remains in a parsed schema.
    #[default]
    Undefined,
    Record {
        fields: Vec<Field>,
        is_error: bool,
    },
    Enum {
        symbols: Vec<String>,
        default: Option<String>,
    },
    Fixed(usize),
}

pub(super) struct Field {
    pub name: String,
    pub of: Type,
    pub doc: Option<String>,
    pub default: Option<Json>,
    /// Unless it is `ascending`.
    pub order: Option<String>,
    pub aliases: Vec<String>,
    pub properties: Members,
}

/// The namespace, which may be empty, and the rest.
pub(super) fn split(name: &str) -> (&str, &str) {
    name.rsplit_once('.').unwrap_or(("", name))
}

impl Avro {
    pub(crate) fn has_field(&self, name: &str) -> bool {
        let Kind::Named(at) = self.root.kind else { return false };
        matches!(&self.named[at].shape, Shape::Record { fields, .. } if fields.iter().any(|it| it.name == name))
    }

    /// As a union's branch is called.
    pub(super) fn name_of(&self, of: &Type) -> &str {
        match &of.kind {
            Kind::Primitive(it) => it.name(),
            Kind::Array(_) => "array",
            Kind::Map(_) => "map",
            Kind::Union(_) => "union",
            Kind::Named(at) => &self.named[*at].name,
        }
    }

    /// For a message: `long`, or `null or string`.
    pub(super) fn describe(&self, of: &Type) -> String {
        match &of.kind {
            Kind::Union(branches) => {
                Vec::from_iter(branches.iter().map(|it| self.name_of(it))).join(" or ")
            }
            _ => self.name_of(of).to_owned(),
        }
    }
}

impl Type {
    pub(super) fn is(&self, primitive: Primitive) -> bool {
        matches!(self.kind, Kind::Primitive(it) if it == primitive)
    }
}
