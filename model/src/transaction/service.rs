//! The coordinator of transactions, and the state that it has also while it is not active.

use crate::coordinator::{self, Coordinator};
use crate::{Rules, Shipped};

use super::config::TransactionConfig;

/// A broker's coordinator for the transactional ids of one partition of
/// [`TRANSACTIONS_TOPIC`](super::TRANSACTIONS_TOPIC).
pub type TransactionCoordinator<R = Shipped> = Coordinator<TransactionService, R>;

/// One step of an active coordinator.
pub(super) type Step<'a, R> = coordinator::Step<'a, TransactionService, R>;

/// The decisions about transactions, and the state that a coordinator has also while it is not active.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct TransactionService {
    pub(super) config: TransactionConfig,
    /// The last known time, in milliseconds since 1970.
    pub(super) now: i64,
}

impl TransactionService {
    /// `now` is the time in milliseconds since 1970.
    pub fn new(config: TransactionConfig, now: i64) -> TransactionService {
        TransactionService { config, now }
    }
}

impl TransactionCoordinator<Shipped> {
    /// A coordinator that is not active, without committed records. `now` is the time in
    /// milliseconds since 1970.
    pub fn new(config: TransactionConfig, now: i64) -> Self {
        TransactionCoordinator::with_rules(config, now, Shipped)
    }
}

impl<R: Rules> TransactionCoordinator<R> {
    /// As [`TransactionCoordinator::new`], but with the rules of a checker, which can inject a bug.
    pub fn with_rules(config: TransactionConfig, now: i64, rules: R) -> Self {
        Coordinator::of(TransactionService::new(config, now), rules)
    }
}
