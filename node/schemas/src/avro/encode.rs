//! Writes plain JSON in Avro's binary encoding.
//!
//! Plain JSON does not name the branch of a union, so the encoder tries the branches in turn, and
//! takes back what a failed attempt has written.

use std::collections::BTreeMap;

use kraft_varint as varint;

use super::logical::Logical;
use super::types::{Avro, Definition, Field, Kind, Primitive, Shape, Type, simple_name};
use crate::json::{Json, Member};
use crate::limits::Budget;
use crate::problem::Problem;

struct Encoder<'a> {
    avro: &'a Avro,
    out: Vec<u8>,
    budget: Budget,
    /// Whether the value is the default of a missing field. A default ignores logical types: it has
    /// the bytes of a decimal, and not its digits.
    is_in_default: bool,
}

/// Why a value was not written.
enum Rejection {
    /// The value is of another type. [`Encoder::value`] puts that into words.
    WrongType,
    /// More is known, such as the field that is at fault.
    Explained(Problem),
}

impl From<Problem> for Rejection {
    fn from(problem: Problem) -> Rejection {
        Rejection::Explained(problem)
    }
}

/// When a branch of a union is tried for a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Preference {
    First,
    /// A double would round this integer.
    Later,
    /// A float loses the digits of most numbers, and bytes would take most strings.
    Last,
}

impl Preference {
    fn of(branch: &Type, value: &Json) -> Preference {
        let is_rounded = |integer: i64| integer.unsigned_abs() > 1 << f64::MANTISSA_DIGITS;
        match branch.kind {
            Kind::Primitive(Primitive::Float | Primitive::Bytes) => Preference::Last,
            Kind::Primitive(Primitive::Double) if value.as_number().is_some_and(is_rounded) => {
                Preference::Later
            }
            _ => Preference::First,
        }
    }
}

/// One way to write a value as a union.
struct Attempt<'a> {
    branch_index: usize,
    value: &'a Json,
}

impl Avro {
    pub(super) fn encode_part(&self, schema: &Type, value: &Json) -> Result<Vec<u8>, Problem> {
        let mut encoder = Encoder::new(self, Budget::default());
        let written = encoder.value(schema, value);
        encoder.budget.check()?;
        written.map(|()| encoder.out)
    }

    pub(crate) fn encode(&self, value: &Json) -> Result<Vec<u8>, Problem> {
        let encoded = self.encode_part(&self.root, value)?;
        let mut payload = &encoded[..];
        // If the whole schema is `bytes`, serializers write them without their length.
        if self.root.is(Primitive::Bytes) {
            varint::take(&mut payload);
        }
        Ok(payload.to_vec())
    }

    /// Whether the plain value of one branch would be written as something else.
    pub(super) fn needs_wrapper(
        &self,
        branches: &[Type],
        index: usize,
        value: &Json,
        budget: &mut Budget,
    ) -> bool {
        let is_plainly_meant =
            *value == Json::Null || is_only_branch_beside_null(&branches[index], branches);
        if is_plainly_meant && value.members().len() != 1 {
            return false;
        }
        let is_own = |attempt: &Attempt<'_>| {
            attempt.branch_index == index && std::ptr::eq(attempt.value, value)
        };
        let mut earlier =
            self.attempts(branches, value).into_iter().take_while(|attempt| !is_own(attempt));
        let mut encoder = Encoder::new(self, std::mem::take(budget));
        let is_taken = earlier.any(|attempt| {
            let branch = &branches[attempt.branch_index];
            (!branch.is(Primitive::Null) || *attempt.value == Json::Null)
                && encoder.value(branch, attempt.value).is_ok()
        });
        *budget = encoder.budget;
        is_taken
    }

    fn wrong_type(&self, schema: &Type, value: &Json) -> Problem {
        let properties = match schema.kind {
            Kind::Named(index) => &self.definitions[index].properties,
            _ => &schema.properties,
        };
        let mut reason = format!("{} is no {}", value.brief(), self.describe(schema));
        // The logical type may be what the value does not fit.
        if !properties.is_empty() {
            reason += &format!(" with {}", Json::Object(properties.clone()).brief());
        }
        Problem::new(reason)
    }

    /// Lists the ways to write a value as a union, the best first.
    fn attempts<'v>(&self, branches: &[Type], value: &'v Json) -> Vec<Attempt<'v>> {
        let mut attempts = Vec::with_capacity(branches.len());
        // Avro's own JSON encoding wraps the value in the name of its branch.
        if let [wrapper] = value.members() {
            for (branch_index, branch) in branches.iter().enumerate() {
                let name = self.name_of(branch);
                // A full name wins over the same simple name of another branch.
                if wrapper.name == name {
                    attempts.insert(0, Attempt { branch_index, value: &wrapper.value });
                } else if wrapper.name == simple_name(name) {
                    attempts.push(Attempt { branch_index, value: &wrapper.value });
                }
            }
        }
        for preference in [Preference::First, Preference::Later, Preference::Last] {
            for (branch_index, branch) in branches.iter().enumerate() {
                if Preference::of(branch, value) == preference {
                    attempts.push(Attempt { branch_index, value });
                }
            }
        }
        attempts
    }
}

