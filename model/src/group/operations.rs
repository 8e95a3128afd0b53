//! Calls the operation for each request, timer and notice.

use crate::collect::CollectByInsert;
use crate::coordinator::{RequestId, Service, Unfinished};
use crate::{Epoch, ErrorCode, Rules, variants};

use super::active::Active;
use super::config::OwnTimes;
use super::consumer::ResolvedPattern;
use super::copied::{copied_bytes, result_bytes};
use super::event::{Notice, Report, Timer, TimerKey};
use super::record::Record;
use super::request::{Request, Response};
use super::service::{GroupService, Step};
use super::state::GroupState;
use super::{delete, describe, kinds, offsets, share, streams};

impl Service for GroupService {
    type State = GroupState;
    type Active = Active;
    type Request = Request;
    type Response = Response;
    type Timer = Timer;
    type Notice = Notice;
    type Effect = Report;

    fn not_active() -> Response {
        Response::NotCoordinator
    }

    fn owner(request: &Request) -> Option<&str> {
        match request {
            Request::Join(join) => Some(&join.group),
            Request::Sync(sync) => Some(&sync.caller.group),
            Request::CommitOffsets(commit) => Some(&commit.caller.group),
            Request::CommitInTransaction(it) => Some(&it.commit.caller.group),
            Request::ConsumerHeartbeat(heartbeat) => Some(&heartbeat.group),
            Request::FetchOffsets(fetch) => Some(&fetch.caller.group),
            Request::Leave(leave) => Some(&leave.group),
            Request::ResolvePattern { group, .. }
            | Request::DeleteOffsets { group, .. }
            | Request::DeleteGroup { group }
            | Request::DescribeGroup { group }
            | Request::Exists { group }
            | Request::Share { group, .. }
            | Request::DescribeStreamsGroup { group }
            | Request::DescribeConsumerGroup { group } => Some(group),
            Request::StreamsHeartbeat(heartbeat) => Some(&heartbeat.common.group),
            Request::ListGroups => Some(""),
            // The first appends nothing, and the second comes from a broker.
            Request::Heartbeat(_) | Request::EndTransaction { .. } => None,
        }
    }

    fn record_owner(record: &Record) -> Option<&str> {
        match record {
            Record::Group { group, .. }
            | Record::Offset { group, .. }
            | Record::Consumer { group, .. }
            | Record::Share { group, .. }
            | Record::PendingOffset { group, .. } => Some(group),
            Record::Ended { .. } | Record::Other => None,
        }
    }

    fn response_bytes(response: &Response) -> usize {
        copied_bytes(response) + result_bytes(response)
    }

    fn size(record: &Record) -> usize {
        record.size()
    }

    fn is_alone(record: &Record) -> bool {
        matches!(record, Record::PendingOffset { .. } | Record::Ended { .. })
    }

    fn lead<R: Rules>(&self, _: Epoch, step: &mut Step<'_, R>) -> Active {
        let mut active = Active::begin(self, step);
        self.lead_share_groups(&mut active.sessions, step);
        active
    }

