//! The configurations of the model.

use kraft_model::schemas::Mode::{Import, ReadOnly, ReadOnlyOverride, ReadWrite};

use super::LedgerModel;
use super::foreign::Foreign;
use super::menus::{
    FULL, NONE, NORMALIZE, beginnings, configure, delete, delete_all, deletions, force,
    foreign_records, import, imports, interruptions, modes, numbers, plain, register,
    registrations, settings, store,
};
use super::request::Deletion::{Permanent, Soft};
use super::request::Wanted;
use super::state::Input;
use super::world::Scope::{Eu, EuLine, EuOrder, Global, Home, Line, Order};
use super::world::Text::{A, B, OnBoth, OnEu, OnFirst, OnHome, OnSecond, Twin};
use crate::{Configuration, Mutated, Mutation, Tier, configuration, mutation};

pub(super) const VERSIONS: LedgerModel = LedgerModel {
    name: "schemas-versions",
    rules: Mutated::SHIPPED,
    prelude: &[configure(Order, FULL), force(Order, ReadWrite), configure(Home, NORMALIZE)],
    steps: &[
        register(Order, A),
        register(Order, B),
        register(Order, Twin),
        register(Line, A),
        delete(Order.at(1), Soft),
        delete(Order.at(2), Soft),
        delete(Order.at(1), Permanent),
        delete(Order.at(2), Permanent),
        delete_all(Order, Soft),
        delete_all(Order, Permanent),
        delete_all(Line, Soft),
    ],
    depth: 5,
    probes: &[registrations, numbers, deletions, beginnings, interruptions],
    has_unruly_writers: false,
    witnesses: &[("a subject begins again without its settings", |_, state| {
        state.told.live_at(Order.at(1)).is_some() && !state.told.settings.contains_key(&Order)
    })],
};

pub(super) const REFERENCES: LedgerModel = LedgerModel {
    name: "schemas-references",
    prelude: &[register(Line, A)],
    steps: &[
        register(Line, B),
        register(Line, OnFirst),
        register(Order, OnFirst),
        register(Order, OnBoth),
        register(Order, B),
        delete(Line.at(1), Soft),
        delete(Line.at(2), Soft),
        delete(Order.at(1), Soft),
        delete(Order.at(1), Permanent),
        delete_all(Order, Soft),
        delete_all(Line, Soft),
        delete_all(Line, Permanent),
    ],
    depth: 4,
    probes: &[registrations, deletions, beginnings],
    witnesses: &[("a version has three referrers", |_, state| {
        state.told.referrers(Line.at(1)).count() == 3
    })],
    ..VERSIONS
};

const CONTEXTS: LedgerModel = LedgerModel {
    name: "schemas-contexts",
    prelude: &[Input::Name, register(Line, A)],
    steps: &[
        register(EuLine, A),
        register(EuLine, B),
        register(EuOrder, OnFirst),
        register(EuOrder, OnHome),
        register(Order, OnEu),
        delete_all(Line, Soft),
        delete_all(EuLine, Soft),
        delete_all(EuOrder, Soft),
        delete_all(EuOrder, Permanent),
        force(Eu, Import),
    ],
    depth: 4,
    probes: &[registrations, imports, deletions, beginnings],
    witnesses: &[("an id names another schema in each context", |_, state| {
        state.told.ids.get(&(Eu, 1)) == Some(&B)
    })],
    ..VERSIONS
};

const IMPORTS: LedgerModel = LedgerModel {
    name: "schemas-imports",
    prelude: &[force(Home, Import)],
    steps: &[
        import(Order.at(1), A, 1),
        import(Order.at(2), A, 3),
        import(Order.at(2), A, 1),
        import(Order.at(3), B, 3),
        import(Line.at(1), A, 3),
        delete(Order.at(1), Soft),
        delete(Order.at(2), Soft),
        delete_all(Order, Soft),
        delete_all(Order, Permanent),
        force(Home, ReadWrite),
    ],
    depth: 5,
    probes: &[registrations, numbers, imports, deletions, beginnings],
    witnesses: &[("a schema has two ids after an import", |_, state| {
        state.told.ids.values().eq(&[A, A]) && state.told.mode(Order) == ReadWrite
    })],
    ..VERSIONS
};

