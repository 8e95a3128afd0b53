//! Exhaustive model checking with stateright: the models, their bounds, and the known bugs that
//! they must find.
//!
//! ```text
//!   a model (quorum, replica ...) ── Checked ──┬── explore         visits every state, depth first
//!     machine + modelled disk and network      └── counterexample  the shortest one, breadth first
//! ```
//!
//! A model runs the same machine as the node, with [`Mutated`] as its rules, over a modelled disk
//! and network. [`models`] lists the configurations that must hold. [`mutations`] lists the known
//! bugs, each with the configuration that must find it. [`durability`] asks the same machines what a topic's settings withstand.

#![warn(unreachable_pub)]

mod about;
mod any_model;
pub(crate) mod balancer;
mod bounds;
pub mod broker;
mod charges;
pub mod cleaner;
pub mod cluster;
pub mod consumers;
pub mod controller;
mod count;
mod counterexample;
pub mod damage;
pub mod durability;
pub mod exceeded;
mod explore;
mod explorer;
mod fingerprints;
mod first_steps;
mod frame;
pub mod group;
mod guarantees;
mod host;
mod hosted;
mod judged;
pub(crate) mod levels;
mod memo;
pub mod metadata;
pub(crate) mod migration;
#[cfg(test)]
mod negative_control;
mod observed;
pub(crate) mod outages;
mod outcome;
mod progress;
pub mod quorum;
mod refinement;
mod renumber;
mod replay;
pub mod replica;
pub mod scene;
pub mod schemas;
mod search;
pub mod share;
mod shared;
mod shown;
pub mod streams;
#[cfg(test)]
mod stuck;
pub mod transactions;
mod value;

pub use about::{About, about};
pub use count::{Count, Projected, count};
pub use counterexample::{Counterexample, Step, verdict};
pub use explore::explore;
pub use explorer::serve;
pub use first_steps::{first_difference, first_steps};
pub use guarantees::{Basis, GUARANTEES, Guarantee, PROOFS_COMMAND};
pub use outcome::{Outcome, SearchLimits};
pub use progress::Progress;
pub use refinement::StepCheck;
pub use replay::{End, Replayed, replay};
pub use search::counterexample;
#[cfg(test)]
use search::search_within;
pub use shown::Draw;
pub use value::Value;

use std::fmt::Debug;
use std::hash::Hash;
use std::net::SocketAddr;
use std::panic::Location;

use kraft_model::limits::Limit;
use kraft_model::{Bug, Rules};

use scene::Scene;
use shown::KraftModel;

/// The rules with at most one bug.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Mutated {
    pub bug: Option<Bug>,
    /// No logs are compared ([`Rules::compares_logs`]).
    pub is_kafka: bool,
    /// The limit that is 2 ([`Rules::lowers`]).
    pub lowered: Option<Limit>,
}

impl Mutated {
    pub const SHIPPED: Mutated = Mutated { bug: None, is_kafka: false, lowered: None };
    pub(crate) const KAFKA: Mutated = Mutated { is_kafka: true, ..Mutated::SHIPPED };

    /// The shipped rules with this bug.
    pub const fn with(bug: Bug) -> Mutated {
        Mutated { bug: Some(bug), ..Mutated::SHIPPED }
    }

    /// These rules with a limit of 2.
    pub const fn lowering(self, limit: Limit) -> Mutated {
        Mutated { lowered: Some(limit), ..self }
    }
}

