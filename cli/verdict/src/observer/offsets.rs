//! This module passes on the requests to a group's coordinator. Those about membership go to
//! `groups` and `owners`. Those about offsets also go to the group's cursor in each partition.

use kraft_base::tap::{Entry, NamedPartition, group};
use kraft_model::group::share::ShareRequest;
use kraft_model::group::{CommitOffsets, FetchOffsets, FetchedTopic, Request, Response};
use kraft_model::{ErrorCode, TopicId, TopicPartition};

use super::Observer;
use crate::connections::COMMANDS;
use crate::cursor::{Commit, Finality};
use crate::recoveries::Target;

impl Observer {
    /// A request to join or to leave has two entries, of which the first one has no `answer`.
    pub(super) fn group_request(
        &mut self,
        entry: &Entry,
        request: &Request,
        answer: Option<&Result<Response, ErrorCode>>,
    ) {
        let Some((group_id, _member_id)) = group::sender(request) else { return };
        if matches!(request, Request::DeleteGroup { .. } | Request::DeleteOffsets { .. }) {
            if let Some(Ok(response)) = answer {
                self.offsets_deleted(group_id, request, response);
            }
            return;
        }
        let success = match answer {
            Some(Ok(response)) if is_success(response) => Some(response),
            _ => None,
        };
        let room = &mut self.room;
        if answer.is_some() {
            self.recoveries.response(entry, Target::Group(group_id), success.is_some(), room);
        }
        self.groups.request(entry, request, success, room);
        let Some(response) = success else { return };
        self.owners.request(&entry.client, request, response, room);
        match (request, response) {
            (Request::CommitOffsets(commit), Response::CommitOffsets(Ok(results))) => {
                self.committed(entry, commit, results, Finality::Final);
            }
            (Request::CommitInTransaction(transactional), Response::CommitOffsets(Ok(results))) => {
                self.committed(entry, &transactional.commit, results, Finality::InTransaction);
            }
            (Request::FetchOffsets(asked), Response::FetchOffsets(Ok(topics))) => {
                self.offsets_fetched(entry, asked, topics);
            }
            (Request::Share { request: ShareRequest::Heartbeat(beat), .. }, _) => {
                for topic in beat.topics.iter().flatten() {
                    self.topics.share_group_subscribes(topic, room);
                }
            }
            _ => {}
        }
    }

    fn offsets_deleted(&mut self, group_id: &str, request: &Request, response: &Response) {
        for (place, partition) in &mut self.partitions {
            if deletes_offset_of(place, request, response)
                && let Some(cursor) = partition.cursors.get_mut(group_id)
            {
                cursor.deleted();
            }
        }
    }

    fn committed(
        &mut self,
        entry: &Entry,
        request: &CommitOffsets,
        results: &[Result<(), ErrorCode>],
        finality: Finality,
    ) {
        let (client, group_id, room) = (&entry.client, &request.caller.group, &mut self.room);
        let Some(group) = self.groups.get(group_id) else { return };
        let is_member = !request.caller.member.is_empty();
        for (committed, result) in request.offsets.iter().zip(results) {
            let offset = committed.offset.0;
            if result.is_err() || offset < 0 {
                continue;
            }
            let place = place(&committed.topic, committed.topic_id, committed.partition);
            let Some(partition) = room.entry(&mut self.partitions, &place) else { return };
            // Without a member id, a commit comes from an operator or from a consumer that has
            // assigned the partition to itself. Only the consumer has read it.
            let assigns_itself = client != COMMANDS
                && partition.readers.contains_key(client)
                && !group.has_had_member(client);
            let commit = Commit {
                client,
                offset,
                finality,
                delivered_end: if is_member { partition.delivered_end } else { None },
                is_reset: !is_member && !assigns_itself,
                may_be_retry: group.may_retry_commits(entry.at_ms),
            };
            let Some(cursor) = room.entry(&mut partition.cursors, group_id) else { return };
            cursor.commit(&commit, &partition.log);
        }
    }

    fn offsets_fetched(&mut self, entry: &Entry, request: &FetchOffsets, topics: &[FetchedTopic]) {
        let (group_id, room) = (&request.caller.group, &mut self.room);
        // A consumer names the partitions that it is about to read. Administrators ask for all.
        let will_read = match &request.topics {
            Some(_) => true,
            None => {
                let Some(group) = self.groups.get(group_id) else { return };
                group.has_had_member(&entry.client)
            }
        };
        for FetchedTopic { topic, partitions } in topics {
            let asked = request.topics.iter().flatten().find(|asked| asked.topic == *topic);
            for fetched in partitions {
                let Ok(committed) = &fetched.committed else { continue };
                let topic_id = asked.map_or(fetched.topic_id, |asked| asked.id);
                let place = place(topic, topic_id, fetched.partition);
                let Some(partition) = room.entry(&mut self.partitions, &place) else { return };
                let Some(cursor) = room.entry(&mut partition.cursors, group_id) else { return };
                let offset = committed.as_ref().map(|committed| committed.offset.0);
                cursor.learn(offset.filter(|offset| *offset >= 0));
                if will_read {
                    cursor.start(&entry.client);
                }
            }
        }
    }
}

fn place(name: &str, topic: TopicId, partition: i32) -> NamedPartition {
    NamedPartition { topic: name.to_owned(), id: TopicPartition { topic, partition } }
}

/// Whether this DeleteGroup or DeleteOffsets has deleted its group's offset in a partition.
fn deletes_offset_of(place: &NamedPartition, request: &Request, response: &Response) -> bool {
    match (request, response) {
        (Request::DeleteOffsets { partitions, .. }, Response::DeleteOffsets(Ok(results))) => {
            partitions.iter().zip(results).any(|((topic, index), result)| {
                result.is_ok() && *topic == place.topic && *index == place.id.partition
            })
        }
        _ => matches!(response, Response::DeleteGroup(Ok(()))),
    }
}

fn is_success(response: &Response) -> bool {
    use Response::*;
    matches!(
        response,
        Join(Ok(_))
            | Sync(Ok(_))
            | Heartbeat(Ok(()))
            | Leave(Ok(_))
            | CommitOffsets(Ok(_))
            | FetchOffsets(Ok(_))
            | ConsumerHeartbeat(Ok(_))
            | StreamsHeartbeat(Ok(_))
            | Share(Ok(_))
    )
}
