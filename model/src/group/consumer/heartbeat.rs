//! ConsumerGroupHeartbeat: the only request by which clients become members, get partitions, and
//! leave.

use crate::collect::CollectByInsert;
use crate::limits::MAX_BATCH_BYTES;
use crate::{Bug, ErrorCode, Rules};

use super::assignor;
use super::describe::phase;
use super::draft::Draft;
use super::group::ConsumerGroup;
use super::held::Held;
use super::record::{Current, MemberPhase, Partitions};
use super::request::{Beat, ConsumerHeartbeat, JOIN, LEAVE, PAUSE, Unresolved};
use super::sessions::{Sessions, revocation, revocation_timer};
use crate::group::active::Active;
use crate::group::description::GroupPhase;
use crate::group::join::member_id;
use crate::group::service::{GroupService, Step};

impl GroupService {
    /// N2: the first check that fails decides the response.
    pub fn consumer_heartbeat<R: Rules>(
        &self,
        active: &mut Active,
        mut heartbeat: ConsumerHeartbeat,
        entropy: u64,
        step: &mut Step<'_, R>,
    ) -> Result<Beat, ErrorCode> {
        let is_unknown = |name: &str| !assignor::is_known(name);
        if heartbeat.assignor.as_deref().is_some_and(is_unknown) {
            return Err(ErrorCode::UnsupportedAssignor);
        }
        if heartbeat.size() > MAX_BATCH_BYTES / 2 {
            return Err(ErrorCode::InvalidRequest);
        }
        if heartbeat.member.is_empty() {
            heartbeat.member = member_id(&heartbeat.client_id, entropy);
        }
        active.sessions.check_order(&heartbeat, step.rules())?;
        let classic = active.get(&heartbeat.group);
        let draft = match classic {
            Some(classic) => self.upgrade(classic, &heartbeat, step)?,
            None => Draft::of(&heartbeat.group, step.latest()),
        };
        self.decide_heartbeat(active, draft, heartbeat, step)
    }

    /// The part that streams groups have too.
    pub(in crate::group) fn decide_heartbeat<R: Rules>(
        &self,
        active: &mut Active,
        mut draft: Draft,
        heartbeat: ConsumerHeartbeat,
        step: &mut Step<'_, R>,
    ) -> Result<Beat, ErrorCode> {
        let session = active.sessions.get(&heartbeat.group, &heartbeat.member);
        // N3: a heartbeat without a list repeats the last one.
        let reported = session.filter(|it| it.held.accepted() > 0).map(|it| it.held.reported());
        let owned = heartbeat.owned.as_ref().or(reported);
        draft.group.check(&heartbeat, owned, self.membership(draft.group.kind()).max_size)?;
        if must_list(&draft.group, &heartbeat, &mut active.sessions, step.rules()) {
            // After this error the client sends all fields.
            return Err(ErrorCode::NotCoordinator);
        }
        let mut replaced = None;
        if heartbeat.epoch >= JOIN {
            replaced = draft.admit(&heartbeat, &self.topics)?;
            draft = draft.assigned(&self.topics)?;
            active.check_memory_for(&draft, step.latest())?;
        }
        // From here on the heartbeat is accepted.
        if let Some(classic) = active.remove(&heartbeat.group) {
            self.hand_over(classic, &draft.group, &mut active.sessions, step);
        }
        if let Some(replaced) = replaced {
            active.sessions.remove(&heartbeat.group, &replaced, step);
        }
        Ok(match heartbeat.epoch {
            LEAVE => {
                let members = std::slice::from_ref(&heartbeat.member);
                self.remove_consumers(active, &heartbeat.group, members, step);
                Beat::gone(heartbeat)
            }
            PAUSE => {
                self.pause(&mut active.sessions, draft, &heartbeat, step);
                Beat::gone(heartbeat)
            }
            _ => self.beat(&mut active.sessions, draft, &heartbeat, step),
        })
    }

