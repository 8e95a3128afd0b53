//! From the consumer protocol to the classic protocol.

use crate::Rules;
use crate::collect::CollectByInsert;
use crate::coordinator::fit;
use crate::group::active::Active;
use crate::group::classic::{ClassicGroup, Phase};
use crate::group::consumer::{Draft, Session, Subscriber};
use crate::group::member::Member;
use crate::group::protocols::CONSUMER;
use crate::group::record::Record;
use crate::group::service::{GroupService, Step};
use crate::limits::MAX_BATCH_BYTES;

use super::partitions::assignment;

impl GroupService {
    /// N23: changes the group's protocol if only classic members are left, and begins a rebalance.
    /// Otherwise returns the draft. The records must be in one batch: a failover between two would
    /// leave a group without members.
    pub fn downgrade<R: Rules>(
        &self,
        active: &mut Active,
        draft: Draft,
        step: &mut Step<'_, R>,
    ) -> Option<Draft> {
        let members = draft.group.members();
        let members = members.map(|(id, it)| {
            let session = active.sessions.get(&draft.name, id);
            Some((id.to_owned(), member(it.subscriber, session)?))
        });
        let is_allowed = self.config.migration.allows_downgrade();
        let members = members.collect::<Option<Vec<_>>>().filter(|_| is_allowed);
        let Some(members) = members else { return Some(draft) };
        let mut classic = ClassicGroup::load(&draft.name, None);
        members.into_iter().for_each(|(id, member)| classic.insert_member(id, member));
        // The members that have reached their targets have this epoch.
        classic.generation = draft.group.assignment_epoch();
        classic.protocol_type = CONSUMER.to_owned();
        classic.protocol = classic.elect_protocol();
        classic.phase = Phase::Stable;
        // All of them must have room when they join again.
        let size = classic.tally().size;
        let has_room = (1..=self.config.max_size).contains(&classic.members.len());
        if !has_room || size > MAX_BATCH_BYTES / 2 {
            return Some(draft);
        }
        let records = self.classic_records(&classic, draft.clone());
        if !fit::<GroupService>(&records) {
            return Some(draft);
        }
        for id in classic.members.keys() {
            active.sessions.remove(&classic.name, id, step);
            classic.touch(id, step);
        }
        step.append(records);
        classic.rebalance(self, "only members of the classic protocol are left", step);
        active.put(classic);
        None
    }

    /// Each member keeps its partitions until the rebalance. The last record has no leader, so that
    /// the next coordinator also begins a rebalance.
    fn classic_records(&self, classic: &ClassicGroup, mut draft: Draft) -> Vec<Record> {
        let stored = draft.group.members().filter_map(|(id, it)| {
            let partitions = it.current.assigned.keys();
            let assignment = assignment(it.subscriber, partitions, &self.topics);
            Some((id.to_owned(), classic.stored_member(id, assignment)?))
        });
        let record = classic.record(stored.collect_by_insert(), self.now);
        classic.members.keys().for_each(|id| draft.erase(id));
        draft.group.tombstones().into_iter().for_each(|record| draft.write(record));
        let mut records = draft.into_records();
        records.push(record);
        records
    }
}

/// `None` if the member speaks the consumer protocol.
fn member(subscriber: &Subscriber, session: Option<&Session>) -> Option<Member> {
    let classic = subscriber.classic.as_ref()?;
    Some(Member {
        instance: subscriber.instance.clone(),
        client_id: subscriber.client_id.clone(),
        client_host: subscriber.client_host.clone(),
        session_timeout: classic.session_timeout,
        rebalance_timeout: subscriber.rebalance_timeout,
        protocols: classic.protocols.clone(),
        accepted: session.map_or(0, |session| session.held.accepted()),
        committed_on: session.map_or(0, |session| session.committed_on),
        refused_on: 0,
        parked: None,
        is_new: false,
        owes_sync: false,
    })
}
