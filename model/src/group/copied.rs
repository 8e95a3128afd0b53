//! How much memory the response of a group's coordinator takes beyond that of its request.

use crate::limits::MAX_TOPIC_NAME;

use super::consumer::{Partitions, Subscriber};
use super::request::Response;
use super::share::ShareResponse;
use super::streams::{Obstacle, TaskIds, Tasks};

/// A struct of a response, until it is encoded.
const ITEM_BYTES: usize = 200;

/// The memory for the copied parts of the group's state. Single results for what the request names
/// are covered by the memory of the request.
pub fn copied_bytes(response: &Response) -> usize {
    match response {
        Response::Join(Ok(joined)) => {
            total(&joined.members, |it| it.member.len() + it.metadata.len())
        }
        Response::Sync(Ok(synced)) => synced.assignment.len(),
        Response::FetchOffsets(Ok(topics)) => total(topics, |topic| {
            let committed = topic.partitions.iter().map(|it| it.committed.as_ref().ok()?.as_ref());
            topic.topic.len() + total(committed.flatten(), |it| it.metadata.len())
        }),
        Response::DescribeGroup(Ok(group)) => total(&group.members, |it| {
            let names = it.member.len() + it.client_id.len() + it.client_host.len();
            names + it.metadata.len() + it.assignment.len()
        }),
        Response::ListGroups(groups) => total(groups, |it| it.group.len() + it.protocol_type.len()),
        Response::ConsumerHeartbeat(Ok(beat)) => beat.assignment.as_ref().map_or(0, named),
        Response::DescribeConsumerGroup(Ok(group)) => total(&group.members, |it| {
            it.member.len() + subscribed(&it.subscriber) + named(&it.assigned) + named(&it.target)
        }),
        Response::Share(Ok(ShareResponse::Beat(beat))) => beat.assignment.as_ref().map_or(0, named),
        Response::Share(Ok(ShareResponse::Described(group))) => {
            total(&group.members, |it| it.member.size(&it.id) + named(&it.assigned))
        }
        Response::Share(Ok(ShareResponse::Offsets(offsets))) => total(offsets, |_| MAX_TOPIC_NAME),
        Response::Share(Ok(ShareResponse::Loaded(store))) => store.progress.size(),
        Response::StreamsHeartbeat(Ok(beat)) => {
            let hosted = total(beat.endpoints.iter().flatten(), |((host, _), it)| {
                host.len() + listed(&it.active) + listed(&it.standby)
            });
            hosted + total(&beat.tasks, tasks) + total(&beat.obstacle, Obstacle::size)
        }
        Response::DescribeStreamsGroup(Ok(group)) => {
            4 * group.topology.size()
                + total(&group.members, |it| {
                    let member = it.id.len() + subscribed(&it.subscriber) + it.process.size();
                    member + tasks(&it.assigned) + tasks(&it.target)
                })
        }
        _ => 0,
    }
}

/// The memory for those single results, and for a few names. It counts while a response waits for a commit, because the request's memory is
/// freed when its client disconnects.
pub(super) fn result_bytes(response: &Response) -> usize {
    match response {
        Response::Join(Err(refused)) => refused.member.len(),
        Response::Join(Ok(it)) => {
            it.member.len() + it.leader.len() + it.protocol_type.len() + it.protocol.len()
        }
        Response::Sync(Ok(it)) => it.protocol_type.len() + it.protocol.len(),
        Response::DescribeGroup(Ok(it)) => it.protocol_type.len() + it.protocol.len(),
        Response::ConsumerHeartbeat(Ok(it)) => {
            it.member.len() + it.unresolved.as_ref().map_or(0, |it| it.pattern.len())
        }
        Response::Leave(Ok(results))
        | Response::CommitOffsets(Ok(results))
        | Response::DeleteOffsets(Ok(results)) => size_of_val(&results[..]),
        Response::FetchOffsets(Ok(topics)) => total(topics, |it| size_of_val(&it.partitions[..])),
        _ => 0,
    }
}

fn total<T>(items: impl IntoIterator<Item = T>, bytes: impl Fn(T) -> usize) -> usize {
    items.into_iter().map(|item| ITEM_BYTES + bytes(item)).sum()
}

fn tasks(tasks: &Tasks) -> usize {
    listed(&tasks.active) + listed(&tasks.standby)
}

fn listed(ids: &TaskIds) -> usize {
    total(ids, |(name, partitions)| name.len() + partitions.len() * size_of::<i32>())
}

fn subscribed(subscriber: &Subscriber) -> usize {
    let texts = [&subscriber.instance, &subscriber.rack, &subscriber.pattern];
    let texts = texts.into_iter().flatten().chain([&subscriber.client_id, &subscriber.client_host]);
    texts.chain(&subscriber.topics).map(String::len).sum()
}

/// Partitions are grouped by their topics, whose names are added.
fn named(partitions: &Partitions) -> usize {
    let mut last = None;
    let topics = partitions.iter().filter(|it| last.replace(it.topic) != Some(it.topic)).count();
    topics * (ITEM_BYTES + MAX_TOPIC_NAME) + partitions.len() * size_of::<i32>()
}
