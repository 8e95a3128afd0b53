//! The effects of an action on the producers, the partitions and the coordinator.

use crate::shared::Shared;
use kraft_model::collect::CollectByInsert;
use kraft_model::replica::small_log::{SmallKind, SmallRecord};
use kraft_model::replica::{Origin, ProducerStanding};
use kraft_model::transaction::{
    Add, End, Event, Init, Notice, Outcome, Request, Response, TransactionVersion, hanging,
};
use kraft_model::{Epoch, LeaderEpoch, Offset};

use super::actions::{Action, Asked, has};
use super::answer::Answer;
use super::bounds::{ID, PARTITIONS, PRODUCER, name, producer};
use super::config::TransactionModel;
use super::offsets::Offsets;
use super::partition::{Ask, Leader, Partition, ROOM};
use super::records::Records;
use super::state::{Broken, Phase, State, Transaction};
use super::turn::{Turn, Waiting};

/// The request id of a record is the number of its transaction. Those of markers begin here, and contain the
/// epoch of the coordinator.
const MARKERS: u64 = 8;

/// The timeout of each transaction, in milliseconds. They all begin at 0.
const TIMEOUT: i32 = 1;

impl TransactionModel {
    /// The first producer has its first epoch.
    pub(super) fn initial(&self) -> State {
        let state = State {
            machine: Shared::new(self.coordinator()),
            tail: Shared::new(Vec::new()),
            partitions: [false, self.has_offsets].map(|has| self.partition(has)),
            clients: Default::default(),
            transactions: Default::default(),
            markers: Shared::new(Vec::new()),
            by_hand: None,
            knows_all: !self.is_new,
            open: 0,
            deposed: None,
            sure: None,
            owner: 0,
            begun: 0,
            left: self.left,
            broken: None,
        };
        let mut turn = Turn { model: self, state, asked: Asked::Active };
        turn.run(Event::Lead { epoch: Epoch(0), next: Offset::ZERO });
        turn.start(0);
        turn.commit(turn.state.tail.len());
        turn.state
    }

    /// `None` if the action changes nothing or leads beyond the bounds.
    fn partition(&self, has_offsets: bool) -> Partition {
        Partition::new(match has_offsets {
            false => Leader::Records(Records::new(self.rules, self.replicas)),
            true => Leader::Offsets(Offsets::new(self.rules, self.replicas > 1)),
        })
    }

    pub(super) fn act(&self, before: &State, action: Action) -> Option<State> {
        let mut turn = Turn { model: self, state: before.clone(), asked: action.asked() };
        turn.enact(action)?;
        while turn.state.tail.len() > self.lag {
            turn.commit(1);
        }
        let after = turn.state;
        (after != *before).then_some(after)
    }
}

