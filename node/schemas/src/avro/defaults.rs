//! Checks that the defaults of fields fit their types.
//!
//! Confluent's registry checks this only when it normalises a schema, so the parser does not.

use super::types::{Avro, Field, Kind, Primitive, Shape, Type};
use crate::json::Json;
use crate::limits::Budget;
use crate::problem::{Problem, wrong};

impl Avro {
    pub(super) fn check_default_values(&self) -> Result<(), Problem> {
        let mut budget = Budget::default();
        for definition in self.definitions.iter().filter(|definition| !definition.is_imported) {
            for Field { name, schema, default, .. } in definition.fields() {
                if let Some(default) = default
                    && !self.is_valid_default(default, schema, &mut budget)
                {
                    budget.check()?;
                    return wrong(format!(
                        "the default {} of the field '{name}' is no {}",
                        default.brief(),
                        self.describe(schema)
                    ));
                }
            }
        }
        Ok(())
    }

    fn is_valid_default(&self, value: &Json, schema: &Type, budget: &mut Budget) -> bool {
        if budget.enter().is_err() {
            return false;
        }
        let is_valid = match (&schema.kind, value) {
            (Kind::Primitive(primitive), _) => is_valid_primitive(value, *primitive),
            (Kind::Array(of_items), Json::Array(items)) => {
                items.iter().all(|item| self.is_valid_default(item, of_items, budget))
            }
            (Kind::Map(of_values), Json::Object(entries)) => {
                entries.iter().all(|entry| self.is_valid_default(&entry.value, of_values, budget))
            }
            (Kind::Union(branches), _) => {
                branches.iter().any(|branch| self.is_valid_default(value, branch, budget))
            }
            (Kind::Named(index), _) => match (&self.definitions[*index].shape, value) {
                (Shape::Record { fields, .. }, Json::Object(_)) => {
                    fields.iter().all(|field| self.has_valid_field(value, field, budget))
                }
                // As in Java, any string will do.
                (Shape::Enum { .. } | Shape::Fixed { .. }, Json::Text(_)) => true,
                _ => false,
            },
            _ => false,
        };
        budget.leave();
        is_valid
    }

    /// The default of a record may leave out a field that has a default of its own.
    fn has_valid_field(&self, record: &Json, field: &Field, budget: &mut Budget) -> bool {
        match record.get(&field.name).or(field.default.as_ref()) {
            Some(value) => self.is_valid_default(value, &field.schema, budget),
            None => false,
        }
    }
}

fn is_valid_primitive(value: &Json, primitive: Primitive) -> bool {
    match primitive {
        Primitive::Null => matches!(value, Json::Null),
        Primitive::Boolean => matches!(value, Json::Bool(_)),
        Primitive::Int => value.as_number::<i32>().is_some(),
        Primitive::Long => value.as_number::<i64>().is_some(),
        Primitive::Float | Primitive::Double => matches!(value, Json::Number(_)),
        Primitive::Bytes | Primitive::String => matches!(value, Json::Text(_)),
    }
}
