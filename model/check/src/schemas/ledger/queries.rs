//! Asks a registry every query, and compares the answers with what clients were told.

use kraft_model::schemas::{Place, Registry, Settings, Version, in_context, split_context};

use super::request::Members;
use super::told::{Entry, Ledger};
use super::world::{Scope, Text};
use crate::judged::{Verdict, ensure};

pub(super) fn compare(registry: &Registry, told: &Ledger) -> Verdict {
    compare_versions(registry, told)?;
    compare_ids(registry, told)?;
    compare_settings(registry, told)
}

fn are_versions<'a>(
    found: impl IntoIterator<Item = (i32, &'a Version)>,
    told: impl IntoIterator<Item = &'a Entry>,
) -> bool {
    let found = found
        .into_iter()
        .map(|(number, version)| (number, version.id, &*version.schema, !version.is_deleted));
    found.eq(told
        .into_iter()
        .map(|entry| (entry.slot.number, entry.id, entry.text.schema(), entry.is_live)))
}

fn are_places<'a>(
    found: impl Iterator<Item = &'a Place>,
    told: impl Iterator<Item = &'a Entry>,
) -> bool {
    let found = found.map(|(subject, number)| (subject.as_str(), *number));
    found.eq(told.map(|entry| (entry.slot.subject.name(), entry.slot.number)))
}

fn are_members(found: &Settings, told: Members) -> bool {
    found.iter().map(|(name, value)| (name.as_str(), value.as_str())).eq(told.pairs())
}

fn compare_versions(registry: &Registry, told: &Ledger) -> Verdict {
    let subjects =
        Scope::SUBJECTS.into_iter().filter(|subject| told.within(*subject).next().is_some());
    ensure(registry.subjects().eq(subjects.map(Scope::name)), "other subjects are listed")?;
    for subject in Scope::SUBJECTS {
        let name = subject.name();
        ensure(
            are_versions(registry.versions(name), told.within(subject)),
            "a subject has other versions",
        )?;
        ensure(
            are_versions(registry.live_versions(name), told.live(subject)),
            "other versions are live",
        )?;
        for slot in [1, 2, 3].map(|number| subject.at(number)) {
            let (place, numbered) = (slot.place(), |version| (slot.number, version));
            let is_right =
                are_versions(registry.version(&place).map(numbered), told.versions.get(&slot))
                    && are_versions(
                        registry.live_version(&place).map(numbered),
                        told.live_at(slot),
                    );
            ensure(is_right, "a number names another version")?;
            ensure(
                are_places(registry.referrers(&place), told.referrers(slot)),
                "a version has other referrers",
            )?;
        }
    }
    Ok(())
}

fn compare_ids(registry: &Registry, told: &Ledger) -> Verdict {
    let contexts = Scope::CONTEXTS.into_iter().filter(|context| told.highest.contains_key(context));
    ensure(registry.contexts().eq(contexts.map(Scope::context_name)), "other contexts are listed")?;
    for context in Scope::CONTEXTS {
        let (name, highest) = (context.context_name(), told.highest_id(context));
        ensure(registry.highest_id(name) == highest, "a context has another highest id")?;
        for id in (1..=4).chain([highest]) {
            let schema = told.ids.get(&(context, id)).map(|text| text.schema());
            ensure(
                registry.schema(name, id).map(AsRef::as_ref) == schema,
                "an id names another schema, or none",
            )?;
            let users = told.within(context).filter(|entry| entry.id == id);
            ensure(are_places(registry.with_id(name, id), users), "an id has other versions")?;
        }
    }
    for guid in Text::ALL.map(Text::guid) {
        let users = told.versions.values().filter(|entry| entry.text.guid() == guid);
        ensure(are_places(registry.with_guid(guid), users), "a GUID has other versions")?;
    }
    Ok(())
}

fn compare_settings(registry: &Registry, told: &Ledger) -> Verdict {
    for scope in Scope::ALL {
        let (name, own) =
            (scope.name(), told.settings.get(&scope).map(|members| members.settings()));
        ensure(
            registry.own_settings(name) == own.as_ref(),
            "a scope has other settings of its own",
        )?;
        ensure(
            are_members(&registry.settings(name), told.members(scope)),
            "other settings are in force",
        )?;
        ensure(
            registry.own_mode(name).as_ref() == told.modes.get(&scope),
            "a scope has another mode of its own",
        )?;
        ensure(registry.mode(name) == told.mode(scope), "another mode is in force")?;
    }
    Ok(())
}

/// Unusual names must lead to the subjects that clients mean.
pub(super) fn compare_names() -> Verdict {
    for [asked_in, name, stored, context, rest] in [
        [".", ":order", ":order", ".", ":order"],
        [".", ":eu:order", ":eu:order", ".", ":eu:order"],
        [".", ".eu:order", ".eu:order", ".", ".eu:order"],
        [".", ":.eu", ":.eu:", ".eu", ""],
        [".", ":.eu:a:b", ":.eu:a:b", ".eu", "a:b"],
        [".eu", ":order", ":.eu::order", ".eu", ":order"],
        [".eu", "a:.b", ":.eu:a:.b", ".eu", "a:.b"],
        [".eu", ":.us:order", ":.us:order", ".us", "order"],
        [".eu", ":.:", "", ".", ""],
    ] {
        ensure(in_context(asked_in, name) == stored, "a name leads to another subject")?;
        ensure(split_context(stored) == (context, rest), "a subject is in another context")?;
    }
    Ok(())
}
