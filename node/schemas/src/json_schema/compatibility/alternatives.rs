//! Finds the alternative of the reader's `anyOf` or `oneOf` that reads a case of the writer.
//!
//! To try all pairs takes too long for hundreds of event types. So the alternative that resembles the
//! case comes first. It also explains a failure best.

use std::collections::BTreeMap;

use super::goal::{Aspect, Pair, Rule, Tolerance};
use crate::json::Json;
use crate::json_schema::conjunction::{Choice, Conjunction};
use crate::json_schema::graph::{Edge, Node, NodeId};
use crate::problem::Problem;

/// Something that two versions of one alternative probably share. The surest kind comes first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    /// A property has only this value, as in `"type": {"const": "paid"}`.
    Discriminator {
        property: String,
        value: Json,
    },
    Fingerprint(u64),
    Pointer(String),
}

/// The alternative with each mark, or `None` if several have it.
type ByMark = BTreeMap<Mark, Option<NodeId>>;

/// The marks of the choices that a comparison has met, by their side and their place.
#[derive(Default)]
pub(super) struct Resemblances(BTreeMap<(bool, Choice), ByMark>);

fn marks_of(nodes: &Conjunction<'_>) -> Vec<Mark> {
    let mut marks = Vec::new();
    for node in nodes.nodes() {
        marks.extend([
            Mark::Fingerprint(node.fingerprint),
            Mark::Pointer(node.location.pointer.clone()),
        ]);
    }
    for (property, id) in nodes.nodes().flat_map(Node::properties) {
        if let Some([value]) = nodes.schema.all_of([id]).listed_values().as_deref() {
            marks.push(Mark::Discriminator {
                property: property.to_owned(),
                value: (*value).clone(),
            });
        }
    }
    marks.sort();
    marks.dedup();
    marks
}

impl Pair<'_> {
    pub(super) fn choice(&self, edge: &Edge, resemblances: &mut Resemblances) -> Rule {
        let key = (self.mode.is_reversed, Choice { owner: self.id, edge: edge.clone() });
        let by_mark = resemblances.0.entry(key).or_insert_with(|| {
            let mut by_mark = ByMark::new();
            for alternative in self.node.children(edge) {
                for mark in marks_of(&self.reader.all_of([*alternative])) {
                    by_mark
                        .entry(mark)
                        .and_modify(|shared| *shared = None)
                        .or_insert(Some(*alternative));
                }
            }
            by_mark
        });
        let each =
            |mode| self.aspect(Aspect::EachAlternative(edge.clone()), self.case.clone(), mode);
        // With leniency almost any object would read any other, and hide a change within an alternative.
        let strict = self.mode.at_most(Tolerance::Strict);
        match marks_of(&self.written).iter().find_map(|mark| *by_mark.get(mark)?) {
            Some(similar) => {
                Rule::Any(vec![self.mode.reads([similar], self.case), each(strict).shortcut()])
            }
            None if self.undecided().next().is_some() => {
                Rule::Fails("the writer must be split first".to_owned())
            }
            None => each(self.mode),
        }
    }

    /// No written value may fit two alternatives of a `oneOf`. A lenient writer puts nothing under names that it does not
    /// declare, so its objects count as different.
    pub(super) fn exclusiveness(&self, edge: &Edge) -> Result<Rule, Problem> {
        let is_lenient = self.mode.tolerance == Tolerance::Lenient;
        if *edge != Edge::OneOf || is_lenient && self.written_type() == Some("object") {
            return Ok(Rule::HOLDS);
        }
        let overlap = || {
            Rule::Fails("a written value may fit two alternatives of the reader's oneOf".to_owned())
        };
        let writer = self.written.schema;
        let choices = self.case.decided.iter().filter(|choice| choice.edge == Edge::OneOf);
        let unchosen = choices
            .flat_map(|choice| writer.alternatives(choice))
            .filter(|id| !self.case.nodes.contains(id));
        let unchosen = BTreeMap::from_iter(unchosen.map(|id| (writer.graph[*id].fingerprint, *id)));
        let (mut possible, mut rules) = (0, Vec::new());
        for &alternative in self.node.children(edge) {
            if self.never_fits(alternative)? {
                continue;
            }
            match unchosen.get(&self.reader.graph[alternative].fingerprint) {
                // The writer's own `oneOf` has ruled it out, unless what it refers to has become wider.
                Some(earlier) => rules.push(Rule::Any(vec![
                    self.is_within_writers(alternative, *earlier).shortcut(),
                    overlap(),
                ])),
                None => possible += 1,
            }
            if possible > 1 {
                return Ok(overlap());
            }
        }
        Ok(Rule::All(rules))
    }

    pub(super) fn each_alternative(&self, edge: &Edge) -> Rule {
        let alternatives = self.node.children(edge).iter();
        Rule::Any(
            alternatives.map(|alternative| self.mode.reads([*alternative], self.case)).collect(),
        )
    }
}
