//! The keywords that drafts write in several ways.

use std::cell::RefCell;
use std::collections::BTreeMap;

use regex_automata::nfa::thompson::NFA;
use regex_automata::nfa::thompson::pikevm::PikeVM;

use crate::json::Json;

pub(super) const TYPES: [&str; 7] =
    ["string", "number", "integer", "boolean", "object", "array", "null"];
/// Each has a least and a most: `minLength` and `maxLength`.
pub(super) const SIZES: [(&str, &str); 3] =
    [("string", "Length"), ("array", "Items"), ("object", "Properties")];
pub(super) static ANY: Json = Json::Bool(true);

/// A limit for numbers, and whether it is excluded itself.
pub(super) type Bound = (f64, bool);

/// `None` if all are allowed.
pub(super) fn types(schema: &Json) -> Option<Vec<&str>> {
    let given = schema.get("type")?;
    Some(
        given.as_text().into_iter().chain(given.items().iter().filter_map(Json::as_text)).collect(),
    )
}

pub(super) fn type_of(value: &Json) -> &'static str {
    match value {
        Json::Null => "null",
        Json::Bool(_) => "boolean",
        Json::Number(_) if value.as_number::<f64>().is_some_and(|it| it.fract() == 0.0) => {
            "integer"
        }
        Json::Number(_) => "number",
        Json::Text(_) => "string",
        Json::Array(_) => "array",
        Json::Object(_) => "object",
    }
}

pub(super) fn is_of(narrow: &str, wide: &str) -> bool {
    narrow == wide || (narrow, wide) == ("integer", "number")
}

/// Those of `const` or `enum`.
pub(super) fn values(schema: &Json) -> Option<&[Json]> {
    schema.get("const").map(std::slice::from_ref).or(schema.get("enum").map(Json::items))
}

/// Equal for equal values: `1.0` is `1`, and the order of members does not count.
pub(super) fn canonical(value: &Json) -> Json {
    let mut value = value.clone().sorted();
    value.each(&|it| {
        if let Some(number) = it.as_number::<f64>().filter(|it| it.abs() < 1e15) {
            *it = Json::number(number + 0.0);
        }
    });
    value
}

/// The lower bound, or the upper one negated, so that a greater bound is always the stricter one.
pub(super) fn bound(schema: &Json, is_upper: bool) -> Option<Bound> {
    let (plain, exclusive, sign) = if is_upper {
        ("maximum", "exclusiveMaximum", -1.0)
    } else {
        ("minimum", "exclusiveMinimum", 1.0)
    };
    let number = |name| Some(sign * schema.get(name)?.as_number::<f64>()?);
    // Draft 4 has a boolean beside the bound.
    let plain = number(plain).map(|it| (it, schema.get(exclusive) == Some(&Json::Bool(true))));
    plain
        .into_iter()
        .chain(number(exclusive).map(|it| (it, true)))
        .reduce(|one, other| if one > other { one } else { other })
}

pub(super) fn sizes(schema: &Json, of: &str) -> std::ops::RangeInclusive<usize> {
    let number = |side| Some(schema.get(&format!("{side}{of}"))?.as_number::<f64>()? as usize);
    number("min").unwrap_or(0)..=number("max").unwrap_or(usize::MAX)
}

pub(super) fn is_multiple(number: f64, of: f64) -> bool {
    let quotient = number / of;
    (quotient - quotient.round()).abs() <= 4.0 * f64::EPSILON * quotient.abs()
}

/// The schemas of a tuple's items, and that of all others.
pub(super) fn items(schema: &Json) -> (&[Json], &Json) {
    match (schema.get("prefixItems"), schema.get("items")) {
        (_, Some(Json::Array(first))) => (first, schema.get("additionalItems").unwrap_or(&ANY)),
        (first, rest) => (first.map_or(&[], Json::items), rest.unwrap_or(&ANY)),
    }
}

pub(super) fn members<'a>(schema: &'a Json, keyword: &str) -> &'a [(String, Json)] {
    schema.get(keyword).map_or(&[], Json::members)
}

pub(super) fn list<'a>(schema: &'a Json, keyword: &str) -> &'a [Json] {
    schema.get(keyword).map_or(&[], Json::items)
}

pub(super) fn required(schema: &Json) -> impl Iterator<Item = &str> {
    list(schema, "required").iter().filter_map(Json::as_text)
}

/// By a property: the others that it needs, or a schema for the whole object.
pub(super) fn dependencies(schema: &Json) -> impl Iterator<Item = &(String, Json)> {
    ["dependencies", "dependentRequired", "dependentSchemas"]
        .into_iter()
        .flat_map(|it| members(schema, it))
}

pub(super) fn additional(schema: &Json) -> &Json {
    schema.get("additionalProperties").unwrap_or(&ANY)
}

/// Compiled expressions.
#[derive(Default)]
pub(super) struct Patterns(RefCell<BTreeMap<String, Option<PikeVM>>>);

impl Patterns {
    /// `None` for an expression with lookaround or backreferences, or one that is too large.
    pub(super) fn finds(&self, pattern: &str, text: &str) -> Option<bool> {
        let compile = || {
            // JavaScript's classes have only ASCII.
            let ascii = pattern
                .replace(r"\\", "\\x5c")
                .replace(r"\d", "[0-9]")
                .replace(r"\w", "[0-9A-Za-z_]")
                .replace(r"\s", r"[ \t-\r]");
            PikeVM::builder()
                .thompson(NFA::config().nfa_size_limit(Some(1 << 20)))
                .build(&ascii)
                .ok()
        };
        let mut known = self.0.borrow_mut();
        let compiled = known.entry(pattern.to_owned()).or_insert_with(compile).as_ref()?;
        Some(compiled.is_match(&mut compiled.create_cache(), text))
    }

    /// All schemas that hold for a property.
    pub(super) fn of_property<'a>(&self, schema: &'a Json, name: &str) -> Vec<&'a Json> {
        let matching = members(schema, "patternProperties")
            .iter()
            .filter(|it| self.finds(&it.0, name) == Some(true));
        let all = Vec::from_iter(
            schema
                .get("properties")
                .and_then(|it| it.get(name))
                .into_iter()
                .chain(matching.map(|it| &it.1)),
        );
        if all.is_empty() { vec![additional(schema)] } else { all }
    }
}
