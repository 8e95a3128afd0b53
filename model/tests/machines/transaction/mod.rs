//! Scenarios of transactions from the clients' point of view.

mod bounds;
mod epochs;
mod failover;
mod hanging;
mod joining;
mod life;
mod owners;
mod replay;
mod time;

use std::collections::BTreeMap;

use kraft_model::coordinator::{Fold, RequestId};
use kraft_model::transaction::{
    Action, Add, Effect, End, Event, Init, Marker, Notice, Outcome, Partitions, Phase, Producer,
    Record, Request, Response, Timer, Transaction, TransactionConfig, TransactionCoordinator,
    TransactionVersion,
};
use kraft_model::{Epoch, ErrorCode, Offset, ProducerEpoch, ProducerId, Shipped};

/// The transactional id of all tests that need only one.
const ID: &str = "payments";

/// The time at the beginning of each test, in milliseconds since 1970.
const BEGINNING: i64 = 1_800_000_000_000;

/// The timeout of all transactions.
const TIMEOUT: i32 = 60_000;

/// A coordinator and its log. Records are committed at once unless the log `is_stuck`.
struct Broker {
    coordinator: TransactionCoordinator<Shipped>,
    log: Vec<Record>,
    is_stuck: bool,
    epoch: i32,
    timers: BTreeMap<String, u32>,
    responses: BTreeMap<RequestId, Response>,
    requests: RequestId,
    /// The producer ids that the controller has given out.
    fresh: i64,
    /// Markers without an answer.
    markers: Vec<(Marker, Partitions)>,
    refused: usize,
}

impl Broker {
    fn new() -> Broker {
        let mut broker = Broker {
            coordinator: TransactionCoordinator::new(TransactionConfig::default(), BEGINNING),
            log: Vec::new(),
            is_stuck: false,
            epoch: 1,
            timers: BTreeMap::new(),
            responses: BTreeMap::new(),
            requests: 0,
            fresh: 1_000,
            markers: Vec::new(),
            refused: 0,
        };
        broker.step(Event::Lead { epoch: Epoch(1), next: Offset::ZERO });
        broker
    }

    fn step(&mut self, event: Event) {
        let mut fx = Vec::new();
        self.coordinator.step(event, &mut fx);
        for effect in fx {
            match effect {
                Effect::Append { base, records } => {
                    assert_eq!(base, Offset(self.log.len() as i64));
                    self.log.extend(records);
                }
                Effect::Reply { id, response } => {
                    let earlier = self.responses.insert(id, response);
                    assert_eq!(earlier, None, "request {id} is answered twice");
                }
                Effect::SetTimer(timer) => drop(self.timers.insert(timer.id, timer.after)),
                Effect::CancelTimer(timer) => drop(self.timers.remove(&timer.id)),
                Effect::Service(Action::WriteMarkers { marker, partitions }) => {
                    self.markers.push((marker, partitions));
                }
                Effect::Service(Action::MarkerRefused { .. }) => self.refused += 1,
                Effect::Violation(promise) => panic!("{promise}"),
            }
        }
        if !self.is_stuck {
            self.commit();
        }
    }

    /// The high watermark reaches the end of the log.
    fn commit(&mut self) {
        let (base, end) = (self.coordinator.committed().end(), Offset(self.log.len() as i64));
        if base < end {
            let records = self.log[base.0 as usize..].to_vec();
            self.step(Event::Committed { base, records, end });
        }
    }

    /// Another broker takes over with the committed records.
    fn fail_over(&mut self) {
        self.step(Event::LostLeadership);
        assert!(self.timers.is_empty(), "{:?} run on", self.timers);
        self.log.truncate(self.coordinator.committed().end().0 as usize);
        self.is_stuck = false;
        self.markers.clear();
        self.coordinator = TransactionCoordinator::new(TransactionConfig::default(), BEGINNING);
        self.commit();
        self.epoch += 1;
        let next = Offset(self.log.len() as i64);
        self.step(Event::Lead { epoch: Epoch(self.epoch), next });
    }

