//! Answers the requests that read contexts, subjects, versions and schemas.

use std::collections::BTreeSet;

use kraft_base::registry::ApiResponse;
use kraft_model::schemas::{DEFAULT_CONTEXT, Registry, Schema, Version, split_context};
use kraft_schemas::wire::SchemaId;
use serde_json::{Map, Value as Json, json};

use super::call::Call;
use super::endpoint::{Part, WhichVersion};
use super::error::Error;
use super::imports::imports_of;
use super::versions::{self, Numbered, Visible};
use super::{Plan, Request, ok};
use crate::json::{schema_members, version_members};

/// A `subjectPrefix` that begins with this searches all contexts.
const ALL_CONTEXTS: &str = ":*:";

pub(super) fn list_contexts(Request { registry, call, .. }: Request<'_>) -> Plan {
    let mut contexts = BTreeSet::new();
    contexts.insert(DEFAULT_CONTEXT);
    contexts.extend(registry.subjects().map(|subject| split_context(subject).0));
    Plan::current(call.page(contexts))
}

/// Without a prefix this lists the subjects of all contexts. A subject counts as deleted if all its
/// versions are.
pub(super) fn list_subjects(Request { registry, call, .. }: Request<'_>) -> Plan {
    let prefix = SubjectPrefix::of(call, ALL_CONTEXTS);
    let visible = Visible::of_list(call);
    let is_deleted = |subject| registry.live_versions(subject).next().is_none();
    let subjects = registry
        .subjects()
        .filter(|subject| prefix.matches(subject) && visible.includes(is_deleted(*subject)));
    Plan::current(call.page(subjects))
}

/// Without a prefix this lists the versions in one context.
pub(super) fn list_schemas(Request { registry, call, .. }: Request<'_>) -> Plan {
    let prefix = SubjectPrefix::of(call, "");
    let visible = Visible::of_list(call);
    let is_latest_only = call.flag("latestOnly");
    let entries_of = |subject| {
        let listed = Vec::from_iter(versions::of_subject(registry, subject, visible));
        let skipped = if is_latest_only { listed.len().saturating_sub(1) } else { 0 };
        let listed = listed.into_iter().skip(skipped);
        listed.map(move |Numbered { number, version }| version_members(subject, number, version))
    };
    // The entries are made lazily, so those behind the page cost nothing.
    let subjects = registry.subjects().filter(|subject| prefix.matches(subject));
    Plan::current(call.page(subjects.flat_map(entries_of)))
}

pub(super) fn list_versions(
    Request { registry, call, .. }: Request<'_>,
    subject: &str,
) -> Result<Plan, Error> {
    let visible = Visible::of_list(call);
    // A subject without deleted versions has an empty list of them, and is not unknown.
    let making_it_known = match visible {
        Visible::Live => Visible::Live,
        Visible::Deleted | Visible::All => Visible::All,
    };
    versions::require_subject(registry, subject, making_it_known)?;
    let numbers = versions::of_subject(registry, subject, visible).map(|listed| listed.number);
    Ok(Plan::current(call.page(numbers)))
}

/// The subjects that the parameter `subjectPrefix` chooses.
enum SubjectPrefix {
    InAllContexts { start: String },
    InContext { context: String, start: String },
}

impl SubjectPrefix {
    fn of(call: &Call, default: &str) -> SubjectPrefix {
        let given = call.parameter("subjectPrefix").unwrap_or(default);
        if call.context.is_none()
            && let Some(start) = given.strip_prefix(ALL_CONTEXTS)
        {
            return SubjectPrefix::InAllContexts { start: start.to_owned() };
        }
        // A context in the path wins over the wildcard.
        let qualified = call.subject_parameter("subjectPrefix").replace(ALL_CONTEXTS, "");
        let (context, start) = split_context(&qualified);
        SubjectPrefix::InContext { context: context.to_owned(), start: start.to_owned() }
    }

    fn matches(&self, subject: &str) -> bool {
        let (own_context, name) = split_context(subject);
        match self {
            SubjectPrefix::InAllContexts { start } => name.starts_with(start),
            SubjectPrefix::InContext { context, start } => {
                own_context == context && name.starts_with(start)
            }
        }
    }
}

pub(super) fn subject_version(
    request: Request<'_>,
    subject: &str,
    which: WhichVersion,
    part: Part,
) -> Result<Plan, Error> {
    let Request { registry, call, .. } = request;
    let found = versions::find(registry, subject, which, Visible::of(call))?;
    if part == Part::Referrers {
        let mut ids = BTreeSet::new();
        for referrer in registry.referrers(&(subject.to_owned(), found.number)) {
            ids.extend(registry.version(referrer).map(|version| version.id));
        }
        return Ok(Plan::current(call.page(ids)));
    }
    Ok(Plan::Current(whole_or_text(&version_json(request, subject, found)?, part)))
}

