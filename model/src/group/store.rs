//! Creates a group's record.

use std::collections::BTreeMap;

use super::classic::ClassicGroup;
use super::record::{GroupMetadata, Record, StoredMember};

impl ClassicGroup {
    /// The record of the group with these members. `now` is the time at which it entered its phase.
    pub fn record(&self, members: BTreeMap<String, StoredMember>, now: i64) -> Record {
        let unless_empty = |name: &String| (!members.is_empty()).then(|| name.clone());
        let metadata = GroupMetadata {
            protocol_type: self.protocol_type.clone(),
            generation: self.generation,
            protocol: unless_empty(&self.protocol),
            leader: unless_empty(&self.leader),
            since: Some(now),
            members,
        };
        Record::Group { group: self.name.clone(), metadata: Some(metadata) }
    }

    /// A member in the form of the record, with this assignment.
    pub(crate) fn stored_member(&self, id: &str, assignment: Vec<u8>) -> Option<StoredMember> {
        let member = self.members.get(id)?;
        Some(StoredMember {
            instance: member.instance.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            session_timeout: member.session_timeout,
            rebalance_timeout: member.rebalance_timeout,
            subscription: member.metadata(&self.protocol).to_vec(),
            assignment,
        })
    }
}
