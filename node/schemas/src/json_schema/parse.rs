//! Checks the keywords of a schema, and resolves its references. No URL is fetched.

use std::collections::{BTreeMap, BTreeSet};

use super::keywords::{TYPES, types};
use crate::import::Import;
use crate::json::Json;
use crate::problem::{Problem, wrong};

/// Each schema below it has a copy.
const PLACE_BYTES: usize = 8_192;

/// The keywords whose value is a schema or a list of them, and those with schemas by name.
#[rustfmt::skip]
const WITH_SCHEMAS: &[&str] = &[
    "additionalItems", "additionalProperties", "allOf", "anyOf", "contains", "else", "if", "items", "not", "oneOf", "prefixItems",
    "propertyNames", "then", "unevaluatedItems", "unevaluatedProperties",
];
const WITH_NAMES: &[&str] = &[
    "$defs",
    "definitions",
    "dependencies",
    "dependentSchemas",
    "patternProperties",
    "properties",
];

pub(crate) struct JsonSchema {
    pub(crate) written: Json,
    /// The imports, and last the schema itself. Each `$ref` is `NUMBER#POINTER` here.
    documents: Vec<Json>,
}

/// A schema within a document.
struct Place {
    document: usize,
    pointer: String,
    /// The address that its references are relative to.
    base: String,
}

/// By address, maybe with an anchor: a document and a pointer.
type Addresses = BTreeMap<String, (usize, String)>;

impl JsonSchema {
    pub(crate) fn parse(text: &str, imports: &[Import]) -> Result<JsonSchema, Problem> {
        let (schema, missing) = JsonSchema::linked(text, imports)?;
        match missing.first() {
            Some(name) => {
                wrong(format!("no reference has the name '{name}', and nothing is fetched"))
            }
            None => Ok(schema),
        }
    }

    pub(crate) fn needs(text: &str) -> Result<Vec<String>, Problem> {
        Ok(JsonSchema::linked(text, &[])?.1.into_iter().collect())
    }

    /// With the documents that it lacks.
    fn linked(text: &str, imports: &[Import]) -> Result<(JsonSchema, BTreeSet<String>), Problem> {
        let named = imports.iter().map(|it| (&*it.name, &*it.text)).chain([("", text)]);
        let (mut documents, mut addresses, mut references) =
            (Vec::new(), Addresses::new(), Vec::new());
        for (document, (name, text)) in named.enumerate() {
            addresses.insert(name.to_owned(), (document, String::new()));
            let json = Json::parse(text).and_then(|json| {
                survey(
                    &json,
                    Place { document, pointer: String::new(), base: name.to_owned() },
                    &mut addresses,
                    &mut references,
                )
                .map(|()| json)
            });
            documents.push(json.map_err(|it| {
                if name.is_empty() {
                    it
                } else {
                    Problem::new(format!("in the reference {name}: {it}"))
                }
            })?);
        }
        let mut schema = JsonSchema { written: documents[imports.len()].clone(), documents };
        let (mut missing, mut done) = (BTreeSet::new(), BTreeSet::new());
        while let Some((place, written)) = references.pop() {
            if !done.insert((place.document, place.pointer.clone())) {
                continue;
            }
            let Some((document, pointer)) = resolve(&place.base, &written, &addresses) else {
                missing.insert(
                    written
                        .split('#')
                        .next()
                        .filter(|it| !it.is_empty())
                        .unwrap_or(&written)
                        .to_owned(),
                );
                continue;
            };
            let target = format!("{document}#{pointer}");
            let found = schema.at(&target).ok_or_else(|| Problem {
                path: place.pointer.clone(),
                reason: format!("there is nothing at '{written}'"),
            })?;
            // It may be under any keyword, as in OpenAPI's `components`.
            if done.insert((document, format!("#{pointer}"))) {
                let base = if document == place.document {
                    place.base.clone()
                } else {
                    imports.get(document).map(|it| it.name.clone()).unwrap_or_default()
                };
                let mut more = Vec::new();
                survey(found, Place { document, pointer, base }, &mut Addresses::new(), &mut more)?;
                references.splice(..0, more);
            }
            if let Some(value) =
                descend(&mut schema.documents[place.document], &format!("{}/$ref", place.pointer))
            {
                *value = Json::Text(target);
            }
        }
        Ok((schema, missing))
    }

    pub(super) fn root(&self) -> &Json {
        &self.documents[self.documents.len() - 1]
    }

    /// That of its `$ref`.
    pub(super) fn target(&self, schema: &Json) -> Option<&Json> {
        self.at(schema.get("$ref")?.as_text()?)
    }

    fn at(&self, target: &str) -> Option<&Json> {
        let (document, pointer) = target.split_once('#')?;
        steps(pointer)
            .try_fold(self.documents.get(document.parse::<usize>().ok()?)?, |json, step| {
                json.get(&step).or_else(|| json.items().get(step.parse::<usize>().ok()?))
            })
    }
}

fn steps(pointer: &str) -> impl Iterator<Item = String> {
    pointer.split('/').skip(1).map(|it| it.replace("~1", "/").replace("~0", "~"))
}

fn descend<'a>(json: &'a mut Json, pointer: &str) -> Option<&'a mut Json> {
    steps(pointer).try_fold(json, |json, step| match json {
        Json::Object(members) => members.iter_mut().find(|it| it.0 == step).map(|it| &mut it.1),
        Json::Array(items) => items.get_mut(step.parse::<usize>().ok()?),
        _ => None,
    })
}

