//! The memory for a connection's requests and responses, and for a single request.

use std::sync::Arc;

use super::budget::{Budget, Taken};
use super::permits::Permits;
use crate::limits::{
    ANSWER_MEMORY, CLIENT_SHARE, CONNECTION_SHARE, CONTROLLER_REQUEST_MEMORY, LAST_REQUEST_MEMORY,
    REQUEST_ITEM_BYTES, REQUEST_ITEMS, REQUEST_MEMORY, WAITING_MEMORY,
};

/// The budgets and permits of a node, of a user or an address, or of a connection.
#[derive(Clone, Debug)]
pub struct Memory {
    pub requests: Arc<Budget>,
    pub answers: Arc<Budget>,
    /// For the parts of requests that wait for records or acknowledgements.
    pub waiting: Arc<Budget>,
    /// For requests that did not find enough memory. Each takes all that it still needs from here
    /// at once.
    last: Arc<Budget>,
    /// An additional budget for large requests to the controller.
    controller: Arc<Budget>,
    /// The concurrency limits of the user or the address.
    pub turns: Arc<Permits>,
}

impl Default for Memory {
    fn default() -> Memory {
        Memory::new(REQUEST_MEMORY, ANSWER_MEMORY)
    }
}

impl Memory {
    /// The budgets of a node.
    pub fn new(requests: usize, answers: usize) -> Memory {
        Memory {
            requests: Budget::new(requests),
            answers: Budget::new(answers),
            waiting: Budget::new(WAITING_MEMORY),
            last: Budget::for_large(LAST_REQUEST_MEMORY),
            controller: Budget::for_large(CONTROLLER_REQUEST_MEMORY),
            turns: Arc::default(),
        }
    }

    /// The part of a node's budgets for all connections of one user, or for those of one address without a login.
    pub fn share(&self) -> Memory {
        Memory { turns: Arc::default(), ..self.part(CLIENT_SHARE, true) }
    }

    /// The part of such a share for one connection.
    pub fn of_connection(&self) -> Memory {
        self.part(CONNECTION_SHARE / CLIENT_SHARE, false)
    }

    fn part(&self, share: usize, is_shared: bool) -> Memory {
        let part = |of: &Arc<Budget>| of.part(of.all() / share, is_shared);
        Memory {
            requests: part(&self.requests),
            answers: part(&self.answers),
            waiting: part(&self.waiting),
            last: Arc::clone(&self.last),
            controller: Arc::clone(&self.controller),
            turns: Arc::clone(&self.turns),
        }
    }

    /// Whether requests or responses of other connections recently lacked memory.
    pub fn is_short(&self) -> bool {
        let budgets = [&self.answers, &self.requests, &self.last, &self.waiting];
        budgets.into_iter().any(|budget| budget.is_short())
    }

    /// The bytes that are reserved now.
    pub fn taken(&self) -> usize {
        let budgets = [&self.requests, &self.answers, &self.waiting, &self.last, &self.controller];
        budgets.into_iter().map(|budget| budget.all() - budget.free()).sum()
    }

    /// For a request of which nothing has arrived yet.
    pub fn request(&self) -> RequestMemory {
        RequestMemory { own: self.requests.nothing(), last: None, controller: None }
    }

    /// Grows a request's memory to `bytes`. If they are not free, it takes everything that it will
    /// need from the reserve, because two requests that each hold some memory and wait for more
    /// could block each other.
    pub async fn pay(&self, request: &mut RequestMemory, bytes: usize, needed: usize) {
        let more = bytes.saturating_sub(request.own.bytes());
        if request.last.is_none() && !request.own.try_grow(more) {
            request.last = Some(self.last.take(needed.saturating_sub(request.own.bytes())).await);
        }
    }

    /// Reserves a part of the controller budget, for a request that is not small.
    pub async fn pay_for_controller(&self, request: &mut RequestMemory, needed: usize) {
        if request.controller.is_none() {
            request.controller = Some(self.controller.take(needed).await);
        }
    }
}

/// The memory of a request. Dropping this returns it.
#[derive(Debug)]
pub struct RequestMemory {
    own: Taken,
    last: Option<Taken>,
    controller: Option<Taken>,
}

impl RequestMemory {
    pub fn bytes(&self) -> usize {
        self.own.bytes() + self.last.as_ref().map_or(0, Taken::bytes)
    }

    /// Splits off `bytes`, or everything except what came from the reserve.
    pub fn split(&mut self, bytes: usize) -> RequestMemory {
        RequestMemory { own: self.own.split(bytes), last: None, controller: None }
    }

    /// Returns the controller budget after the controller's response, so that other large requests
    /// can use it.
    pub fn without_controller(self) -> RequestMemory {
        RequestMemory { controller: None, ..self }
    }

    /// Whether other requests lack memory.
    pub fn is_wanted(&self) -> bool {
        let kept = [&self.last, &self.controller];
        self.own.is_wanted() || kept.into_iter().flatten().any(Taken::is_wanted)
    }
}

/// The maximum memory for a frame of this length and the decoded request.
pub fn decoded_at_most(length: usize) -> usize {
    length + length.min(REQUEST_ITEMS) * REQUEST_ITEM_BYTES
}
