//! The steps of the model, and when they are possible.

use kraft_model::group::Phase;

use super::state::{Speaks, State, Step};

/// One step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Action {
    Start(Speaks),
    /// The client sends its next request.
    Send(Speaks),
    Receive(Speaks),
    Leave(Speaks),
    SessionEnds(Speaks),
    /// No other member has joined the new classic group for a while.
    JoinEnds,
}

impl State {
    pub(crate) fn list_actions(&self, all: &mut Vec<Action>) {
        for speaks in [Speaks::Classic, Speaks::Consumer] {
            let (is_on, waits, has_response) = match speaks {
                Speaks::Classic => {
                    let it = &self.classic;
                    (it.step != Step::Off, it.waits, it.response.is_some())
                }
                Speaks::Consumer => {
                    let it = &self.consumer;
                    (it.is_on, it.waits, it.response.is_some())
                }
            };
            let is_member = self.is_member(speaks);
            if is_member && self.left.silences > 0 {
                all.push(Action::SessionEnds(speaks));
            }
            all.push(match (is_on, waits, has_response) {
                (false, ..) => Action::Start(speaks),
                (_, true, _) => continue,
                (.., true) => Action::Receive(speaks),
                _ => Action::Send(speaks),
            });
            if is_on && is_member && !has_response && self.left.leaves > 0 {
                all.push(Action::Leave(speaks));
            }
        }
        if self.live().is_some_and(|group| group.phase == (Phase::Preparing { is_first: true })) {
            all.push(Action::JoinEnds);
        }
    }
}
