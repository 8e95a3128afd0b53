//! Passes each entry to the parts that it concerns, and makes the report.

use std::collections::{BTreeMap, BTreeSet};

use kraft_base::tap::{Entry, Event, LOOKING_CLIENT, NamedPartition, Offer, group};
use kraft_model::group::share::ShareRequest;
use kraft_model::group::{CommitOffsets, FetchOffsets, FetchedTopic, Request, Response};
use kraft_model::replica::Acks;
use kraft_model::{ErrorCode, TopicId, TopicPartition};

use crate::clients::{COMMANDS, Connections};
use crate::cursor::{Commit, Cursor};
use crate::findings::{ClientSummary, Findings, Report};
use crate::groups::Groups;
use crate::kinds::Kind;
use crate::log::Leader;
use crate::owners::Owners;
use crate::partition::Partition;
use crate::recoveries::Recoveries;
use crate::room::{ENTRIES, Room};
use crate::transactions::Transactions;

#[derive(Default)]
pub struct Observer {
    room: Room,
    has_gap: bool,
    partitions: BTreeMap<NamedPartition, Partition>,
    groups: Groups,
    owners: Owners,
    transactions: Transactions,
    connections: Connections,
    recoveries: Recoveries,
    /// Topics, each with the client that has caused its creation.
    auto_created: BTreeMap<String, String>,
    /// The topics to which share groups subscribe.
    shared: BTreeMap<String, ()>,
    /// Counts and the first evidence, by kind, client, and subject or topic.
    of_schemas: BTreeMap<(Kind, String, String), (i64, String)>,
}

impl Observer {
    pub fn see(&mut self, entry: &Entry) {
        if entry.client != LOOKING_CLIENT {
            self.pass_on(entry);
        }
    }

    fn pass_on(&mut self, entry: &Entry) -> Option<()> {
        let Observer { room, partitions, groups, transactions, .. } = self;
        let Entry { node, ref client, .. } = *entry;
        match &entry.event {
            Event::Offered { offer, first } => {
                room.entry(partitions, &offer.place)?.retries.offered(entry, offer, *first, room)
            }
            Event::Appended(batch) => {
                let partition = room.entry(partitions, &batch.place)?;
                partition.retries.appended(node, batch);
                transactions.aborted(partition.log.appended(node, &batch.header, room)?, room);
            }
            Event::Produced { acks, transaction, batches } => {
                if batches.iter().any(|(_, result)| result.is_ok()) {
                    self.connections.produced(entry, room);
                }
                batches.iter().for_each(|batch| {
                    _ = self.produced(entry, *acks, transaction.as_deref(), batch)
                });
            }
            Event::Fetched { committed_only, reads } => {
                for read in reads {
                    self.recoveries.response(
                        entry,
                        ("fetch", read.place.id),
                        read.result.is_ok(),
                        room,
                    );
                    if let Ok(result) = &read.result {
                        room.entry(partitions, &read.place)?.fetched(
                            client,
                            result,
                            *committed_only,
                            room,
                        );
                    }
                }
            }
            Event::Listed { place, offset } => {
                room.entry(partitions, place)?.listed(client, *offset)
            }
            Event::Group { request, response } => {
                self.group(entry, request, response.as_deref())?
            }
            Event::PollTimeout { group, member } => groups.poll_timeout(group, member, room)?,
            Event::Expired { group, member } => groups.expired(node, group, member, room)?,
            Event::Ending(id) => transactions.ending(id, room),
            Event::Initialized { id, producer } => transactions.initialized(id, *producer, room)?,
            Event::Transacting { id, producer } => {
                transactions.used(client, id, *producer, room)?
            }
            Event::Acquired { group, place, records, delivery_limit } => {
                let partition = room.entry(partitions, place)?;
                for acquired in records {
                    room.entry(&mut partition.readers, client)?.delivered.cover(acquired.0.clone());
                    room.entry(&mut partition.shares, group)?.acquired(
                        client,
                        acquired,
                        *delivery_limit,
                    );
                }
            }
            Event::Acknowledged { group, place, parts, result } => {
                let cursor =
                    partitions.get_mut(place)?.shares.get_mut(group).filter(|_| result.is_ok())?;
                parts.iter().for_each(|part| cursor.acknowledged(part));
            }
            Event::AutoCreated(topic) => {
                client.clone_into(room.entry(&mut self.auto_created, topic)?)
            }
            Event::Closed => {
                groups.closed(entry, room);
                transactions.closed(entry);
                self.recoveries.closed(entry.connection);
                self.connections.closed(entry.connection, room);
            }
            &Event::Led { ref place, epoch, end, last_epoch } => {
                let partition = room.entry(partitions, place)?;
                if partition.log.led(Leader { node, epoch, end, last_epoch }) {
                    partition.retries.leader_changed();
                }
            }
            Event::Compacting { place, below } => {
                let partition = room.entry(partitions, place)?;
                partition.compacted = partition.compacted.max(*below);
            }
            Event::Fault(what) => {
                groups.fault(entry, room);
                transactions.fault(node);
                self.recoveries.fault(entry, what);
            }
            Event::Injected(what) => self.recoveries.injected(node, what),
            Event::SchemaRefused { subject, why } => {
                self.of_schema((Kind::RefusedSchema, client, subject), 1, why)?
            }
            Event::Misfits { topic, count, has_unknown_id, why } => {
                let kind =
                    if *has_unknown_id { Kind::UnknownSchemaId } else { Kind::UndecodableRecords };
                self.of_schema((kind, client, topic), *count, why)?;
            }
            Event::Gap => self.has_gap = true,
            Event::Question { has_ended: true, .. } => {
                groups.end();
                transactions.end();
                partitions
                    .values_mut()
                    .flat_map(|it| it.shares.values_mut())
                    .for_each(|it| it.end());
            }
            Event::Question { .. }
            | Event::Exchange(_)
            | Event::Held { .. }
            | Event::Ended { .. } => {}
        }
        Some(())
    }