impl Rules for Mutated {
    #[inline]
    fn injects(self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    #[inline]
    fn compares_logs(self) -> bool {
        !self.is_kafka
    }

    #[inline]
    fn lowers(self, limit: Limit) -> bool {
        self.lowered == Some(limit)
    }

    fn note_exceeded(self, place: &'static Location<'static>) {
        exceeded::note(place);
    }

    #[inline]
    fn checks_steps(self) -> bool {
        true
    }
}

/// Picks one of the states that a symmetry makes equal.
pub type Representative<S> = fn(&S) -> S;

/// A model whose states can all be visited, and whose counterexamples can be described in words.
///
/// `always` properties are invariants. `sometimes` properties are conditions that some state must
/// meet: they show that the bounds allow the interesting cases. `eventually` is not used, because
/// stateright can miss its violations. Each bound is a counter in the state, not a depth.
pub trait Checked:
    stateright::Model<
        State: Clone + Eq + Hash + Debug + Send + Sync + 'static,
        Action: Clone + PartialEq + Debug + Send + Sync + 'static,
    > + Clone
    + Send
    + Sync
    + 'static
{
    /// The model's name on the command line.
    fn name(&self) -> &'static str;

    /// The bounds in one line. Write each count with its plural: counts of 0 are left out later, and those of 1 corrected.
    fn bounds(&self) -> String;

    /// A step in words: the action, and what it has changed.
    fn describe_step(
        &self,
        before: &Self::State,
        action: &Self::Action,
        after: &Self::State,
    ) -> String;

    /// The steps that have led to the initial state, in words.
    fn given_steps(&self) -> Vec<String> {
        Vec::new()
    }

    /// The nodes of a state, for its picture.
    fn scene(&self, _: &Self::State) -> Scene {
        Scene::default()
    }

    /// Sentences that say who lacks what, for the last state of a counterexample.
    fn evidence(&self, _: &Self::State) -> Vec<String> {
        Vec::new()
    }

    /// The kind of an action, for counting.
    fn kind_of(&self, _: &Self::State, action: &Self::Action) -> String {
        first_steps::kind(action)
    }

    /// A function that maps equivalent states to the same one, if the model has a symmetry. The
    /// depth-first search then visits only one of them.
    fn symmetry(&self) -> Option<Representative<Self::State>> {
        None
    }

    /// The rule of the protocol that an invariant checks, in words.
    fn rule_of(&self, property: &str) -> &'static str;

    /// Whether the steps of its machines must be steps of the proofs.
    fn step_check(&self) -> StepCheck {
        StepCheck::Off
    }

    /// Whether no bound ends its runs. A depth-first search would then hold paths of millions of steps.
    fn has_endless_runs(&self) -> bool {
        false
    }
}

/// How long a configuration takes. This decides when it runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Tier {
    /// Under a minute: runs after every change of the models.
    Quick,
    /// Minutes.
    Full,
    /// Hours.
    Deep,
}

impl Tier {
    /// As on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Tier::Quick => "quick",
            Tier::Full => "full",
            Tier::Deep => "deep",
        }
    }
}

/// A model of any type. Each use creates the model again, so plain function pointers are enough.
#[derive(Clone, Copy)]
pub struct Subject {
    pub bounds: fn() -> String,
    /// Serves stateright's Explorer for the model.
    pub serve: fn(SocketAddr),
    /// Runs the actions of a counterexample again.
    pub replay: fn(&[String]) -> Replayed,
    /// Counts its first steps.
    pub first_steps: fn() -> Vec<String>,
    erased: fn() -> KraftModel,
}

impl Subject {
    fn of<S: Source>() -> Subject {
        Subject {
            bounds: || S::model().into_bounds(),
            serve: |address| explorer::serve_erased(S::model(), address, None),
            replay: |actions| replay::replay_erased(S::model(), actions),
            first_steps: || first_steps::first_steps_erased(S::model()),
            erased: S::model,
        }
    }

    /// The names of the conditions that every state must meet.
    pub fn invariants(&self) -> Vec<&'static str> {
        (self.erased)().invariants()
    }

    /// Serves stateright's Explorer, with a picture of the way to each state.
    pub fn serve_with_picture(&self, address: SocketAddr, draw: Draw) {
        explorer::serve_erased((self.erased)(), address, Some(draw));
    }
}

/// Creates one model. A function pointer cannot carry a value, so each model of the lists has a type of its own for that.
/// The functions that are compiled for each of these types only pass [`Source::model`] on.
trait Source {
    fn model() -> KraftModel;
}

/// Defines a [`Source`] with this name.
macro_rules! source {
    ($name:ident, $model:expr) => {
        $crate::source!($name, of, $model);
    };
    ($name:ident, $erase:ident, $model:expr) => {
        struct $name;
        impl $crate::Source for $name {
            #[inline(never)]
            fn model() -> $crate::KraftModel {
                $crate::KraftModel::$erase(&$model)
            }
        }
    };
}
use source;

/// A configuration that must hold.
#[derive(Clone, Copy)]
pub struct Configuration {
    pub name: &'static str,
    pub tier: Tier,
    pub subject: Subject,
    pub explore: fn(&SearchLimits) -> Outcome,
}

impl Configuration {
    fn of<S: Source>(tier: Tier) -> Configuration {
        let name = S::model().into_name();
        Configuration { name, tier, subject: Subject::of::<S>(), explore: explore_source::<S> }
    }
}

fn explore_source<S: Source>(limits: &SearchLimits) -> Outcome {
    explore::explore_erased(S::model(), limits)
}

fn search_source<S: Source>(limits: &SearchLimits) -> Outcome {
    search::search_erased(S::model(), limits)
}

