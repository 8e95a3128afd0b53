//! One step: events for the coordinator, and their effects.

use crate::Mutated;
use crate::shared::Shared;
use kraft_model::coordinator::Fold;
use kraft_model::replica::ProducerStanding;
use kraft_model::transaction::{
    self, Action, Effect, Event, Joining, Marker, Notice, Partitions, Producer, Request, Response,
    TransactionConfig, TransactionCoordinator, TransactionVersion, check_partitions, destination,
};
use kraft_model::{Bug, Epoch, ErrorCode, Rules};

use super::actions::Asked;
use super::bounds::{CLIENTS, ID, PARTITIONS, TRANSACTIONS, name, partitions, producer};
use super::config::TransactionModel;
use super::image::{BROKER, COORDINATOR, image};
use super::state::{Batch, Broken, Client, Phase, Sent, State};

/// The state during an action.
pub(super) struct Turn<'a> {
    pub model: &'a TransactionModel,
    pub state: State,
    /// The coordinator that gets the request of this action.
    pub asked: Asked,
}

/// A request that waits for its response. There is only one of each kind at a time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Waiting {
    Init { client: usize },
    End { transaction: usize },
    Add { transaction: usize, partition: usize },
    Join { transaction: usize },
}

impl Waiting {
    pub(super) fn id(self) -> u64 {
        let id = match self {
            Waiting::Init { client } => client,
            Waiting::End { transaction } => CLIENTS + transaction,
            Waiting::Add { transaction, partition } => {
                CLIENTS + TRANSACTIONS * (1 + partition) + transaction
            }
            Waiting::Join { transaction } => {
                CLIENTS + TRANSACTIONS * (1 + PARTITIONS) + transaction
            }
        };
        id as u64
    }

    fn of(id: u64) -> Waiting {
        let id = id as usize;
        match id.checked_sub(CLIENTS) {
            None => Waiting::Init { client: id },
            Some(rest) => {
                let transaction = rest % TRANSACTIONS;
                match rest / TRANSACTIONS {
                    0 => Waiting::End { transaction },
                    place if place > PARTITIONS => Waiting::Join { transaction },
                    place => Waiting::Add { transaction, partition: place - 1 },
                }
            }
        }
    }
}

impl<'a> Turn<'a> {
    /// A request arrives at the coordinator. `None` if the same one is already waiting there.
    pub(super) fn ask(&mut self, waiting: Waiting, request: Request) -> Option<()> {
        let id = waiting.id();
        if self.state.open >> id & 1 == 1 {
            return None;
        }
        let (rules, image) = (self.model.rules, image(self.state.knows_all));
        match check_partitions(rules, image, BROKER, COORDINATOR, &request) {
            Err(error) => self.receive(waiting, Err(error)),
            Ok(()) if self.asked == Asked::Deposed => self.ask_deposed(waiting, request)?,
            Ok(()) => {
                self.state.open |= 1 << id;
                self.run(Event::Request { id, request, entropy: 0 });
            }
        }
        Some(())
    }

    /// Only a response that waits for no commit arrives. Otherwise the sender gives up.
    fn ask_deposed(&mut self, waiting: Waiting, request: Request) -> Option<()> {
        let (mut deposed, mut effects) = ((**self.state.deposed.as_ref()?).clone(), Vec::new());
        deposed.step(Event::Request { id: waiting.id(), request, entropy: 0 }, &mut effects);
        let response = effects.into_iter().find_map(|effect| match effect {
            Effect::Reply { response, .. } => Some(response),
            _ => None,
        });
        self.receive(waiting, response.ok_or(ErrorCode::NotCoordinator));
        Some(())
    }

    /// That of the active coordinator.
    pub(super) fn epoch(&self) -> i32 {
        (self.model.left.failovers - self.state.left.failovers).into()
    }

