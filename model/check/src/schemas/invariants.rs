//! The invariants, and the conditions that some state must meet.

use std::collections::BTreeSet;

use kraft_model::schemas::{DEFAULT_CONTEXT, Key, Registry, Version};

use super::config::SchemasModel;
use super::state::{Broken, State};
use crate::frame::{Invariant, Witness};

pub(super) const ONE_SCHEMA: &str = "an acknowledged id names one schema for ever";
pub(super) const KEPT: &str = "an acknowledged change outlives its leader";
pub(super) const ONCE: &str = "a subject has no live schema twice";
pub(super) const RESOLVED: &str = "no reference of a live version dangles";
pub(super) const CHECKED: &str = "each version was compared with its real predecessors";
pub(super) const CURRENT: &str = "a read sees all acknowledged changes";
pub(super) const COMPACTED: &str = "compaction changes no subject";

/// Every invariant with its rule.
pub(super) const INVARIANTS: &[Invariant<SchemasModel>] = &[
    (ONE_SCHEMA, |_, state| names_one_schema(state), "R1, R2: ids rise, and are never given again"),
    (KEPT, |_, state| state.broken != Some(Broken::Lost), "K1: a response waits for the commit"),
    (
        ONCE,
        |_, state| {
            let (registry, mut seen) = (state.whole(), BTreeSet::new());
            live(&registry).all(|(subject, it)| seen.insert((subject, it.schema.guid)))
        },
        "R3: a registration may be repeated",
    ),
    (
        RESOLVED,
        |_, state| {
            let registry = state.whole();
            live(&registry).all(|(subject, it)| {
                it.schema
                    .references
                    .iter()
                    .all(|to| registry.live_version(&to.place(subject)).is_some())
            })
        },
        "R5: a reference keeps its version",
    ),
    (CHECKED, |_, state| state.broken != Some(Broken::Unchecked), "R4: a stale verdict is refused"),
    (
        CURRENT,
        |_, state| state.broken != Some(Broken::StaleRead),
        "R6: a leader answers when it has caught up, and has no successor",
    ),
    (
        COMPACTED,
        |_, state| state.broken != Some(Broken::Compaction),
        "R7: each spelling of a key gets a tombstone",
    ),
];

fn live(registry: &Registry) -> impl Iterator<Item = (&str, &Version)> {
    registry.subjects().flat_map(|name| registry.live_versions(name).map(move |it| (name, it.1)))
}

fn names_one_schema(state: &State) -> bool {
    let registry = state.whole();
    let is_kept = |(id, guid): (&i32, &u128)| {
        let mut versions =
            registry.with_id(DEFAULT_CONTEXT, *id).filter_map(|it| registry.version(it));
        versions.all(|it| it.schema.guid == *guid)
    };
    state.broken != Some(Broken::SecondSchema) && state.told.iter().all(is_kept)
}

pub(super) fn witnesses(model: &SchemasModel) -> Vec<Witness<SchemasModel>> {
    let mut all: Vec<Witness<SchemasModel>> = vec![
        ("a change is repeated", |_, it| it.clients.iter().flatten().any(|it| it.judged.is_none())),
        ("a reference is stored", |_, state| state.whole().versions("order").count() > 0),
        ("a deleted schema has come back", |_, state| {
            let is_tombstone = state.log.iter().flatten().any(|it| it.value.is_none());
            is_tombstone && state.told.len() == 1 && live(&state.whole()).count() == 1
        }),
    ];
    if model.compactions > 0 {
        all.push(("only the highest id is left", |_, state| {
            let keys = Vec::from_iter(state.log.iter().flatten().map(|it| &it.key));
            keys.iter().any(|it| matches!(it, Key::HighestId(_)))
                && !keys.iter().any(|it| matches!(it, Key::Version(_)))
        }));
    }
    all
}
