//! A client of the consumer protocol: its heartbeats, and what it does with the responses.

use std::sync::Arc;

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::{
    Beat, ConsumerHeartbeat, ConsumerRecord, Record, Request, Response, Unresolved,
};

use super::bounds::{HOST, LEAVE, PAUSE, Role, matches};
use super::broker::{Broker, error_of};
use super::judge::{self, Cause, Exchange};
use super::state::{Life, Process};
use super::turn::Turn;
use super::verdict::{ANSWERS, Verdict, WISHES, broken, require};
use crate::consumers::GROUP;
use crate::consumers::membership::HeartbeatAnswer;

impl Process {
    /// A heartbeat without the fields that a client can leave out.
    pub(super) fn short_heartbeat(&self, role: &Role, epoch: i32) -> ConsumerHeartbeat {
        ConsumerHeartbeat {
            accepted: self.connection,
            group: GROUP.to_owned(),
            member: self.id.to_string(),
            epoch,
            client_id: role.name.to_owned(),
            client_host: HOST.to_owned(),
            instance: role.instance(),
            ..ConsumerHeartbeat::default()
        }
    }

    /// Its next heartbeat. It has the fields that have changed, or all after a failure.
    pub(super) fn heartbeat(&self, role: &Role) -> ConsumerHeartbeat {
        let (sent, wish, last) = (self.member.next(), self.wish(role), role.wishes[self.sent_wish]);
        let is_due = |has_changed: bool| has_changed || sent.is_full;
        let text = |new: Option<&str>, old| new.filter(|_| is_due(new != old)).map(str::to_owned);
        ConsumerHeartbeat {
            rack: text(wish.rack, last.rack),
            assignor: text(wish.assignor, last.assignor),
            pattern: text(Some(wish.pattern), Some(last.pattern)),
            rebalance_timeout: is_due(wish.timeout != last.timeout).then_some(wish.timeout),
            topics: is_due(wish.topics != last.topics).then(|| wish.topics()),
            owned: sent.owned,
            ..self.short_heartbeat(role, sent.epoch)
        }
    }
}

