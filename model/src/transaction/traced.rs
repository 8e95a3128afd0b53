//! How a trace records the coordinator of transactions.

use serde::{Deserialize, Serialize};

use crate::Rules;
use crate::traced::{ExtentLog, Replayable};

use super::config::TransactionConfig;
use super::service::{TransactionCoordinator, TransactionService};

/// The arguments with which the machine is created.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start {
    /// The partition of `__transaction_state`, for the machine's name.
    pub partition: i32,
    pub config: TransactionConfig,
    pub now: i64,
}

impl TransactionService {
    /// The arguments for creating a coordinator with this service.
    pub fn start(&self, partition: i32) -> Start {
        Start { partition, config: self.config.clone(), now: self.now }
    }
}

impl<R: Rules> Replayable<R> for TransactionCoordinator<R> {
    type Start = Start;

    fn name(start: &Start) -> String {
        format!("transactions {}", start.partition)
    }

    fn begin(rules: R, start: Start, _: &mut ExtentLog) -> TransactionCoordinator<R> {
        TransactionCoordinator::with_rules(start.config, start.now, rules)
    }
}