macro_rules! configuration {
    ($model:expr, $tier:expr) => {{
        $crate::source!(Configured, $model);
        $crate::Configuration::of::<Configured>($tier)
    }};
}
use configuration;

/// The expected result of a search with a bug.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Expected {
    /// An invariant must be violated.
    Killed,
    /// The bug affects only availability. A violated invariant would mean that the invariant is too
    /// strict.
    Survives,
}

/// A known bug, and the configuration that must find it.
#[derive(Clone, Copy)]
pub struct Mutation {
    pub bug: Bug,
    pub expected: Expected,
    /// The name of the model.
    pub model: &'static str,
    pub subject: Subject,
    /// Explores the configuration with the bug. [`Outcome::violation`] is the shortest
    /// counterexample.
    pub search: fn(&SearchLimits) -> Outcome,
    /// Explores the same configuration without the bug. A violation there would make that of `search` worthless.
    pub search_without_bug: fn(&SearchLimits) -> Outcome,
    pub subject_without_bug: Subject,
}

impl Mutation {
    fn of<Faulty: Source, Sound: Source>(bug: Bug, expected: Expected) -> Mutation {
        Mutation {
            bug,
            expected,
            model: Faulty::model().into_name(),
            subject: Subject::of::<Faulty>(),
            // With a bug there may be infinitely many epochs, so a search for its violation goes breadth first.
            search: match expected {
                Expected::Killed => search_source::<Faulty>,
                Expected::Survives => explore_source::<Faulty>,
            },
            search_without_bug: explore_source::<Sound>,
            subject_without_bug: Subject::of::<Sound>(),
        }
    }
}

/// The [`Mutation`] for a model whose rules inject the bug, and the same model without it.
macro_rules! mutated {
    ($bug:ident, $expected:ident, $model:expr, $sound:expr) => {
        $crate::mutated!($bug, $expected, without_step_check, $model, $sound)
    };
    ($bug:ident, $expected:ident, $erase:ident, $model:expr, $sound:expr) => {{
        $crate::source!(Faulty, $erase, $model);
        $crate::source!(Sound, $sound);
        $crate::Mutation::of::<Faulty, Sound>(kraft_model::Bug::$bug, $crate::Expected::$expected)
    }};
}
use mutated;

/// The [`Mutation`] for a bug in this model. By default the model must find the bug's consequence, without the check of steps.
macro_rules! mutation {
    ($bug:ident, $model:expr) => {
        $crate::mutation!($bug, Killed, $model)
    };
    ($bug:ident, $expected:ident, $model:expr) => {
        $crate::mutated!(
            $bug,
            $expected,
            const {
                let mut model = $model;
                model.rules.bug = Some(kraft_model::Bug::$bug);
                model
            },
            const { $model }
        )
    };
}
use mutation;

/// The [`Mutation`] for a bug whose first wrong step this model must find.
macro_rules! step_mutation {
    ($bug:ident, $model:expr) => {
        $crate::mutated!(
            $bug,
            Killed,
            of,
            const {
                let mut model = $model;
                model.rules.bug = Some(kraft_model::Bug::$bug);
                model
            },
            const { $model }
        )
    };
}
use step_mutation;

/// All configurations that must hold, by model, the smaller ones first.
pub fn models() -> Vec<Configuration> {
    let families = [
        quorum::configurations(),
        replica::configurations(),
        controller::configurations(),
        cluster::configurations(),
        group::configurations(),
        consumers::configurations(),
        migration::configurations(),
        transactions::configurations(),
        damage::configurations(),
        levels::configurations(),
        outages::configurations(),
        balancer::configurations(),
        metadata::configurations(),
        broker::configurations(),
        cleaner::configurations(),
        share::configurations(),
        streams::configurations(),
        schemas::configurations(),
    ];
    families.into_iter().flatten().collect()
}

/// All known bugs, each with a configuration that must find it. A bug can be here several times,
/// with several models.
pub fn mutations() -> Vec<Mutation> {
    let families = [
        quorum::mutations(),
        replica::mutations(),
        controller::mutations(),
        cluster::mutations(),
        group::mutations(),
        consumers::mutations(),
        migration::mutations(),
        transactions::mutations(),
        damage::mutations(),
        levels::mutations(),
        outages::mutations(),
        balancer::mutations(),
        broker::mutations(),
        cleaner::mutations(),
        share::mutations(),
        streams::mutations(),
        schemas::mutations(),
    ];
    families.into_iter().flatten().collect()
}
