//! Finds the versions of a subject.
//!
//! A *soft* deletion only hides a version: its id still resolves, and `deleted=true` shows it. The
//! versions that are not deleted are *live*.

use kraft_model::schemas::{Registry, Version};

use super::call::Call;
use super::endpoint::WhichVersion;
use super::error::Error;

/// A version with its number in its subject.
#[derive(Clone, Copy)]
pub(super) struct Numbered<'a> {
    pub number: i32,
    pub version: &'a Version,
}

/// Which versions a request sees.
#[derive(Clone, Copy)]
pub(super) enum Visible {
    Live,
    Deleted,
    All,
}

impl Visible {
    /// Reads the parameter `deleted`.
    pub(super) fn of(call: &Call) -> Visible {
        if call.flag("deleted") { Visible::All } else { Visible::Live }
    }

    /// Lists also have the parameter `deletedOnly`.
    pub(super) fn of_list(call: &Call) -> Visible {
        if call.flag("deletedOnly") { Visible::Deleted } else { Visible::of(call) }
    }

    pub(super) fn includes(self, is_deleted: bool) -> bool {
        match self {
            Visible::Live => !is_deleted,
            Visible::Deleted => is_deleted,
            Visible::All => true,
        }
    }
}

/// The visible versions of a subject, the oldest first.
pub(super) fn of_subject<'a>(
    registry: &'a Registry,
    subject: &str,
    visible: Visible,
) -> impl Iterator<Item = Numbered<'a>> + use<'a> {
    let all = registry.versions(subject).map(|(number, version)| Numbered { number, version });
    all.filter(move |numbered| visible.includes(numbered.version.is_deleted))
}

pub(super) fn latest_live<'a>(registry: &'a Registry, subject: &str) -> Option<Numbered<'a>> {
    of_subject(registry, subject, Visible::Live).last()
}

/// A subject exists for a request if it has a visible version.
pub(super) fn require_subject(
    registry: &Registry,
    subject: &str,
    visible: Visible,
) -> Result<(), Error> {
    match of_subject(registry, subject, visible).next() {
        Some(_) => Ok(()),
        None => Err(Error::no_subject(subject)),
    }
}

pub(super) fn find<'a>(
    registry: &'a Registry,
    subject: &str,
    which: WhichVersion,
    visible: Visible,
) -> Result<Numbered<'a>, Error> {
    require_subject(registry, subject, visible)?;
    let mut versions = of_subject(registry, subject, visible);
    let found = match which {
        WhichVersion::Latest => versions.last(),
        WhichVersion::Number(wanted) => versions.find(|numbered| numbered.number == wanted),
    };
    found.ok_or_else(|| which.not_found())
}