impl<'a> Encoder<'a> {
    fn new(avro: &'a Avro, budget: Budget) -> Encoder<'a> {
        Encoder { avro, out: Vec::new(), budget, is_in_default: false }
    }

    fn value(&mut self, schema: &Type, value: &Json) -> Result<(), Problem> {
        self.budget.enter()?;
        let written = match (&schema.kind, value) {
            (Kind::Primitive(primitive), _) => {
                let logical = self.unless_in_default(Logical::of_primitive(*primitive, schema));
                self.primitive(*primitive, logical, value).ok_or(Rejection::WrongType)
            }
            (Kind::Array(of_items), Json::Array(items)) => self.array(of_items, items),
            (Kind::Map(of_values), Json::Object(entries)) => self.map(of_values, entries),
            (Kind::Union(branches), _) => self.union(branches, value),
            (Kind::Named(index), _) => self.named(&self.avro.definitions[*index], value),
            _ => Err(Rejection::WrongType),
        };
        self.budget.leave();
        match written {
            Ok(()) => Ok(()),
            Err(Rejection::WrongType) => Err(self.avro.wrong_type(schema, value)),
            Err(Rejection::Explained(problem)) => Err(problem),
        }
    }

    fn unless_in_default(&self, logical: Option<Logical>) -> Option<Logical> {
        if self.is_in_default { None } else { logical }
    }

    /// Returns `None` if the value is of another type.
    fn primitive(
        &mut self,
        primitive: Primitive,
        logical: Option<Logical>,
        value: &Json,
    ) -> Option<()> {
        match (primitive, value) {
            (Primitive::Null, Json::Null) => {}
            (Primitive::Boolean, Json::Bool(is_true)) => self.out.push(u8::from(*is_true)),
            (Primitive::Int, _) => {
                let int = i32::try_from(as_long(value, logical)?).ok()?;
                varint::put(&mut self.out, int.into());
            }
            (Primitive::Long, _) => varint::put(&mut self.out, as_long(value, logical)?),
            (Primitive::Float, _) => self.out.extend(as_float(value)?.to_le_bytes()),
            (Primitive::Double, _) => self.out.extend(as_double(value)?.to_le_bytes()),
            (Primitive::Bytes, _) => self.length_and_bytes(&as_bytes(value, logical, None)?),
            (Primitive::String, Json::Text(text)) => {
                // A UUID is written as its text, but it must be a valid one.
                if let Some(uuid) = logical {
                    uuid.to_bytes(value, None)?;
                }
                self.length_and_bytes(text.as_bytes());
            }
            _ => return None,
        }
        Some(())
    }

    fn named(&mut self, definition: &Definition, value: &Json) -> Result<(), Rejection> {
        match (&definition.shape, value) {
            (Shape::Record { fields, .. }, Json::Object(members)) => {
                self.record(&definition.full_name, fields, members)?;
            }
            (Shape::Enum { symbols, .. }, Json::Text(wanted)) => {
                let Some(index) = symbols.iter().position(|symbol| symbol == wanted) else {
                    let symbols = Json::text(symbols.join(", ")).brief();
                    let reason = format!("{} is none of {symbols}", value.brief());
                    return Err(Problem::new(reason).into());
                };
                self.count(index);
            }
            (Shape::Fixed { size }, _) => {
                let logical = self.unless_in_default(Logical::of_fixed(definition));
                match as_bytes(value, logical, Some(*size)) {
                    Some(bytes) if bytes.len() == *size => self.out.extend(bytes),
                    _ => return Err(Rejection::WrongType),
                }
            }
            _ => return Err(Rejection::WrongType),
        }
        Ok(())
    }

    fn record(&mut self, name: &str, fields: &[Field], members: &[Member]) -> Result<(), Problem> {
        let mut unused = BTreeMap::new();
        for member in members {
            unused.insert(&member.name, &member.value);
        }
        let values = Vec::from_iter(fields.iter().map(|field| unused.remove(&field.name)));
        // An unknown member is probably a misspelt field, so it is reported before a missing one.
        if !self.is_in_default
            && let Some(unknown) = unused.keys().next()
        {
            return Err(Problem::new(format!("{name} has no such field")).within(unknown));
        }
        for (field, value) in fields.iter().zip(values) {
            let written = match value {
                Some(value) => self.value(&field.schema, value),
                None => self.missing_field(field),
            };
            written.map_err(|problem| problem.within(&field.name))?;
        }
        Ok(())
    }

    /// Writes the default of a field, or null if it has none.
    fn missing_field(&mut self, field: &Field) -> Result<(), Problem> {
        let was_in_default = std::mem::replace(&mut self.is_in_default, true);
        let written = self.value(&field.schema, field.default.as_ref().unwrap_or(&Json::Null));
        self.is_in_default = was_in_default;
        written.map_err(|_| Problem::new("the field is missing, and has no valid default"))
    }

    /// Writes the index of the first branch that takes the value, and then the value.
    fn union(&mut self, branches: &[Type], value: &Json) -> Result<(), Rejection> {
        let start = self.out.len();
        let mut deepest: Option<Problem> = None;
        for Attempt { branch_index, value } in self.avro.attempts(branches, value) {
            let branch = &branches[branch_index];
            self.count(branch_index);
            let Err(problem) = self.value(branch, value) else { return Ok(()) };
            self.out.truncate(start);
            // That a value is not of one branch says little, unless that branch must have been meant.
            let is_telling = problem.is_nested() || is_only_branch_beside_null(branch, branches);
            if is_telling && deepest.as_ref().is_none_or(|known| problem.is_deeper_than(known)) {
                deepest = Some(problem);
            }
        }
        Err(deepest.map_or(Rejection::WrongType, Rejection::Explained))
    }

    fn array(&mut self, of_items: &Type, items: &[Json]) -> Result<(), Rejection> {
        self.begin_blocks(items.len());
        for (index, item) in items.iter().enumerate() {
            self.value(of_items, item).map_err(|problem| problem.within(index))?;
        }
        self.end_blocks();
        Ok(())
    }

    fn map(&mut self, of_values: &Type, entries: &[Member]) -> Result<(), Rejection> {
        self.begin_blocks(entries.len());
        for Member { name: key, value } in entries {
            self.length_and_bytes(key.as_bytes());
            self.value(of_values, value).map_err(|problem| problem.within(key))?;
        }
        self.end_blocks();
        Ok(())
    }

    /// An array or a map is a series of blocks that ends with an empty one. All items go into one.
    fn begin_blocks(&mut self, item_count: usize) {
        if item_count > 0 {
            self.count(item_count);
        }
    }

    fn end_blocks(&mut self) {
        self.out.push(0);
    }

    /// Writes a length, a number of items, or an index.
    fn count(&mut self, count: usize) {
        varint::put(&mut self.out, count as i64);
    }

    fn length_and_bytes(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.out.extend(bytes);
    }
}

fn is_only_branch_beside_null(branch: &Type, branches: &[Type]) -> bool {
    let [first, second] = branches else { return false };
    !branch.is(Primitive::Null) && (first.is(Primitive::Null) || second.is(Primitive::Null))
}

/// A date or a time may be given as its number, or as text.
fn as_long(value: &Json, logical: Option<Logical>) -> Option<i64> {
    match value {
        Json::Text(text) => logical?.to_number(text),
        _ => value.as_number(),
    }
}

fn as_double(value: &Json) -> Option<f64> {
    match value.as_text() {
        // JSON has no numbers for these three.
        Some(word @ ("NaN" | "Infinity" | "-Infinity")) => word.parse().ok(),
        _ => value.as_number::<f64>().filter(|number| number.is_finite()),
    }
}

/// A number may lose digits, but it must not become infinite.
fn as_float(value: &Json) -> Option<f32> {
    let double = as_double(value)?;
    let float = double as f32;
    if float.is_finite() == double.is_finite() { Some(float) } else { None }
}

fn as_bytes(value: &Json, logical: Option<Logical>, fixed_size: Option<usize>) -> Option<Vec<u8>> {
    match logical {
        Some(logical) => logical.to_bytes(value, fixed_size),
        None => value.as_text()?.chars().map(|character| u8::try_from(character).ok()).collect(),
    }
}
