//! Records, responses and timers as the scripts show them.

use std::fmt::{Debug, Display};

use kraft_model::TopicPartition;
use kraft_model::group::share::{ShareRecord, ShareResponse};
use kraft_model::group::{Beat, ConsumerRecord, Subscriber, read_assignment};

use super::*;

fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    format!("[{}]", Vec::from_iter(items.into_iter().map(|it| it.to_string())).join(" "))
}

/// A record's key with its value, or its tombstone.
fn entry(key: impl Display, value: Option<impl Display>) -> String {
    value.map_or_else(|| format!("no {key}"), |value| format!("{key} {value}"))
}

fn result<T>(result: &Result<T, impl Debug>, words: impl Fn(&T) -> String) -> String {
    result.as_ref().map_or_else(|error| format!("{error:?}"), words)
}

pub(super) fn timers(running: &BTreeMap<TimerKey, u32>) -> String {
    let words = running.iter().filter_map(|(key, after)| match key {
        TimerKey::Session { member, .. } => Some(format!("session {member} {after}")),
        TimerKey::Revocation { member, .. } => Some(format!("revocation {member} {after}")),
        TimerKey::Join { .. } => Some(format!("join {after}")),
        TimerKey::Quiet { .. } => Some(format!("quiet {after}")),
        TimerKey::Sync { .. } => Some(format!("sync {after}")),
        TimerKey::Expiry => None,
    });
    format!("running: [{}]", Vec::from_iter(words).join(", "))
}

fn subscriber(it: &Subscriber) -> String {
    let mut words = format!("of {}{} reads {}", it.client_id, it.client_host, list(&it.topics));
    let options = [
        ("pattern", &it.pattern),
        ("instance", &it.instance),
        ("rack", &it.rack),
        ("assignor", &it.assignor),
    ];
    words.extend(
        options.iter().filter_map(|(name, value)| Some(format!(" {name}={}", value.as_ref()?))),
    );
    words + if it.classic.is_some() { " classic" } else { "" }
}

impl Scene {
    fn topic(&self, id: TopicId) -> String {
        let name = &self.topics[id.0 as usize - 1];
        if self.topic_id(name) == id { name.clone() } else { format!("old-{name}") }
    }

