//! Scenarios of groups as scripts. `commands.txt` says what their commands mean.

mod requests;
mod words;

use kraft_model::coordinator::{Fold, Service};
use kraft_model::group::{GroupService, GroupState, MigrationPolicy, OwnTimes, codec};

use super::*;
use crate::script::{self, Command, World};

#[test]
fn the_script_of_the_consumer_protocol() {
    script::check::<Scene>("group/scripts/consumers.txt");
}

#[test]
fn the_script_of_groups_with_both_protocols() {
    script::check::<Scene>("group/scripts/migration.txt");
}

#[test]
fn the_script_of_share_groups() {
    script::check::<Scene>("group/scripts/shares.txt");
}

/// A coordinator, and what its clients remember.
struct Scene {
    broker: Broker,
    config: GroupConfig,
    /// The names of all topics so far, with the id 1 first.
    topics: Vec<String>,
    /// The member id and the generation of each classic client.
    classic: BTreeMap<String, Caller>,
    /// The client of each request without a response.
    waiting: BTreeMap<RequestId, String>,
}

impl Default for Scene {
    fn default() -> Scene {
        Scene {
            broker: Broker::new(),
            config: GroupConfig::default(),
            topics: Vec::new(),
            classic: BTreeMap::new(),
            waiting: BTreeMap::new(),
        }
    }
}

impl World for Scene {
    fn run(&mut self, command: &mut Command) -> Vec<String> {
        let (verb, log_end) = (command.word(), self.broker.log.len());
        let mut output = Vec::new();
        match verb.as_str() {
            "topic" => self.create_or_grow(&command.word(), command.number()),
            "delete-topic" => self.delete_topic(command.word()),
            "configure" => self.configure(command),
            "times" => self.broker.step(Event::Notice(own_times(command))),
            "clock" => {
                self.broker.step(Event::Notice(Notice::Clock(BEGINNING + command.number::<i64>())))
            }
            "unconfirmed-clock" => self
                .broker
                .step(Event::Notice(Notice::UnconfirmedClock(BEGINNING + command.number::<i64>()))),
            "fail-over" => self.broker.fail_over_to(self.config.clone()),
            "expire" => self.broker.time_out(self.timer(command)),
            "timers" => output.push(words::timers(&self.broker.timers)),
            _ => {
                let (client, request) = self.request(&verb, command);
                self.waiting.insert(self.broker.send(request), client);
            }
        }
        output.extend(self.records_in_words(&self.broker.log[log_end..]));
        output.extend(self.receive_responses());
        self.assert_that_compaction_changes_nothing();
        output.into_iter().map(|line| self.without_member_ids(line)).collect()
    }
}

impl Scene {
    fn topic_id(&self, name: &str) -> TopicId {
        let known = self.topics.iter().rposition(|it| it == name);
        TopicId(known.map_or(0, |at| at as u128 + 1))
    }

    fn create_or_grow(&mut self, name: &str, partitions: i32) {
        if self.broker.topics.iter().all(|topic| topic.name != name) {
            self.topics.push(name.to_owned());
        }
        self.broker.know(name, self.topic_id(name).0, partitions);
    }

    fn delete_topic(&mut self, name: String) {
        self.broker.topics.retain(|topic| topic.name != name);
        let id = self.topic_id(&name);
        self.broker.step(Event::Notice(Notice::TopicsDeleted([(name, id)].into())));
    }

    /// A broker with these settings takes over.
    fn configure(&mut self, command: &mut Command) {
        if let Some(size) = command.option("max-size") {
            (self.config.max_size, self.config.consumer_max_size) = (size, size);
        }
        if let Some(name) = command.option::<String>("migration") {
            use MigrationPolicy::{Disabled, Downgrade, Upgrade};
            let mut policies = [Upgrade, Downgrade, Disabled].into_iter();
            self.config.migration =
                policies.find(|it| format!("{it:?}") == name).expect("a policy");
        }
        self.broker.fail_over_to(self.config.clone());
    }

    fn timer(&self, command: &mut Command) -> TimerKey {
        let group = GROUP.to_owned();
        match command.word().as_str() {
            "session" => TimerKey::Session { group, member: self.member_id(&command.word()) },
            "revocation" => TimerKey::Revocation { group, member: self.member_id(&command.word()) },
            "quiet" => quiet(),
            "join" => join_time(),
            "offsets" => TimerKey::Expiry,
            other => panic!("{other} is no timer"),
        }
    }

    /// The members of the other protocols choose their ids.
    fn member_id(&self, client: &str) -> String {
        self.classic.get(client).map_or(client, |it| &it.member).to_owned()
    }

    fn without_member_ids(&self, line: String) -> String {
        self.classic.iter().fold(line, |line, (client, it)| line.replace(&it.member, client))
    }

    fn receive_responses(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        for (id, response) in std::mem::take(&mut self.broker.responses) {
            let client = self.waiting.remove(&id).expect("a request");
            let memory = GroupService::response_bytes(&response);
            assert!(memory < 10_000, "{response:?} is charged with {memory} bytes");
            lines.push(format!("to {client}: {}", self.response_in_words(&response)));
            match response {
                Response::Join(Ok(joined)) => drop(self.classic.insert(client, caller(&joined))),
                Response::Join(Err(refused)) if refused.code == ErrorCode::MemberIdRequired => {
                    self.classic.insert(client, Caller { member: refused.member, ..nobody() });
                }
                _ => {}
            }
        }
        lines
    }

    /// G15: the last stored record of each key gives the next coordinator the state of this one.
    fn assert_that_compaction_changes_nothing(&self) {
        // Open transactions are no part of the compacted log.
        if self.broker.log.iter().any(|record| matches!(record, Record::PendingOffset { .. })) {
            return;
        }
        let stored = self.broker.log.iter().filter_map(codec::encode);
        let mut compacted = GroupState::default();
        for (key, value) in BTreeMap::from_iter(stored.map(|it| (it.key, it.value))) {
            let record = codec::decode(&key, value.as_deref()).expect("it was encoded");
            let Ok(()) = compacted.replay(compacted.end(), &record);
        }
        compacted.skip_to(self.broker.committed());
        assert_eq!(&compacted, self.broker.coordinator.committed());
    }
}

fn own_times(command: &mut Command) -> Notice {
    let times = OwnTimes {
        session_timeout: command.option("session"),
        heartbeat_interval: command.option("interval"),
        share_session_timeout: command.option("share-session"),
        share_heartbeat_interval: command.option("share-interval"),
        ..OwnTimes::NONE
    };
    Notice::Configured([(GROUP.to_owned(), times)].into())
}
