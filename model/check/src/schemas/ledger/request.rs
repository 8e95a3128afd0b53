//! What clients ask for.

use kraft_model::schemas::{Basis, Change, Mode, Registration, Registry, Settings};

use super::world::{Scope, Slot, Text};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Request {
    Register(Wanted),
    DeleteVersion(Slot, Deletion),
    DeleteSubject(Scope, Deletion),
    Configure(Scope, Option<Members>),
    SetMode { scope: Scope, mode: Option<Mode>, is_forced: bool },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Wanted {
    pub subject: Scope,
    pub text: Text,
    pub id: Option<i32>,
    pub version: Option<i32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Deletion {
    Soft,
    Permanent,
}

/// Two members of a scope's settings.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Members {
    pub level: Option<&'static str>,
    pub normalize: Option<&'static str>,
}

impl Members {
    /// These members, and those of `others` that are not among them.
    pub(super) fn over(self, others: Members) -> Members {
        Members {
            level: self.level.or(others.level),
            normalize: self.normalize.or(others.normalize),
        }
    }

    pub(super) fn pairs<'a>(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        let level = self.level.map(|value| ("compatibilityLevel", value));
        level.into_iter().chain(self.normalize.map(|value| ("normalize", value)))
    }

    pub(super) fn settings(self) -> Settings {
        let mut settings = Settings::new();
        settings.extend(self.pairs().map(|(name, value)| (name.to_owned(), value.to_owned())));
        settings
    }
}

impl Wanted {
    pub(super) fn basis(self, seen: &Registry) -> Basis {
        seen.basis(self.subject.name(), self.text.schema())
    }

    pub(super) fn change(self, basis: Basis) -> Change {
        let Wanted { subject, text, id, version } = self;
        let (subject, schema) = (subject.name().to_owned(), text.parsed());
        Change::Register(Registration { subject, schema, id, version, basis })
    }
}

impl Request {
    pub(super) fn change(self, seen: &Registry) -> Change {
        match self {
            Request::Register(wanted) => wanted.change(wanted.basis(seen)),
            Request::DeleteVersion(slot, how) => Change::DeleteVersion {
                place: slot.place(),
                is_permanent: how == Deletion::Permanent,
            },
            Request::DeleteSubject(subject, how) => Change::DeleteSubject {
                subject: subject.name().to_owned(),
                is_permanent: how == Deletion::Permanent,
            },
            Request::Configure(scope, members) => Change::Configure {
                scope: scope.name().to_owned(),
                members: members.map(Members::settings),
            },
            Request::SetMode { scope, mode, is_forced } => {
                Change::SetMode { scope: scope.name().to_owned(), mode, is_forced }
            }
        }
    }
}
