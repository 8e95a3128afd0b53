//! Replays a saved counterexample with the present machines.

use stateright::{Model, Path};

use super::scene::Frame;
use super::shown::{KraftModel, ShownAction, ShownState};
use super::{Checked, Step};

/// The result of a replay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Replayed {
    /// The steps that are possible in the model, in words.
    pub steps: Vec<Step>,
    pub end: End,
    /// The path of the last state in stateright's Explorer.
    pub page: String,
    /// The steps that have led to the model's first state.
    pub given: Vec<String>,
    /// The first state, and the state after each step.
    pub frames: Vec<Frame>,
    /// Who lacks what in the last state.
    pub evidence: Vec<String>,
}

/// How a replay ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// An invariant is violated in the last state. `rule` describes it.
    Violated { property: &'static str, rule: &'static str },
    /// All steps were possible, and every invariant holds.
    Holds,
    /// The next action is not possible in the model.
    Impossible,
}

/// Runs these actions, written as in [`Step::action`]. If the model has several initial states, it
/// begins in the one that allows the most actions.
pub fn replay<M: Checked>(model: &M, actions: &[String]) -> Replayed {
    replay_erased(KraftModel::of(model), actions)
}

pub(super) fn replay_erased(model: KraftModel, actions: &[String]) -> Replayed {
    let model = &model;
    let runs = model.init_states().into_iter().map(|start| possible(model, start, actions));
    // The first of equals: `max_by_key` would take the last.
    let longest = runs.reduce(|one, other| if other.1.len() > one.1.len() { other } else { one });
    let (start, taken) = longest.expect("a model has an initial state");
    let mut last = start.clone();
    let mut steps = Vec::with_capacity(taken.len());
    for action in &taken {
        let Some(after) = model.next_state(&last, action.clone()) else { break };
        let text = model.inner.describe_step(&last.state, &action.action, &after.state);
        steps.push(Step { action: format!("{action:?}"), text });
        last = after;
    }
    let end = match model.inner.violated(&last.state) {
        _ if taken.len() < actions.len() => End::Impossible,
        Some(property) => End::Violated { property, rule: model.inner.rule_of(property) },
        None => End::Holds,
    };
    let frames = model.frames(&start, &taken);
    let path = Path::from_actions(model, start, &taken).map(|path| path.encode(model));
    let page = format!("/#/steps/{}", path.unwrap_or_default());
    Replayed {
        steps,
        end,
        page,
        given: model.inner.given_steps(),
        frames,
        evidence: model.inner.evidence(&last.state),
    }
}

/// The actions that are possible from `start` on, up to the first that is not.
fn possible(
    model: &KraftModel,
    start: ShownState,
    wanted: &[String],
) -> (ShownState, Vec<ShownAction>) {
    let mut taken = Vec::new();
    let mut state = start.clone();
    for wanted in wanted {
        let mut actions = Vec::new();
        model.actions(&state, &mut actions);
        let found = actions.into_iter().find(|action| format!("{action:?}") == *wanted);
        let Some(action) = found else { break };
        let Some(after) = model.next_state(&state, action.clone()) else { break };
        taken.push(action);
        state = after;
    }
    (start, taken)
}
