//! The registry as a coordinator: it responds to a change when the change's records are committed (K1).

use super::change::{Change, Decision, Outcome, Refusal};
use super::registry::Registry;
use crate::coordinator::{self, Coordinator, RequestId, Service, Step, Unfinished};
use crate::{Epoch, Rules, Shipped};

pub type Registrar<R = Shipped> = Coordinator<RegistryService, R>;
pub type Event = coordinator::Event<RegistryService>;
pub type Effect = coordinator::Effect<RegistryService>;

/// It has no configuration, timers or notices.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RegistryService;

impl Service for RegistryService {
    type State = Registry;
    type Active = ();
    type Request = Change;
    type Response = Result<Outcome, Refusal>;
    type Timer = ();
    type Notice = ();
    type Effect = ();

    fn not_active() -> Self::Response {
        Err(Refusal::NotLeader)
    }

    fn lead<R: Rules>(&self, _: Epoch, _: &mut Step<'_, Self, R>) {}

    fn request<R: Rules>(
        &self,
        (): &mut (),
        id: RequestId,
        change: Change,
        _: u64,
        step: &mut Step<'_, Self, R>,
    ) {
        let decided = step.latest().decide(&change, step.rules());
        let response = decided.map(|Decision { records, outcome }| {
            step.append(records);
            outcome
        });
        step.reply(id, response);
    }

    fn timeout<R: Rules>(&self, (): &mut (), (): (), _: &mut Step<'_, Self, R>) {}

    fn note(&mut self, (): &()) {}

    fn notice<R: Rules>(&self, (): &mut (), (): (), _: &mut Step<'_, Self, R>) {}

    fn resign((): ()) -> Unfinished<()> {
        Unfinished { requests: Vec::new(), timers: Vec::new() }
    }
}
