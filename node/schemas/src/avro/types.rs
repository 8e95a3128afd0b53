//! The types of a parsed Avro schema.
//!
//! Records, enums and fixed types have names, and a record may contain itself. So their definitions
//! are in one list, and the tree of types refers to them by their index.

use crate::json::{Json, Member};

pub(crate) struct Avro {
    pub(super) root: Type,
    /// The named types of the schema and of its imports.
    pub(super) definitions: Vec<Definition>,
}

pub(super) struct Type {
    pub kind: Kind,
    /// The attributes that Avro itself does not know, such as `logicalType`. A named type has them
    /// in its definition.
    pub properties: Vec<Member>,
}

pub(super) enum Kind {
    Primitive(Primitive),
    Array(Box<Type>),
    Map(Box<Type>),
    Union(Vec<Type>),
    /// A record, an enum or a fixed has its index in [`Avro::definitions`].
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

/// The definition of a record, an enum or a fixed.
#[derive(Default)]
pub(super) struct Definition {
    /// The name includes its namespace, as each alias does.
    pub full_name: String,
    pub aliases: Vec<String>,
    pub doc: Option<String>,
    pub properties: Vec<Member>,
    pub shape: Shape,
    /// Whether an import defines it. The printed text then has only its name.
    pub is_imported: bool,
}

#[derive(Default)]
pub(super) enum Shape {
    /// The name was used, and its definition has not come yet. A parsed schema has no such type.
    #[default]
    Undefined,
    Record {
        fields: Vec<Field>,
        /// Whether it was declared as `error`, which only the printed text shows.
        is_error: bool,
    },
    Enum {
        symbols: Vec<String>,
        /// The symbol that a reader takes for those that it lacks.
        default: Option<String>,
    },
    Fixed {
        size: usize,
    },
}

pub(super) struct Field {
    pub name: String,
    pub schema: Type,
    pub doc: Option<String>,
    pub default: Option<Json>,
    /// The sort order is `None` for `ascending`, which Java does not print.
    pub order: Option<String>,
    pub aliases: Vec<String>,
    pub properties: Vec<Member>,
}

impl Avro {
    pub(crate) fn has_field(&self, name: &str) -> bool {
        let Kind::Named(index) = self.root.kind else { return false };
        self.definitions[index].fields().iter().any(|field| field.name == name)
    }

    pub(crate) fn has_only_strings(&self) -> bool {
        self.root.branches().iter().all(|branch| match branch.kind {
            Kind::Named(index) => !matches!(self.definitions[index].shape, Shape::Record { .. }),
            Kind::Primitive(Primitive::Null | Primitive::Bytes | Primitive::String) => true,
            _ => false,
        })
    }

    pub(super) fn name_of(&self, schema: &Type) -> &str {
        schema.name(&self.definitions)
    }

    /// Describes a type for a message, such as `long`, or `null or string`.
    pub(super) fn describe(&self, schema: &Type) -> String {
        match &schema.kind {
            Kind::Union(branches) => {
                Vec::from_iter(branches.iter().map(|branch| self.name_of(branch))).join(" or ")
            }
            _ => self.name_of(schema).to_owned(),
        }
    }
}

impl Type {
    pub(super) fn without_properties(kind: Kind) -> Type {
        Type { kind, properties: Vec::new() }
    }

    /// The branches of a union, or else the type itself.
    pub(super) fn branches(&self) -> &[Type] {
        match &self.kind {
            Kind::Union(branches) => branches,
            _ => std::slice::from_ref(self),
        }
    }

    pub(super) fn is(&self, primitive: Primitive) -> bool {
        matches!(self.kind, Kind::Primitive(own) if own == primitive)
    }

    /// The name by which a union tells its branches apart.
    pub(super) fn name<'a>(&self, definitions: &'a [Definition]) -> &'a str {
        match &self.kind {
            Kind::Primitive(primitive) => primitive.name(),
            Kind::Array(_) => "array",
            Kind::Map(_) => "map",
            Kind::Union(_) => "union",
            Kind::Named(index) => &definitions[*index].full_name,
        }
    }
}

impl Definition {
    pub(super) fn is_defined(&self) -> bool {
        !matches!(self.shape, Shape::Undefined)
    }

    /// The fields of a record. The other shapes have none.
    pub(super) fn fields(&self) -> &[Field] {
        if let Shape::Record { fields, .. } = &self.shape { fields } else { &[] }
    }
}

impl Primitive {
    pub(super) fn named(name: &str) -> Option<Primitive> {
        use Primitive::{Boolean, Bytes, Double, Float, Int, Long, Null, String};
        let all = [Null, Boolean, Int, Long, Float, Double, Bytes, String];
        all.into_iter().find(|primitive| primitive.name() == name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Primitive::Null => "null",
            Primitive::Boolean => "boolean",
            Primitive::Int => "int",
            Primitive::Long => "long",
            Primitive::Float => "float",
            Primitive::Double => "double",
            Primitive::Bytes => "bytes",
            Primitive::String => "string",
        }
    }
}

/// The part of a full name before its last dot. It is empty if there is no dot.
pub(super) fn namespace_of(full_name: &str) -> &str {
    full_name.rsplit_once('.').map_or("", |(namespace, _)| namespace)
}

/// A full name without its namespace.
pub(super) fn simple_name(full_name: &str) -> &str {
    full_name.rsplit_once('.').map_or(full_name, |(_, name)| name)
}
