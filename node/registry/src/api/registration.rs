//! Registering a schema, looking it up, and testing its compatibility.

use kraft_isolation::Schema as Parsed;
use kraft_model::schemas::{Change, Outcome, Registration, Registry, Schema, Version};
use kraft_schemas::{Format, Level};
use serde_json::{Value as Json, json};

use super::error::Error;
use super::metadata::{completed, reserved_problems};
use super::parser::Parser;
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
    parser: &Parser,
) -> Answer<Plan> {
    let proposal = Proposal::of(registry, call, subject, read(body)?, parser)?;
    let Proposal { id, version, .. } = proposal;
    let schema = completed(registry, subject, &proposal.schema);
    let candidates = Vec::from_iter(registry.live_versions(subject).filter(|(number, stored)| {
        [&proposal.schema, &schema].iter().any(|own| has_same_metadata(own, &stored.schema))
            && id.is_none_or(|id| id == stored.id)
            && version.is_none_or(|version| version == *number)
    }));
    if let Some(known) = find_same(registry, subject, &proposal, &candidates, parser)? {
        return Ok(Plan::Current(ok(&as_sent(
            entry(registry, call, subject, known, parser)?,
            proposal.descriptor.as_deref(),
        ))));
    }
    let reserved = reserved_problems(registry, subject, &schema, &proposal.parsed)?;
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
    let problems = problems(registry, subject, &proposal, level, level.relevant(&live), parser)?;
    match &[reserved, problems].concat()[..] {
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
    parser: &Parser,
) -> Answer {
    let (body, with_deleted) = (read::<Body>(body)?, call.flag("deleted"));
    find(registry, subject, None, with_deleted)?;
    let unknown = || Error::new(40403, "Schema not found");
    body.schema.as_ref().filter(|it| !it.is_empty()).ok_or_else(unknown)?;
    let proposal = Proposal::of(registry, call, subject, body, parser)?;
    let (own, merged) = (&proposal.schema, completed(registry, subject, &proposal.schema));
    let is_plain = own.metadata.is_none() && own.rules.is_none();
    let candidates = registry.versions(subject).filter(|(_, it)| {
        (with_deleted || !it.is_deleted)
            && (is_plain || [own, &merged].iter().any(|own| has_same_metadata(own, &it.schema)))
    });
    let mut candidates = Vec::from_iter(candidates);
    candidates.sort_by_key(|it| (!it.1.is_deleted, has_same_metadata(own, &it.1.schema)));
    let found = match find_same(registry, subject, &proposal, &candidates, parser)? {
        None => find_alike(registry, subject, &proposal, &candidates, parser)?,
        found => found,
    };
    Ok(as_sent(
        entry(registry, call, subject, found.ok_or_else(unknown)?, parser)?,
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
    parser: &Parser,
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
    let proposal = Proposal::of(registry, call, subject, body, parser)?;
    let problems = problems(registry, subject, &proposal, level, others, parser)?;
    let mut verdict = json!({"is_compatible": problems.is_empty()});
    if call.flag("verbose") {
        verdict["messages"] = problems.into();
    }
    Ok(verdict)
}

/// The latest version first. A comparison that exceeds a limit is an error, and no incompatibility.
fn problems(
    registry: &Registry,
    subject: &str,
    new: &Proposal,
    level: Level,
    others: &[(i32, &Version)],
    parser: &Parser,
) -> Answer<Vec<String>> {
    let mut problems = Vec::new();
    for (number, old) in others.iter().rev().filter(|_| level.name() != "NONE") {
        let name = format!("version {number}");
        let compared = parser.stored(registry, subject, &old.schema).and_then(|old| match old {
            Ok(old) => Ok(new.parsed.problems(level, &old, &name)?),
            Err(why) => Ok(vec![format!("{name} cannot be compared: {}", why.message)]),
        });
        problems.extend(compared.map_err(|Error { code, message }| {
            Error::new(code, format!("The schema cannot be compared with {name}. {message}"))
        })?);
        if problems.len() >= MESSAGES {
            break;
        }
    }
    problems.truncate(MESSAGES);
    Ok(problems)
}

fn has_same_metadata(one: &Schema, other: &Schema) -> bool {
    (&one.metadata, &one.rules) == (&other.metadata, &other.rules)
}

fn has_same_references(one: &Schema, other: &Schema) -> bool {
    one.references.len() == other.references.len()
        && one.references.iter().all(|it| other.references.contains(it))
}

/// The last candidate that is the proposed schema. Without references that may have them inlined.
fn find_same<'a>(
    registry: &Registry,
    subject: &str,
    new: &Proposal,
    candidates: &[(i32, &'a Version)],
    parser: &Parser,
) -> Answer<Option<(i32, &'a Version)>> {
    let (own, mut inlined) = (&new.schema, None);
    let is_inlined = own.references.is_empty() && new.parsed.format() == Format::Avro;
    for &(number, version) in candidates.iter().rev() {
        let old = &version.schema;
        if old.format != own.format {
            continue;
        } else if old.references == own.references && old.text == own.text {
            return Ok(Some((number, version)));
        } else if (old.references == own.references || is_inlined) && !new.is_normalized {
            let own_text = inlined.get_or_insert_with(|| new.parsed.inlined());
            let own_text = own_text.as_deref().map_err(Clone::clone)?;
            if *parser.inlined(registry, subject, old)? == *own_text {
                return Ok(Some((number, version)));
            }
        }
    }
    Ok(None)
}

/// A file of Protobuf and its descriptor differ until they are normalised, and Karapace stores JSON sorted.
fn find_alike<'a>(
    registry: &Registry,
    subject: &str,
    new: &Proposal,
    candidates: &[(i32, &'a Version)],
    parser: &Parser,
) -> Answer<Option<(i32, &'a Version)>> {
    if !new.is_normalized && new.parsed.format() == Format::Avro {
        return Ok(None);
    }
    let normalized = Some(new.parsed.normalized()?);
    for &(number, version) in candidates.iter().rev() {
        if has_same_references(&new.schema, &version.schema)
            && parser.text(registry, subject, &version.schema, Parsed::normalized)? == normalized
        {
            return Ok(Some((number, version)));
        }
    }
    Ok(None)
}
