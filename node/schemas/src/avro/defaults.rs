//! Whether the defaults of fields fit their types. A registry asks this only when it normalises.

use super::types::{Avro, Kind, Primitive, Shape, Type};
use crate::json::Json;
use crate::limits::Budget;
use crate::problem::{Problem, wrong};

impl Avro {
    pub(super) fn check_default_values(&self) -> Result<(), Problem> {
        let mut budget = Budget::default();
        for named in self.named.iter().filter(|it| !it.is_imported) {
            let Shape::Record { fields, .. } = &named.shape else { continue };
            for field in fields {
                if let Some(default) =
                    field.default.as_ref().filter(|it| !self.is_value(it, &field.of, &mut budget))
                {
                    budget.check()?;
                    let (name, kind) = (&field.name, self.describe(&field.of));
                    return wrong(format!(
                        "the default {} of the field '{name}' is no {kind}",
                        default.brief()
                    ));
                }
            }
        }
        Ok(())
    }

    fn is_value(&self, json: &Json, of: &Type, budget: &mut Budget) -> bool {
        if budget.enter().is_err() {
            return false;
        }
        let mut is = |json, of| self.is_value(json, of, budget);
        let fits = match (&of.kind, json) {
            (Kind::Primitive(Primitive::Int), _) => json.as_number::<i32>().is_some(),
            (Kind::Primitive(Primitive::Long), _) => json.as_number::<i64>().is_some(),
            (Kind::Primitive(Primitive::Null), Json::Null)
            | (Kind::Primitive(Primitive::Boolean), Json::Bool(_))
            | (Kind::Primitive(Primitive::Float | Primitive::Double), Json::Number(_))
            | (Kind::Primitive(Primitive::Bytes | Primitive::String), Json::Text(_)) => true,
            (Kind::Array(of), Json::Array(items)) => items.iter().all(|it| is(it, of)),
            (Kind::Map(of), Json::Object(members)) => members.iter().all(|it| is(&it.1, of)),
            (Kind::Union(branches), _) => branches.iter().any(|of| is(json, of)),
            (Kind::Named(at), _) => match (&self.named[*at].shape, json) {
                (Shape::Record { fields, .. }, Json::Object(_)) => fields.iter().all(|it| {
                    json.get(&it.name)
                        .or(it.default.as_ref())
                        .is_some_and(|value| is(value, &it.of))
                }),
                (Shape::Enum { .. } | Shape::Fixed(_), Json::Text(_)) => true,
                _ => false,
            },
            _ => false,
        };
        budget.leave();
        fits
    }
}
