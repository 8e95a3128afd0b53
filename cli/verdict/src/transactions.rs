//! This module finds two mistakes of transactional producers. One is a transaction that has records,
//! and that its producer never tries to end. The other is a transactional id that two living
//! producers use, so that they fence each other.

use std::collections::BTreeMap;

use kraft_base::tap::{Entry, Offer};
use kraft_model::transaction::Producer;

use crate::findings::{Culprit, Evidence, Findings, Tally};
use crate::kinds::Kind;
use crate::report::Subject;
use crate::room::Room;

/// The newest producers of so many transactional ids are known. Some frameworks have an id for each
/// transaction, and must not fill the report.
const MOST_IDS: usize = 5_000;

#[derive(Default)]
pub(crate) struct Transactions {
    /// The transactions that nobody has tried to end, by transactional id.
    open: BTreeMap<String, OpenTransaction>,
    /// Those of them that a coordinator has aborted, by client id.
    aborted: BTreeMap<String, Tally>,
    /// The newest producer of each transactional id. It is taken out when an older one uses the id
    /// again, so that each fencing counts once.
    newest_producers: BTreeMap<String, Option<Producer>>,
    /// The numbers of producers that were alive when they were fenced.
    fenced: BTreeMap<IdOfClient, i64>,
}

#[derive(Default)]
struct OpenTransaction {
    client: String,
    producer_id: i64,
    /// Its first record, in words such as "orders/0 offset 7".
    first_record: String,
    /// The connection of its last batch, unless that node has had a fault since.
    connection: Option<Connection>,
    /// Whether the producer has closed that connection.
    has_producer_gone: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Connection {
    node: i32,
    number: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct IdOfClient {
    client: String,
    transactional_id: String,
}

impl OpenTransaction {
    fn evidence(&self, id: &str, fate: &str) -> Evidence {
        let text = format!("{id} from {}, {fate}", self.first_record);
        Evidence { subject: Subject::TransactionalId(id.to_owned()), text }
    }
}

impl Transactions {
    /// Notes a batch in the open transaction of a transactional id.
    pub(crate) fn written(
        &mut self,
        entry: &Entry,
        id: &str,
        offer: &Offer,
        base_offset: i64,
        room: &mut Room,
    ) {
        let is_first_batch = !self.open.contains_key(id);
        let Some(transaction) = room.entry(&mut self.open, id) else { return };
        if is_first_batch {
            transaction.client = entry.client.clone();
            transaction.first_record = format!("{} offset {base_offset}", offer.place);
        }
        transaction.producer_id = offer.producer;
        transaction.connection = Some(Connection { node: entry.node, number: entry.connection });
        transaction.has_producer_gone = false;
    }

    /// Notes that a new producer has taken a transactional id.
    pub(crate) fn initialized(&mut self, id: &str, producer: Producer, room: &mut Room) {
        if self.newest_producers.len() >= MOST_IDS && self.newest_producers.pop_first().is_some() {
            room.free(1);
        }
        if let Some(newest) = room.entry(&mut self.newest_producers, id) {
            *newest = Some(producer);
        }
    }

    /// Notes a request with a transactional id. If its producer is fenced, it was alive nevertheless.
    pub(crate) fn used(&mut self, client: &str, id: &str, producer: Producer, room: &mut Room) {
        let Some(newest) = self.newest_producers.get_mut(id) else { return };
        if !newest.is_some_and(|newest| newest.id == producer.id && newest.epoch > producer.epoch) {
            return;
        }
        *newest = None;
        let key = IdOfClient { client: client.to_owned(), transactional_id: id.to_owned() };
        if let Some(count) = room.entry(&mut self.fenced, &key) {
            *count += 1;
        }
    }

    /// Notes that a producer tries to commit or abort. Whether that succeeds is not its business.
    pub(crate) fn ending(&mut self, id: &str, room: &mut Room) {
        room.remove(&mut self.open, id);
    }

    /// Notes an abort marker. If the transaction is still open here, its producer has not asked for it.
    pub(crate) fn aborted(&mut self, producer_id: i64, room: &mut Room) {
        let found =
            self.open.iter().find(|(_, transaction)| transaction.producer_id == producer_id);
        let Some(id) = found.map(|(id, _)| id.clone()) else { return };
        if let Some(transaction) = room.remove(&mut self.open, &id)
            && let Some(tally) = room.entry(&mut self.aborted, &transaction.client)
        {
            tally.add_as_example(
                transaction.evidence(&id, "aborted by its timeout or by the next producer"),
            );
        }
    }

    pub(crate) fn closed(&mut self, entry: &Entry) {
        let closed = Connection { node: entry.node, number: entry.connection };
        for transaction in self.open.values_mut() {
            transaction.has_producer_gone |= transaction.connection == Some(closed);
        }
    }

    /// A fault may close the node's connections, which then says nothing about their producers.
    pub(crate) fn fault(&mut self, node: i32) {
        for transaction in self.open.values_mut() {
            transaction.connection.take_if(|connection| connection.node == node);
        }
    }

    pub(crate) fn all_clients_ended(&mut self) {
        for transaction in self.open.values_mut() {
            transaction.has_producer_gone = true;
        }
    }

    pub(crate) fn judge(&self, findings: &mut Findings) {
        for (IdOfClient { client, transactional_id: id }, count) in &self.fenced {
            let text = format!("transactional.id {id}");
            let evidence = Evidence { subject: Subject::TransactionalId(id.clone()), text };
            findings.add(Kind::SharedTransactionalId, Culprit::client(client), *count, evidence);
        }
        for (client, tally) in &self.aborted {
            findings.add_tally(Kind::OpenTransaction, Culprit::client(client), tally);
        }
        for (id, transaction) in &self.open {
            if transaction.has_producer_gone {
                let evidence = transaction.evidence(id, "whose producer has gone");
                findings.add(
                    Kind::OpenTransaction,
                    Culprit::client(&transaction.client),
                    1,
                    evidence,
                );
            }
        }
    }
}
