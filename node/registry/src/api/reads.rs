//! Subjects, versions and schemas.

use std::collections::BTreeSet;

use kraft_base::registry::ApiResponse;
use kraft_model::schemas::{DEFAULT_CONTEXT, Place, Registry, Schema, Version, split_context};
use kraft_schemas::wire::SchemaId;
use serde_json::{Map, Value as Json, json};

use super::error::Error;
use super::imports::imports;
use super::parser::Parser;
use super::route::{Call, Part};
use super::{Answer, Plan, ok};
use crate::codec;

/// As the beginning of a prefix.
const ALL_CONTEXTS: &str = ":*:";

/// The versions that `deleted` and `deletedOnly` choose.
fn is_shown(call: &Call, version: &Version) -> bool {
    if call.flag("deletedOnly") {
        version.is_deleted
    } else {
        !version.is_deleted || call.flag("deleted")
    }
}

pub(super) fn find<'a>(
    registry: &'a Registry,
    subject: &str,
    which: Option<i32>,
    with_deleted: bool,
) -> Answer<(i32, &'a Version)> {
    let mut all =
        registry.versions(subject).filter(|it| with_deleted || !it.1.is_deleted).peekable();
    all.peek().ok_or_else(|| Error::no_subject(subject))?;
    let found = match which {
        Some(number) => all.find(|it| it.0 == number),
        None => all.last(),
    };
    found.ok_or_else(|| Error::no_version(which))
}

pub(super) fn entry(
    registry: &Registry,
    call: &Call,
    subject: &str,
    (number, version): (i32, &Version),
    parser: &Parser,
) -> Answer {
    let mut entry = codec::entry(subject, number, version);
    entry.extend(version.is_deleted.then(|| ("deleted".to_owned(), true.into())));
    formatted(registry, call, subject, &version.schema, entry, parser)
}

/// With the text in the `format` that is asked for.
fn formatted(
    registry: &Registry,
    call: &Call,
    subject: &str,
    schema: &Schema,
    mut json: Map<String, Json>,
    parser: &Parser,
) -> Answer {
    let text = match (call.parameter("format"), &*schema.format) {
        (Some("serialized"), "PROTOBUF") => {
            parser.stored(registry, subject, schema)??.serialized()?
        }
        (Some("resolved"), "AVRO") => parser.stored(registry, subject, schema)??.inlined()?,
        // For a broker that validates records.
        (Some("imports"), _) => {
            json.insert(
                "imports".to_owned(),
                imports(registry, subject, schema)?
                    .into_iter()
                    .map(|it| json!([it.name, it.text]))
                    .collect(),
            );
            return Ok(json.into());
        }
        _ => return Ok(json.into()),
    };
    json.insert("schema".to_owned(), text.into());
    Ok(json.into())
}

fn whole_or_text(json: &Json, part: Part) -> ApiResponse {
    match json["schema"].as_str().filter(|_| part == Part::Text) {
        Some(text) => ApiResponse { status: 200, body: text.to_owned().into() },
        None => ok(json),
    }
}

/// The versions with an id. `subject` chooses the context. If that lacks the id, the same name in another one counts.
fn users<'a>(registry: &'a Registry, id: SchemaId, subject: &str) -> Vec<&'a Place> {
    let (number, (context, name)) = match id {
        SchemaId::Number(number) => (number, split_context(subject)),
        SchemaId::Guid(guid) => return registry.with_guid(guid).collect(),
    };
    if context != DEFAULT_CONTEXT || registry.schema(context, number).is_some() {
        return registry.with_id(context, number).collect();
    }
    let others = registry.contexts().flat_map(|it| registry.with_id(it, number));
    others.filter(|it| split_context(&it.0).1 == name).collect()
}

