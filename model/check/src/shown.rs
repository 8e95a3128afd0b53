//! A model with its steps in words and pictures, for stateright's Explorer and for replays.

use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use stateright::{Expectation, Model, Path, Property};

use super::Checked;
use super::about::about;
use super::any_model::{AnyAction, AnyModel, AnyState, erase};
use super::refinement::with_step_check;
use super::scene::{Frame, Node};

/// Draws a first state and the steps after it as SVG.
pub type Draw = fn(&[Frame]) -> String;

/// A model with its steps in words. The Explorer shows the name of this type.
pub(super) struct KraftModel {
    pub inner: Arc<dyn AnyModel>,
    pub draw: Option<Draw>,
}

impl KraftModel {
    #[inline(never)]
    pub(crate) fn of<M: Checked>(model: &M) -> KraftModel {
        KraftModel { inner: with_step_check(erase(model), model.step_check()), draw: None }
    }

    /// For a search that must go on to the consequence of a wrong step.
    #[inline(never)]
    pub(crate) fn without_step_check<M: Checked>(model: &M) -> KraftModel {
        KraftModel { inner: erase(model), draw: None }
    }

    #[inline(never)]
    pub(super) fn into_name(self) -> &'static str {
        self.inner.name()
    }

    #[inline(never)]
    pub(super) fn into_bounds(self) -> String {
        self.inner.bounds()
    }

    pub(super) fn invariants(&self) -> Vec<&'static str> {
        let all = self.properties().into_iter();
        all.filter(|one| one.expectation == Expectation::Always).map(|one| one.name).collect()
    }

    /// A search for a bug can add given steps to a model, so the sentence for the model's name may be wrong then.
    fn first_state(&self) -> &'static str {
        match self.inner.given_steps().is_empty() {
            true => about(self.inner.name()).unwrap_or_default().first_state,
            false => "The given steps have happened.",
        }
    }

    /// The frames of a picture: `start`, and the state after each action.
    pub(super) fn frames(&self, start: &ShownState, actions: &[ShownAction]) -> Vec<Frame> {
        let mut frames = vec![Frame {
            text: self.first_state().to_owned(),
            scene: self.inner.scene(&start.state),
        }];
        let mut state = start.state.clone();
        for ShownAction { action, .. } in actions {
            let Some(after) = self.inner.next_state(&state, action) else { break };
            let (mut text, scene) =
                (self.inner.describe_step(&state, action, &after), self.inner.scene(&after));
            // The lines about the nodes say what their cards show.
            let is_drawn = |line: &str| {
                let begins = |node: &Node| {
                    line.strip_prefix(&node.name)
                        .is_some_and(|rest| rest.starts_with(':') || rest.starts_with(" ("))
                };
                scene.nodes.iter().any(|node| begins(node) || line.starts_with("  ->"))
            };
            text = Vec::from_iter(text.lines().filter(|line| !is_drawn(line))).join("\n");
            frames.push(Frame { text, scene });
            state = after;
        }
        frames
    }
}

/// A state for the Explorer, which shows an initial one as its caption.
#[derive(Clone)]
pub(super) struct ShownState {
    pub state: AnyState,
    caption: Option<Arc<str>>,
}

/// An action with the state before it. The Explorer passes nothing else when it asks for the action in words.
#[derive(Clone)]
pub(super) struct ShownAction {
    pub action: AnyAction,
    before: AnyState,
}

impl PartialEq for ShownState {
    fn eq(&self, other: &ShownState) -> bool {
        self.state == other.state
    }
}

impl PartialEq for ShownAction {
    fn eq(&self, other: &ShownAction) -> bool {
        self.action == other.action
    }
}

impl Hash for ShownState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.state.hash(hasher);
    }
}

impl Debug for ShownState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.caption {
            Some(text) => f.write_str(text),
            None => self.state.fmt(f),
        }
    }
}

impl Debug for ShownAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.action.fmt(f)
    }
}

impl KraftModel {
    fn step_in_words(&self, before: &AnyState, action: &AnyAction) -> Option<String> {
        let after = self.inner.next_state(before, action)?;
        let mut lines = vec![self.inner.describe_step(before, action, &after)];
        if let Some(property) = self.inner.violated(&after) {
            lines.push(format!("\nviolated: {property}"));
            lines.extend(self.inner.evidence(&after));
        }
        Some(lines.join("\n"))
    }
}

impl Model for KraftModel {
    type State = ShownState;
    type Action = ShownAction;

    fn init_states(&self) -> Vec<ShownState> {
        let name = self.inner.name();
        let known = about(name).unwrap_or_default();
        let text = format!("{name}: {}\n\nAt first: {}", known.subject, self.first_state());
        let captioned = |state| ShownState { state, caption: Some(text.as_str().into()) };
        self.inner.init_states().into_iter().map(captioned).collect()
    }

    fn actions(&self, before: &ShownState, actions: &mut Vec<ShownAction>) {
        let shown = |action| ShownAction { action, before: before.state.clone() };
        actions.extend(self.inner.actions(&before.state).into_iter().map(shown));
    }

    fn next_state(&self, before: &ShownState, shown: ShownAction) -> Option<ShownState> {
        let state = self.inner.next_state(&before.state, &shown.action)?;
        Some(ShownState { state, caption: None })
    }

    fn within_boundary(&self, shown: &ShownState) -> bool {
        self.inner.within_boundary(&shown.state)
    }

    fn format_action(&self, shown: &ShownAction) -> String {
        let step = self.step_in_words(&shown.before, &shown.action);
        let sentence = step.as_deref().and_then(|step| step.lines().next());
        sentence.map_or_else(|| format!("{shown:?}"), str::to_owned)
    }

    fn format_step(&self, before: &ShownState, shown: ShownAction) -> Option<String> {
        self.step_in_words(&before.state, &shown.action)
    }

    fn as_svg(&self, path: Path<ShownState, ShownAction>) -> Option<String> {
        let start = path.clone().into_states().into_iter().next()?;
        Some(self.draw?(&self.frames(&start, &path.into_actions())))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let names = self.inner.properties();
        assert!(names.len() <= CONDITIONS.len(), "CONDITIONS needs more numbers");
        let property = |((expectation, name), condition)| Property { expectation, name, condition };
        names.into_iter().zip(CONDITIONS.iter().copied()).map(property).collect()
    }
}

macro_rules! conditions {
    ($($index:literal)*) => { &[$(|model, shown| model.inner.meets($index, &shown.state)),*] };
}

/// Stateright takes a plain function for each property, which cannot carry a number. So here is one for each number.
const CONDITIONS: &[fn(&KraftModel, &ShownState) -> bool] = conditions!(
    0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31
    32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63
);