pub(super) const IMPORTED_REFERENCES: LedgerModel = LedgerModel {
    name: "schemas-imported-references",
    prelude: &[register(Line, A), force(Order, Import)],
    steps: &[
        register(Line, B),
        register(Line, OnFirst),
        import(Order.at(1), OnFirst, 3),
        import(Order.at(2), OnBoth, 4),
        import(Order.at(2), OnSecond, 4),
        delete(Line.at(1), Soft),
        delete(Line.at(1), Permanent),
        delete_all(Line, Soft),
        delete_all(Order, Soft),
        force(Order, ReadWrite),
    ],
    probes: &[registrations, imports, deletions, beginnings],
    witnesses: &[
        ("a live version refers to a deleted one", |_, state| {
            state.told.live_at(Line.at(1)).is_none() && state.told.referrers(Line.at(1)).count() > 0
        }),
        ("a live version needs one to which only a deleted one refers", |_, state| {
            state.told.referenced().any(|slot| state.told.referrers(slot).count() == 0)
        }),
    ],
    ..IMPORTS
};

const LAST_NUMBERS: LedgerModel = LedgerModel {
    name: "schemas-last-numbers",
    steps: &[
        import(Order.at(i32::MAX), A, 1),
        import(Order.at(1), A, i32::MAX),
        import(Order.at(i32::MAX - 1), A, i32::MAX - 1),
        delete_all(Order, Soft),
        delete_all(Order, Permanent),
        force(Home, ReadWrite),
        register(Order, B),
    ],
    probes: &[registrations, numbers],
    witnesses: &[("the last id and the last version are given", |_, state| {
        state.told.live_at(Order.at(i32::MAX)).is_some_and(|entry| entry.id == i32::MAX)
    })],
    ..IMPORTS
};

const MODES: LedgerModel = LedgerModel {
    name: "schemas-modes",
    prelude: &[register(Order, A), configure(Order, FULL)],
    steps: &[
        force(Order, ReadWrite),
        force(Order, ReadOnly),
        force(Order, ReadOnlyOverride),
        force(Order, Import),
        force(Home, ReadWrite),
        force(Home, ReadOnly),
        force(Home, ReadOnlyOverride),
        force(Home, Import),
        force(Global, ReadOnly),
        force(Global, ReadOnlyOverride),
        force(Global, Import),
        force(Eu, ReadOnly),
        delete_all(Order, Soft),
    ],
    depth: 4,
    probes: &[numbers, deletions, settings, modes],
    witnesses: &[("the mode of a subject is overridden", |_, state| {
        state.told.modes.get(&Order) == Some(&ReadWrite) && state.told.mode(Order) != ReadWrite
    })],
    ..VERSIONS
};

const SETTINGS: LedgerModel = LedgerModel {
    name: "schemas-settings",
    prelude: &[register(Order, A), register(EuOrder, A), delete_all(EuOrder, Soft)],
    steps: &[
        configure(Global, FULL),
        configure(Global, NORMALIZE),
        configure(Home, NONE),
        configure(Eu, NONE),
        configure(Order, FULL),
        configure(Order, NORMALIZE),
        configure(EuOrder, FULL),
        delete_all(Order, Soft),
    ],
    depth: 4,
    probes: &[settings, deletions, beginnings],
    witnesses: &[("three scopes have settings for a subject", |_, state| {
        Order.outwards().iter().all(|scope| state.told.settings.contains_key(scope))
    })],
    ..VERSIONS
};

pub(super) const VERDICTS: LedgerModel = LedgerModel {
    name: "schemas-verdicts",
    prelude: &[register(Line, A), register(Order, A), register(Order, B), configure(Global, FULL)],
    steps: &[
        Input::Compare(plain(Order, OnFirst)),
        Input::Compare(Wanted { id: Some(9), ..plain(Order, OnFirst) }),
        register(Order, A),
        register(Order, OnFirst),
        delete(Order.at(1), Soft),
        delete_all(Order, Soft),
        configure(Home, NONE),
        configure(Order, NORMALIZE),
        force(Home, Import),
        force(Order, ReadWrite),
    ],
    depth: 4,
    probes: &[],
    witnesses: &[("a verdict is stale", |_, state| {
        state
            .pending
            .as_ref()
            .is_some_and(|pending| pending.compared != state.told.compared(pending.wanted))
    })],
    ..VERSIONS
};