impl Turn<'_> {
    fn enact(&mut self, action: Action) -> Option<()> {
        match action {
            Action::Start { client } => return self.start(client),
            Action::Recover { client } => {
                self.state.left.recoveries -= 1;
                let client = &mut self.state.clients[usize::from(client)];
                (client.phase, client.expects) = (Phase::New, Some(client.epoch));
            }
            Action::StartAgain { client } => return self.send_init(client),
            Action::Begin { client } => self.begin(client),
            Action::Add { client, .. } => return self.add(client),
            Action::Write { transaction, partition, .. } => {
                return self.write(transaction, partition);
            }
            Action::GiveUp { partition } => {
                self.state.left.hurries -= 1;
                self.state.partitions[usize::from(partition)].asks = None;
            }
            Action::Append { partition } => {
                return self.append_asked(partition);
            }
            Action::End { client, outcome, .. } => {
                let client = &mut self.state.clients[usize::from(client)];
                let Phase::Writes(transaction) = client.phase else { return None };
                client.phase = Phase::Ends(transaction);
                let ended = &mut self.state.transactions[usize::from(transaction)];
                ended.asked = Some(outcome);
                ended.is_dropped = self.model.reuses_sequences && !ended.is_written();
                return self.end(transaction);
            }
            Action::Repeat { transaction } => return self.end(transaction),
            Action::Mark { marker, partition, stays } => {
                return self.mark(marker, partition, stays);
            }
            Action::AskByHand { .. } => return self.ask_by_hand(),
            Action::MarkByHand => return self.mark_by_hand(),
            Action::Replicate { partition } => {
                let leader = &mut self.state.partitions[usize::from(partition)].leader;
                let effects = leader.change(|leader| leader.replicate());
                self.receive_from(partition, effects);
            }
            Action::Elect { partition, kept } => {
                self.state.left.elections -= 1;
                let (rules, place) =
                    (self.model.rules, &mut self.state.partitions[usize::from(partition)]);
                let effects = place.leader.change(|leader| leader.fail_over(rules, kept));
                self.receive_from(partition, effects);
            }
            Action::Learn => self.state.knows_all = true,
            Action::TimeOut => {
                self.state.left.timeouts -= 1;
                self.run(Event::Notice(Notice::Clock(TIMEOUT.into())));
                self.run(Event::Notice(Notice::Clock(0)));
            }
            Action::Committed if self.state.sure.take().is_some() => {}
            Action::Committed => self.commit(1),
            Action::Failover { kept } => {
                self.state.left.failovers -= 1;
                self.fail_over(usize::from(kept));
            }
        }
        Some(())
    }

    fn begin(&mut self, client: u8) {
        let (number, version) = (self.state.begun, self.model.version);
        let client = &mut self.state.clients[usize::from(client)];
        client.phase = match version {
            TransactionVersion::One => Phase::Adds(number),
            TransactionVersion::Two => Phase::Writes(number),
        };
        let earlier = &self.state.transactions[..usize::from(number)];
        let counted = earlier.iter().filter(|it| it.epoch == client.epoch && !it.is_dropped);
        self.state.transactions[usize::from(number)] = Transaction {
            epoch: client.epoch,
            sequence: counted.count() as u8,
            is_sent: version == TransactionVersion::Two,
            ..Transaction::default()
        };
        self.state.begun += 1;
    }

    fn add(&mut self, client: u8) -> Option<()> {
        let client = &self.state.clients[usize::from(client)];
        let Phase::Adds(transaction) = client.phase else { return None };
        let partitions = (0..PARTITIONS).map(name).collect_by_insert();
        let add = Add { id: ID.to_owned(), producer: producer(client.epoch), partitions };
        self.ask(Waiting::Join { transaction: transaction.into() }, Request::Add(add))
    }

    fn start(&mut self, client: u8) -> Option<()> {
        self.state.clients[usize::from(client)].phase = Phase::Starts;
        self.send_init(client)
    }

    fn send_init(&mut self, client: u8) -> Option<()> {
        let client = usize::from(client);
        let expected = self.state.clients[client].expects.map(producer);
        let (id, fresh) = (ID.to_owned(), Some(producer(0).id));
        let before = self.state.machine.latest().get(ID).cloned();
        let init = Init { id, timeout_ms: TIMEOUT, expected, fresh };
        self.ask(Waiting::Init { client }, Request::Init(init))?;
        let is_replaced =
            before.as_ref().is_some_and(|it| expected.is_some_and(|e| e != it.current()));
        if is_replaced && self.state.machine.latest().get(ID) != before.as_ref() {
            self.state.broken = Some(Broken::Meddled);
        }
        Some(())
    }

    fn end(&mut self, number: u8) -> Option<()> {
        let transaction = self.state.transactions[usize::from(number)];
        let end = End {
            id: ID.to_owned(),
            producer: producer(transaction.epoch),
            outcome: transaction.asked?,
            version: self.model.version,
            fresh: None,
        };
        self.ask(Waiting::End { transaction: number.into() }, Request::End(end))
    }

    fn write(&mut self, number: u8, partition: u8) -> Option<()> {
        let written = &self.state.transactions[usize::from(number)];
        if has(written.acknowledged, partition) {
            self.state.left.repeats -= 1;
        }
        let place = &mut self.state.partitions[usize::from(partition)];
        if has(place.waits, number) {
            return None;
        }
        match place.leader.standing(written.epoch) {
            Some(standing) => self.join(number, partition, standing),
            None => self.append(number, partition, Origin::Client),
        }
    }

    /// The coordinator is asked first, unless the record continues a transaction.
    fn join(&mut self, number: u8, partition: u8, standing: ProducerStanding) -> Option<()> {
        let (transaction, at) = (usize::from(number), usize::from(partition));
        let epoch = self.state.transactions[transaction].epoch;
        let joining = self.model.joining(epoch, at, standing);
        let coordinator = match self.asked {
            Asked::Active => self.epoch(),
            Asked::Deposed => self.epoch() - 1,
        };
        joining.check_coordinator(self.model.rules, LeaderEpoch(coordinator)).ok()?;
        let place = &mut self.state.partitions[at];
        match joining.request(ID) {
            None => self.append(number, partition, Origin::Client),
            Some(_) if place.asks.is_some() => None,
            Some(request) => {
                place.asks = Some(Ask { transaction: number, standing, origin: None });
                self.ask(Waiting::Add { transaction, partition: at }, request)
            }
        }
    }

    /// The coordinator has answered.
    pub(super) fn append_asked(&mut self, partition: u8) -> Option<()> {
        let asked = self.state.partitions[usize::from(partition)].asks.take()?;
        self.append(asked.transaction, partition, asked.origin?)
    }

    fn append(&mut self, number: u8, partition: u8, origin: Origin) -> Option<()> {
        let transaction = &self.state.transactions[usize::from(number)];
        let record = SmallRecord {
            value: number,
            produced: Some((PRODUCER.0 as u8, transaction.sequence)),
            producer_epoch: transaction.epoch,
            kind: SmallKind::Transactional,
            ..SmallRecord::default()
        };
        let is_joined = has(transaction.joined, partition);
        let place = &mut self.state.partitions[usize::from(partition)];
        place.waits |= 1 << number;
        let before = place.leader.end();
        self.send(partition, record, number.into(), origin)?;
        let after = self.state.partitions[usize::from(partition)].leader.end();
        if after != before && !is_joined {
            self.state.broken = Some(Broken::NotJoined);
        }
        Some(())
    }

    fn mark(&mut self, marker: u8, partition: u8, stays: bool) -> Option<()> {
        let sent = self.state.markers[usize::from(marker)];
        match stays {
            true => self.state.left.repeats -= 1,
            false => self.state.markers.change(|all| {
                all[usize::from(marker)].partitions &= !(1 << partition);
                all.retain(|sent| sent.partitions != 0);
            }),
        }
        let record = SmallRecord {
            value: sent.coordinator,
            produced: Some((PRODUCER.0 as u8, 0)),
            producer_epoch: sent.epoch,
            kind: match sent.outcome {
                Outcome::Commit => SmallKind::Commit,
                Outcome::Abort => SmallKind::Abort,
            },
            ..SmallRecord::default()
        };
        let request = MARKERS * (1 + sent.log_end.0 as u64) + u64::from(sent.coordinator);
        self.send(partition, record, request, Origin::Marker(sent.version))
    }

    fn ask_by_hand(&mut self) -> Option<()> {
        hanging::check_coordinators(self.model.rules, self.asked == Asked::Active).ok()?;
        let known = match self.asked {
            Asked::Active => self.state.machine.committed(),
            Asked::Deposed => self.state.deposed.as_ref()?.committed(),
        };
        let will_end = hanging::will_end(self.model.rules, known, PRODUCER, &name(0));
        hanging::check_abandoned([Some(Response::WillEnd(will_end))]).ok()?;
        let epoch = self.state.clients[0].epoch;
        self.state.left.by_hand -= 1;
        self.state.by_hand = Some((epoch, self.state.partitions[0].leader.standing(epoch)?.end));
        Some(())
    }

    fn mark_by_hand(&mut self) -> Option<()> {
        let (producer_epoch, since) = self.state.by_hand.take()?;
        let (produced, kind) = (Some((PRODUCER.0 as u8, 0)), SmallKind::Abort);
        let record = SmallRecord { produced, producer_epoch, kind, ..SmallRecord::default() };
        // No coordinator waits for a marker with this request id.
        self.send(0, record, MARKERS, Origin::Repair { since })
    }

    fn send(
        &mut self,
        partition: u8,
        record: SmallRecord,
        request: u64,
        origin: Origin,
    ) -> Option<()> {
        let leader = &mut self.state.partitions[usize::from(partition)].leader;
        if leader.end().0 as usize == ROOM {
            return None;
        }
        let answers = leader.change(|leader| leader.append(request, record, origin));
        self.receive_from(partition, answers);
        Some(())
    }

    /// A partition has responded to producers and to the coordinator.
    fn receive_from(&mut self, partition: u8, answers: Vec<Answer>) {
        for answer in answers {
            match answer {
                Answer::Response(request, result) if request < MARKERS => {
                    self.state.partitions[usize::from(partition)].waits &= !(1 << request);
                    if result.is_ok() {
                        let written = &mut self.state.transactions[request as usize];
                        written.acknowledged |= 1 << partition;
                    }
                }
                Answer::Response(request, result) => {
                    self.run(Event::Notice(Notice::Marked {
                        id: ID.to_owned(),
                        log_end: Offset((request / MARKERS - 1) as i64),
                        coordinator: Epoch((request % MARKERS) as i32),
                        partition: name(partition.into()),
                        result,
                    }));
                }
                Answer::Join(number, standing) => {
                    self.state.partitions[usize::from(partition)].waits &= !(1 << number);
                    // The client repeats the request if the partition asks for another one now.
                    let _ = self.join(number, partition, standing);
                }
                Answer::Violation => self.state.broken = Some(Broken::Replica),
            }
        }
    }
}
