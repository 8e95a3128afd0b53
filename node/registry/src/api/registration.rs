//! Registering a schema, looking it up, and testing its compatibility.

use std::sync::Arc;

use kraft_model::schemas::{Change, Outcome, Registration, Registry, Schema, Version};
use kraft_schemas::{Format, Level};
use serde_json::{Value as Json, json};

use super::error::Error;
use super::imports::{Forms, parsed};
use super::metadata::{completed, reserved_problems};
use super::proposal::{Body, Proposal, read};
use super::reads::{entry, find};
use super::route::Call;
use super::settings::level;
use super::{Answer, Plan, changing, ok};
use crate::codec;

/// A response names so many reasons.
const MESSAGES: usize = 100;

pub(super) fn register(
    registry: &Registry,
    call: &Call,
    subject: &str,
    body: &[u8],
    forms: &Forms,
) -> Answer<Plan> {
    let proposal = Proposal::of(registry, call, subject, read(body)?)?;
    let Proposal { id, version, .. } = proposal;
    let schema = completed(registry, subject, &proposal.schema);
    let is_same = same_text(registry, subject, &proposal, forms);
    let is_it = |(number, it): &(i32, &Version)| {
        [&proposal.schema, &schema].iter().any(|own| has_same_metadata(own, &it.schema))
            && id.is_none_or(|id| id == it.id)
            && version.is_none_or(|version| version == *number)
            && is_same(&it.schema)
    };
    if let Some(known) = registry.live_versions(subject).filter(is_it).last() {
        return Ok(Plan::Current(ok(&as_sent(
            entry(registry, call, subject, known)?,
            proposal.descriptor.as_deref(),
        ))));
    }
    let reserved = reserved_problems(registry, subject, &schema, &proposal.parsed);
    let (basis, name) = (registry.basis(subject, &schema), subject.to_owned());
    let descriptor = proposal.descriptor.clone();
    let change = Registration { subject: name.clone(), schema: schema.clone(), id, version, basis };
    let plan = changing(registry, Change::Register(change), move |outcome| match outcome {
        Outcome::Registered { id, version } => as_sent(
            codec::entry(&name, version, &Version { id, schema, is_deleted: false }).into(),
            descriptor.as_deref(),
        ),
        _ => Json::Null,
    })?;
    let level = level(registry, subject);
    let live = Vec::from_iter(registry.live_versions(subject).filter(|_| id.is_none()));
    match &[reserved, problems(registry, subject, &proposal, level, level.relevant(&live))].concat()
        [..]
    {
        [] => Ok(plan),
        all => Err(Error::new(
            409,
            format!(
                "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", whose level is {}: {}",
                level.name(),
                all.join("; ")
            ),
        )),
    }
}

pub(super) fn look_up(
    registry: &Registry,
    call: &Call,
    subject: &str,
    body: &[u8],
    forms: &Forms,
) -> Answer {
    let (body, with_deleted) = (read::<Body>(body)?, call.flag("deleted"));
    find(registry, subject, None, with_deleted)?;
    let unknown = || Error::new(40403, "Schema not found");
    body.schema.as_ref().filter(|it| !it.is_empty()).ok_or_else(unknown)?;
    let proposal = Proposal::of(registry, call, subject, body)?;
    let (own, merged) = (&proposal.schema, completed(registry, subject, &proposal.schema));
    let is_plain = own.metadata.is_none() && own.rules.is_none();
    let candidates = registry.versions(subject).filter(|(_, it)| {
        (with_deleted || !it.is_deleted)
            && (is_plain || [own, &merged].iter().any(|own| has_same_metadata(own, &it.schema)))
    });
    let mut candidates = Vec::from_iter(candidates);
    candidates.sort_by_key(|it| (!it.1.is_deleted, has_same_metadata(own, &it.1.schema)));
    let is_same = same_text(registry, subject, &proposal, forms);
    // A file of Protobuf and its descriptor differ until they are normalised, and Karapace stores JSON sorted.
    let is_alike = |schema: &Schema| {
        (proposal.is_normalized || proposal.parsed.format() != Format::Avro)
            && has_same_references(own, schema)
            && parsed(registry, subject, schema)
                .is_ok_and(|it| it.normalized() == proposal.parsed.normalized())
    };
    let found = candidates.iter().rfind(|it| is_same(&it.1.schema));
    let found = found.or_else(|| candidates.iter().rfind(|it| is_alike(&it.1.schema)));
    Ok(as_sent(
        entry(registry, call, subject, *found.ok_or_else(unknown)?)?,
        proposal.descriptor.as_deref(),
    ))
}

fn as_sent(mut entry: Json, descriptor: Option<&str>) -> Json {
    descriptor.into_iter().for_each(|it| entry["schema"] = it.into());
    entry
}

pub(super) fn check(
    registry: &Registry,
    call: &Call,
    subject: &str,
    which: Option<Option<i32>>,
    body: &[u8],
) -> Answer {
    let (body, level) = (read(body)?, level(registry, subject));
    let live = Vec::from_iter(registry.live_versions(subject));
    let others = match which {
        None => level.relevant(&live),
        Some(None) => &live[live.len().saturating_sub(1)..],
        Some(number) => {
            let at = live
                .iter()
                .position(|it| Some(it.0) == number)
                .ok_or_else(|| Error::no_version(number))?;
            &live[at..=at]
        }
    };
    let proposal = Proposal::of(registry, call, subject, body)?;
    let problems = problems(registry, subject, &proposal, level, others);
    let mut verdict = json!({"is_compatible": problems.is_empty()});
    if call.flag("verbose") {
        verdict["messages"] = problems.into();
    }
    Ok(verdict)
}

/// The latest version first.
fn problems(
    registry: &Registry,
    subject: &str,
    new: &Proposal,
    level: Level,
    others: &[(i32, &Version)],
) -> Vec<String> {
    let of_each = |(number, old): &(i32, &Version)| match parsed(registry, subject, &old.schema) {
        Ok(old) => level.problems(&new.parsed, &old, &format!("version {number}")),
        Err(why) => vec![format!("version {number} cannot be compared: {}", why.message)],
    };
    others
        .iter()
        .rev()
        .filter(|_| level.name() != "NONE")
        .flat_map(of_each)
        .take(MESSAGES)
        .collect()
}

fn has_same_metadata(one: &Schema, other: &Schema) -> bool {
    (&one.metadata, &one.rules) == (&other.metadata, &other.rules)
}

fn has_same_references(one: &Schema, other: &Schema) -> bool {
    one.references.len() == other.references.len()
        && one.references.iter().all(|it| other.references.contains(it))
}

/// Whether a stored schema is the proposed one. Without references that may have them inlined.
fn same_text<'a>(
    registry: &'a Registry,
    subject: &'a str,
    new: &'a Proposal,
    forms: &'a Forms,
) -> impl Fn(&Arc<Schema>) -> bool {
    let (own, inlined) = (&new.schema, new.parsed.inlined());
    move |old| {
        let is_inlined = own.references.is_empty() && new.parsed.format() == Format::Avro;
        old.format == own.format
            && (old.references == own.references && old.text == own.text
                || (old.references == own.references || is_inlined)
                    && !new.is_normalized
                    && *forms.of(registry, subject, old) == *inlined)
    }
}
