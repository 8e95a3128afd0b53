//! The questions into which a comparison is split, and the [`Pair`] with which each is answered.

use std::collections::BTreeSet;

use super::solver;
use crate::json_schema::conjunction::{Choice, Conjunction};
use crate::json_schema::graph::{Edge, Node, NodeId};
use crate::json_schema::parse::JsonSchema;

pub(super) type Rule = solver::Rule<Goal>;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Goal {
    /// The two nodes have the same keywords, and so have all nodes that they lead to.
    Equal { reader: NodeId, writer: NodeId, is_reversed: bool },
    /// This aspect of the reader's node allows all values of the case.
    Reads { reader: NodeId, aspect: Aspect, case: Case, mode: Mode },
}

/// Some keywords of the reader's node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Aspect {
    Whole,
    /// All keywords but `$ref`, `allOf`, `anyOf`, `oneOf` and `if`.
    Plain,
    /// Its `anyOf` or its `oneOf`, beginning with the alternative that resembles the writer.
    Choice(Edge),
    /// The same, by trying each alternative.
    EachAlternative(Edge),
    /// Its `if`, `then` and `else`.
    Condition,
}

/// Some of the values that the writer allows in one place.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Case {
    /// The values fit all of these nodes.
    pub nodes: BTreeSet<NodeId>,
    /// One alternative of each of these is among the nodes.
    pub decided: BTreeSet<Choice>,
    /// One of several allowed types.
    pub only_type: Option<&'static str>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Mode {
    pub tolerance: Tolerance,
    /// Whether the two schemas have changed places, as they do under `not`.
    pub is_reversed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tolerance {
    /// The conditions of `if` and `not` are compared by logic alone.
    Exact,
    /// A reader can fill in a default, and a schema with `properties` writes only objects.
    Strict,
    /// Also, a writer writes only the properties that it declares, and a reader skips the others.
    Lenient,
}

/// A node of the reader, and a case of the writer.
pub(super) struct Pair<'a> {
    pub reader: &'a JsonSchema,
    pub id: NodeId,
    pub node: &'a Node,
    pub case: &'a Case,
    /// The nodes of the case.
    pub written: Conjunction<'a>,
    pub mode: Mode,
}

impl Mode {
    pub(super) fn at_most(self, tolerance: Tolerance) -> Mode {
        Mode { tolerance: self.tolerance.min(tolerance), ..self }
    }

    /// Each of the readers must allow all values of the case.
    pub(super) fn reads(self, readers: impl IntoIterator<Item = NodeId>, case: &Case) -> Rule {
        let goal =
            |reader| Goal::Reads { reader, aspect: Aspect::Whole, case: case.clone(), mode: self };
        Rule::All(readers.into_iter().map(goal).map(Rule::Goal).collect())
    }
}

impl Case {
    pub(super) fn of(writer: &JsonSchema, nodes: impl IntoIterator<Item = NodeId>) -> Case {
        Case { nodes: writer.all_of(nodes).ids, ..Case::default() }
    }
}

impl Pair<'_> {
    pub(super) fn aspect(&self, aspect: Aspect, case: Case, mode: Mode) -> Rule {
        Rule::Goal(Goal::Reads { reader: self.id, aspect, case, mode })
    }

    /// Compares the schemas for a part of the value, such as a property.
    pub(super) fn reads_part(&self, readers: Vec<NodeId>, writers: Vec<NodeId>) -> Rule {
        self.mode.reads(readers, &Case::of(self.written.schema, writers))
    }

    /// The values of this case that also fit these nodes of the writer.
    pub(super) fn narrowed(&self, nodes: impl IntoIterator<Item = NodeId>) -> Case {
        let mut case = self.case.clone();
        case.nodes.extend(self.written.schema.all_of(nodes).ids);
        case
    }

    /// The writer's node must allow all that the reader's does, which is the opposite of the usual goal.
    pub(super) fn is_within_writers(&self, of_reader: NodeId, of_writer: NodeId) -> Rule {
        let mode = Mode { tolerance: Tolerance::Exact, is_reversed: !self.mode.is_reversed };
        mode.reads([of_writer], &Case::of(self.reader, [of_reader]))
    }

    pub(super) fn undecided(&self) -> impl Iterator<Item = Choice> {
        self.written.choices().filter(|choice| !self.case.decided.contains(choice))
    }

    /// The one type of the case, or `None` if it may have any.
    pub(super) fn written_type(&self) -> Option<&'static str> {
        let has_properties = self.written.nodes().any(|node| node.properties().next().is_some());
        let implied =
            (has_properties && self.mode.tolerance > Tolerance::Exact).then_some("object");
        self.case.only_type.or_else(|| self.written.types()?.first().copied()).or(implied)
    }
}