/// Checks a schema and those within it, and gathers their addresses and references.
fn survey(
    schema: &Json,
    mut place: Place,
    addresses: &mut Addresses,
    references: &mut Vec<(Place, String)>,
) -> Result<(), Problem> {
    check(schema).map_err(|reason| Problem { path: place.pointer.clone(), reason })?;
    let text = |name| schema.get(name).and_then(Json::as_text);
    for id in text("$id")
        .or(text("id"))
        .map(str::to_owned)
        .into_iter()
        .chain(text("$anchor").map(|it| format!("#{it}")))
    {
        let address = joined(&place.base, id.trim_end_matches('#'));
        addresses.entry(address.clone()).or_insert((place.document, place.pointer.clone()));
        place.base = address.split('#').next().unwrap_or_default().to_owned();
    }
    if place.pointer.len() + place.base.len() > PLACE_BYTES {
        return wrong(format!(
            "a path with its $id has more than {PLACE_BYTES} bytes, which is the limit"
        ));
    }
    let below = |steps: String| Place {
        document: place.document,
        pointer: place.pointer.clone() + &steps,
        base: place.base.clone(),
    };
    references.extend(text("$ref").map(|it| (below(String::new()), it.to_owned())));
    for (keyword, value) in schema.members() {
        let inner: Vec<_> = match value {
            Json::Array(all) if WITH_SCHEMAS.contains(&&**keyword) => {
                all.iter().enumerate().map(|(at, it)| (format!("/{keyword}/{at}"), it)).collect()
            }
            _ if WITH_SCHEMAS.contains(&&**keyword) => vec![(format!("/{keyword}"), value)],
            Json::Object(all) if WITH_NAMES.contains(&&**keyword) => {
                let schemas = all
                    .iter()
                    .filter(|it| keyword != "dependencies" || !matches!(it.1, Json::Array(_)));
                schemas
                    .map(|(name, it)| {
                        (format!("/{keyword}/{}", name.replace('~', "~0").replace('/', "~1")), it)
                    })
                    .collect()
            }
            _ => continue,
        };
        inner
            .into_iter()
            .try_for_each(|(steps, it)| survey(it, below(steps), addresses, references))?;
    }
    Ok(())
}

fn check(schema: &Json) -> Result<(), String> {
    if !matches!(schema, Json::Object(_) | Json::Bool(_)) {
        return Err(format!("{} is no schema: that is an object or a boolean", schema.brief()));
    } else if let Some(unknown) = types(schema).into_iter().flatten().find(|it| !TYPES.contains(it))
    {
        return Err(format!("'{unknown}' is no type; there are {}", TYPES.join(", ")));
    }
    for (keyword, value) in schema.members() {
        let (fits, expected) = match &**keyword {
            "type" => {
                (matches!(value, Json::Text(_) | Json::Array(_)), "a name or a list of names")
            }
            "required" | "enum" | "allOf" | "anyOf" | "oneOf" | "prefixItems" => {
                (matches!(value, Json::Array(_)), "a list")
            }
            "pattern" | "$ref" => (matches!(value, Json::Text(_)), "a string"),
            "minimum" | "maximum" | "minLength" | "maxLength" | "minItems" | "maxItems"
            | "minProperties" | "maxProperties" => (matches!(value, Json::Number(_)), "a number"),
            "multipleOf" => (value.as_number::<f64>() > Some(0.0), "a number above 0"),
            keyword => {
                (!WITH_NAMES.contains(&keyword) || matches!(value, Json::Object(_)), "an object")
            }
        };
        if !fits {
            return Err(format!("\"{keyword}\" is {}, and not {expected}", value.brief()));
        }
    }
    Ok(())
}

/// A registry's references are named as they are written, or by their whole address.
fn resolve(base: &str, written: &str, addresses: &Addresses) -> Option<(usize, String)> {
    let (file, fragment) = written.split_once('#').unwrap_or((written, ""));
    let candidates =
        [joined(base, file), file.to_owned(), file.trim_start_matches("./").to_owned()];
    if !fragment.is_empty() && !fragment.starts_with('/') {
        return candidates
            .iter()
            .find_map(|it| addresses.get(&format!("{it}#{fragment}")))
            .cloned();
    }
    let (document, pointer) = candidates.iter().find_map(|it| addresses.get(it))?;
    Some((*document, format!("{pointer}{}", without_percents(fragment))))
}

fn joined(base: &str, relative: &str) -> String {
    if relative.is_empty() || relative.starts_with('#') {
        return format!("{base}{relative}");
    } else if relative.split('/').next().is_some_and(|it| it.contains(':')) {
        return relative.to_owned();
    }
    let mut parts = Vec::from_iter(base.split('/'));
    parts.truncate(if relative.starts_with('/') {
        3 * usize::from(base.contains("://"))
    } else {
        parts.len() - 1
    });
    for part in relative.trim_start_matches('/').split('/').filter(|it| *it != ".") {
        if part != ".." || parts.pop_if(|it| *it != "..").is_none() {
            parts.push(part);
        }
    }
    parts.join("/")
}

fn without_percents(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = Vec::from(parts.next().unwrap_or_default());
    for part in parts {
        match part
            .split_at_checked(2)
            .and_then(|(digits, rest)| Some((u8::from_str_radix(digits, 16).ok()?, rest)))
        {
            Some((byte, rest)) => bytes.extend([byte].into_iter().chain(rest.bytes())),
            None => bytes.extend(format!("%{part}").bytes()),
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
