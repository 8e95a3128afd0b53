//! Plain JSON in Avro's binary encoding.

use super::logical::Logical;
use super::types::{Avro, Field, Kind, Named, Primitive, Shape, Type, split};
use crate::json::{BRANCH, Json, Members};
use crate::limits::Budget;
use crate::problem::{Problem, wrong};
use crate::varint;

struct Encoder<'a> {
    avro: &'a Avro,
    out: Vec<u8>,
    budget: Budget,
    /// A default has the bytes of a decimal, not its digits.
    is_in_default: bool,
}

impl Avro {
    pub(crate) fn encode(&self, value: &Json) -> Result<Vec<u8>, Problem> {
        let mut encoder = Encoder {
            avro: self,
            out: Vec::new(),
            budget: Budget::default(),
            is_in_default: false,
        };
        let encoded = encoder.value(&self.root, value);
        encoder.budget.check().and(encoded)?;
        let mut bytes = &encoder.out[..];
        // Serializers write these without their length.
        if self.root.is(Primitive::Bytes) {
            varint::take(&mut bytes);
        }
        Ok(bytes.to_vec())
    }

    /// Whether the value could be written as this type.
    pub(super) fn fits(&self, of: &Type, value: &Json, budget: &mut Budget) -> bool {
        let mut encoder = Encoder {
            avro: self,
            out: Vec::new(),
            budget: std::mem::take(budget),
            is_in_default: false,
        };
        let fits = encoder.value(of, value).is_ok();
        *budget = encoder.budget;
        fits
    }
}

