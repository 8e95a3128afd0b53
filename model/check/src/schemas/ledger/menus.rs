//! Short names for inputs, and the lists of those with which states are probed.

use kraft_model::schemas::Mode;

use super::foreign::Foreign;
use super::request::Deletion::{self, Permanent, Soft};
use super::request::{Members, Request, Wanted};
use super::state::Input;
use super::told::Entry;
use super::world::Scope::{self, Eu, EuLine, EuOrder, Home, Line, Order};
use super::world::{Slot, Text};

pub(super) const FULL: Members = Members { level: Some("FULL"), normalize: None };
pub(super) const NONE: Members = Members { level: Some("NONE"), normalize: None };
pub(super) const NORMALIZE: Members = Members { level: None, normalize: Some("true") };

pub(super) const fn plain(subject: Scope, text: Text) -> Wanted {
    Wanted { subject, text, id: None, version: None }
}

pub(super) const fn register(subject: Scope, text: Text) -> Input {
    Input::Ask(Request::Register(plain(subject, text)))
}

pub(super) const fn import(Slot { subject, number }: Slot, text: Text, id: i32) -> Input {
    Input::Ask(Request::Register(Wanted { subject, text, id: Some(id), version: Some(number) }))
}

pub(super) const fn delete(slot: Slot, how: Deletion) -> Input {
    Input::Ask(Request::DeleteVersion(slot, how))
}

pub(super) const fn delete_all(subject: Scope, how: Deletion) -> Input {
    Input::Ask(Request::DeleteSubject(subject, how))
}

pub(super) const fn configure(scope: Scope, members: Members) -> Input {
    Input::Ask(Request::Configure(scope, Some(members)))
}

pub(super) const fn force(scope: Scope, mode: Mode) -> Input {
    Input::Ask(Request::SetMode { scope, mode: Some(mode), is_forced: true })
}

pub(super) const fn store(writer: u8, slot: Slot, text: Text, id: i32) -> Input {
    Input::Write(writer, Foreign::Store(Entry { slot, id, text, is_live: true }))
}

/// Every schema in one subject, and some in the others.
pub(super) fn registrations() -> Vec<Input> {
    let mut all = Vec::from(Text::ALL.map(|text| register(Order, text)));
    all.extend([Line, EuOrder, EuLine].map(|subject| register(subject, Text::A)));
    all.extend([Text::OnFirst, Text::OnHome, Text::OnEu].map(|text| register(EuOrder, text)));
    all
}

/// Registrations with and without an id, and with and without a version.
pub(super) fn numbers() -> Vec<Input> {
    let mut all = Vec::new();
    for text in [Text::A, Text::B] {
        for id in [None, Some(1), Some(3)] {
            let wanted = |version| Request::Register(Wanted { subject: Order, text, id, version });
            all.extend([None, Some(1), Some(2), Some(3)].map(wanted).map(Input::Ask));
        }
    }
    all
}

/// Imports of every schema, with a used id and in other subjects.
pub(super) fn imports() -> Vec<Input> {
    let mut all = Vec::from(Text::ALL.map(|text| import(Order.at(4), text, 1)));
    all.extend([Line, EuOrder].map(|subject| import(subject.at(1), Text::B, 1)));
    all.extend([Text::OnFirst, Text::OnBoth].map(|text| import(Order.at(4), text, 9)));
    all
}

pub(super) fn deletions() -> Vec<Input> {
    let slots = [
        Order.at(1),
        Order.at(2),
        Order.at(3),
        Line.at(1),
        Line.at(2),
        EuOrder.at(1),
        EuLine.at(1),
    ];
    let mut all = Vec::new();
    for how in [Soft, Permanent] {
        all.extend(slots.map(|slot| delete(slot, how)));
        all.extend(Scope::SUBJECTS.map(|subject| delete_all(subject, how)));
    }
    all
}

pub(super) fn settings() -> Vec<Input> {
    let mut all = Vec::new();
    for scope in [Scope::Global, Home, Order, EuOrder] {
        let members = [None, Some(Members::default()), Some(NONE.over(NORMALIZE))];
        all.extend(members.map(|members| Input::Ask(Request::Configure(scope, members))));
    }
    all
}

pub(super) fn modes() -> Vec<Input> {
    let modes = [Mode::ReadWrite, Mode::ReadOnly, Mode::ReadOnlyOverride, Mode::Import];
    let mut all = Vec::new();
    for scope in Order.outwards() {
        for mode in modes.map(Some).into_iter().chain([None]) {
            all.extend(
                [false, true]
                    .map(|is_forced| Input::Ask(Request::SetMode { scope, mode, is_forced })),
            );
        }
    }
    all
}

/// The beginning of an import in each scope, which drops its softly deleted versions.
pub(super) fn beginnings() -> Vec<Input> {
    let begin = |scope| Request::SetMode { scope, mode: Some(Mode::Import), is_forced: false };
    Scope::ALL.map(begin).map(Input::Ask).into()
}

pub(super) fn interruptions() -> Vec<Input> {
    let requests = [
        Request::Register(plain(Order, Text::B)),
        Request::DeleteVersion(Order.at(1), Soft),
        Request::DeleteSubject(Order, Soft),
        Request::DeleteSubject(Order, Permanent),
        Request::Configure(Order, Some(FULL)),
        Request::Configure(Order, None),
        Request::SetMode { scope: Order, mode: Some(Mode::ReadOnly), is_forced: false },
    ];
    requests.map(Input::Interrupt).into()
}

pub(super) fn foreign_records() -> Vec<Input> {
    let mut all = vec![Foreign::Meaningless, Foreign::Configure(Order, NORMALIZE)];
    all.extend(Scope::ALL.map(Foreign::Clear));
    all.extend([Foreign::Reserve(Home, 1), Foreign::Reserve(Home, 4), Foreign::Reserve(Eu, 4)]);
    for slot in [Order.at(1), Order.at(2), EuLine.at(1)] {
        let deleted = Entry { slot, id: 4, text: Text::B, is_live: false };
        all.extend([Foreign::Remove(slot), Foreign::DeleteUpTo(slot), Foreign::Store(deleted)]);
    }
    all.into_iter().map(|foreign| Input::Write(1, foreign)).collect()
}
