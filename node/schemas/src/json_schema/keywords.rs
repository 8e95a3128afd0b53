//! Reads the assertions of a node. The drafts spell some of them in several ways, and each function
//! here accepts all of these, so that the other modules need not know drafts.

use std::ops::RangeInclusive;

use crate::json::{Json, Member};

pub(super) const TYPES: [&str; 7] =
    ["string", "number", "integer", "boolean", "object", "array", "null"];

/// The members of a keyword whose value is an object. There are none if it is absent.
fn members<'a>(schema: &'a Json, keyword: &str) -> &'a [Member] {
    schema.get(keyword).map_or(&[], Json::members)
}

/// The items of a keyword whose value is a list. There are none if it is absent.
fn list<'a>(schema: &'a Json, keyword: &str) -> &'a [Json] {
    schema.get(keyword).map_or(&[], Json::items)
}

fn number(schema: &Json, keyword: &str) -> Option<f64> {
    schema.get(keyword)?.as_number()
}

fn is_true(schema: &Json, keyword: &str) -> bool {
    schema.get(keyword) == Some(&Json::Bool(true))
}

/// The names in `type`, or `None` if the schema allows all types.
pub(super) fn types(schema: &Json) -> Option<Vec<&str>> {
    Some(match schema.get("type")? {
        Json::Text(name) => vec![name],
        names => names.items().iter().filter_map(Json::as_text).collect(),
    })
}

/// The narrowest type of a value. `1.0` is an integer.
pub(super) fn type_of(value: &Json) -> &'static str {
    match value {
        Json::Null => "null",
        Json::Bool(_) => "boolean",
        Json::Number(_) => match value.as_number::<f64>() {
            Some(number) if number.fract() == 0.0 => "integer",
            _ => "number",
        },
        Json::Text(_) => "string",
        Json::Array(_) => "array",
        Json::Object(_) => "object",
    }
}

/// Whether each value of the type `narrow` is also of the type `wide`.
pub(super) fn is_subtype(narrow: &str, wide: &str) -> bool {
    narrow == wide || narrow == "integer" && wide == "number"
}

/// The values that `const` or `enum` lists, or `None` if the schema has neither.
pub(super) fn listed_values(schema: &Json) -> Option<&[Json]> {
    match schema.get("const") {
        Some(only) => Some(std::slice::from_ref(only)),
        None => schema.get("enum").map(Json::items),
    }
}

/// A form that is equal for equal values: `1.0` is `1`, and the order of members does not count.
pub(super) fn canonical(value: &Json) -> Json {
    let mut value = value.clone().sorted();
    value.change_all(|part| {
        // A larger number would lose digits. Adding zero turns -0 into 0.
        if let Some(number) = part.as_number::<f64>()
            && number.abs() < 1e15
        {
            *part = Json::number(number + 0.0);
        }
    });
    value
}

/// One end of the range of numbers that a schema allows.
#[derive(Clone, Copy)]
pub(super) enum Side {
    Minimum,
    Maximum,
}

/// The limit at one [`Side`]. Of two bounds at the same side, the greater is the stricter one.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) struct Bound {
    /// This is the minimum, or the negated maximum.
    pub signed_limit: f64,
    /// The same, rounded up. It has the digits of a large integer that the float loses.
    ceiling: i128,
    is_exclusive: bool,
}

impl Bound {
    /// The least integer that it allows, or for a maximum the negated greatest.
    pub(super) fn least_integer(self) -> i128 {
        self.ceiling.saturating_add((self.is_exclusive && self.signed_limit.fract() == 0.0).into())
    }
}

impl Side {
    pub(super) const BOTH: [Side; 2] = [Side::Minimum, Side::Maximum];

    pub(super) fn keyword(self) -> &'static str {
        match self {
            Side::Minimum => "minimum",
            Side::Maximum => "maximum",
        }
    }

    pub(super) fn exclusive_keyword(self) -> &'static str {
        match self {
            Side::Minimum => "exclusiveMinimum",
            Side::Maximum => "exclusiveMaximum",
        }
    }

    pub(super) fn signed(self, number: f64) -> f64 {
        match self {
            Side::Minimum => number,
            Side::Maximum => -number,
        }
    }

    /// The strictest bound that a schema has at this side.
    pub(super) fn bound(self, schema: &Json) -> Option<Bound> {
        let bound = |keyword, is_exclusive| {
            let signed_limit = self.signed(number(schema, keyword)?.clamp(f64::MIN, f64::MAX));
            let integer = schema.get(keyword)?.as_number::<i128>();
            let exact = integer.map(|integer| integer.saturating_mul(self.signed(1.0) as i128));
            Some(Bound {
                signed_limit,
                ceiling: exact.unwrap_or(signed_limit.ceil() as i128),
                is_exclusive,
            })
        };
        // Draft 4 has a boolean beside the plain keyword. Later drafts have a number of its own.
        let plain = bound(self.keyword(), is_true(schema, self.exclusive_keyword()));
        let exclusive = bound(self.exclusive_keyword(), true);
        if plain > exclusive { plain } else { exclusive }
    }
}

pub(super) fn multiple_of(schema: &Json) -> Option<f64> {
    number(schema, "multipleOf")
}

/// This tolerates the rounding of floats, so that 0.3 is a multiple of 0.1.
pub(super) fn is_multiple(number: f64, step: f64) -> bool {
    let quotient = number / step;
    (quotient - quotient.round()).abs() <= 4.0 * f64::EPSILON * quotient.abs()
}

/// Two keywords that limit a count in the values of one type.
pub(super) struct CountKeywords {
    pub for_type: &'static str,
    pub min: &'static str,
    pub max: &'static str,
}

pub(super) const LENGTH: CountKeywords =
    CountKeywords { for_type: "string", min: "minLength", max: "maxLength" };
pub(super) const ITEMS: CountKeywords =
    CountKeywords { for_type: "array", min: "minItems", max: "maxItems" };
pub(super) const PROPERTIES: CountKeywords =
    CountKeywords { for_type: "object", min: "minProperties", max: "maxProperties" };
/// These count only the items that fit `contains`.
pub(super) const CONTAINS: CountKeywords =
    CountKeywords { for_type: "array", min: "minContains", max: "maxContains" };
/// The keywords for the size of a whole value.
pub(super) const SIZES: [CountKeywords; 3] = [LENGTH, ITEMS, PROPERTIES];

impl CountKeywords {
    pub(super) fn allowed_by(&self, schema: &Json) -> RangeInclusive<usize> {
        let min = number(schema, self.min).map_or(0, |min| min as usize);
        let max = number(schema, self.max).map_or(usize::MAX, |max| max as usize);
        min..=max
    }
}

pub(super) fn demands_unique_items(schema: &Json) -> bool {
    is_true(schema, "uniqueItems")
}

pub(super) fn required(schema: &Json) -> impl Iterator<Item = &str> {
    list(schema, "required").iter().filter_map(Json::as_text)
}

/// Each member names a property, and lists those that an object must then also have.
pub(super) fn dependent_required(schema: &Json) -> impl Iterator<Item = &Member> {
    ["dependencies", "dependentRequired"].into_iter().flat_map(|keyword| members(schema, keyword))
}
