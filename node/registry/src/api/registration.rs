//! Answers the three requests that bring a schema: registering it, looking it up, and checking its
//! compatibility.
//!
//! The verdict on compatibility is made here, because the model knows no formats. A registration tells
//! the model on which *basis* it was judged, and is planned again if that has changed (R4). The basis
//! is the subject's live versions, its settings and its mode, and the schemas that the new one refers to.

use kraft_model::schemas::{Change, Outcome, Registration, Schema, Version};
use kraft_schemas::{Format, Level};
use serde_json::{Value as Json, json};

use super::body::{self, SchemaBody};
use super::endpoint::{Against, WhichVersion};
use super::error::Error;
use super::metadata::{reserved_field_problems, with_inherited_metadata};
use super::parser::{Identity, Parsing};
use super::proposal::Proposal;
use super::reads::version_json;
use super::settings::{compatibility_level, compatibility_policy};
use super::versions::{self, Numbered, Visible};
use super::{Plan, Request, code, plan_change};
use crate::json::version_members;

/// A response names at most so many reasons why a schema is incompatible.
const MAX_PROBLEMS: usize = 100;

/// A schema that the subject has already gets its existing version, so a registration may be repeated.
pub(super) fn register(request: Request<'_>, subject: &str) -> Result<Plan, Error> {
    let registry = request.registry;
    let proposal = Proposal::of(request, subject, body::parse(request.body)?)?;
    let schema = with_inherited_metadata(registry, subject, &proposal.schema);
    let live = Vec::from_iter(versions::of_subject(registry, subject, Visible::Live));

    let mut candidates = live.clone();
    candidates.retain(|Numbered { number, version }| {
        has_metadata_of_either(&version.schema, &proposal.schema, &schema)
            && proposal.id.is_none_or(|wanted| wanted == version.id)
            && proposal.version.is_none_or(|wanted| wanted == *number)
    });
    if let Some(existing) = find_same(request, subject, &proposal, &candidates)? {
        return respond_with_existing(request, subject, &proposal, existing);
    }

    let mut problems = reserved_field_problems(registry, subject, &schema, &proposal.parsed)?;
    // The model's refusals, such as that of a read-only mode, come before an incompatibility.
    let plan = plan_new_version(
        request,
        &proposal,
        Registration {
            subject: subject.to_owned(),
            basis: registry.basis(subject, &schema),
            schema,
            id: proposal.id,
            version: proposal.version,
        },
    )?;
    let level = compatibility_level(registry, subject);
    if !proposal.is_import() {
        problems.extend(incompatibilities(
            request,
            subject,
            &proposal,
            level,
            level.relevant(&live),
        )?);
    }
    if problems.is_empty() {
        return Ok(plan);
    }
    let message = format!(
        "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", whose level is {}: {}",
        level.name(),
        problems.join("; ")
    );
    Err(Error::new(code::INCOMPATIBLE_SCHEMA, message))
}

fn plan_new_version(
    request: Request<'_>,
    proposal: &Proposal,
    registration: Registration,
) -> Result<Plan, Error> {
    let subject = registration.subject.clone();
    let schema = registration.schema.clone();
    let descriptor = proposal.descriptor.clone();
    plan_change(request.registry, Change::Register(registration), move |outcome| {
        let Outcome::Registered { id, version: number } = outcome else { return Json::Null };
        let version = Version { id, schema, is_deleted: false };
        with_descriptor(version_members(&subject, number, &version).into(), descriptor.as_deref())
    })
}

/// Finds the version of a subject that has the schema in the body.
pub(super) fn look_up(request: Request<'_>, subject: &str) -> Result<Plan, Error> {
    let registry = request.registry;
    let not_found = || Error::new(code::SCHEMA_NOT_FOUND, "Schema not found");
    let body: SchemaBody = body::parse(request.body)?;
    let visible = Visible::of(request.call);
    versions::require_subject(registry, subject, visible)?;
    if body.schema.as_ref().is_none_or(String::is_empty) {
        return Err(not_found());
    }
    let proposal = Proposal::of(request, subject, body)?;
    let as_sent = &proposal.schema;

    let mut candidates = Vec::from_iter(versions::of_subject(registry, subject, visible));
    // A client that sends neither metadata nor rules finds a version with any.
    if as_sent.metadata.is_some() || as_sent.rules.is_some() {
        let as_registered = with_inherited_metadata(registry, subject, as_sent);
        candidates.retain(|candidate| {
            has_metadata_of_either(&candidate.version.schema, as_sent, &as_registered)
        });
    }
    // The last match wins: a live version before a deleted one, and then one with the same metadata.
    candidates.sort_by_key(|Numbered { version, .. }| {
        (!version.is_deleted, has_same_metadata(as_sent, &version.schema))
    });
    let mut found = find_same(request, subject, &proposal, &candidates)?;
    // Clients print the fields of Protobuf in another order, and Karapace stores JSON sorted. Avro is
    // compared so only on request.
    if found.is_none() && (proposal.is_normalized || proposal.parsed.format() != Format::Avro) {
        found = find_by_identity(request, subject, &proposal, &candidates, Identity::Normalized)?;
    }
    respond_with_existing(request, subject, &proposal, found.ok_or_else(not_found)?)
}