/// A version as a response has it, in the `format` that is asked for.
pub(super) fn version_json(
    request: Request<'_>,
    subject: &str,
    Numbered { number, version }: Numbered<'_>,
) -> Result<Json, Error> {
    let mut members = version_members(subject, number, version);
    if version.is_deleted {
        members.insert("deleted".to_owned(), true.into());
    }
    apply_format(request, subject, &version.schema, &mut members)?;
    Ok(members.into())
}

/// A version that has the schema with some id.
struct Usage<'a> {
    subject: &'a str,
    number: i32,
    version: &'a Version,
}

impl Usage<'_> {
    fn context(&self) -> &str {
        let (context, _) = split_context(self.subject);
        context
    }
}

pub(super) fn schema_by_id(request: Request<'_>, id: SchemaId, part: Part) -> Result<Plan, Error> {
    let Request { registry, call, .. } = request;
    let usages = usages_of(registry, id, &call.subject_parameter("subject"));
    let Some(first) = usages.first() else { return Err(Error::no_schema(id)) };
    let visible = Visible::of_list(call);
    let listed = usages.iter().filter(|usage| visible.includes(usage.version.is_deleted));
    let list = match part {
        Part::Subjects => {
            let mut subjects = BTreeSet::new();
            subjects.extend(listed.map(|usage| usage.subject));
            call.page(subjects)
        }
        Part::Versions => call
            .page(listed.map(|usage| json!({"subject": usage.subject, "version": usage.number}))),
        Part::Ids => {
            let mut ids = BTreeSet::new();
            ids.extend(usages.iter().map(|usage| (usage.context(), usage.version.id)));
            call.page(ids.into_iter().map(|(context, id)| json!({"context": context, "id": id})))
        }
        Part::Whole | Part::Text | Part::Referrers => {
            // An id never gets another schema.
            return Ok(Plan::Lasting(whole_or_text(&schema_json(request, id, first)?, part)));
        }
    };
    Ok(Plan::current(list))
}

/// Finds the versions with an id. `subject` chooses the context. If that is the default one and lacks
/// the id, a subject with the same name in another context counts.
fn usages_of<'a>(registry: &'a Registry, id: SchemaId, subject: &str) -> Vec<Usage<'a>> {
    let (context, name) = split_context(subject);
    let mut places = Vec::new();
    match id {
        SchemaId::Guid(guid) => places.extend(registry.with_guid(guid)),
        SchemaId::Number(id)
            if context != DEFAULT_CONTEXT || registry.schema(context, id).is_some() =>
        {
            places.extend(registry.with_id(context, id));
        }
        SchemaId::Number(id) => {
            for other_context in registry.contexts() {
                places.extend(registry.with_id(other_context, id));
            }
            places.retain(|(other_subject, _)| {
                let (_, other_name) = split_context(other_subject);
                other_name == name
            });
        }
    }
    let mut usages = Vec::with_capacity(places.len());
    for place @ (subject, number) in places {
        if let Some(version) = registry.version(place) {
            usages.push(Usage { subject, number: *number, version });
        }
    }
    usages
}

fn schema_json(request: Request<'_>, id: SchemaId, usage: &Usage<'_>) -> Result<Json, Error> {
    // In the topic of another registry, versions with one id can have different schemas. The id
    // keeps the one that the registry has for it.
    let of_id = match id {
        SchemaId::Number(_) => request.registry.schema(usage.context(), usage.version.id),
        SchemaId::Guid(_) => None,
    };
    let schema = of_id.unwrap_or(&usage.version.schema);
    let mut members = schema_members(schema);
    if request.call.flag("fetchMaxId") {
        members.insert("maxId".to_owned(), request.registry.highest_id(usage.context()).into());
    }
    apply_format(request, usage.subject, schema, &mut members)?;
    Ok(members.into())
}

/// Changes the members of a schema as the parameter `format` asks. An unknown format is ignored.
fn apply_format(
    Request { registry, call, parser, .. }: Request<'_>,
    subject: &str,
    schema: &Schema,
    members: &mut Map<String, Json>,
) -> Result<(), Error> {
    match (call.parameter("format"), schema.format.as_str()) {
        (Some("serialized"), "PROTOBUF") => {
            let parsed = parser.stored(registry, subject, schema)?.into_result()?;
            members.insert("schema".to_owned(), parsed.serialized()?.into());
        }
        (Some("resolved"), "AVRO") => {
            let parsed = parser.stored(registry, subject, schema)?.into_result()?;
            members.insert("schema".to_owned(), parsed.inlined()?.into());
        }
        // This format is kraft's own. A broker that validates records gets all texts at once.
        (Some("imports"), _) => {
            let imports = imports_of(registry, subject, schema)?;
            let importers = imports.iter().map(|import| json!(import.importers));
            members.insert("importers".to_owned(), importers.collect());
            let pairs = imports.into_iter().map(|import| json!([import.name, import.text]));
            members.insert("imports".to_owned(), pairs.collect());
        }
        _ => {}
    }
    Ok(())
}

fn whole_or_text(json: &Json, part: Part) -> ApiResponse {
    match json["schema"].as_str() {
        Some(text) if part == Part::Text => {
            ApiResponse { status: 200, body: text.to_owned().into() }
        }
        _ => ok(json),
    }
}
