//! Sums over the members of a classic group.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use super::counts::{Counts, Index, Sign};
use super::member::Member;
use crate::collect::CollectByInsert;

/// What a request has to know about the other members.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Tally {
    /// The sum of [`Member::bytes`].
    pub bytes: usize,
    /// The sum of [`Member::size`].
    pub size: usize,
    /// The members that support each protocol.
    pub protocols: Counts<Arc<str>>,
    /// Member ids by instance ids.
    pub instances: Index<Arc<str>, Arc<str>>,
    /// The members whose JoinGroup request waits.
    pub joined: usize,
    /// The members that must send SyncGroup.
    pub owing_sync: usize,
}

impl Tally {
    pub(super) fn count(&mut self, id: &str, member: &Member, sign: Sign) {
        sign.apply(&mut self.bytes, member.bytes());
        sign.apply(&mut self.size, member.size());
        // A client may name a protocol twice.
        for name in
            member.protocols.iter().map(|own| own.name.as_str()).collect_by_insert::<BTreeSet<&_>>()
        {
            self.protocols.count(name.into(), sign);
        }
        if let Some(instance) = member.instance.as_deref() {
            self.instances.count(instance.into(), id.into(), sign);
        }
        self.count_progress(member, sign);
    }

    /// Counts only how far the member is in a rebalance.
    pub(super) fn count_progress(&mut self, member: &Member, sign: Sign) {
        sign.apply(&mut self.joined, member.has_joined().into());
        sign.apply(&mut self.owing_sync, member.owes_sync.into());
    }
}

/// It follows from the members, so it adds nothing to the digest of a state.
impl Hash for Tally {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
