//! This module keeps all groups by their ids. It passes an event to the group that it names, and
//! one about a connection or a node to all of them.

use std::collections::BTreeMap;

use kraft_base::tap::{Entry, group};
use kraft_model::group::{Request, Response};

use crate::findings::Findings;
use crate::group::Group;
use crate::room::Room;

/// Kafka Connect names the producers for its own topics after the workers' group, with these endings.
const CONNECT_STORES: [&str; 3] = ["-configs", "-statuses", "-offsets"];

#[derive(Default)]
pub(crate) struct Groups {
    groups: BTreeMap<String, Group>,
    /// The time of each node's last fault.
    last_faults_ms: BTreeMap<i32, i64>,
}

impl Groups {
    pub(crate) fn get(&self, group_id: &str) -> Option<&Group> {
        self.groups.get(group_id)
    }

    /// Whether this is the client id of a producer for the internal topics of Kafka Connect.
    pub(crate) fn is_store_of_connect(&self, client: &str) -> bool {
        CONNECT_STORES.iter().any(|ending| client.ends_with(ending))
            && self.groups.iter().any(|(id, group)| group.is_connect && client.starts_with(id))
    }

    /// Returns the ids of the groups that this client has used.
    pub(crate) fn of_client(&self, client: &str) -> Vec<String> {
        let used = self.groups.iter().filter(|(_, group)| group.is_used_by(client));
        used.map(|(id, _)| id.clone()).collect()
    }

    /// Notes a request, which has a `response` only if it has succeeded.
    pub(crate) fn request(
        &mut self,
        entry: &Entry,
        request: &Request,
        response: Option<&Response>,
        room: &mut Room,
    ) {
        let Some((group_id, member_id)) = group::sender(request) else { return };
        // A new member gets its id only with the response.
        let member_id = response.and_then(group::member).unwrap_or(member_id);
        let fault_ms = self.last_faults_ms.get(&entry.node).copied();
        if let Some(group) = room.entry(&mut self.groups, group_id) {
            group.request(entry, member_id, request, response, fault_ms, room);
        }
    }

    pub(crate) fn poll_timeout(&mut self, group_id: &str, member_id: &str, room: &mut Room) {
        if let Some(group) = self.groups.get_mut(group_id) {
            group.poll_timeout(member_id, room);
        }
    }

    pub(crate) fn expired(&mut self, node: i32, group_id: &str, member_id: &str, room: &mut Room) {
        if let Some(group) = self.groups.get_mut(group_id) {
            group.expired(node, member_id, room);
        }
    }

    pub(crate) fn closed(&mut self, entry: &Entry, room: &mut Room) {
        for group in self.groups.values_mut() {
            group.closed(entry, room);
        }
    }

    pub(crate) fn fault(&mut self, entry: &Entry, room: &mut Room) {
        let previous_fault_ms = self.last_faults_ms.insert(entry.node, entry.at_ms);
        for group in self.groups.values_mut() {
            group.fault(entry, previous_fault_ms, room);
        }
    }

    pub(crate) fn all_clients_ended(&mut self) {
        self.groups.values_mut().for_each(Group::all_clients_ended);
    }

    pub(crate) fn judge(&self, now_ms: i64, findings: &mut Findings) {
        for (group_id, group) in &self.groups {
            group.judge(group_id, now_ms, findings);
        }
    }
}