    fn request<R: Rules>(
        &self,
        active: &mut Active,
        id: RequestId,
        request: Request,
        entropy: u64,
        step: &mut Step<'_, R>,
    ) {
        if let Some(refusal) = kinds::refusal(step.latest(), &request) {
            return step.reply(id, refusal);
        }
        let request = self.serve_classic_member(active, id, request, entropy, step);
        let Some(request) = request else { return };
        let response = match request {
            Request::Join(join) => return self.join(active, id, join, entropy, step),
            Request::Sync(sync) => return self.sync(active, id, sync, step),
            Request::Heartbeat(caller) => {
                let result = Self::heartbeat(active, &caller, step);
                return step.reply_at_once(id, Response::Heartbeat(result));
            }
            Request::Leave(leave) => Response::Leave(self.leave(active, &leave, step)),
            Request::CommitOffsets(commit) => {
                Response::CommitOffsets(self.commit_offsets(active, commit, step))
            }
            Request::CommitInTransaction(commit) => {
                self.commit_in_transaction(active, commit, step)
            }
            Request::EndTransaction { producer, marker, origin } => {
                Response::EndTransaction(self.end_transaction(producer, marker, origin, step))
            }
            Request::FetchOffsets(fetch) => {
                Response::FetchOffsets(offsets::fetch(step.latest(), &fetch))
            }
            Request::DeleteOffsets { group, partitions } => {
                Response::DeleteOffsets(delete::delete_offsets(active, &group, &partitions, step))
            }
            Request::DeleteGroup { group } if step.latest().share_group(&group).is_some() => {
                Response::DeleteGroup(share::delete_share_group(&group, step))
            }
            Request::DeleteGroup { group } => {
                Response::DeleteGroup(delete::delete_group(active, &group, step))
            }
            Request::DescribeGroup { group } => {
                Response::DescribeGroup(describe::describe(active, step.latest(), &group))
            }
            Request::ListGroups => {
                Response::ListGroups(describe::list(active, step.latest(), &self.topics))
            }
            Request::ConsumerHeartbeat(heartbeat) => {
                let result = self.consumer_heartbeat(active, heartbeat, entropy, step);
                Response::ConsumerHeartbeat(result)
            }
            Request::DescribeConsumerGroup { group } => {
                Response::DescribeConsumerGroup(describe::consumers(step.latest(), &group))
            }
            Request::ResolvePattern { group, pattern, topics, version } => {
                let resolved = ResolvedPattern { topics, version, at: self.now };
                self.resolve_pattern(&group, pattern, resolved, step);
                Response::ResolvePattern
            }
            Request::Exists { group } => {
                Response::Exists(kinds::exists(active, step.latest(), &group))
            }
            Request::Share { group, request } => {
                Response::Share(self.share(active, &group, request, step))
            }
            Request::StreamsHeartbeat(heartbeat) => Response::StreamsHeartbeat(
                self.streams_heartbeat(active, *heartbeat, step).map(Box::new),
            ),
            Request::DescribeStreamsGroup { group } => {
                let found = step.latest().consumer_group(&group);
                let described = found.and_then(|group| streams::describe(group, &self.topics));
                Response::DescribeStreamsGroup(described.ok_or(ErrorCode::GroupIdNotFound))
            }
        };
        step.reply(id, response);
    }

    fn timeout<R: Rules>(&self, active: &mut Active, timer: Timer, step: &mut Step<'_, R>) {
        variants::note(&timer.key);
        match timer.key {
            TimerKey::Session { group, member } if step.latest().share_group(&group).is_some() => {
                self.remove_sharer(active, &group, &member, step);
            }
            TimerKey::Session { group, member } | TimerKey::Revocation { group, member }
                if active.sessions.get(&group, &member).is_some() =>
            {
                self.remove_consumers(active, &group, &[member], step);
            }
            TimerKey::Revocation { .. } => {}
            TimerKey::Session { group, member } => self.session_ended(active, &group, member, step),
            TimerKey::Sync { group } => self.sync_timed_out(active, &group, step),
            TimerKey::Join { group } | TimerKey::Quiet { group } => {
                let mut group = active.take(&group, step.latest());
                group.complete_join(self, step);
                active.put(group);
            }
            TimerKey::Expiry => self.expire(active, step),
        }
    }

    fn note(&mut self, notice: &Notice) {
        match notice {
            Notice::Clock(now) => (self.now, self.is_confirmed) = (*now, true),
            Notice::UnconfirmedClock(now) => (self.now, self.is_confirmed) = (*now, false),
            Notice::TopicsChanged(topics) => {
                topics.iter().for_each(|topic| self.topics.add(topic.clone()));
            }
            Notice::TopicsDeleted(topics) => {
                topics.iter().for_each(|(topic, id)| self.topics.remove(topic, *id));
            }
            Notice::Configured(groups) => {
                self.own_times.extend(groups.clone());
                self.own_times.retain(|_, times| *times != OwnTimes::default());
            }
            Notice::Disconnected { .. } => {}
        }
    }

    fn notice<R: Rules>(&self, active: &mut Active, notice: Notice, step: &mut Step<'_, R>) {
        match notice {
            Notice::Clock(_) | Notice::UnconfirmedClock(_) | Notice::Configured(_) => {}
            Notice::Disconnected { group, connection } => {
                self.disconnected(active, &group, connection, step);
            }
            Notice::TopicsDeleted(topics) => {
                delete::topics_deleted(active, &topics, step);
                share::forget_topics(&topics.values().copied().collect_by_insert(), step);
                self.shared_topics_changed(step);
                let names = topics.keys().map(String::as_str);
                self.topics_changed(|group| group.may_read(names.clone()), step);
            }
            Notice::TopicsChanged(topics) => {
                self.shared_topics_changed(step);
                let names = topics.iter().map(|topic| topic.name.as_str());
                self.topics_changed(|group| group.may_read(names.clone()), step);
            }
        }
    }

    fn resign(active: Active) -> Unfinished<Timer> {
        let timers = active.timers().map(|key| key.after(0)).collect();
        Unfinished { requests: active.into_requests().collect(), timers }
    }
}