impl Encoder<'_> {
    fn value(&mut self, of: &Type, value: &Json) -> Result<(), Problem> {
        self.budget.enter()?;
        let written = match (&of.kind, value) {
            (Kind::Primitive(it), _) => {
                self.primitive(*it, self.logical(it.name(), &of.properties), value).map(Ok)
            }
            (Kind::Array(of), Json::Array(items)) => Some(
                self.block(items, |it, at, item| it.value(of, item).map_err(|it| it.within(at))),
            ),
            (Kind::Map(of), Json::Object(members)) => {
                Some(self.block(members, |it, _, (key, value)| {
                    it.sized(key.as_bytes());
                    it.value(of, value).map_err(|it| it.within(key))
                }))
            }
            (Kind::Union(branches), _) => self.union(branches, value),
            (Kind::Named(at), _) => self.named(&self.avro.named[*at], value),
            _ => None,
        };
        self.budget.leave();
        written.unwrap_or_else(|| {
            let properties = if let Kind::Named(at) = of.kind {
                &self.avro.named[at].properties
            } else {
                &of.properties
            };
            let more = if properties.is_empty() {
                String::new()
            } else {
                format!(" with {}", Json::Object(properties.clone()).brief())
            };
            wrong(format!("{} is no {}{more}", value.brief(), self.avro.describe(of)))
        })
    }

    fn logical(&self, base: &str, properties: &Members) -> Option<Logical> {
        Logical::of(base, properties).filter(|_| !self.is_in_default)
    }

    /// `None` if the value is of another type, as in the next functions.
    fn primitive(
        &mut self,
        primitive: Primitive,
        logical: Option<Logical>,
        value: &Json,
    ) -> Option<()> {
        let whole = || value.as_number::<i64>().or_else(|| logical?.to_number(value.as_text()?));
        let real = || match value {
            Json::Text(word) if ["NaN", "Infinity", "-Infinity"].contains(&&**word) => {
                word.parse().ok()
            }
            _ => value.as_number::<f64>().filter(|it| it.is_finite()),
        };
        match (primitive, value) {
            (Primitive::Null, Json::Null) => {}
            (Primitive::Boolean, Json::Bool(value)) => self.out.push((*value).into()),
            (Primitive::Int, _) => varint::put(&mut self.out, i32::try_from(whole()?).ok()?.into()),
            (Primitive::Long, _) => varint::put(&mut self.out, whole()?),
            (Primitive::Float, _) => self.out.extend(
                (real().filter(|it| it.is_finite() == (*it as f32).is_finite())? as f32)
                    .to_le_bytes(),
            ),
            (Primitive::Double, _) => self.out.extend(real()?.to_le_bytes()),
            (Primitive::Bytes, _) => self.sized(&bytes(value, logical, None)?),
            (Primitive::String, Json::Text(text))
                if logical.is_none_or(|it| it.to_bytes(value, None).is_some()) =>
            {
                self.sized(text.as_bytes())
            }
            _ => return None,
        }
        Some(())
    }

    fn named(&mut self, named: &Named, value: &Json) -> Option<Result<(), Problem>> {
        match (&named.shape, value) {
            (Shape::Record { fields, .. }, Json::Object(members)) => {
                return Some(self.record(&named.name, fields, members));
            }
            (Shape::Enum { symbols, .. }, Json::Text(symbol)) => {
                match symbols.iter().position(|it| it == symbol) {
                    Some(index) => varint::put(&mut self.out, index as i64),
                    None => {
                        return Some(wrong(format!(
                            "{} is none of {}",
                            value.brief(),
                            Json::text(symbols.join(", ")).brief()
                        )));
                    }
                }
            }
            (Shape::Fixed(size), _) => {
                let logical = self.logical("fixed", &named.properties);
                self.out.extend(bytes(value, logical, Some(*size)).filter(|it| it.len() == *size)?);
            }
            _ => return None,
        }
        Some(Ok(()))
    }

    fn record(&mut self, name: &str, fields: &[Field], members: &Members) -> Result<(), Problem> {
        let mut given =
            std::collections::BTreeMap::from_iter(members.iter().map(|it| (&it.0, &it.1)));
        let values = Vec::from_iter(fields.iter().map(|it| given.remove(&it.name)));
        if let Some((unknown, _)) = given.pop_first().filter(|_| !self.is_in_default) {
            return Err(Problem::new(format!("{name} has no such field")).within(unknown));
        }
        for (Field { name, of, default, .. }, value) in fields.iter().zip(values) {
            let was_in_default = self.is_in_default;
            self.is_in_default |= value.is_none();
            let written = self.value(of, value.or(default.as_ref()).unwrap_or(&Json::Null));
            self.is_in_default = was_in_default;
            let missing = |_| Problem::new("the field is missing, and has no valid default");
            if value.is_some() { written } else { written.map_err(missing) }
                .map_err(|it| it.within(name))?;
        }
        Ok(())
    }

    /// The first branch that fits, with those last that lose digits or take any text for bytes. Avro's own JSON, which
    /// names the branch, is accepted too.
    fn union(&mut self, branches: &[Type], value: &Json) -> Option<Result<(), Problem>> {
        if let [(name, inner)] = value.members()
            && let Some(index) = name.strip_prefix(BRANCH).and_then(|it| it.parse::<usize>().ok())
        {
            varint::put(&mut self.out, index as i64);
            return Some(self.value(branches.get(index)?, inner));
        }
        let mut plain =
            Vec::from_iter(branches.iter().enumerate().map(|(index, of)| (index, of, value)));
        let is_huge = value
            .as_number::<i64>()
            .is_some_and(|it| it.unsigned_abs() > 1 << f64::MANTISSA_DIGITS);
        plain.sort_by_key(|(_, of, _)| {
            (
                of.is(Primitive::Float) || of.is(Primitive::Bytes),
                is_huge && of.is(Primitive::Double),
            )
        });
        let avro = self.avro;
        let wrapped = branches.iter().enumerate().filter_map(|(index, of)| match value.members() {
            [(name, inner)] if [avro.name_of(of), split(avro.name_of(of)).1].contains(&&**name) => {
                Some((index, of, inner))
            }
            _ => None,
        });
        let (length, mut deepest) = (self.out.len(), None::<Problem>);
        for (index, of, value) in plain.into_iter().chain(wrapped) {
            varint::put(&mut self.out, index as i64);
            let Err(problem) = self.value(of, value) else { return Some(Ok(())) };
            self.out.truncate(length);
            let is_the_only = branches.len() == 2
                && !of.is(Primitive::Null)
                && branches.iter().any(|it| it.is(Primitive::Null));
            if (is_the_only || !problem.path.is_empty())
                && deepest.as_ref().is_none_or(|it| it.path.len() < problem.path.len())
            {
                deepest = Some(problem);
            }
        }
        deepest.map(Err)
    }

    fn block<T>(
        &mut self,
        items: &[T],
        put: impl Fn(&mut Self, usize, &T) -> Result<(), Problem>,
    ) -> Result<(), Problem> {
        if !items.is_empty() {
            varint::put(&mut self.out, items.len() as i64);
        }
        items.iter().enumerate().try_for_each(|(at, item)| put(self, at, item))?;
        self.out.push(0);
        Ok(())
    }

    fn sized(&mut self, bytes: &[u8]) {
        varint::put(&mut self.out, bytes.len() as i64);
        self.out.extend(bytes);
    }
}

fn bytes(value: &Json, logical: Option<Logical>, size: Option<usize>) -> Option<Vec<u8>> {
    match logical {
        Some(logical) => logical.to_bytes(value, size),
        None => value.as_text()?.chars().map(|it| u8::try_from(it).ok()).collect(),
    }
}
