//! The state of an active coordinator that is not in its log.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use crate::coordinator::{RequestId, Unfinished};
use crate::limits::{MAX_PARKED_REQUESTS, MAX_PARKED_REQUESTS_OF_ONE};
use crate::{Epoch, ErrorCode, Offset, Rules};

use super::event::Timer;
use super::record::Partitions;
use super::request::{Request, Response};
use super::service::Step;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Active {
    /// The epoch of this coordinator.
    pub epoch: Epoch,
    /// The transactions whose outcome is decided, by transactional id.
    pub ending: BTreeMap<String, Ending>,
    /// When transactions time out, and unused ids expire (T12, T13).
    pub deadlines: BTreeSet<(i64, String)>,
    /// The ids with open transactions. While the time is unconfirmed, each has the monotonic time since which this
    /// coordinator has seen it open (W1).
    pub open: BTreeMap<String, Option<i64>>,
    /// The requests that wait for the end of a transaction.
    pub parked: usize,
}

/// A transaction whose markers are not all written.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Ending {
    /// That of its markers.
    pub log_end: Offset,
    /// The partitions without a marker.
    pub left: Partitions,
    /// Those of them that have refused it, and get it again when the timer expires.
    pub refused: Partitions,
    /// Requests for the next transaction, in the order of their arrival.
    parked: Vec<Parked>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Parked {
    id: RequestId,
    request: Request,
    since: i64,
}

impl Active {
    pub fn new(epoch: Epoch) -> Active {
        let (ending, open) = (BTreeMap::new(), BTreeMap::new());
        Active { epoch, ending, deadlines: BTreeSet::new(), open, parked: 0 }
    }

    /// A transaction begins to end.
    pub fn end(&mut self, id: &str, partitions: &Partitions, log_end: Offset) {
        let (left, refused) = (partitions.clone(), Partitions::new());
        let ending = Ending { log_end, left, refused, parked: Vec::new() };
        self.ending.insert(id.to_owned(), ending);
    }

    /// The transaction has ended. Returns the requests that have waited for this.
    pub fn ended(&mut self, id: &str) -> Vec<(RequestId, Request)> {
        let parked = self.ending.remove(id).map(|ending| ending.parked).unwrap_or_default();
        self.parked -= parked.len();
        parked.into_iter().map(|parked| (parked.id, parked.request)).collect()
    }

    /// T2: the request is decided when the transaction of `name` has ended. In Kafka the client must
    /// repeat it.
    pub fn park<R: Rules>(
        &mut self,
        name: &str,
        now: i64,
        id: RequestId,
        request: Request,
        step: &mut Step<'_, R>,
    ) {
        match self.ending.get_mut(name) {
            Some(ending)
                if self.parked < MAX_PARKED_REQUESTS
                    && ending.parked.len() < MAX_PARKED_REQUESTS_OF_ONE =>
            {
                self.parked += 1;
                ending.parked.push(Parked { id, request, since: now });
            }
            _ => step.reply_at_once(id, too_early(&request)),
        }
    }

    /// T2: markers can take long, for instance if a partition has no leader. Then clients have to try
    /// again.
    pub(crate) fn expire_parked<R: Rules>(&mut self, before: i64, step: &mut Step<'_, R>) {
        if self.parked == 0 {
            return;
        }
        for ending in self.ending.values_mut() {
            let (old, new) = mem::take(&mut ending.parked)
                .into_iter()
                .partition(|it: &Parked| it.since < before);
            ending.parked = new;
            for Parked { id, request, .. } in old {
                self.parked -= 1;
                step.reply_at_once(id, too_early(&request));
            }
        }
    }

    pub fn into_unfinished(self) -> Unfinished<Timer> {
        let timers = self.ending.keys().map(|id| Timer { id: id.clone(), after: 0 }).collect();
        let parked = self.ending.into_values().flat_map(|ending| ending.parked);
        Unfinished { requests: parked.map(|it| it.id).collect(), timers }
    }
}

fn too_early(request: &Request) -> Response {
    let error = ErrorCode::ConcurrentTransactions;
    match request {
        Request::Init(_) => Response::Init(Err(error)),
        Request::End(_) => Response::End(Err(error)),
        _ => Response::Add(Err(error)),
    }
}