    fn of_schema(
        &mut self,
        (kind, client, name): (Kind, &str, &str),
        count: i64,
        why: &str,
    ) -> Option<()> {
        let (all, evidence) =
            self.room.entry(&mut self.of_schemas, &(kind, client.to_owned(), name.to_owned()))?;
        *all = all.saturating_add(count);
        if evidence.is_empty() {
            *evidence = format!("{name}: {why}");
        }
        Some(())
    }

    fn produced(
        &mut self,
        entry: &Entry,
        acks: Acks,
        transaction: Option<&str>,
        (offer, result): &(Offer, Result<i64, ErrorCode>),
    ) -> Option<()> {
        let room = &mut self.room;
        self.recoveries.response(entry, ("produce", offer.place.id), result.is_ok(), room);
        let partition = room.entry(&mut self.partitions, &offer.place)?;
        partition.retries.answered(entry, offer, result.is_ok());
        let (base, writer) = (result.ok()?, room.entry(&mut partition.writers, &entry.client)?);
        writer.all += offer.records;
        if acks != Acks::All {
            writer.weak += offer.records;
            partition.log.acknowledged_early(
                entry.node,
                &entry.client,
                base..base + offer.records,
                room,
            );
        } else if offer.producer < 0 {
            writer.without_idempotence += offer.records;
        }
        // An acknowledgement can be later than the end of its transaction.
        let id = transaction.filter(|_| partition.log.is_open(offer.producer, base))?;
        self.transactions.written(entry, id, offer, base, room);
        Some(())
    }

    fn group(
        &mut self,
        entry: &Entry,
        request: &Request,
        answer: Option<&Result<Response, ErrorCode>>,
    ) -> Option<()> {
        if let Request::DeleteGroup { group } | Request::DeleteOffsets { group, .. } = request {
            self.deleted(group, request, answer?.as_ref().ok()?);
            return None;
        }
        let response = answer.and_then(|it| it.as_ref().ok()).filter(|it| is_success(it));
        if answer.is_some() {
            self.recoveries.response(
                entry,
                group::sender(request)?.0,
                response.is_some(),
                &mut self.room,
            );
        }
        self.groups.request(entry, request, response, &mut self.room);
        self.owners.request(&entry.client, request, response?, &mut self.room);
        match (request, response?) {
            (Request::CommitOffsets(commit), Response::CommitOffsets(Ok(results))) => {
                self.committed(entry, commit, results, true)
            }
            (Request::CommitInTransaction(it), Response::CommitOffsets(Ok(results))) => {
                self.committed(entry, &it.commit, results, false)
            }
            (Request::FetchOffsets(asked), Response::FetchOffsets(Ok(topics))) => {
                self.offsets_fetched(entry, asked, topics)
            }
            (Request::Share { request: ShareRequest::Heartbeat(beat), .. }, _) => beat
                .topics
                .iter()
                .flatten()
                .try_for_each(|topic| self.room.entry(&mut self.shared, topic).copied()),
            _ => None,
        }
    }

    fn deleted(&mut self, group: &str, request: &Request, response: &Response) {
        let is_deleted = |place: &NamedPartition| match (request, response) {
            (Request::DeleteOffsets { partitions, .. }, Response::DeleteOffsets(Ok(results))) => {
                partitions.iter().zip(results).any(|((topic, partition), result)| {
                    result.is_ok() && *topic == place.topic && *partition == place.id.partition
                })
            }
            _ => matches!(response, Response::DeleteGroup(Ok(()))),
        };
        let partitions = self.partitions.iter_mut().filter(|(place, _)| is_deleted(place));
        partitions.filter_map(|(_, it)| it.cursors.get_mut(group)).for_each(Cursor::deleted);
    }