    pub(super) fn run(&mut self, event: Event) {
        let (mut effects, mut timers) = (Vec::new(), Vec::new());
        self.state.machine.change(|machine| machine.step(event, &mut effects));
        for effect in effects {
            match effect {
                Effect::Append { base, records } => {
                    self.state.tail.change(|tail| tail.push(Batch { base, records }));
                }
                Effect::Reply { id, response } => {
                    self.state.open &= !(1 << id);
                    self.receive(Waiting::of(id), Ok(response));
                }
                Effect::Service(Action::WriteMarkers { marker, partitions }) => {
                    self.write_markers(&marker, partitions);
                }
                // Refused markers are sent again at once.
                Effect::SetTimer(timer) => timers.push(timer),
                Effect::Violation(_) => self.state.broken = Some(Broken::Own),
                Effect::CancelTimer(_) => {}
                Effect::Service(Action::MarkerRefused { .. }) => {}
            }
        }
        for timer in timers {
            self.run(Event::Timeout(timer));
        }
    }

    fn write_markers(&mut self, marker: &Marker, partitions: Partitions) {
        let image = image(self.state.knows_all);
        let (partitions, deleted): (Partitions, Partitions) =
            partitions.into_iter().partition(|name| destination(image, name).is_some());
        let sent = sent(marker, &partitions);
        self.state.markers.change(|markers| {
            let is_same =
                |it: &&mut Sent| Sent { partitions: 0, ..**it } == Sent { partitions: 0, ..sent };
            match markers.iter_mut().find(is_same) {
                Some(same) => same.partitions |= sent.partitions,
                None => markers.push(sent),
            }
        });
        for partition in deleted {
            let Marker { id, log_end, coordinator, .. } = marker.clone();
            let result = Ok(());
            self.run(Event::Notice(Notice::Marked { id, log_end, coordinator, partition, result }));
        }
    }

    pub(super) fn commit(&mut self, batches: usize) {
        let committed: Vec<Batch> = self.state.tail.change(|tail| tail.drain(..batches).collect());
        for Batch { base, records } in committed {
            for record in &records {
                let before = self.state.machine.committed().get(ID).cloned();
                if let (Some(before), Some(after)) = (before, &record.transaction)
                    && before != *after
                {
                    self.state.observe(&before, after);
                }
            }
            let end = base.plus(records.len() as i64);
            self.run(Event::Committed { base, records, end });
        }
    }

    /// Another broker becomes the coordinator. It only has the committed records.
    pub(super) fn fail_over(&mut self, kept: usize) {
        self.state.deposed = self.model.keeps_deposed.then(|| self.state.machine.clone());
        self.run(Event::LostLeadership);
        self.state.tail.change(|tail| tail.truncate(kept));
        let sure = self.state.machine.committed().clone();
        self.commit(kept);
        let mut state = self.state.machine.committed().clone();
        if kept > 0 && self.model.rules.injects(Bug::ActOnUncommitted) {
            self.state.sure = Some(Shared::new(sure));
        } else if let Some(sure) = self.state.sure.take() {
            state = (*sure).clone();
        }
        let next = state.end();
        self.state.machine = Shared::new(self.model.coordinator());
        self.run(Event::Loaded(Box::new(state)));
        self.run(Event::Lead { epoch: Epoch(self.epoch()), next });
    }
}

impl TransactionModel {
    /// A coordinator without any history.
    pub(super) fn coordinator(&self) -> TransactionCoordinator<Mutated> {
        TransactionCoordinator::with_rules(TransactionConfig::default(), 0, self.rules)
    }
}

