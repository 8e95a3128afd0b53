//! Any model behind one type.
//!
//! Generic code is compiled once for each type of model, and stateright's Explorer is large. The
//! Explorer and replays take few steps, so they can afford an allocation for each state and action.
//! The searches use the models' own types.

use std::any::Any;
use std::fmt::{self, Debug};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use stateright::{Expectation, Model, Path, Property};

use super::Checked;
use super::about::about;
use super::counterexample::violated;
use super::scene::{Frame, Node, Scene};

/// Draws a first state and the steps after it as SVG.
pub type Draw = fn(&[Frame]) -> String;

/// A model with its steps in words. The Explorer shows the name of this type.
pub(super) struct KraftModel {
    pub inner: Box<dyn AnyModel>,
    pub draw: Option<Draw>,
}

impl KraftModel {
    pub(crate) fn of<M: Checked>(model: &M) -> KraftModel {
        KraftModel { inner: Box::new(model.clone()), draw: None }
    }

    pub(super) fn invariants(&self) -> Vec<&'static str> {
        let all = self.properties().into_iter();
        all.filter(|one| one.expectation == Expectation::Always).map(|one| one.name).collect()
    }

    /// A search for a bug can add given steps to a model, so the sentence for the model's name may be wrong then.
    fn first_state(&self) -> &'static str {
        match self.inner.given().is_empty() {
            true => about(self.inner.title()).unwrap_or_default().first_state,
            false => "The given steps have happened.",
        }
    }

    /// The frames of a picture: `start`, and the state after each action.
    pub(super) fn frames(&self, start: &Erased, actions: &[Erased]) -> Vec<Frame> {
        let mut frames =
            vec![Frame { text: self.first_state().to_owned(), scene: self.inner.picture(start) }];
        let mut state = start.clone();
        for action in actions {
            let Some(after) = self.inner.after(&state, action) else { break };
            let (mut text, scene) =
                (self.inner.describe(&state, action, &after), self.inner.picture(&after));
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

/// A state or an action of any model.
#[derive(Clone)]
pub(super) struct Erased {
    value: Arc<dyn AnyValue>,
    /// 0 for an action.
    fingerprint: u64,
    caption: Caption,
}

/// What the Explorer needs in order to show a value in words, where stateright passes nothing but the value.
#[derive(Clone)]
enum Caption {
    None,
    /// An initial state is shown as this text.
    Text(Arc<str>),
    /// An action is described as a step from this state.
    From(Arc<Erased>),
}

trait AnyValue: Any + Debug + Send + Sync {
    fn equals(&self, other: &dyn Any) -> bool;
}

impl<T: Any + Debug + PartialEq + Send + Sync> AnyValue for T {
    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref() == Some(self)
    }
}

impl Erased {
    fn state(state: impl AnyValue + Hash) -> Erased {
        let fingerprint = BuildHasherDefault::<DefaultHasher>::default().hash_one(&state);
        Erased { value: Arc::new(state), fingerprint, caption: Caption::None }
    }

    fn action(action: impl AnyValue) -> Erased {
        Erased { value: Arc::new(action), fingerprint: 0, caption: Caption::None }
    }

    fn typed<T: Any>(&self) -> &T {
        let value: &dyn Any = &*self.value;
        value.downcast_ref().expect("a value of the same model")
    }
}

impl PartialEq for Erased {
    fn eq(&self, other: &Erased) -> bool {
        self.value.equals(&*other.value)
    }
}

impl Hash for Erased {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.fingerprint.hash(hasher);
    }
}

impl Debug for Erased {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.caption {
            Caption::Text(text) => f.write_str(text),
            Caption::None | Caption::From(_) => self.value.fmt(f),
        }
    }
}

/// The methods of [`Model`] and [`Checked`], for erased values.
pub(super) trait AnyModel: Send + Sync {
    fn starts(&self) -> Vec<Erased>;

    fn possible(&self, state: &Erased, actions: &mut Vec<Erased>);

    fn after(&self, state: &Erased, action: &Erased) -> Option<Erased>;

    fn is_within(&self, state: &Erased) -> bool;

    fn describe(&self, before: &Erased, action: &Erased, after: &Erased) -> String;

    /// The first invariant that is violated in `state`.
    fn violated(&self, state: &Erased) -> Option<&'static str>;

    fn rule(&self, property: &str) -> &'static str;

    fn title(&self) -> &'static str;

    fn given(&self) -> Vec<String>;

    fn picture(&self, state: &Erased) -> Scene;

    fn lacks(&self, state: &Erased) -> Vec<String>;