pub(super) fn check_compatibility(
    request: Request<'_>,
    subject: &str,
    against: Against,
) -> Result<Plan, Error> {
    let body = body::parse(request.body)?;
    let level = compatibility_level(request.registry, subject);
    let live = Vec::from_iter(versions::of_subject(request.registry, subject, Visible::Live));
    // A subject without versions is compatible with everything, unless a number is named.
    let earlier = match against {
        Against::VersionsOfLevel => level.relevant(&live),
        Against::Version(WhichVersion::Latest) => &live[live.len().saturating_sub(1)..],
        Against::Version(which @ WhichVersion::Number(number)) => {
            let found = live.iter().find(|numbered| numbered.number == number);
            std::slice::from_ref(found.ok_or_else(|| which.not_found())?)
        }
    };
    let proposal = Proposal::of(request, subject, body)?;
    let problems = incompatibilities(request, subject, &proposal, level, earlier)?;
    let mut verdict = json!({"is_compatible": problems.is_empty()});
    if request.call.flag("verbose") {
        verdict["messages"] = problems.into();
    }
    Ok(Plan::current(verdict))
}

/// Says in sentences why a proposal may not follow these versions, the latest one first. A comparison
/// that exceeds a limit is an error, and no incompatibility.
fn incompatibilities(
    request: Request<'_>,
    subject: &str,
    proposal: &Proposal,
    level: Level,
    earlier: &[Numbered<'_>],
) -> Result<Vec<String>, Error> {
    let mut problems = Vec::new();
    if level.allows_every_change() {
        return Ok(problems);
    }
    let policy = compatibility_policy(request.registry, subject);
    let compare = |old: &Schema, name: &str| -> Result<Vec<String>, Error> {
        match request.parser.stored(request.registry, subject, old)? {
            Parsing::Valid(old) => Ok(proposal.parsed.problems(level, policy, &old, name)?),
            Parsing::Invalid(why) => {
                Ok(vec![format!("{name} cannot be compared: {}", why.message)])
            }
        }
    };
    for Numbered { number, version } in earlier.iter().rev() {
        let name = format!("version {number}");
        match compare(&version.schema, &name) {
            Ok(found) => problems.extend(found),
            Err(Error { code, message }) => {
                let message = format!("The schema cannot be compared with {name}. {message}");
                return Err(Error::new(code, message));
            }
        }
        if problems.len() >= MAX_PROBLEMS {
            break;
        }
    }
    problems.truncate(MAX_PROBLEMS);
    Ok(problems)
}

/// Finds the last candidate with the proposed text, or else with the same schema in another spelling.
/// The text comes first, because a subject can have several spellings, each with its own id.
fn find_same<'a>(
    request: Request<'_>,
    subject: &str,
    proposal: &Proposal,
    candidates: &[Numbered<'a>],
) -> Result<Option<Numbered<'a>>, Error> {
    let new = &proposal.schema;
    let identities: &[Identity] = match proposal.parsed.format() {
        _ if !proposal.is_normalized => &[Identity::Plain],
        Format::Protobuf => &[Identity::Plain, Identity::Normalized],
        _ => &[],
    };
    // Being live and having the same metadata count more than the spelling.
    let rank = |version: &Version| (version.is_deleted, has_same_metadata(new, &version.schema));
    for peers in candidates.chunk_by(|one, next| rank(one.version) == rank(next.version)).rev() {
        let with_same_text = peers.iter().rfind(|candidate| {
            let old = &candidate.version.schema;
            old.format == new.format && old.references == new.references && old.text == new.text
        });
        if let Some(same) = with_same_text {
            return Ok(Some(*same));
        }
        for identity in identities {
            if let Some(same) = find_by_identity(request, subject, proposal, peers, *identity)? {
                return Ok(Some(same));
            }
        }
    }
    Ok(None)
}

/// Finds the last candidate with the proposal's identity. An Avro proposal without references may
/// have a candidate's references inlined.
fn find_by_identity<'a>(
    Request { registry, parser, .. }: Request<'_>,
    subject: &str,
    proposal: &Proposal,
    candidates: &[Numbered<'a>],
    identity: Identity,
) -> Result<Option<Numbered<'a>>, Error> {
    let new = &proposal.schema;
    let may_have_inlined = new.references.is_empty() && proposal.parsed.format() == Format::Avro;
    // A worker prints this, so it is asked only when a candidate needs it.
    let mut wanted = None;
    for candidate in candidates.iter().rev() {
        let old = &candidate.version.schema;
        let references_fit = match identity {
            Identity::Plain => old.references == new.references || may_have_inlined,
            Identity::Normalized => has_same_references_in_any_order(new, old),
        };
        if old.format != new.format || !references_fit {
            continue;
        }
        if wanted.is_none() {
            wanted = Some(identity.of(&proposal.parsed)?);
        }
        if wanted.as_deref() == Some(&*parser.identity(registry, subject, old, identity)?) {
            return Ok(Some(*candidate));
        }
    }
    Ok(None)
}

fn respond_with_existing(
    request: Request<'_>,
    subject: &str,
    proposal: &Proposal,
    existing: Numbered<'_>,
) -> Result<Plan, Error> {
    let json = version_json(request, subject, existing)?;
    Ok(Plan::current(with_descriptor(json, proposal.descriptor.as_deref())))
}

/// A client that has sent a [descriptor](Proposal::descriptor) gets it back as the text.
fn with_descriptor(mut version: Json, descriptor: Option<&str>) -> Json {
    if let Some(descriptor) = descriptor {
        version["schema"] = descriptor.into();
    }
    version
}

fn has_same_metadata(one: &Schema, other: &Schema) -> bool {
    one.metadata == other.metadata && one.rules == other.rules
}

fn has_metadata_of_either(stored: &Schema, as_sent: &Schema, as_registered: &Schema) -> bool {
    has_same_metadata(stored, as_sent) || has_same_metadata(stored, as_registered)
}

fn has_same_references_in_any_order(one: &Schema, other: &Schema) -> bool {
    one.references.len() == other.references.len()
        && one.references.iter().all(|reference| other.references.contains(reference))
}
