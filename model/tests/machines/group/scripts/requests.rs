//! The request of a command.

use std::collections::BTreeSet;

use kraft_model::group::share::{ShareHeartbeat, ShareRequest};
use kraft_model::group::{
    CommitInTransaction, ConsumerHeartbeat, Partitions, Topics, write_assignment,
};
use kraft_model::share::{Progress, Store};
use kraft_model::transaction::{Producer, TransactionVersion};
use kraft_model::{LeaderEpoch, ProducerEpoch, ProducerId, TopicPartition};

use super::*;

const REBALANCE_TIMEOUT: i32 = 300_000;

/// `t2` is partition 2 of topic `t`.
fn named_partition(word: &str) -> (&str, i32) {
    let (topic, number) = word.split_at(1);
    (topic, number.parse().expect("a partition"))
}

impl Scene {
    /// Returns the client, too.
    pub(super) fn request(&self, verb: &str, command: &mut Command) -> (String, Request) {
        if let Some(request) = self.of_administrator(verb, command) {
            return ("admin".to_owned(), request);
        }
        let (client, group) = (command.word(), GROUP.to_owned());
        let request = match verb {
            "beat" => Request::ConsumerHeartbeat(self.consumer_heartbeat(&client, command)),
            "share" => Request::Share { group, request: share_heartbeat(&client, command) },
            "join" => Request::Join(self.join(&client, command)),
            "sync" => Request::Sync(self.sync(&client, command)),
            "heartbeat" => Request::Heartbeat(self.caller(&client, command)),
            "leave" => {
                let Caller { member, instance, .. } = self.caller(&client, command);
                Request::Leave(Leave { group, members: vec![(member, instance)] })
            }
            "commit" => Request::CommitOffsets(self.commit(&client, command)),
            "commit-in-transaction" => Request::CommitInTransaction(CommitInTransaction {
                producer: Producer { id: ProducerId(7), epoch: ProducerEpoch(0) },
                joined: Some((Offset::ZERO, TransactionVersion::Two)),
                commit: self.commit(&client, command),
            }),
            "fetch" => {
                let caller = self.caller(&client, command);
                Request::FetchOffsets(FetchOffsets { caller, topics: None, require_stable: false })
            }
            other => panic!("{other} is no command"),
        };
        (client, request)
    }

    fn of_administrator(&self, verb: &str, command: &mut Command) -> Option<Request> {
        let group = GROUP.to_owned();
        Some(match verb {
            "list" => Request::ListGroups,
            "exists" => Request::Exists { group },
            "describe" => Request::DescribeConsumerGroup { group },
            "delete-group" => Request::DeleteGroup { group },
            "delete-offset" => {
                let word = command.word();
                let (topic, partition) = named_partition(&word);
                Request::DeleteOffsets { group, partitions: vec![(topic.to_owned(), partition)] }
            }
            "resolve" => {
                let (pattern, topics) =
                    (command.word(), BTreeSet::from_iter(command.remaining_words()));
                let version = Topics::from(self.broker.topics.clone()).version();
                Request::ResolvePattern { group, pattern, topics, version }
            }
            "shared" => Request::Share { group, request: self.about_progress(command) },
            _ => return None,
        })
    }

    fn partition(&self, word: &str) -> TopicPartition {
        let (topic, partition) = named_partition(word);
        TopicPartition { topic: self.topic_id(topic), partition }
    }

    fn caller(&self, client: &str, command: &mut Command) -> Caller {
        let member = if client == "admin" { String::new() } else { self.member_id(client) };
        let known = self.classic.get(client).map_or(-1, |it| it.generation);
        let generation = command.option("epoch").unwrap_or(known);
        Caller { member, generation, instance: command.option("instance"), ..nobody() }
    }

    fn consumer_heartbeat(&self, client: &str, command: &mut Command) -> ConsumerHeartbeat {
        let (epoch, owned) = (command.number(), command.list("owned"));
        let owned = owned.map(|words| words.iter().map(|word| self.partition(word)).collect());
        ConsumerHeartbeat {
            accepted: command.option("connection").unwrap_or(1),
            group: GROUP.to_owned(),
            member: client.to_owned(),
            epoch,
            client_id: client.to_owned(),
            client_host: "/127.0.0.1".to_owned(),
            instance: command.option("instance"),
            rack: command.option("rack"),
            rebalance_timeout: command
                .option("timeout")
                .or((epoch == 0).then_some(REBALANCE_TIMEOUT)),
            topics: command.list("topics"),
            pattern: command.option("pattern"),
            assignor: command.option("assignor"),
            owned: owned.or((epoch == 0).then(Partitions::new)),
            classic: None,
        }
    }