    fn partitions<'a>(&self, all: impl IntoIterator<Item = &'a TopicPartition>) -> String {
        list(all.into_iter().map(|it| format!("{}{}", self.topic(it.topic), it.partition)))
    }

    pub(super) fn records_in_words(&self, records: &[Record]) -> Option<String> {
        let words = records.iter().map(|record| match record {
            Record::Consumer { record, .. } => self.consumer_record(record),
            Record::Share { record, .. } => self.share_record(record),
            Record::Group { metadata, .. } => entry(
                "classic group",
                metadata
                    .as_ref()
                    .map(|it| format!("{} of {}", it.generation, list(it.members.keys()))),
            ),
            Record::Offset { topic, partition, stored, .. } => entry(
                format!("offset {topic}{partition}"),
                stored.as_ref().map(|it| it.committed.offset.0),
            ),
            Record::PendingOffset { topic, partition, stored, .. } => {
                format!("pending offset {topic}{partition} {}", stored.committed.offset.0)
            }
            other => format!("{other:?}"),
        });
        (!records.is_empty()).then(|| format!("log: {}", Vec::from_iter(words).join("; ")))
    }

    fn consumer_record(&self, record: &ConsumerRecord) -> String {
        match record {
            ConsumerRecord::Epoch(epoch) => entry("epoch", epoch.map(|it| it.epoch)),
            ConsumerRecord::AssignmentEpoch(epoch) => {
                entry("targets of epoch", epoch.map(|it| it.epoch))
            }
            ConsumerRecord::Member { member, subscriber: it } => {
                entry(format!("member {member}"), it.as_ref().map(subscriber))
            }
            ConsumerRecord::Target { member, partitions } => {
                entry(format!("target {member}"), partitions.as_ref().map(|it| self.partitions(it)))
            }
            ConsumerRecord::Current { member, current } => {
                let words = current.as_ref().map(|it| {
                    let assigned = self.partitions(it.assigned.keys());
                    let revoking = (!it.revoking.is_empty())
                        .then(|| format!(" revoking {}", self.partitions(it.revoking.keys())));
                    format!(
                        "{} after {} {:?} {assigned}{}",
                        it.epoch,
                        it.previous,
                        it.phase,
                        revoking.unwrap_or_default()
                    )
                });
                entry(format!("current {member}"), words)
            }
            ConsumerRecord::Pattern { pattern, resolved } => {
                entry(format!("pattern {pattern}"), resolved.as_ref().map(|it| list(&it.topics)))
            }
            other => format!("{other:?}"),
        }
    }

    fn share_record(&self, record: &ShareRecord) -> String {
        match record {
            ShareRecord::Epoch(epoch) => entry("epoch", epoch.map(|it| it.epoch)),
            ShareRecord::Member(id, member) => {
                entry(format!("member {id}"), member.as_ref().map(|it| list(&it.topics)))
            }
            ShareRecord::Topic(id, partitions) => {
                entry(format!("old partitions of {}", self.topic(*id)), *partitions)
            }
            ShareRecord::Partition(partition, granted) => entry(
                format!("start {}", self.partitions([partition])),
                granted.as_ref().map(|it| it.store.progress.start.0),
            ),
        }
    }

    fn beat(&self, beat: &Beat) -> String {
        let mut words = format!("epoch {}, again in {}", beat.epoch, beat.interval);
        words.extend(beat.assignment.iter().map(|it| format!(", read {}", self.partitions(it))));
        words.extend(
            beat.unresolved
                .iter()
                .map(|it| format!(", resolve {} among {}", it.pattern, list(it.among.names()))),
        );
        words
    }

    pub(super) fn response_in_words(&self, response: &Response) -> String {
        match response {
            Response::ConsumerHeartbeat(beat) => result(beat, |beat| self.beat(beat)),
            Response::Share(shared) => result(shared, |shared| self.share_response(shared)),
            Response::Join(joined) => result(&joined.as_ref().map_err(|it| it.code), |it| {
                let members = list(it.members.iter().map(|it| &it.member));
                format!("generation {} with {}, assign for {members}", it.generation, it.protocol)
            }),
            Response::Sync(synced) => result(synced, |it| {
                let topics =
                    read_assignment(&it.assignment).expect("an assignment").unwrap_or_default();
                let of = |(topic, all): (String, Vec<i32>)| {
                    all.into_iter().map(move |it| format!("{topic}{it}"))
                };
                format!("read {}", list(topics.into_iter().flat_map(of)))
            }),
            Response::ListGroups(groups) => {
                list(groups.iter().map(|it| format!("{} {:?}", it.kind.name(), it.phase)))
            }
            Response::DescribeConsumerGroup(group) => result(group, |group| {
                let members = group
                    .members
                    .iter()
                    .map(|it| format!("{} {}", it.member, self.partitions(&it.target)));
                format!(
                    "{:?} in epoch {}, {} assigns {}",
                    group.phase,
                    group.epoch,
                    group.assignor,
                    list(members)
                )
            }),
            Response::FetchOffsets(topics) => {
                result(topics, |topics| list(topics.iter().map(|it| &it.topic)))
            }
            other => format!("{other:?}"),
        }
    }

    fn share_response(&self, response: &ShareResponse) -> String {
        match response {
            ShareResponse::Beat(beat) => self.beat(beat),
            ShareResponse::Described(group) => {
                let members = group
                    .members
                    .iter()
                    .map(|it| format!("{} {}", it.id, self.partitions(&it.assigned)));
                format!("{:?} in epoch {}, {}", group.phase, group.epoch, list(members))
            }
            ShareResponse::Offsets(all) => list(
                all.iter().map(|(at, it)| format!("{} from {}", self.partitions([at]), it.start.0)),
            ),
            ShareResponse::Forgotten(topics) => {
                format!("forgotten {}", list(topics.iter().map(|id| self.topic(*id))))
            }
            ShareResponse::Loaded(store) => {
                format!("grant {} from {}", store.grant.0, store.progress.start.0)
            }
            ShareResponse::Done => "done".to_owned(),
        }
    }
}