pub(super) fn by_id(
    registry: &Registry,
    call: &Call,
    id: SchemaId,
    part: Part,
    parser: &Parser,
) -> Answer<Plan> {
    let users = users(registry, id, &call.subject("subject"));
    let first = users.first().and_then(|place| {
        let (context, version) = (split_context(&place.0).0, registry.version(place)?);
        let of_id =
            registry.schema(context, version.id).filter(|_| matches!(id, SchemaId::Number(_)));
        Some((&place.0, of_id.unwrap_or(&version.schema)))
    });
    let (subject, schema) =
        first.ok_or_else(|| Error::new(40403, format!("Schema {id} not found")))?;
    let shown = users.iter().filter(|it| registry.version(it).is_some_and(|it| is_shown(call, it)));
    let list = match part {
        Part::Subjects => call.page(BTreeSet::from_iter(shown.map(|it| &*it.0))),
        Part::Versions => call.page(shown.map(|it| json!({"subject": it.0, "version": it.1}))),
        Part::Ids => {
            let ids = BTreeSet::from_iter(
                users
                    .iter()
                    .filter_map(|it| Some((split_context(&it.0).0, registry.version(it)?.id))),
            );
            call.page(ids.into_iter().map(|it| json!({"context": it.0, "id": it.1})))
        }
        _ => {
            let mut json = codec::described(schema);
            if call.flag("fetchMaxId") {
                json.insert(
                    "maxId".to_owned(),
                    registry.highest_id(split_context(subject).0).into(),
                );
            }
            return Ok(Plan::Lasting(whole_or_text(
                &formatted(registry, call, subject, schema, json, parser)?,
                part,
            )));
        }
    };
    Ok(Plan::Current(ok(&list)))
}

/// Those that begin with `subjectPrefix`.
fn chosen<'a>(registry: &'a Registry, call: &Call, default: &str) -> impl Iterator<Item = &'a str> {
    let given = call.parameter("subjectPrefix").unwrap_or(default);
    let anywhere =
        given.strip_prefix(ALL_CONTEXTS).filter(|_| call.context.is_none()).map(str::to_owned);
    let prefix = call.subject("subjectPrefix").replace(ALL_CONTEXTS, "");
    registry.subjects().filter(move |subject| {
        let ((context, name), (wanted, start)) = (split_context(subject), split_context(&prefix));
        anywhere
            .as_ref()
            .map_or(context == wanted && name.starts_with(start), |it| name.starts_with(it))
    })
}

pub(super) fn subjects(registry: &Registry, call: &Call) -> Json {
    call.page(chosen(registry, call, ALL_CONTEXTS).filter(|subject| {
        let is_live = registry.live_versions(subject).next().is_some();
        if call.flag("deletedOnly") { !is_live } else { is_live || call.flag("deleted") }
    }))
}

pub(super) fn schemas(registry: &Registry, call: &Call) -> Json {
    call.page(chosen(registry, call, "").flat_map(|subject| {
        let mut shown =
            Vec::from_iter(registry.versions(subject).filter(|it| is_shown(call, it.1)));
        let first = if call.flag("latestOnly") { shown.len().saturating_sub(1) } else { 0 };
        shown.split_off(first).into_iter().map(move |it| codec::entry(subject, it.0, it.1))
    }))
}

pub(super) fn contexts(registry: &Registry, call: &Call) -> Json {
    call.page(BTreeSet::from_iter(registry.contexts().chain([DEFAULT_CONTEXT])))
}

pub(super) fn versions(registry: &Registry, call: &Call, subject: &str) -> Answer {
    find(registry, subject, None, call.flag("deleted") || call.flag("deletedOnly"))?;
    Ok(call.page(registry.versions(subject).filter(|it| is_shown(call, it.1)).map(|it| it.0)))
}

pub(super) fn version(
    registry: &Registry,
    call: &Call,
    subject: &str,
    which: Option<i32>,
    part: Part,
    parser: &Parser,
) -> Answer<ApiResponse> {
    let found = find(registry, subject, which, call.flag("deleted"))?;
    if part != Part::Referrers {
        return Ok(whole_or_text(&entry(registry, call, subject, found, parser)?, part));
    }
    let referrers = registry.referrers(&(subject.to_owned(), found.0));
    Ok(ok(
        &call.page(BTreeSet::from_iter(referrers.filter_map(|it| Some(registry.version(it)?.id))))
    ))
}
