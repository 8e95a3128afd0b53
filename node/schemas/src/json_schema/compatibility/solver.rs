//! Proves goals that depend on each other in circles, without recursion.
//!
//! Each goal has a [`Rule`], which names further goals. A goal holds until it is shown to fail, and a
//! failure then travels to all that have relied on it. Each goal is expanded once, and an alternative
//! only when those before it have failed.

use std::collections::BTreeMap;

use crate::limits::Budget;
use crate::problem::Problem;

pub(super) enum Rule<G> {
    Goal(G),
    Fails(String),
    All(Vec<Rule<G>>),
    /// If all fail, the one that came deepest explains it.
    Any(Vec<Rule<G>>),
    Labelled(Label, Box<Rule<G>>),
}

/// What a rule adds to the explanation of its failure.
pub(super) enum Label {
    /// It is about this property or item.
    Within(String),
    /// This reason takes the place of the inner one.
    Because(String),
    /// It was only worth a try, so another alternative explains the failure.
    Shortcut,
}

impl<G> Rule<G> {
    pub(super) const HOLDS: Rule<G> = Rule::All(Vec::new());

    pub(super) fn unless(fails: bool, reason: impl Into<String>) -> Rule<G> {
        if fails { Rule::Fails(reason.into()) } else { Rule::HOLDS }
    }

    pub(super) fn within(self, name: impl ToString) -> Rule<G> {
        Rule::Labelled(Label::Within(name.to_string()), Box::new(self))
    }

    pub(super) fn because(self, reason: impl Into<String>) -> Rule<G> {
        Rule::Labelled(Label::Because(reason.into()), Box::new(self))
    }

    pub(super) fn shortcut(self) -> Rule<G> {
        Rule::Labelled(Label::Shortcut, Box::new(self))
    }
}

/// A rule that the solver has begun. Vertices name each other by their indexes.
struct Vertex<G> {
    label: Option<Label>,
    /// The alternatives of an `Any` that were not tried yet, the next one last.
    untried: Vec<Rule<G>>,
    /// These vertices rely on this one.
    dependents: Vec<usize>,
    /// The part that explains its failure best.
    cause: Option<usize>,
    /// The length of the failure's path. A shortcut has none.
    depth: Option<usize>,
    has_failed: bool,
}

enum Work<G> {
    Begin { rule: Rule<G>, dependent: usize },
    Report { failed: usize, dependent: usize },
}

struct Solver<G> {
    vertices: Vec<Vertex<G>>,
    goals: BTreeMap<G, usize>,
    work: Vec<Work<G>>,
}

/// Returns why the rule fails, or `None` if it holds.
///
/// # Errors
/// There is no verdict: `expand` has failed, or the steps are used up.
pub(super) fn refute<G: Ord>(
    rule: Rule<G>,
    mut expand: impl FnMut(&G) -> Result<Rule<G>, Problem>,
) -> Result<Option<Problem>, Problem> {
    let mut solver = Solver { vertices: Vec::new(), goals: BTreeMap::new(), work: Vec::new() };
    let root = solver.add_vertex(None);
    solver.work.push(Work::Begin { rule, dependent: root });
    let mut budget = Budget::default();
    while let Some(work) = solver.work.pop() {
        budget.enter()?;
        match work {
            Work::Begin { dependent, .. } | Work::Report { dependent, .. }
                if solver.vertices[dependent].has_failed => {}
            Work::Begin { rule, dependent } => solver.begin(rule, dependent, &mut expand)?,
            Work::Report { failed, dependent } => solver.report(failed, dependent),
        }
        budget.leave();
        if solver.vertices[root].has_failed {
            return Ok(Some(solver.explain(root)));
        }
    }
    Ok(None)
}

impl<G: Ord> Solver<G> {
    fn add_vertex(&mut self, dependent: Option<usize>) -> usize {
        self.vertices.push(Vertex {
            label: None,
            untried: Vec::new(),
            dependents: Vec::from_iter(dependent),
            cause: None,
            depth: None,
            has_failed: false,
        });
        self.vertices.len() - 1
    }

    fn begin(
        &mut self,
        rule: Rule<G>,
        dependent: usize,
        expand: &mut impl FnMut(&G) -> Result<Rule<G>, Problem>,
    ) -> Result<(), Problem> {
        if matches!(&rule, Rule::All(parts) if parts.is_empty()) {
            return Ok(());
        }
        if let Rule::Goal(goal) = &rule
            && let Some(&known) = self.goals.get(goal)
        {
            match self.vertices[known].has_failed {
                true => self.report(known, dependent),
                false => self.vertices[known].dependents.push(dependent),
            }
            return Ok(());
        }
        let vertex = self.add_vertex(Some(dependent));
        let part = |rule| Work::Begin { rule, dependent: vertex };
        match rule {
            Rule::Goal(goal) => {
                self.work.push(part(expand(&goal)?));
                self.goals.insert(goal, vertex);
            }
            Rule::Fails(reason) => {
                self.vertices[vertex].label = Some(Label::Because(reason));
                self.try_next(vertex);
            }
            Rule::All(parts) => self.work.extend(parts.into_iter().rev().map(part)),
            Rule::Any(alternatives) => {
                self.vertices[vertex].untried = alternatives.into_iter().rev().collect();
                self.try_next(vertex);
            }
            Rule::Labelled(label, inner) => {
                self.vertices[vertex].label = Some(label);
                self.work.push(part(*inner));
            }
        }
        Ok(())
    }

    fn report(&mut self, failed: usize, dependent: usize) {
        let depth = self.vertices[failed].depth;
        let vertex = &mut self.vertices[dependent];
        if vertex.cause.is_none() || depth > vertex.depth {
            (vertex.cause, vertex.depth) = (Some(failed), depth);
        }
        self.try_next(dependent);
    }

    /// A vertex without a further alternative fails.
    fn try_next(&mut self, index: usize) {
        let vertex = &mut self.vertices[index];
        if let Some(rule) = vertex.untried.pop() {
            return self.work.push(Work::Begin { rule, dependent: index });
        }
        vertex.has_failed = true;
        vertex.depth = match vertex.label {
            Some(Label::Within(_)) => vertex.depth.map(|depth| depth + 1),
            Some(Label::Because(_)) => Some(0),
            Some(Label::Shortcut) => None,
            None => vertex.depth,
        };
        // The first dependent hears of it first, because it is the nearest to the root.
        let dependents = std::mem::take(&mut vertex.dependents).into_iter().rev();
        self.work.extend(dependents.map(|dependent| Work::Report { failed: index, dependent }));
    }

    fn explain(&self, failed: usize) -> Problem {
        let mut path = String::new();
        for index in std::iter::successors(Some(failed), |index| self.vertices[*index].cause) {
            match &self.vertices[index].label {
                Some(Label::Within(name)) => path += &format!("/{name}"),
                Some(Label::Because(reason)) => return Problem { path, reason: reason.clone() },
                Some(Label::Shortcut) | None => {}
            }
        }
        Problem { path, reason: "no alternative of the reader fits".to_owned() }
    }
}
