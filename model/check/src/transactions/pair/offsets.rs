//! The requests to the coordinator of the groups, and what they mean for the offsets that count (O5 to O9).

use kraft_model::group::{
    Caller, CommitInTransaction, CommitOffsets, OffsetToCommit, Record, Request, Response,
};
use kraft_model::replica::{BatchKind, Origin, ProducerBatch, ProducerStanding};
use kraft_model::transaction::TransactionVersion::{One, Two};
use kraft_model::transaction::{Outcome, Producer};
use kraft_model::{ErrorCode, Offset, ProducerEpoch};

use super::super::parts::group::{Groups, Key, MAX_TEXT, TOPIC, caller, offset_to_commit};
use super::super::parts::history::History;
use super::super::parts::log::{marker, records};
use super::invariants::{ACCEPTED, REFUSED, TOLD};
use super::state::{Commit, OFFSETS, State, Turn};
use crate::shared::Shared;

/// At these times all offsets have expired, or lie in the future.
pub(super) const FAR_AHEAD: i64 = 1 << 40;
pub(super) const FAR_BEHIND: i64 = 0;

/// The offset whose commits are probes.
const KEY: Key = ("g", 0);

type Results = Result<Vec<Result<(), ErrorCode>>, ErrorCode>;

impl Turn<'_> {
    pub(super) fn commit(&mut self, id: usize, key: Key) {
        let (pending, offset) = (Some(self.state.open(id)), self.next_offset());
        let commit = commit(caller(key.0), vec![offset_to_commit(key.1, offset)]);
        let results = self.commit_in_transaction(id, self.state.clients[id].producer, commit);
        self.expect(ACCEPTED, results, Ok(vec![Ok(())]));
        self.state.commits.push(Commit { key, offset, pending });
    }

    pub(super) fn commit_plain(&mut self, key: Key) {
        let offset = self.next_offset();
        let commit = commit(caller(key.0), vec![offset_to_commit(key.1, offset)]);
        let response = self.ask_groups(Request::CommitOffsets(commit));
        self.expect(ACCEPTED, response, Some(Response::CommitOffsets(Ok(vec![Ok(())]))));
        self.state.commits.retain(|it| it.key != key);
        self.state.commits.push(Commit { key, offset, pending: None });
    }

    /// Deletes an offset, or the whole group.
    pub(super) fn delete(&mut self, name: &'static str, partition: Option<i32>) {
        let (group, exists) =
            (name.to_owned(), self.state.commits.iter().any(|it| it.key.0 == name));
        let response = self.ask_groups(match partition {
            Some(partition) => {
                Request::DeleteOffsets { group, partitions: vec![(TOPIC.to_owned(), partition)] }
            }
            None => Request::DeleteGroup { group },
        });
        let is_done = matches!(
            response,
            Some(Response::DeleteOffsets(Ok(_)) | Response::DeleteGroup(Ok(())))
        );
        if exists && !is_done {
            self.expect(ACCEPTED, response, None);
        }
        self.state
            .commits
            .retain(|it| it.key.0 != name || partition.is_some_and(|own| own != it.key.1));
    }

    /// The offsets of the transaction count now, if its producer was told that it is committed.
    pub(super) fn mark_offsets(
        &mut self,
        id: usize,
        marker: ProducerBatch,
        origin: Origin,
    ) -> Result<(), ErrorCode> {
        let mut commits = std::mem::take(&mut self.state.commits);
        commits.retain_mut(|it| {
            let tag = it.pending.take_if(|tag| tag.0 == id);
            tag.is_none_or(|tag| self.state.transaction(tag).outcome == Some(Outcome::Commit))
        });
        let is_replaced = |at: usize, key| {
            commits[at + 1..].iter().any(|it| it.key == key && it.pending.is_none())
        };
        let kept = commits.iter().enumerate().filter(|(at, it)| !is_replaced(*at, it.key));
        self.state.commits = kept.map(|(_, it)| *it).collect();
        self.send(marker, origin)
    }

    pub(super) fn reload_groups(&mut self, log: Vec<(Offset, Record)>) {
        self.state.groups =
            Shared::new(Groups::load(self.model.rules, log, self.state.groups.end()));
    }

    /// O10: also the offsets that would count later.
    pub(super) fn delete_topic(&mut self, is_present: bool) {
        self.state.groups.change(|groups| groups.delete_topic(is_present));
        self.state.commits.retain(|_| !is_present);
    }

    /// No offset expires while a transaction may still change it, and its group keeps its record.
    pub(super) fn expire(&mut self, now: i64) {
        let with_record = |state: &State| {
            let stored = state.groups.machine.committed();
            let pending = state.commits.iter().filter(|it| state.is_unstable(it.key));
            pending.filter(|it| stored.group(it.key.0).is_some()).count()
        };
        let before = with_record(&self.state);
        self.state.groups.change(|groups| groups.expire(now));
        self.expect(TOLD, with_record(&self.state), before);
        let mut commits = self.state.commits.clone();
        commits.retain(|it| now != FAR_AHEAD || self.state.is_unstable(it.key));
        self.state.commits = commits;
    }

    pub(super) fn haunt_groups(&mut self, id: usize, producer: Producer) {
        let commit = commit(caller(KEY.0), vec![offset_to_commit(KEY.1, 0)]);
        // The caller looks at the log.
        let _ = self.commit_in_transaction(id, producer, commit);
    }

    pub(super) fn commit_long_text(&mut self) {
        let with_text = |partition, length| OffsetToCommit {
            metadata: "x".repeat(length),
            ..offset_to_commit(partition, 0)
        };
        let commit =
            commit(caller(KEY.0), vec![with_text(KEY.1, MAX_TEXT), with_text(1, MAX_TEXT + 1)]);
        let results = self.commit_in_transaction(0, self.state.clients[0].producer, commit);
        self.expect(REFUSED, results, Ok(vec![Ok(()), Err(ErrorCode::OffsetMetadataTooLarge)]));
        let pending = Some(self.state.open(0));
        self.state.commits.push(Commit { key: KEY, offset: 0, pending });
    }

    pub(super) fn commit_as_unknown_member(&mut self) {
        let caller = Caller { member: "m".to_owned(), generation: 1, ..caller(KEY.0) };
        let commit = commit(caller, vec![offset_to_commit(KEY.1, 0)]);
        let results = self.commit_in_transaction(0, self.state.clients[0].producer, commit);
        self.expect(REFUSED, results.ok(), None);
    }

    pub(super) fn send_stray(&mut self, batch: ProducerBatch, origin: Origin) {
        let history = History::of(batch.id, self.state.groups.headers());
        let (reasons, end) =
            (history.refusals_without_sequence(&batch, origin), self.state.groups.end());
        let result = self.send(batch, origin);
        if !result.map_or_else(|error| reasons.contains(&error), |()| reasons.is_empty()) {
            self.expect(REFUSED, Vec::from_iter(result.err()), reasons);
        }
        self.expect(REFUSED, self.state.groups.end(), end.plus(result.is_ok().into()));
    }

    /// An offset or a marker arrives, whatever the coordinator of transactions knows.
    fn send(&mut self, batch: ProducerBatch, origin: Origin) -> Result<(), ErrorCode> {
        let producer = Producer { id: batch.id, epoch: batch.epoch };
        let request = match batch.kind {
            BatchKind::Marker(marker) => Request::EndTransaction { producer, marker, origin },
            _ => in_transaction(
                producer,
                origin,
                commit(caller(KEY.0), vec![offset_to_commit(KEY.1, 0)]),
            ),
        };
        match self.ask_groups(request) {
            Some(Response::EndTransaction(result)) => result,
            Some(Response::CommitOffsets(results)) => results.map(drop),
            Some(Response::JoinTransaction { .. }) => Err(ErrorCode::InvalidTxnState),
            _ => Err(ErrorCode::UnknownServerError),
        }
    }

    /// As a broker does it: if the groups' coordinator wishes, it asks the coordinator of the transaction.
    fn commit_in_transaction(
        &mut self,
        id: usize,
        producer: Producer,
        commit: CommitOffsets,
    ) -> Results {
        let mut response =
            self.ask_groups(in_transaction(producer, Origin::Client, commit.clone()));
        if let Some(Response::JoinTransaction { since, coordinator_epoch }) = response {
            let origin = self.join(
                id,
                producer,
                OFFSETS,
                ProducerStanding { opens: true, end: since, coordinator_epoch },
            );
            let origin = origin.ok_or(ErrorCode::TransactionAbortable)?;
            response = self.ask_groups(in_transaction(producer, origin, commit));
        }
        match response {
            Some(Response::CommitOffsets(results)) => results,
            _ => Err(ErrorCode::UnknownServerError),
        }
    }

    fn ask_groups(&mut self, request: Request) -> Option<Response> {
        self.state.groups.change(|groups| groups.ask(request))
    }

    /// Each commit has another offset, and a later one may be higher or lower.
    fn next_offset(&self) -> i64 {
        [50, 20, 70, 10, 60, 30]
            [usize::from(self.state.left.offsets + self.state.left.plain_offsets)]
    }
}