    fn property_names(&self) -> Vec<(Expectation, &'static str)>;

    /// Whether `state` meets the property at this place of [`AnyModel::property_names`].
    fn meets(&self, index: usize, state: &Erased) -> bool;
}

impl<M: Checked> AnyModel for M {
    fn starts(&self) -> Vec<Erased> {
        self.init_states().into_iter().map(Erased::state).collect()
    }

    fn possible(&self, state: &Erased, actions: &mut Vec<Erased>) {
        let mut typed = Vec::new();
        self.actions(state.typed(), &mut typed);
        actions.extend(typed.into_iter().map(Erased::action));
    }

    fn after(&self, state: &Erased, action: &Erased) -> Option<Erased> {
        self.next_state(state.typed(), action.typed::<M::Action>().clone()).map(Erased::state)
    }

    fn is_within(&self, state: &Erased) -> bool {
        self.within_boundary(state.typed())
    }

    fn describe(&self, before: &Erased, action: &Erased, after: &Erased) -> String {
        self.describe_step(before.typed(), action.typed(), after.typed())
    }

    fn violated(&self, state: &Erased) -> Option<&'static str> {
        violated(self, state.typed())
    }

    fn rule(&self, property: &str) -> &'static str {
        self.rule_of(property)
    }

    fn title(&self) -> &'static str {
        self.name()
    }

    fn given(&self) -> Vec<String> {
        self.given_steps()
    }

    fn picture(&self, state: &Erased) -> Scene {
        self.scene(state.typed())
    }

    fn lacks(&self, state: &Erased) -> Vec<String> {
        self.evidence(state.typed())
    }

    fn property_names(&self) -> Vec<(Expectation, &'static str)> {
        self.properties().iter().map(|one| (one.expectation.clone(), one.name)).collect()
    }

    fn meets(&self, index: usize, state: &Erased) -> bool {
        (self.properties()[index].condition)(self, state.typed())
    }
}

impl Model for KraftModel {
    type State = Erased;
    type Action = Erased;

    fn init_states(&self) -> Vec<Erased> {
        let name = self.inner.title();
        let known = about(name).unwrap_or_default();
        let text = format!("{name}: {}\n\nAt first: {}", known.subject, self.first_state());
        let captioned = |state| Erased { caption: Caption::Text(text.as_str().into()), ..state };
        self.inner.starts().into_iter().map(captioned).collect()
    }

    fn actions(&self, state: &Erased, actions: &mut Vec<Erased>) {
        self.inner.possible(state, actions);
        let caption = Caption::From(Arc::new(state.clone()));
        actions.iter_mut().for_each(|action| action.caption = caption.clone());
    }

    fn next_state(&self, state: &Erased, action: Erased) -> Option<Erased> {
        self.inner.after(state, &action)
    }

    fn within_boundary(&self, state: &Erased) -> bool {
        self.inner.is_within(state)
    }

    fn format_action(&self, action: &Erased) -> String {
        let step = match &action.caption {
            Caption::From(before) => self.format_step(before, action.clone()),
            Caption::None | Caption::Text(_) => None,
        };
        let sentence = step.as_deref().and_then(|step| step.lines().next());
        sentence.map_or_else(|| format!("{action:?}"), str::to_owned)
    }

    fn format_step(&self, before: &Erased, action: Erased) -> Option<String> {
        let after = self.inner.after(before, &action)?;
        let mut lines = vec![self.inner.describe(before, &action, &after)];
        if let Some(property) = self.inner.violated(&after) {
            lines.push(format!("\nviolated: {property}"));
            lines.extend(self.inner.lacks(&after));
        }
        Some(lines.join("\n"))
    }

    fn as_svg(&self, path: Path<Erased, Erased>) -> Option<String> {
        let start = path.clone().into_states().into_iter().next()?;
        Some(self.draw?(&self.frames(&start, &path.into_actions())))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let names = self.inner.property_names();
        assert!(names.len() <= CONDITIONS.len(), "CONDITIONS needs more numbers");
        let property = |((expectation, name), condition)| Property { expectation, name, condition };
        names.into_iter().zip(CONDITIONS.iter().copied()).map(property).collect()
    }
}

macro_rules! conditions {
    ($($index:literal)*) => { &[$(|model, state| model.inner.meets($index, state)),*] };
}

/// Stateright takes a plain function for each property, which cannot carry a number. So here is one for each number.
const CONDITIONS: &[fn(&KraftModel, &Erased) -> bool] = conditions!(
    0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31
    32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63
);
