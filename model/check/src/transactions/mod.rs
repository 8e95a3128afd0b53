//! The `transactions` model: producers with one transactional id, its coordinator, and two partitions in
//! which each transaction writes a record.
//!
//! ```text
//!   producers ──▶ leaders of the partitions ──▶ TransactionCoordinator<Mutated> ──▶ its log
//!       │                    ▲                          ▲      │
//!       └────── EndTxn ──────┼──────────────────────────┘      │ markers
//!                            └─────────────────────────────────┘
//! ```
//!
//! Records, EndTxn requests and markers can arrive at any time after they were sent. The leaders run the
//! machine of replicas or, in one configuration, that of a group's coordinator, which stores offsets. Other
//! brokers can take over the coordinator and the partitions, with or without the last records. In two
//! configurations the replaced coordinator goes on answering clients and brokers that still take it for the present one.
//!
//! Some behaviour is left out, because it adds nothing:
//!
//! * *The other replicas*: they have a beginning of the leader's log. The `replica` model shows that nothing
//!   committed is lost.
//! * *Delayed responses*: a client that acts later does the same.
//! * *Lost requests*: a request that never arrives is one whose sender does nothing.
//!
//! The models in `mirror` copy another cluster's log with its transactions (M1 to M12).

mod actions;
mod answer;
mod apply;
mod bounds;
mod config;
mod describe;
mod image;
mod invariants;
mod mirror;
#[cfg(test)]
mod negative_controls;
mod offsets;
mod partition;
mod records;
#[cfg(test)]
mod settles;
mod state;
mod turn;

pub use actions::{Action, Asked};
pub use bounds::Budget;
pub use config::{TransactionModel, configurations, mutations};
pub use state::State;

use crate::frame::{model, properties};
use invariants::INVARIANTS;

model!(TransactionModel {
    initial: Self::initial,
    actions: Self::list_actions,
    next: Self::act,
    properties: |model| properties(
        INVARIANTS,
        model.reaches.iter().copied().map(invariants::witness)
    ),
});
