//! S31: a StreamsGroupHeartbeat becomes a heartbeat of the consumer protocol.

use super::describe::endpoints;
use super::layout::{Layout, Obstacle};
use super::request::{StreamsBeat, StreamsHeartbeat};
use super::task::{Task, Tasks};
use super::topology::{Application, Topology};
use crate::digest::Digest;
use crate::group::active::Active;
use crate::group::consumer::{ConsumerRecord, Current, Draft, JOIN, Partitions};
use crate::group::description::GroupKind;
use crate::group::service::{GroupService, Step};
use crate::limits::{MAX_BATCH_BYTES, MAX_SUBTOPOLOGIES};
use crate::metadata::Refusal;
use crate::{ErrorCode, Rules, TopicPartition};

impl GroupService {
    pub(in crate::group) fn streams_heartbeat<R: Rules>(
        &self,
        active: &mut Active,
        heartbeat: StreamsHeartbeat,
        step: &mut Step<'_, R>,
    ) -> Result<StreamsBeat, Refusal> {
        let StreamsHeartbeat { mut common, joining, owned, endpoints: known, stops_application } =
            heartbeat;
        let (name, id) = (common.group.clone(), common.member.clone());
        let mut draft = Draft::of(&name, step.latest());
        let is_of_consumers = draft.group.application().is_none() && !draft.group.is_gone();
        if is_of_consumers || active.contains(&name) || step.latest().share_group(&name).is_some() {
            let message = format!("Group {name} is not a streams group.");
            return Err(Refusal::new(ErrorCode::GroupIdNotFound, message));
        }
        active.sessions.check_order(&common, step.rules())?;
        let (topology, process) = joining.unzip();
        let mut application = self.application(&draft, topology)?;
        if stops_application {
            application.stopped_by.get_or_insert_with(|| id.clone());
        }
        let topology = &application.topology;
        let member = draft.group.member(&id).map(|it| it.current);
        common.owned =
            owned.map(|tasks| self.listed_roles(topology, &tasks, member)).transpose()?;
        if common.epoch < JOIN {
            let epoch = self.decide_heartbeat(active, draft, common, step)?.epoch;
            let mut draft = Draft::of(&name, step.latest());
            self.update(&mut draft, &application);
            step.append(draft.into_records());
            return Ok(StreamsBeat { epoch, ..StreamsBeat::default() });
        }
        self.update(&mut draft, &application);
        let member = draft.group.member(&id);
        if common.owned.is_some() {
            // A client lists its tasks after an error. With these fields the response repeats the assignment.
            let timeout = member.map(|it| it.subscriber.rebalance_timeout);
            common.rebalance_timeout = common.rebalance_timeout.or(timeout);
            common.topics = Some(topology.topics().into_iter().cloned().collect());
        }
        if process.is_some() && process.as_ref() != member.and_then(|it| it.process) {
            // Its tasks may not fit its new process.
            if member.is_some() {
                draft.erase(&id);
            }
            draft.write(ConsumerRecord::Process { member: id.clone(), process });
        }
        let has_joined = common.epoch == JOIN;
        let beat = self.decide_heartbeat(active, draft, common, step)?;
        let group = step.latest().consumer_group(&name).ok_or(ErrorCode::GroupIdNotFound)?;
        let process = group.member(&id).and_then(|it| it.process);
        // A digest needs no record, and is the same at the next coordinator.
        let endpoints = endpoints(group, topology, &self.topics);
        let version =
            if endpoints.is_empty() { 0 } else { (Digest::of(&endpoints) >> 33) as i32 | 1 };
        let obstacle = Layout::ready(topology, &self.topics).err();
        // The broker creates them at once.
        let interval = match obstacle {
            Some(Obstacle::MissingInternal(_)) if has_joined => {
                self.heartbeat_interval(GroupKind::Streams, &name, 0, true)
            }
            _ => beat.interval,
        };
        Ok(StreamsBeat {
            epoch: beat.epoch,
            interval,
            tasks: beat.assignment.map(|roles| topology.tasks(&roles)),
            obstacle,
            is_stale: process.is_some_and(|it| it.topology_epoch < topology.epoch),
            stopped_by: application.stopped_by.clone(),
            endpoints_version: version,
            endpoints: (version != known).then_some(endpoints),
        })
    }

    /// A member may still have tasks of a source topic that now has fewer partitions.
    fn listed_roles(
        &self,
        topology: &Topology,
        tasks: &Tasks,
        member: Option<&Current>,
    ) -> Result<Partitions, Refusal> {
        let layout = Layout::ready(topology, &self.topics).ok();
        let is_known = |role: &TopicPartition| {
            let subtopology = &topology.subtopologies[Task::of(*role).subtopology];
            let count = layout.as_ref().map_or(i32::MAX, |it| it.tasks(subtopology));
            member.is_none_or(|it| it.has(role)) || (0..count).contains(&role.partition)
        };
        let roles = topology.roles(tasks).filter(|roles| roles.iter().all(is_known));
        roles.ok_or_else(|| {
            Refusal::new(ErrorCode::InvalidRequest, "A task is not in the group's topology.")
        })
    }

    /// S32: the first member brings the topology.
    fn application(
        &self,
        draft: &Draft,
        brought: Option<Topology>,
    ) -> Result<Application, Refusal> {
        let (name, stored) = (&draft.name, draft.group.application());
        let topology = match (stored.map(|it| &it.topology), brought) {
            (Some(stored), Some(brought))
                if brought.epoch >= stored.epoch && brought != *stored =>
            {
                let message = format!(
                    "Group {name} has another topology, which cannot change. Use a new application.id, or delete the group."
                );
                return Err(Refusal::new(ErrorCode::InvalidRequest, message));
            }
            (Some(stored), _) => stored.clone(),
            (None, Some(brought)) => check(&brought).map(|()| brought)?,
            (None, None) => {
                return Err(Refusal::new(
                    ErrorCode::GroupIdNotFound,
                    format!("Group {name} not found."),
                ));
            }
        };
        let running = stored.filter(|_| draft.group.has_members());
        Ok(Application {
            topology,
            standbys: self.times_of(name).standbys.unwrap_or(self.config.standbys),
            stopped_by: running.and_then(|it| it.stopped_by.clone()),
        })
    }

    fn update(&self, draft: &mut Draft, application: &Application) {
        if draft.group.application().is_some_and(|it| it.standbys != application.standbys) {
            draft.begin_epoch(&self.topics);
        }
        if draft.group.application() != Some(application) {
            draft.write(ConsumerRecord::Application(Some(application.clone())));
        }
    }
}

fn check(topology: &Topology) -> Result<(), Refusal> {
    let (all, most) = (&topology.subtopologies, MAX_BATCH_BYTES / 3);
    let fault = if all.len() > MAX_SUBTOPOLOGIES || topology.size() > most {
        format!(
            "A topology has at most {MAX_SUBTOPOLOGIES} subtopologies and {most} bytes. Use group.protocol=classic."
        )
    } else if !all.is_sorted_by(|one, next| one.id < next.id) {
        "Two subtopologies have the same id.".to_owned()
    } else if let Some(fixed) =
        all.iter().flat_map(|it| &it.changelogs).find(|it| it.partitions != 0)
    {
        format!("The changelog topic {} cannot choose its number of partitions.", fixed.name)
    } else if !Layout::is_possible(topology) {
        "A subtopology has no input, or no source topic leads to one of its inputs.".to_owned()
    } else {
        return Ok(());
    };
    Err(Refusal::new(ErrorCode::StreamsInvalidTopology, fault))
}
