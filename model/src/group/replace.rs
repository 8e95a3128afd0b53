//! Static members: a new process replaces the previous one (KIP-345).

use crate::coordinator::RequestId;
use crate::limits::MAX_GROUP_BYTES;
use crate::{Bug, ErrorCode, Rules};

use super::classic::{ClassicGroup, Phase};
use super::record::Record;
use super::request::Join;
use super::service::{GroupService, Step};
use super::state::GroupState;

impl ClassicGroup {
    /// G31: a new process with the member id `id` replaces the member `holder`. In a stable group
    /// it keeps the assignment, and there is no rebalance.
    pub fn replace<R: Rules>(
        &mut self,
        service: &GroupService,
        holder: &str,
        id: String,
        request: RequestId,
        join: Join,
        step: &mut Step<'_, R>,
    ) {
        step.cancel_timer(self.session_key(holder).after(0));
        if let Some(parked) = self.remove_member(holder).and_then(|member| member.parked) {
            parked.refuse(ErrorCode::FencedInstanceId, holder, step);
        }
        let is_leader = self.leader == holder;
        if is_leader {
            self.leader.clone_from(&id);
        }
        let knows_skip_assignment = join.knows_skip_assignment;
        self.park_join(&id, request, join, step);
        if self.phase != Phase::Stable || self.elect_protocol() != self.protocol {
            return self.go_on(service, "a static member has restarted", step);
        }
        let record = self.replaced_record(holder, &id, step.latest());
        if record.as_ref().is_some_and(|record| record.size() > MAX_GROUP_BYTES) {
            return self.go_on(
                service,
                "the assignments leave no room for a new subscription",
                step,
            );
        }
        self.progress(&id, |member| member.parked = None);
        self.touch(&id, step);
        if !step.rules().injects(Bug::StaticNotWritten) {
            step.append(record.into_iter().collect());
        }
        let mut joined = self.joined(&id);
        joined.skip_assignment = is_leader;
        if is_leader && (!knows_skip_assignment || step.rules().injects(Bug::ReplacedLeaderBlind)) {
            // An older client would assign the partitions again if it were the leader.
            joined.leader = holder.to_owned();
            joined.members.clear();
            joined.skip_assignment = false;
        }
        self.answer_join(request, joined, step);
    }

    /// The group's record with the new member id, which the next coordinator must know.
    fn replaced_record(&self, holder: &str, id: &str, state: &GroupState) -> Option<Record> {
        let mut metadata = state.group(&self.name)?.clone();
        metadata.leader = Some(self.leader.clone());
        let assignment = metadata.members.remove(holder).map(|member| member.assignment);
        let member = self.stored_member(id, assignment.unwrap_or_default());
        metadata.members.extend(member.map(|member| (id.to_owned(), member)));
        Some(Record::Group { group: self.name.clone(), metadata: Some(metadata) })
    }
}