/// Other schemas take the numbers of those that a verdict has seen.
const REPLACED: LedgerModel = LedgerModel {
    name: "schemas-verdicts-replaced",
    prelude: &[
        register(EuLine, A),
        register(EuLine, OnFirst),
        register(EuOrder, A),
        Input::Compare(plain(EuOrder, OnBoth)),
    ],
    steps: &[
        delete(EuLine.at(2), Soft),
        delete(EuLine.at(2), Permanent),
        delete_all(EuLine, Soft),
        delete_all(EuLine, Permanent),
        register(EuLine, B),
        register(EuLine, OnFirst),
        delete_all(EuOrder, Soft),
        delete_all(EuOrder, Permanent),
        register(EuOrder, A),
        register(EuOrder, B),
    ],
    depth: 4,
    ..VERDICTS
};

pub(super) const SPELLINGS: LedgerModel = LedgerModel {
    name: "schemas-spellings",
    prelude: &[],
    steps: &[
        store(1, Order.at(1), A, 1),
        store(2, Order.at(1), A, 1),
        Input::Write(1, Foreign::Configure(Order, FULL)),
        Input::Write(1, Foreign::SetMode(Order, ReadWrite)),
        register(Order, A),
        register(Order, B),
        configure(Order, NORMALIZE),
        delete(Order.at(1), Soft),
        delete_all(Order, Soft),
    ],
    depth: 4,
    probes: &[deletions, settings, modes],
    witnesses: &[("a key has three spellings", |_, state| {
        state
            .compacted
            .windows(3)
            .any(|three| three.iter().all(|record| record.key == three[0].key))
    })],
    ..VERSIONS
};

const FOREIGN: LedgerModel = LedgerModel {
    name: "schemas-foreign",
    prelude: &[
        register(Order, A),
        register(EuOrder, A),
        delete_all(EuOrder, Soft),
        configure(Order, FULL),
        force(Order, ReadWrite),
    ],
    steps: &[
        store(1, Order.at(1), B, 1),
        store(1, Order.at(1), OnFirst, 3),
        store(1, Order.at(2), B, 1),
        store(1, Line.at(1), B, 1),
        Input::Write(1, Foreign::Remove(Order.at(1))),
        register(Order, B),
        delete(Order.at(1), Soft),
        delete_all(Line, Soft),
        force(Order, Import),
    ],
    depth: 4,
    probes: &[foreign_records, numbers, deletions],
    has_unruly_writers: true,
    witnesses: &[("two schemas claim an id", |_, state| {
        state.told.within(Home).any(|entry| state.told.ids[&(Home, entry.id)] != entry.text)
    })],
    ..VERSIONS
};

/// The configurations that must hold.
pub(crate) fn configurations() -> Vec<Configuration> {
    vec![
        configuration!(VERSIONS, Tier::Quick),
        configuration!(REFERENCES, Tier::Quick),
        configuration!(CONTEXTS, Tier::Quick),
        configuration!(IMPORTS, Tier::Quick),
        configuration!(IMPORTED_REFERENCES, Tier::Quick),
        configuration!(LAST_NUMBERS, Tier::Quick),
        configuration!(MODES, Tier::Quick),
        configuration!(SETTINGS, Tier::Quick),
        configuration!(VERDICTS, Tier::Quick),
        configuration!(REPLACED, Tier::Quick),
        configuration!(SPELLINGS, Tier::Quick),
        configuration!(FOREIGN, Tier::Quick),
    ]
}

/// Known bugs, each with a configuration that must find it.
pub(crate) fn mutations() -> Vec<Mutation> {
    vec![
        mutation!(RegisterDropsReferenced, IMPORTED_REFERENCES),
        mutation!(ImportDropsReferenced, IMPORTED_REFERENCES),
        mutation!(OnlyDirectReferences, IMPORTED_REFERENCES),
    ]
}