    fn committed(
        &mut self,
        entry: &Entry,
        commit: &CommitOffsets,
        results: &[Result<(), ErrorCode>],
        is_final: bool,
    ) -> Option<()> {
        let (client, name) = (&entry.client, &commit.caller.group);
        let (group, is_member) = (self.groups.get(name)?, !commit.caller.member.is_empty());
        for (it, _) in commit
            .offsets
            .iter()
            .zip(results)
            .filter(|(it, result)| result.is_ok() && it.offset.0 >= 0)
        {
            let partition = self
                .room
                .entry(&mut self.partitions, &place(&it.topic, it.topic_id, it.partition))?;
            let assigns_itself = client != COMMANDS
                && partition.readers.contains_key(client)
                && !group.has_had(client);
            let commit = Commit {
                client,
                offset: it.offset.0,
                is_final,
                reached: partition.reached.filter(|_| is_member),
                is_reset: !is_member && !assigns_itself,
                may_be_retry: group.may_retry_commits(entry.at_ms),
            };
            self.room.entry(&mut partition.cursors, name)?.commit(&commit, &partition.log);
        }
        Some(())
    }

    fn offsets_fetched(
        &mut self,
        entry: &Entry,
        asked: &FetchOffsets,
        topics: &[FetchedTopic],
    ) -> Option<()> {
        let group = &asked.caller.group;
        // Administrators ask for all offsets.
        let will_read = asked.topics.is_some() || self.groups.get(group)?.has_had(&entry.client);
        for FetchedTopic { topic, partitions } in topics {
            let id = asked.topics.iter().flatten().find(|it| it.topic == *topic).map(|it| it.id);
            for it in partitions {
                let Ok(committed) = &it.committed else { continue };
                let partition = self.room.entry(
                    &mut self.partitions,
                    &place(topic, id.unwrap_or(it.topic_id), it.partition),
                )?;
                let cursor = self.room.entry(&mut partition.cursors, group)?;
                cursor
                    .learn(committed.as_ref().map(|it| it.offset.0).filter(|offset| *offset >= 0));
                if will_read {
                    cursor.start(&entry.client);
                }
            }
        }
        Some(())
    }

    pub fn report(&self, now_ms: i64) -> Report {
        let mut findings = Findings::default();
        self.partitions.iter().for_each(|(place, it)| it.judge(place, &self.groups, &mut findings));
        self.groups.judge(now_ms, &mut findings);
        self.owners.judge(&mut findings);
        self.transactions.judge(&mut findings);
        self.connections.judge(&mut findings);
        self.judge_topics(&mut findings);
        for ((kind, client, _), (count, evidence)) in &self.of_schemas {
            findings.add(*kind, (client, ""), *count, evidence.clone());
        }
        findings.add(
            Kind::Incomplete,
            ("", ""),
            self.has_gap.into(),
            "the brokers were faster than the report".to_owned(),
        );
        findings.add(
            Kind::Incomplete,
            ("", ""),
            self.room.was_full.into(),
            format!("more than {ENTRIES} partitions, clients and members"),
        );
        let mut findings = findings.finish(!self.has_gap && !self.room.was_full);
        // No setting gives them idempotence, and only the last record of each key counts.
        findings.retain(|it| {
            !matches!(
                it.kind,
                Kind::NoIdempotence | Kind::DuplicateRecords | Kind::ReorderedRecords
            ) || !self.groups.is_store_of_connect(&it.client)
        });
        Report { findings, clients: self.clients(), recoveries: self.recoveries.all() }
    }

    fn judge_topics(&self, findings: &mut Findings) {
        let (mut read, mut written): (BTreeSet<_>, BTreeMap<_, _>) =
            (self.shared.keys().collect(), BTreeMap::new());
        for (NamedPartition { topic, .. }, partition) in &self.partitions {
            read.extend((!partition.readers.is_empty()).then_some(topic));
            written.extend(partition.writers.keys().next().map(|client| (topic, client)));
        }
        for (topic, client) in &self.auto_created {
            let lack = match (written.remove(topic).is_some(), read.contains(topic)) {
                (true, true) => continue,
                (true, false) => "read",
                (false, _) => "written",
            };
            findings.add(
                Kind::AccidentalTopic,
                (client, ""),
                1,
                format!("{topic} was never {lack}"),
            );
        }
        for (topic, client) in written.into_iter().filter(|(topic, _)| !read.contains(topic)) {
            findings.add(Kind::UnreadTopic, (client, ""), 1, topic.clone());
        }
    }

    fn clients(&self) -> Vec<ClientSummary> {
        let mut counts = BTreeMap::<&String, (i64, i64)>::new();
        for partition in self.partitions.values() {
            partition
                .writers
                .iter()
                .for_each(|(client, it)| counts.entry(client).or_default().0 += it.all);
            partition.readers.iter().for_each(|(client, it)| {
                counts.entry(client).or_default().1 += it.delivered.count()
            });
        }
        let summary = |(client, (produced, fetched)): (&String, _)| ClientSummary {
            client: client.clone(),
            groups: self.groups.of_client(client),
            produced,
            fetched,
        };
        counts.into_iter().map(summary).collect()
    }
}

fn place(name: &str, topic: TopicId, partition: i32) -> NamedPartition {
    NamedPartition { topic: name.to_owned(), id: TopicPartition { topic, partition } }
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