impl Turn<'_> {
    /// A client or a partition receives the response to its request.
    fn receive(&mut self, waiting: Waiting, response: Result<Response, ErrorCode>) {
        match waiting {
            Waiting::Init { client } => {
                self.state.clients[client].started(response, &mut self.state.owner)
            }
            Waiting::Add { transaction, partition } => {
                let epoch = self.state.transactions[transaction].epoch;
                let asks = &mut self.state.partitions[partition].asks;
                let asked = asks.as_mut().filter(|own| usize::from(own.transaction) == transaction);
                if let Some(own) = asked {
                    let joining = self.model.joining(epoch, partition, own.standing);
                    own.origin = joining.origins(response).find_map(|(_, origin)| origin.ok());
                    asks.take_if(|own| own.origin.is_none());
                    if self.model.is_prompt {
                        // If the partition refuses the record, it may come again.
                        let _ = self.append_asked(partition as u8);
                    }
                }
            }
            Waiting::Join { transaction } => {
                let mut clients = self.state.clients.iter_mut();
                let client = clients.find(|it| it.phase == Phase::Adds(transaction as u8));
                let Some(client) = client else { return };
                match transaction::outside(response) {
                    Ok(_) => {
                        client.phase = Phase::Writes(transaction as u8);
                        self.state.transactions[transaction].is_sent = true;
                    }
                    Err(ErrorCode::ProducerFenced) => client.phase = Phase::Fenced,
                    // It sends the request again.
                    Err(_) => {}
                }
            }
            Waiting::End { transaction } => {
                if let Ok(Response::End(result)) = response {
                    self.ended(transaction, result);
                }
            }
        }
    }

    fn ended(&mut self, number: usize, result: Result<Producer, ErrorCode>) {
        let ended = &mut self.state.transactions[number];
        if result.is_ok() {
            ended.known = ended.asked;
        }
        let mut clients = self.state.clients.iter_mut();
        let Some(client) = clients.find(|it| it.phase == Phase::Ends(number as u8)) else { return };
        match result {
            Ok(producer) => client.own(producer),
            Err(_) => client.phase = Phase::Fenced,
        }
        // The records that may still arrive need another epoch than the next ones.
        let needs_epoch = !ended.is_written() && !ended.is_dropped;
        if self.model.version == TransactionVersion::One && result.is_ok() && needs_epoch {
            (client.phase, client.expects) = (Phase::New, Some(client.epoch));
        }
    }
}

impl TransactionModel {
    /// A partition's broker handles a batch of this epoch.
    pub(super) fn joining(
        &self,
        epoch: u8,
        partition: usize,
        standing: ProducerStanding,
    ) -> Joining {
        let mut joining = Joining::new(self.version);
        let added = joining.add(0, producer(epoch), Some(name(partition)), standing);
        assert!(added.is_ok(), "there is only one batch");
        joining
    }
}

impl State {
    /// A record is committed after another one.
    fn observe(&mut self, before: &transaction::Transaction, after: &transaction::Transaction) {
        let epoch = before.producer.epoch.0 as u8;
        let outcome = match (before.phase, after.phase) {
            (transaction::Phase::Prepare(_), _) => None,
            (_, transaction::Phase::Prepare(outcome) | transaction::Phase::Complete(outcome)) => {
                Some(outcome)
            }
            _ => None,
        };
        let own = self.transactions[..usize::from(self.begun)].iter_mut();
        for ended in own.filter(|it| it.epoch == epoch && it.decided.is_none()) {
            ended.joined |= partitions(&after.partitions);
            ended.decided = outcome;
            if outcome == Some(transaction::Outcome::Commit) && epoch < self.owner {
                self.broken = Some(Broken::NotFenced);
            }
        }
    }
}

impl Client {
    /// The response to InitProducerId has arrived.
    fn started(&mut self, response: Result<Response, ErrorCode>, owner: &mut u8) {
        if self.phase != Phase::Starts {
            return;
        }
        match response {
            Ok(Response::Init(Ok(producer))) => {
                self.own(producer);
                *owner = self.epoch;
            }
            Ok(Response::Init(Err(ErrorCode::ProducerFenced))) => self.phase = Phase::Fenced,
            // It sends the request again.
            _ => self.phase = Phase::New,
        }
    }

    pub(crate) fn own(&mut self, producer: Producer) {
        let epoch = producer.epoch.0 as u8;
        (self.phase, self.epoch) = (Phase::Ready, epoch);
        self.epochs |= 1 << epoch;
    }
}

fn sent(marker: &Marker, to: &Partitions) -> Sent {
    Sent {
        log_end: marker.log_end,
        epoch: marker.producer.epoch.0 as u8,
        coordinator: marker.coordinator.0 as u8,
        outcome: marker.outcome,
        version: marker.version,
        partitions: partitions(to),
    }
}
