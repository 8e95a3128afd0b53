//! Ordered faults at the schema registry.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::task::Poll;

use kraft_model::ErrorCode;

use super::{Faults, FaultyApi, Orders};

impl Faults {
    /// The error for a request about these subjects or ids, before or after its execution.
    pub fn registry_error(
        &self,
        api: FaultyApi,
        names: &[&str],
        is_executed: bool,
    ) -> Option<ErrorCode> {
        self.take(api, is_executed, |answer| answer.name == "*" || names.contains(&&*answer.name))
    }

    /// Waits until this node is cut off from its clients or from all other nodes, or until it is not.
    pub async fn until_isolated(&self, is_isolated: bool) {
        poll_fn(|cx| {
            let Some(shared) = &self.shared else {
                return if is_isolated { Poll::Pending } else { Poll::Ready(()) };
            };
            let mut state = shared.state();
            if isolates(&state.orders, shared.me) == is_isolated {
                return Poll::Ready(());
            }
            state.wake_at_change(cx.waker());
            Poll::Pending
        })
        .await;
    }
}

/// A cut between two nodes isolates neither, and cuts between all leave no better broker.
fn isolates(orders: &Orders, me: i32) -> bool {
    let mut cuts = BTreeMap::<i32, usize>::new();
    orders.cuts.iter().flat_map(|it| [it.0, it.1]).for_each(|it| *cuts.entry(it).or_default() += 1);
    let is_alone = |count: &usize| count + 1 == cuts.len();
    orders.unreachable.contains(&me)
        || cuts.get(&me).is_some_and(is_alone) && !cuts.values().all(is_alone)
}
