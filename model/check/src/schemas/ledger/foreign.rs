//! The records of other registries, and what these have told their clients.

use kraft_model::schemas::{Key, Mode, Record, Value, Version};

use super::request::Members;
use super::told::{Entry, Ledger};
use super::world::{Scope, Slot};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Foreign {
    Store(Entry),
    Remove(Slot),
    /// It replaces all members.
    Configure(Scope, Members),
    SetMode(Scope, Mode),
    DeleteUpTo(Slot),
    Clear(Scope),
    Reserve(Scope, i32),
    /// These records must change nothing.
    Meaningless,
}

impl Foreign {
    /// Whether it respects the ids and versions that clients were told.
    pub(super) fn is_orderly(self, told: &Ledger) -> bool {
        let Foreign::Store(entry) = self else { return true };
        match told.versions.get(&entry.slot) {
            Some(there) => (there.id, there.text) == (entry.id, entry.text),
            None => entry.id > told.highest_id(entry.slot.subject),
        }
    }

    /// Each writer spells the keys in its own way.
    pub(super) fn records(self, writer: u8) -> Vec<Record> {
        let name = |scope: Scope| scope.name().to_owned();
        let number = |number| Some(Value::Number(number));
        let pairs = match self {
            Foreign::Store(Entry { slot, id, text, is_live }) => {
                let version = Version { id, schema: text.parsed(), is_deleted: !is_live };
                vec![(Key::Version(slot.place()), Some(Value::Version(version)))]
            }
            Foreign::Remove(slot) => vec![(Key::Version(slot.place()), None)],
            Foreign::Configure(scope, members) => {
                vec![(Key::Settings(name(scope)), Some(Value::Settings(members.settings())))]
            }
            Foreign::SetMode(scope, mode) => {
                vec![(Key::Mode(name(scope)), Some(Value::Mode(mode)))]
            }
            Foreign::DeleteUpTo(slot) => {
                vec![(Key::DeleteSubject(name(slot.subject)), number(slot.number))]
            }
            Foreign::Clear(scope) => vec![(Key::Clear(name(scope)), number(0))],
            Foreign::Reserve(context, id) => {
                vec![(Key::HighestId(context.context_name().to_owned()), number(id))]
            }
            Foreign::Meaningless => vec![
                (Key::Other, number(9)),
                (Key::Other, None),
                (Key::DeleteSubject(name(Scope::Order)), None),
                (Key::Clear(name(Scope::Order)), None),
                (Key::HighestId(Scope::Home.context_name().to_owned()), None),
                (Key::Version(Scope::Order.at(1).place()), number(9)),
                (Key::Settings(name(Scope::Order)), number(9)),
                (Key::Mode(name(Scope::Order)), number(9)),
            ],
        };
        pairs
            .into_iter()
            .map(|(key, value)| Record { key, spelling: Some(vec![writer]), value })
            .collect()
    }

    pub(super) fn tell(self, told: &mut Ledger) {
        match self {
            Foreign::Store(entry) => told.store(entry),
            Foreign::Remove(slot) => {
                told.delete_softly(slot.subject, |number| number == slot.number);
                told.purge(slot.subject, |entry| entry.slot == slot);
            }
            Foreign::Configure(scope, members) => _ = told.settings.insert(scope, members),
            Foreign::SetMode(scope, mode) => _ = told.modes.insert(scope, mode),
            Foreign::DeleteUpTo(slot) => {
                told.delete_softly(slot.subject, |number| number <= slot.number)
            }
            Foreign::Clear(scope) => told.purge(scope, |_| true),
            Foreign::Reserve(context, id) => told.reserve(context, id),
            Foreign::Meaningless => {}
        }
    }
}