    fn send(&mut self, request: Request) -> RequestId {
        self.requests += 1;
        let (id, entropy) = (self.requests, 0);
        self.step(Event::Request { id, request, entropy });
        id
    }

    /// The response, if there is one.
    fn response(&mut self, id: RequestId) -> Option<Response> {
        self.responses.remove(&id)
    }

    /// The response to a request that waits for nothing.
    fn ask(&mut self, request: Request) -> Response {
        let id = self.send(request);
        self.response(id).expect("a response at once")
    }

    /// InitProducerId. The shell repeats the request if it needs a new producer id.
    fn init(&mut self, expected: Option<Producer>) -> Result<Producer, ErrorCode> {
        let response = self.ask(init(expected, None));
        let response = match response {
            Response::NeedsProducerId => {
                self.fresh += 1;
                self.ask(init(expected, Some(ProducerId(self.fresh))))
            }
            response => response,
        };
        match response {
            Response::Init(result) => result,
            other => panic!("{other:?}"),
        }
    }

    fn add(&mut self, producer: Producer, partition: i32) -> Result<(), ErrorCode> {
        match self.ask(add(producer, partition)) {
            Response::Add(result) => result,
            other => panic!("{other:?}"),
        }
    }

    fn end(&mut self, producer: Producer, outcome: Outcome) -> Result<Producer, ErrorCode> {
        match self.ask(end(producer, outcome)) {
            Response::End(result) => result,
            other => panic!("{other:?}"),
        }
    }

    /// A partition answers its first marker.
    fn answer(&mut self, partition: i32, result: Result<(), ErrorCode>) {
        let partition = ("orders".to_owned(), partition);
        let at = self.markers.iter().position(|(_, left)| left.contains(&partition));
        let (marker, left) = &mut self.markers[at.expect("a marker for the partition")];
        left.remove(&partition);
        let Marker { id, log_end, coordinator, .. } = marker.clone();
        self.markers.retain(|(_, left)| !left.is_empty());
        self.step(Event::Notice(Notice::Marked { id, log_end, coordinator, partition, result }));
    }

    /// All partitions write their markers.
    fn write_markers(&mut self) {
        while let Some((_, left)) = self.markers.first() {
            let partition = left.first().expect("a partition").1;
            self.answer(partition, Ok(()));
        }
    }

    /// The producer has written to partition 0, and its transaction ends completely.
    fn transact(&mut self, producer: Producer, outcome: Outcome) -> Producer {
        self.add(producer, 0).expect("a partition joins");
        let next = self.end(producer, outcome).expect("an outcome");
        self.write_markers();
        next
    }

    fn state(&self) -> &Transaction {
        self.coordinator.latest().get(ID).expect("a transactional id")
    }

    fn set_clock(&mut self, after: i64) {
        self.step(Event::Notice(Notice::Clock(BEGINNING + after)));
    }
}

fn init(expected: Option<Producer>, fresh: Option<ProducerId>) -> Request {
    Request::Init(Init { id: ID.to_owned(), timeout_ms: TIMEOUT, expected, fresh })
}

fn partitions(numbers: &[i32]) -> Partitions {
    numbers.iter().map(|&number| ("orders".to_owned(), number)).collect()
}

fn add(producer: Producer, partition: i32) -> Request {
    Request::Add(Add { id: ID.to_owned(), producer, partitions: partitions(&[partition]) })
}

fn end(producer: Producer, outcome: Outcome) -> Request {
    let version = TransactionVersion::Two;
    Request::End(End { id: ID.to_owned(), producer, outcome, version, fresh: None })
}

fn producer(id: i64, epoch: i16) -> Producer {
    Producer { id: ProducerId(id), epoch: ProducerEpoch(epoch) }
}