    /// The metadata is version 3 of a consumer's subscription.
    fn join(&self, client: &str, command: &mut Command) -> Join {
        let topics = command.list("topics").unwrap_or_else(|| vec!["t".to_owned()]);
        let mut metadata = subscription(&Vec::from_iter(topics.iter().map(String::as_str)));
        metadata[1] = 3;
        let owned = assignment(&command.list("owned").unwrap_or_default());
        metadata.extend(&owned[2..owned.len() - 4]);
        metadata.extend((-1_i32).to_be_bytes());
        let rack = command.option::<String>("rack");
        metadata.extend(rack.as_ref().map_or(-1, |it| it.len() as i16).to_be_bytes());
        metadata.extend(rack.unwrap_or_default().bytes());

        let names = command.list("protocols").unwrap_or_else(|| vec!["range".to_owned()]);
        let protocols = names.into_iter().map(|name| Protocol { name, metadata: metadata.clone() });
        Join {
            accepted: command.option("connection").unwrap_or(1),
            instance: command.option("instance"),
            protocol_type: command.option("type").unwrap_or_else(|| "consumer".to_owned()),
            protocols: protocols.collect(),
            ..join(client, self.classic.get(client).map_or("", |it| &it.member))
        }
    }

    fn sync(&self, client: &str, command: &mut Command) -> Sync {
        let mut assignments = Vec::new();
        for (other, caller) in &self.classic {
            let assigned = command.list(other).map(|words| assignment(&words));
            assignments.extend(
                assigned.map(|assignment| Assignment { member: caller.member.clone(), assignment }),
            );
        }
        Sync {
            connection: connection(client),
            caller: self.caller(client, command),
            protocol_type: command.option("type"),
            protocol: command.option("protocol"),
            assignments,
        }
    }

    fn commit(&self, client: &str, command: &mut Command) -> CommitOffsets {
        let (word, offset) = (command.word(), command.number());
        let mut request = commit(self.caller(client, command), offset);
        let (topic, partition) = named_partition(&word);
        let (topic, topic_id) = (topic.to_owned(), self.topic_id(topic));
        let metadata = "m".repeat(command.option("metadata").unwrap_or(0));
        request.offsets[0] =
            OffsetToCommit { topic, topic_id, partition, metadata, ..request.offsets[0].clone() };
        let version = command.option("version").unwrap_or(request.version);
        CommitOffsets { accepted: command.option("connection").unwrap_or(1), version, ..request }
    }

    fn about_progress(&self, command: &mut Command) -> ShareRequest {
        match command.word().as_str() {
            "members" => ShareRequest::Describe,
            "offsets" => ShareRequest::Offsets,
            "forget" => ShareRequest::Forget([self.topic_id(&command.word())].into()),
            "reset" => ShareRequest::Reset(vec![(
                self.partition(&command.word()),
                Offset(command.number()),
            )]),
            "load" => ShareRequest::Load {
                partition: self.partition(&command.word()),
                start: Offset(command.number()),
                epoch: LeaderEpoch(command.option("epoch").unwrap_or(0)),
            },
            "store" => {
                let partition = self.partition(&command.word());
                let progress = Progress::at(Offset(command.number()), None);
                let grant = Offset(command.option("grant").expect("a grant"));
                let number = command.option("number").expect("a number");
                ShareRequest::Store { partition, store: Store { grant, number, progress } }
            }
            other => panic!("{other} is no request about a share group"),
        }
    }
}

fn share_heartbeat(client: &str, command: &mut Command) -> ShareRequest {
    ShareRequest::Heartbeat(ShareHeartbeat {
        member: client.to_owned(),
        epoch: command.number(),
        topics: command.list("topics").map(BTreeSet::from_iter),
        ..ShareHeartbeat::default()
    })
}

/// The bytes in which classic members have these partitions.
fn assignment(words: &[String]) -> Vec<u8> {
    let mut topics: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in words.iter().map(|word| named_partition(word)) {
        topics.entry(topic.to_owned()).or_default().push(partition);
    }
    write_assignment(0, &Vec::from_iter(topics))
}