impl State {
    /// Offsets and markers of the first producer, around the epochs that the log of the groups shows.
    pub(super) fn strays(&self) -> Vec<(ProducerBatch, Origin)> {
        let id = self.clients[0].producer.id;
        let history = History::of(id, self.groups.headers());
        let Some(epoch) = history.epoch() else { return Vec::new() };
        let (coordinator, since) = (history.coordinator_epoch().unwrap_or(0), history.end());
        let [earlier, same, later] =
            [-1, 0, 1].map(|by| Producer { id, epoch: ProducerEpoch(epoch.0 + by) });
        let offset = |producer| records(producer, 0, 1, BatchKind::Transactional);
        vec![
            (offset(earlier), Origin::Joined { since, version: Two }),
            (offset(same), Origin::Client),
            (offset(same), Origin::Joined { since: since.plus(-1), version: One }),
            (offset(later), Origin::Joined { since, version: Two }),
            (marker(earlier, true, coordinator), Origin::Marker(One)),
            (marker(same, true, coordinator), Origin::Marker(Two)),
            (marker(later, true, coordinator - 1), Origin::Marker(Two)),
            (marker(same, false, coordinator), Origin::Repair { since: since.plus(-1) }),
        ]
    }
}

fn commit(caller: Caller, offsets: Vec<OffsetToCommit>) -> CommitOffsets {
    CommitOffsets { accepted: 0, caller, version: i16::MAX, retention: None, offsets }
}

fn in_transaction(producer: Producer, origin: Origin, commit: CommitOffsets) -> Request {
    let joined = match origin {
        Origin::Joined { since, version } => Some((since, version)),
        _ => None,
    };
    Request::CommitInTransaction(CommitInTransaction { producer, joined, commit })
}
