//! Reads the keywords of a schema. The drafts spell some of them in several ways, and each function
//! here accepts all of these, so that the other modules need not know drafts.

use std::ops::RangeInclusive;

use crate::json::{Json, Member};

/// The schema that allows every value. It stands in for a keyword that is absent.
pub(super) static ANYTHING: Json = Json::Bool(true);
/// The schema that allows no value.
pub(super) static NOTHING: Json = Json::Bool(false);

pub(super) fn allows_anything(schema: &Json) -> bool {
    *schema == ANYTHING || *schema == Json::Object(Vec::new())
}

/// The members of a keyword whose value is an object. There are none if it is absent.
pub(super) fn members<'a>(schema: &'a Json, keyword: &str) -> &'a [Member] {
    schema.get(keyword).map_or(&[], Json::members)
}

/// The items of a keyword whose value is a list. There are none if it is absent.
pub(super) fn list<'a>(schema: &'a Json, keyword: &str) -> &'a [Json] {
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
    signed_limit: f64,
    is_exclusive: bool,
}

impl Side {
    pub(super) const BOTH: [Side; 2] = [Side::Minimum, Side::Maximum];

    pub(super) fn keyword(self) -> &'static str {
        match self {
            Side::Minimum => "minimum",
            Side::Maximum => "maximum",
        }
    }

    fn exclusive_keyword(self) -> &'static str {
        match self {
            Side::Minimum => "exclusiveMinimum",
            Side::Maximum => "exclusiveMaximum",
        }
    }

    fn signed(self, number: f64) -> f64 {
        match self {
            Side::Minimum => number,
            Side::Maximum => -number,
        }
    }

    /// The strictest bound that a schema has at this side.
    pub(super) fn bound(self, schema: &Json) -> Option<Bound> {
        // Draft 4 has a boolean beside the plain keyword. Later drafts have a number of its own.
        let plain = number(schema, self.keyword()).map(|limit| Bound {
            signed_limit: self.signed(limit),
            is_exclusive: is_true(schema, self.exclusive_keyword()),
        });
        let exclusive = number(schema, self.exclusive_keyword())
            .map(|limit| Bound { signed_limit: self.signed(limit), is_exclusive: true });
        if plain > exclusive { plain } else { exclusive }
    }

    /// The number at which the bound is, whether or not it is allowed itself.
    pub(super) fn limit(self, schema: &Json) -> Option<f64> {
        Some(self.signed(self.bound(schema)?.signed_limit))
    }

    pub(super) fn excludes(self, schema: &Json, number: f64) -> bool {
        let just_allowing = Bound { signed_limit: self.signed(number), is_exclusive: false };
        self.bound(schema) > Some(just_allowing)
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
const PROPERTIES: CountKeywords =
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

/// The schemas for the items of an array.
pub(super) struct ItemSchemas<'a> {
    /// Each of the first items of a tuple has a schema of its own.
    pub prefix: &'a [Json],
    pub rest: &'a Json,
}

impl<'a> ItemSchemas<'a> {
    pub(super) fn of(schema: &'a Json) -> ItemSchemas<'a> {
        match schema.get("items") {
            // This is how the drafts before 2020-12 write a tuple.
            Some(Json::Array(prefix)) => {
                ItemSchemas { prefix, rest: schema.get("additionalItems").unwrap_or(&ANYTHING) }
            }
            rest => {
                ItemSchemas { prefix: list(schema, "prefixItems"), rest: rest.unwrap_or(&ANYTHING) }
            }
        }
    }

    pub(super) fn at(&self, index: usize) -> &'a Json {
        self.prefix.get(index).unwrap_or(self.rest)
    }
}

pub(super) fn demands_unique_items(schema: &Json) -> bool {
    is_true(schema, "uniqueItems")
}

/// The schema that `properties` has for a name.
pub(super) fn declared_property<'a>(schema: &'a Json, name: &str) -> Option<&'a Json> {
    schema.get("properties")?.get(name)
}

/// The schema for the properties that are neither declared nor matched by a pattern.
pub(super) fn additional_properties(schema: &Json) -> &Json {
    schema.get("additionalProperties").unwrap_or(&ANYTHING)
}

pub(super) fn required(schema: &Json) -> impl Iterator<Item = &str> {
    list(schema, "required").iter().filter_map(Json::as_text)
}

pub(super) fn is_required(schema: &Json, property: &str) -> bool {
    required(schema).any(|name| name == property)
}

/// What an object must fit if it has the property with a member's name. The member's value is a list
/// of further properties that it must have, or a schema for the whole object.
pub(super) fn dependencies(schema: &Json) -> impl Iterator<Item = &Member> {
    let keywords = ["dependencies", "dependentRequired", "dependentSchemas"];
    keywords.into_iter().flat_map(|keyword| members(schema, keyword))
}
