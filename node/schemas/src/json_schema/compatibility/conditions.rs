//! Compares the keywords that depend on whether a value fits something: `if`, `not` and `contains`.

use std::ops::RangeInclusive;

use super::goal::{Case, Pair, Rule, Tolerance};
use crate::json_schema::conjunction::Conjunction;
use crate::json_schema::graph::{Edge, Node, NodeId};
use crate::json_schema::keywords::{CONTAINS, is_subtype};
use crate::problem::Problem;

impl Pair<'_> {
    pub(super) fn condition(&self) -> Result<Rule, Problem> {
        let Some(condition) = self.node.child(&Edge::If) else { return Ok(Rule::HOLDS) };
        if self.never_fits(condition)? {
            return Ok(self.branch(&Edge::Else, self.case));
        }
        // The writer's condition that is written alike, or else in the same place, is the earlier version.
        let writer = &self.written.schema.graph;
        let conditionals = Vec::from_iter(
            self.written.nodes().filter_map(|node| Some((node, node.child(&Edge::If)?))),
        );
        let fingerprint = self.reader.graph[condition].fingerprint;
        let mut earlier = conditionals.clone();
        earlier.retain(|(_, written)| writer[*written].fingerprint == fingerprint);
        if earlier.is_empty() {
            earlier = conditionals;
        }
        earlier.sort_by_key(|(node, _)| node.location.pointer != self.node.location.pointer);
        let mut alternatives = Vec::new();
        for (node, written) in earlier {
            let rule = self.follows_condition(condition, node, written);
            alternatives.push(if alternatives.is_empty() { rule } else { rule.shortcut() });
        }
        let both = Rule::All(vec![
            self.branch(&Edge::Then, self.case),
            self.branch(&Edge::Else, self.case),
        ]);
        alternatives.push(if alternatives.is_empty() { both } else { both.shortcut() });
        Ok(Rule::Any(alternatives))
    }

    fn branch(&self, edge: &Edge, case: &Case) -> Rule {
        self.mode.reads(self.node.child(edge), case)
    }

    /// A value must fit the reader's other branch too, unless both conditions surely send it the same way.
    fn follows_condition(&self, read: NodeId, conditional: &Node, written: NodeId) -> Rule {
        let fitting = self.narrowed(conditional.child(&Edge::Then).into_iter().chain([written]));
        let others = self.narrowed(conditional.child(&Edge::Else));
        let still_fit = self.mode.at_most(Tolerance::Exact).reads([read], &fitting);
        let still_do_not = self.is_within_writers(read, written);
        Rule::All(vec![
            self.branch(&Edge::Then, &fitting),
            self.branch(&Edge::Else, &others),
            Rule::Any(vec![still_fit, self.branch(&Edge::Else, &fitting)])
                .because("the reader's \"if\" sends more values to its \"else\""),
            Rule::Any(vec![still_do_not, self.branch(&Edge::Then, &others)])
                .because("the reader's \"if\" sends more values to its \"then\""),
        ])
    }

    /// Whether no written value fits this node of the reader, by its type or by one property. That is so
    /// for the `if` of a new event type.
    pub(super) fn never_fits(&self, node: NodeId) -> Result<bool, Problem> {
        let wanted = self.reader.all_of([node]);
        let Some(written_type) = self.written_type() else { return Ok(wanted.allows_nothing()) };
        let overlaps =
            |name: &&str| is_subtype(name, written_type) || is_subtype(written_type, name);
        if wanted.allows_nothing()
            || wanted.types().is_some_and(|types| !types.iter().any(overlaps))
        {
            return Ok(true);
        }
        if written_type != "object" {
            return Ok(false);
        }
        for name in wanted.required().union(&self.written.required()) {
            let written = self.written.schema.all_of(self.written.of_property(name)?);
            let read = self.reader.all_of(wanted.of_property(name)?);
            let lists = read.listed_values().zip(written.listed_values());
            let are_apart = lists.is_some_and(|(wanted, written)| {
                !wanted.iter().any(|value| written.contains(value))
            });
            if are_apart
                || written.allows_nothing()
                || read.allows_nothing()
                || have_other_types(&read, &written)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The writer must forbid all that the reader forbids.
    pub(super) fn negation(&self) -> Result<Rule, Problem> {
        let Some(forbidden) = self.node.child(&Edge::Not) else { return Ok(Rule::HOLDS) };
        if self.never_fits(forbidden)? {
            return Ok(Rule::HOLDS);
        }
        let never_written = self.written.children(&Edge::Not).into_iter();
        let rules = never_written.map(|written| self.is_within_writers(forbidden, written));
        Ok(Rule::Any(rules.collect()).because("the reader's \"not\" forbids more"))
    }

    pub(super) fn containment(&self) -> Rule {
        let Some(wanted) = self.node.child(&Edge::Contains) else { return Rule::HOLDS };
        let read = contained_counts(self.node);
        let mut alternatives = Vec::new();
        for node in self.written.nodes() {
            let Some(contained) = node.child(&Edge::Contains) else { continue };
            let written = contained_counts(node);
            let is_stricter = read.start() > written.start() || read.end() < written.end();
            let mut parts = vec![
                Rule::unless(is_stricter, "the reader has a stricter minContains or maxContains"),
                self.reads_part(vec![wanted], vec![contained]).within("*"),
            ];
            if *read.end() < usize::MAX {
                let reason = "more items count for the reader's maxContains";
                parts.push(self.is_within_writers(wanted, contained).because(reason));
            }
            alternatives.push(Rule::All(parts));
        }
        alternatives
            .push(Rule::unless(read != (0..=usize::MAX), "the reader has a new \"contains\""));
        Rule::Any(alternatives)
    }
}

fn have_other_types(one: &Conjunction<'_>, other: &Conjunction<'_>) -> bool {
    let (Some(own), Some(others)) = (one.types(), other.types()) else { return false };
    !own.iter()
        .any(|name| others.iter().any(|other| is_subtype(name, other) || is_subtype(other, name)))
}

/// Without `minContains` one item must fit.
fn contained_counts(node: &Node) -> RangeInclusive<usize> {
    let counts = CONTAINS.allowed_by(&node.assertions);
    if node.assertions.has(CONTAINS.min) { counts } else { 1..=*counts.end() }
}
