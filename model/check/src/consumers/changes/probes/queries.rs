//! What clients and administrators are told of offsets and of the group.

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{
    Caller, CommitInTransaction, CommitOffsets, ConsumerGroupDescription, DescribedConsumer,
    GroupKind, Request, Response,
};
use kraft_model::transaction::{Producer, TransactionVersion};
use kraft_model::{ErrorCode, Offset, ProducerEpoch, ProducerId, TopicPartition};

use super::super::broker::error_of;
use super::super::judge::{assignor, phase};
use super::super::offsets::administrator;
use super::super::turn::Turn;
use super::super::verdict::{COMMITS, DESCRIBED, Verdict, require};
use crate::consumers::GROUP;

impl Turn<'_> {
    /// O11: each process commits each partition, and all at once, around its member's epoch.
    pub(crate) fn try_commits(&mut self) -> Verdict {
        let all: Vec<_> = self.state.broker.partitions(|_| true).into_iter().collect();
        for (at, it) in self.state.processes.clone().iter().enumerate() {
            self.commit_late(at)?;
            let Some(group) = self.state.broker.consumers() else {
                self.commit_in_classic_group(at)?;
                continue;
            };
            let own = group.member(&it.id).map(|it| it.current.epoch).filter(|&it| it > 0);
            let epochs = match own {
                Some(own) => (own - 2).max(1)..=own.saturating_add(1),
                None => group.assignment_epoch()..=group.assignment_epoch(),
            };
            for epoch in epochs {
                let is_earlier = own.is_some_and(|own| epoch < own);
                let caller = it.caller(self.role(at), epoch);
                for some in all.chunks(1).filter(|_| is_earlier).chain([&all[..]]) {
                    let offset = Offset(i64::from(epoch) + 10 * (at as i64 + 1));
                    let commit = self.state.broker.commit(caller.clone(), some, offset);
                    let version = if self.role(at).is_classic() { 8 } else { commit.version };
                    self.commit(CommitOffsets { version, ..commit })?;
                }
                let commit = self.state.broker.commit(caller, &all, Offset(0));
                let expected = self.state.broker.error_for(&commit).map(|code| match code {
                    ErrorCode::StaleMemberEpoch => ErrorCode::IllegalGeneration,
                    code => code,
                });
                self.commit_in_transaction(commit, expected)?;
            }
        }
        self.state.judge_fetch(administrator(GROUP))
    }

    /// O5: a member commits in a transaction also while it waits for its assignment. A client that
    /// names itself must be a member, unless it has no generation and the group is empty.
    fn commit_in_classic_group(&self, at: usize) -> Verdict {
        let (it, broker) = (&self.state.processes[at], &self.state.broker);
        let Some(generation) = broker.classic().map(|group| group.generation) else {
            let caller = Caller { member: "former".to_owned(), ..administrator(GROUP) };
            return self.commit_in_transaction(broker.commit(caller, &[], Offset(0)), None);
        };
        for named in [generation, -1].into_iter().filter(|_| broker.is_member(&it.id)) {
            let commit = broker.commit(it.caller(self.role(at), named), &[], Offset(0));
            let expected = (named != generation).then_some(ErrorCode::IllegalGeneration);
            self.commit_in_transaction(commit, expected)?;
        }
        Ok(())
    }

    /// O5: as other commits, with one error for all outdated epochs.
    fn commit_in_transaction(&self, commit: CommitOffsets, expected: Option<ErrorCode>) -> Verdict {
        let producer = Producer { id: ProducerId(1), epoch: ProducerEpoch(0) };
        let mut request = CommitInTransaction { producer, joined: None, commit };
        let mut broker = self.state.broker.clone();
        let mut response = broker.ask(Request::CommitInTransaction(request.clone()))?.0;
        if let Response::JoinTransaction { since, .. } = response {
            request.joined = Some((since, TransactionVersion::Two));
            response = broker.ask(Request::CommitInTransaction(request))?.0;
        }
        let error = error_of(&response);
        require!(COMMITS, error == expected, "a transaction gets {error:?}, not {expected:?}");
        Ok(())
    }

    /// O3: a request on an earlier connection lowers no offset, also after a change of protocol.
    fn commit_late(&self, at: usize) -> Verdict {
        let (it, mut broker) = (&self.state.processes[at], self.state.broker.clone());
        let Some(last) = it.heard.commit_on else { return Ok(()) };
        let epoch = broker.group().and_then(|group| Some(group.member(&it.id)?.current.epoch));
        let epoch = epoch.or(broker.classic().map(|it| it.generation)).unwrap_or_default();
        let committed = self.state.offsets.committed.iter();
        let all = committed.map(|(key, it)| TopicPartition { topic: it.topic, partition: key.1 });
        let late = broker.commit(it.caller(self.role(at), epoch), &Vec::from_iter(all), Offset(0));
        let (_, effects) =
            broker.ask(Request::CommitOffsets(CommitOffsets { accepted: last - 1, ..late }))?;
        require!(COMMITS, effects.records.is_empty(), "a late commit of {} lowers offsets", it.id);
        Ok(())
    }

    pub(crate) fn try_queries(&mut self) -> Verdict {
        let before = self.state.broker.clone();
        self.state.judge_fetch(administrator(GROUP))?;
        for (it, role) in self.state.processes.clone().iter().zip(self.model.roles) {
            if let Some(member) = before.group().and_then(|group| group.member(&it.id)) {
                self.state.judge_fetch(it.caller(role, member.current.epoch))?;
            }
        }
        self.describe()?;
        require!(DESCRIBED, self.state.broker == before, "a query changes the group");
        Ok(())
    }

    /// Each protocol has its own request, and the list has the group once.
    fn describe(&mut self) -> Verdict {
        let (broker, name) = (&mut self.state.broker, || GROUP.to_owned());
        let request = Request::DescribeConsumerGroup { group: name() };
        let Some(group) = broker.group().cloned() else {
            return broker.refuses("ConsumerGroupDescribe", request, ErrorCode::GroupIdNotFound);
        };
        let members = group.members().map(|(id, it)| {
            let mut subscriber = it.subscriber.clone();
            subscriber.classic.iter_mut().for_each(|classic| classic.protocols.clear());
            let assigned = it.current.assigned.keys().chain(it.current.revoking.keys());
            let (member, assigned) = (id.to_owned(), assigned.copied().collect_by_insert());
            let (epoch, target) = (it.current.epoch, it.target.clone());
            DescribedConsumer { member, epoch, subscriber, assigned, target }
        });
        let expected = Response::DescribeConsumerGroup(Ok(ConsumerGroupDescription {
            phase: phase(&group),
            epoch: group.epoch().epoch,
            assignment_epoch: group.assignment_epoch(),
            assignor: assignor(&group).to_owned(),
            members: members.collect(),
        }));
        let (told, _) = broker.ask(request)?;
        require!(DESCRIBED, told == expected || broker.is_at_last_epoch(), "it is {told:?}");
        let classic = Request::DescribeGroup { group: name() };
        broker.refuses("DescribeGroups", classic, ErrorCode::GroupIdNotFound)?;
        if broker.machine.live(GROUP).is_none()
            && !broker.is_at_last_epoch()
            && let (Response::ListGroups(all), _) = broker.ask(Request::ListGroups)?
        {
            let own = all.iter().filter(|it| it.group == GROUP);
            let own = own.map(|it| (it.kind, it.phase, it.protocol_type.as_str()));
            let is_listed = own.eq([(GroupKind::Consumer, phase(&group), "consumer")]);
            require!(DESCRIBED, is_listed, "the groups are listed as {all:?}");
        }
        Ok(())
    }
}