impl Turn<'_> {
    pub(super) fn beat(&mut self, at: usize) -> Verdict {
        let heartbeat = self.next_heartbeat(at);
        let result = self.heartbeat(at, heartbeat)?;
        let (has_callbacks, it) = (self.model.has_callbacks, self.process(at));
        match result {
            Ok(Beat { epoch, assignment: assigned, unresolved, .. }) => {
                it.member.receive(HeartbeatAnswer::Beat { epoch, assigned }, has_callbacks);
                if it.resolution.is_none() {
                    it.resolution = unresolved.map(|it| Arc::new(resolution(it)));
                }
            }
            Err(ErrorCode::NotCoordinator) => it.member.fail(),
            Err(ErrorCode::UnknownMemberId) => it.forget(),
            Err(ErrorCode::FencedInstanceId) => it.stop(Life::Ended),
            Err(_) => it.stop(Life::Off),
        }
        Ok(())
    }

    pub(super) fn beat_in_vain(&mut self, at: usize) -> Verdict {
        self.start(at);
        let heartbeat = self.next_heartbeat(at);
        _ = self.heartbeat(at, heartbeat)?;
        self.process(at).member.fail();
        self.connect(at);
        Ok(())
    }

    /// If the heartbeat writes no target, all its records survive.
    pub(super) fn beat_torn(&mut self, at: usize) -> Verdict {
        self.start(at);
        let request = Request::ConsumerHeartbeat(self.next_heartbeat(at));
        self.process(at).member.fail();
        let (_, effects) = self.state.broker.clone().ask(request)?;
        let is_target = |record: &Record| {
            matches!(record, Record::Consumer { record: ConsumerRecord::Target { .. }, .. })
        };
        let last = effects.records.iter().position(is_target);
        let kept = last.map_or(&effects.records[..], |last| &effects.records[..=last]);
        match self.state.broker.classic() {
            // N21: these records are one batch.
            Some(_) => {}
            None => self.state.broker.log.change(|log| log.append(kept)),
        }
        self.fail_over(|_| Ok(()))
    }

    pub(super) fn say_goodbye(&mut self, at: usize, keeps_place: bool) -> Verdict {
        let epoch = if keeps_place { PAUSE } else { LEAVE };
        let heartbeat = self.state.processes[at].short_heartbeat(self.role(at), epoch);
        self.heartbeat(at, heartbeat).map(drop)
    }

    /// A client cannot read the partitions of a deleted topic, and does not report them.
    pub(super) fn adopt(&mut self, at: usize) {
        let (broker, member) = (&self.state.broker, &mut self.state.processes[at].member);
        if member.adopt().is_some() {
            member.owns.retain(|own| broker.name_of(own.topic).is_some());
        }
    }

    /// N17: the group has these topics from now on, if a member still uses the pattern.
    pub(super) fn resolve(&mut self, at: usize) -> Verdict {
        let Some(request) = self.process(at).resolution.take() else { return Ok(()) };
        self.ask(Request::clone(&request), &Cause::default())?;
        if let Request::ResolvePattern { pattern, topics, version, .. } = &*request
            && let Some(group) = self.state.broker.group()
            && group.members().any(|(_, it)| it.subscriber.pattern.as_ref() == Some(pattern))
        {
            let stored = group.pattern(pattern).map(|it| (&it.topics, &it.version));
            require!(WISHES, stored == Some((topics, version)), "{pattern} matches {stored:?}");
        }
        Ok(())
    }

    fn next_heartbeat(&mut self, at: usize) -> ConsumerHeartbeat {
        let (role, it) = (self.role(at), self.process(at));
        let heartbeat = it.heartbeat(role);
        it.member.sent();
        it.sent_wish = it.wish;
        heartbeat
    }

    /// The coordinator receives a heartbeat of a client that follows the protocol.
    pub(super) fn heartbeat(
        &mut self,
        at: usize,
        heartbeat: ConsumerHeartbeat,
    ) -> Verdict<Result<Beat, ErrorCode>> {
        let request = Request::ConsumerHeartbeat(heartbeat.clone());
        let before: Broker = self.state.broker.clone();
        if let Some(code) =
            judge::refusal(self.model, &before, &self.state.processes[at], &heartbeat)
        {
            self.process(at).heard.is_asked |= code == ErrorCode::NotCoordinator;
            return self.state.broker.refuses("the heartbeat", request, code).map(|()| Err(code));
        }
        let cause = match heartbeat.epoch {
            LEAVE => Cause::removal_of(&heartbeat.member),
            _ => Cause::request_of(&heartbeat.member, self.role(at), &before),
        };
        let answer = self.ask(request, &cause);
        let (response, effects) = answer?;
        let Response::ConsumerHeartbeat(Ok(beat)) = response else {
            return Err(broken(ANSWERS, format!("it gets {:?}", error_of(&response))));
        };
        let (role, process, after) = (self.role(at), &self.state.processes[at], &self.state.broker);
        let step = judge::Step {
            model: self.model,
            before: &before,
            after,
            effects: &effects,
            cause: &cause,
        };
        Exchange { step, role, process }.judge_heartbeat(&heartbeat, &beat)?;
        self.process(at).heard.on = (heartbeat.epoch != LEAVE).then_some(heartbeat.accepted);
        Ok(Ok(beat))
    }
}

/// What the client's broker sends when it has found the topics.
fn resolution(Unresolved { pattern, among }: Unresolved) -> Request {
    let topics =
        among.names().filter(|name| matches(&pattern, name)).map(str::to_owned).collect_by_insert();
    Request::ResolvePattern { group: GROUP.to_owned(), pattern, topics, version: among.version() }
}
