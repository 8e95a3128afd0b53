//! R6: a broker that was cut off may lack acknowledged changes. So before it answers from its state, others must confirm
//! that this state was the latest when the request arrived.

use std::cell::Cell;
use std::pin::pin;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use kraft_base::registry::{RegistryAnswer, RegistryQuestion};
use kraft_model::metadata::confirmation::LeaderEpochs;
use kraft_model::schemas::Standing;
use kraft_model::{Shipped, TopicPartition};
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::broker::Broker;

/// If the witnesses take longer, one of them may hang, and the controller is asked too.
const WITNESS_TIME: Duration = Duration::from_millis(100);

/// Each question costs the controller a record. So one is on its way at a time, for all reads that have arrived before it.
#[derive(Default)]
pub(crate) struct Confirmations {
    /// The number of questions that have been sent to the controller.
    sent: Cell<u64>,
    last: Mutex<Option<Answered>>,
}

struct Answered {
    /// So many questions were sent before this one.
    earlier: u64,
    known: LeaderEpochs,
    is_confirmed: bool,
}

impl Confirmations {
    /// Whether the leader with this standing knows all changes that were acknowledged before this call.
    pub(crate) async fn is_current(
        &self,
        broker: &impl Broker,
        partition: TopicPartition,
        standing: &Standing,
    ) -> bool {
        if !standing.is_current(standing.witnesses.len(), Shipped) {
            return false;
        }
        let mut by_witnesses = pin!(ask_witnesses(broker, partition, standing));
        let by_controller = self.ask_controller(broker, [(partition, standing.epoch)].into());
        match timeout(WITNESS_TIME, &mut by_witnesses).await {
            Ok(true) => true,
            Ok(false) => by_controller.await,
            Err(_) => tokio::select! {
                biased;
                true = by_witnesses => true,
                true = by_controller => true,
                else => false,
            },
        }
    }

    /// K9: whether the active controller confirms these leader epochs.
    pub(crate) async fn ask_controller(&self, broker: &impl Broker, known: LeaderEpochs) -> bool {
        let sent_before_arrival = self.sent.get();
        let mut last = self.last.lock().await;
        if let Some(last) = &*last
            && last.earlier >= sent_before_arrival
            && last.known == known
        {
            return last.is_confirmed;
        }
        let earlier = self.sent.replace(self.sent.get() + 1);
        let is_confirmed = broker.confirm_leader_epochs(&known).await;
        *last = Some(Answered { earlier, known, is_confirmed });
        is_confirmed
    }
}

/// Whether all witnesses say that they know no later leader epoch.
async fn ask_witnesses(
    broker: &impl Broker,
    partition: TopicPartition,
    standing: &Standing,
) -> bool {
    let mut answers = FuturesUnordered::new();
    for witness in &standing.witnesses {
        answers.push(broker.ask(*witness, RegistryQuestion::LeaderEpoch(partition)));
    }
    let mut confirmations = 0;
    while !standing.is_current(confirmations, Shipped) {
        match answers.next().await.flatten() {
            Some(RegistryAnswer::LeaderEpoch(Ok(known))) if known <= standing.epoch => {
                confirmations += 1;
            }
            _ => return false,
        }
    }
    true
}