    /// Responds to a member that has its target in `draft`.
    pub fn beat<R: Rules>(
        &self,
        sessions: &mut Sessions,
        mut draft: Draft,
        heartbeat: &ConsumerHeartbeat,
        step: &mut Step<'_, R>,
    ) -> Beat {
        let (group, id) = (&heartbeat.group, &heartbeat.member);
        let before = draft.group.member(id).map(|it| it.current.clone()).unwrap_or_default();
        let owned = heartbeat.owned.as_ref();
        let mut session = sessions.get(group, id).cloned().unwrap_or_default();
        let held = &mut session.held;
        let has_missed_response = heartbeat.epoch != before.epoch;
        let is_first = match heartbeat.epoch {
            JOIN => {
                let owned = owned.map(|owned| owned & &before.partitions()).unwrap_or_default();
                *held = Held::join(heartbeat.accepted, owned);
                true
            }
            _ => {
                let [assigned, revoking] = [&before.assigned, &before.revoking]
                    .map(|partitions| partitions.keys().copied().collect_by_insert());
                held.receive(heartbeat.accepted, owned, &assigned, &revoking)
            }
        };
        let must_report = self.must_report(&draft.group, id, held, step.rules());
        if !must_report {
            let next = draft.group.reconcile(id, heartbeat.epoch, held.reported(), step.rules());
            next.into_iter().for_each(|next| draft.set_current(id, next));
        }
        let Some(member) = draft.group.member(id) else { return Beat::gone(heartbeat.clone()) };
        let assigned: Partitions = member.current.assigned.keys().copied().collect_by_insert();
        let has_changed = !assigned.iter().eq(before.assigned.keys());
        let assignment = (is_first || has_changed || has_missed_response || heartbeat.is_full())
            .then_some(assigned);
        if let Some(assigned) = &assignment {
            held.send(assigned);
        }
        let was_awaited = std::mem::replace(&mut session.is_awaited, must_report);
        sessions.insert(group, id, session);
        step.set_timer(self.session_timer(group, id, member));
        let has_more = member.current.revoking != before.revoking;
        match revocation_timer(group, id, member) {
            Some(timer) if has_more => step.set_timer(timer),
            None if must_report && !was_awaited => {
                step.set_timer(revocation(group, id).after(member.subscriber.rebalance_timeout));
            }
            None if !must_report && (was_awaited || before.phase == MemberPhase::Unrevoked) => {
                step.cancel_timer(revocation(group, id).after(0));
            }
            _ => {}
        }
        let unresolved = self.unresolved(&draft.group, id);
        let is_busy = unresolved.is_some() || phase(&draft.group) != GroupPhase::Stable;
        let interval = self.heartbeat_interval(
            draft.group.kind(),
            group,
            draft.group.tally().members,
            is_busy,
        );
        let (member, epoch) = (id.clone(), member.current.epoch);
        step.append(draft.into_records());
        Beat { member, epoch, interval, assignment, unresolved }
    }

    /// N13: whether others wait for partitions that the member may be about to read. Those of a
    /// deleted topic are in nobody's way.
    fn must_report(&self, group: &ConsumerGroup, id: &str, held: &Held, rules: impl Rules) -> bool {
        let mut leaving = group.leaving(id);
        let exists = |topic| self.topics.has(topic) || group.application().is_some();
        leaving.any(|it| held.unreported().contains(it) && exists(it.topic))
            && !rules.injects(Bug::ReportedIsHeld)
    }

    /// N17: the member's pattern, if topics were created since it was resolved.
    fn unresolved(&self, group: &ConsumerGroup, id: &str) -> Option<Unresolved> {
        let pattern = group.member(id)?.subscriber.pattern.as_ref()?;
        let version = group.pattern(pattern).map(|resolved| resolved.version);
        let is_due = version != Some(self.topics.version());
        is_due.then(|| Unresolved { pattern: pattern.clone(), among: self.topics.clone() })
    }

    /// N5: a static member stops. Its partitions remain assigned to it until its session ends.
    fn pause<R: Rules>(
        &self,
        sessions: &mut Sessions,
        mut draft: Draft,
        heartbeat: &ConsumerHeartbeat,
        step: &mut Step<'_, R>,
    ) {
        let (group, id) = (&heartbeat.group, &heartbeat.member);
        let Some(member) = draft.group.member(id) else { return };
        let (assigned, timer) =
            (member.current.assigned.clone(), self.session_timer(group, id, member));
        let current = Current { epoch: PAUSE, previous: PAUSE, assigned, ..Current::default() };
        draft.set_current(id, current);
        if let Some(session) = sessions.get_mut(group, id) {
            session.held.pause(heartbeat.accepted);
        }
        step.cancel_timer(revocation(group, id).after(0));
        step.set_timer(timer);
        step.append(draft.into_records());
    }
}

/// N13: whether a new coordinator needs the list of the member's partitions, which this heartbeat does not
/// have.
fn must_list(
    group: &ConsumerGroup,
    heartbeat: &ConsumerHeartbeat,
    sessions: &mut Sessions,
    rules: impl Rules,
) -> bool {
    let member = group.member(&heartbeat.member);
    let has_partitions = member.is_some_and(|it| !it.current.assigned.is_empty());
    let session = sessions.get_mut(&heartbeat.group, &heartbeat.member);
    (heartbeat.epoch > JOIN && heartbeat.owned.is_none() && has_partitions)
        && session.is_some_and(|session| session.held.ask())
        && !rules.injects(Bug::UnknownIsReported)
}

impl Beat {
    /// The response to a member that leaves.
    fn gone(heartbeat: ConsumerHeartbeat) -> Beat {
        let ConsumerHeartbeat { member, epoch, .. } = heartbeat;
        Beat { member, epoch, interval: 0, assignment: None, unresolved: None }
    }
}
