//! Decides whether the reader's schema allows every value that the writer's allows.
//!
//! This file splits the reader into its aspects, and the writer into cases. `plain`, `objects`,
//! `alternatives` and `conditions` give the rule for each such `goal`, and the `solver` follows the rules.
//! Equal parts are not compared.
//!
//! That is no proof by logic, so some harmless changes are refused.

mod alternatives;
mod conditions;
mod goal;
mod objects;
mod plain;
mod solver;

use self::alternatives::Resemblances;
use self::goal::{Aspect, Case, Goal, Mode, Pair, Rule, Tolerance};
use super::conjunction::Conjunction;
use super::graph::{Edge, Node};
use super::keywords::{is_subtype, type_of};
use super::parse::JsonSchema;
use super::validator::Formats;
use crate::json::Json;
use crate::policy::Policy;
use crate::problem::Problem;

impl JsonSchema {
    /// This finds at most one problem. An error says that there is no verdict.
    pub(crate) fn problems_reading(
        &self,
        writer: &JsonSchema,
        policy: Policy,
    ) -> Result<Vec<Problem>, Problem> {
        let tolerance = match policy {
            Policy::Strict => Tolerance::Strict,
            Policy::Lenient => Tolerance::Lenient,
        };
        let whole = Mode { tolerance, is_reversed: false }
            .reads([self.root], &Case::of(writer, [writer.root]));
        let sides = |is_reversed: bool| if is_reversed { (writer, self) } else { (self, writer) };
        let mut resemblances = Resemblances::default();
        let problem = solver::refute(whole, |goal| match goal {
            Goal::Equal { reader, writer, is_reversed } => {
                let (of_reader, of_writer) = sides(*is_reversed);
                Ok(equal(&of_reader.graph[*reader], &of_writer.graph[*writer], *is_reversed))
            }
            Goal::Reads { reader: id, aspect, case, mode } => {
                let (reader, writer) = sides(mode.is_reversed);
                let written = Conjunction { schema: writer, ids: case.nodes.clone() };
                let pair =
                    Pair { reader, id: *id, node: &reader.graph[*id], case, written, mode: *mode };
                pair.rule(aspect, &mut resemblances)
            }
        })?;
        Ok(Vec::from_iter(problem))
    }
}

fn equal(reader: &Node, writer: &Node, is_reversed: bool) -> Rule {
    if reader.assertions != writer.assertions
        || !reader.edges.keys().eq(writer.edges.keys())
        || !reader.edges.values().map(Vec::len).eq(writer.edges.values().map(Vec::len))
    {
        return Rule::Fails("they differ".to_owned());
    }
    let pairs = reader.edges.values().flatten().zip(writer.edges.values().flatten());
    Rule::All(
        pairs
            .map(|(&reader, &writer)| Rule::Goal(Goal::Equal { reader, writer, is_reversed }))
            .collect(),
    )
}

impl Pair<'_> {
    fn rule(&self, aspect: &Aspect, resemblances: &mut Resemblances) -> Result<Rule, Problem> {
        if self.node.allows_anything() || self.written.allows_nothing() {
            return Ok(Rule::HOLDS);
        }
        if *aspect == Aspect::Whole {
            return Ok(self.whole());
        }
        if let Some(values) = self.written.listed_values() {
            return self.reads_each_value(values);
        }
        match (self.written.types(), self.case.only_type) {
            (Some(types), None) if types.len() != 1 => {
                let of_type = |name| Case { only_type: Some(name), ..self.case.clone() };
                let rules = types
                    .into_iter()
                    .map(|name| self.aspect(aspect.clone(), of_type(name), self.mode));
                return Ok(Rule::All(rules.collect()));
            }
            // An alternative of the writer has narrowed the type, or contradicts it.
            (Some(types), Some(only)) if !types.contains(&only) => {
                let Some(narrow) = types.into_iter().find(|name| is_subtype(name, only)) else {
                    return Ok(Rule::HOLDS);
                };
                let case = Case { only_type: Some(narrow), ..self.case.clone() };
                return Ok(self.aspect(aspect.clone(), case, self.mode));
            }
            _ => {}
        }
        let rule = match aspect {
            Aspect::Whole | Aspect::Plain => self.plain()?,
            Aspect::Choice(edge) => {
                Rule::All(vec![self.choice(edge, resemblances), self.exclusiveness(edge)?])
            }
            Aspect::EachAlternative(edge) => return Ok(self.each_alternative(edge)),
            Aspect::Condition => self.condition()?,
        };
        Ok(self.or_for_each_case(rule, aspect))
    }

    fn whole(&self) -> Rule {
        let mut alternatives = Vec::new();
        for (&writer, node) in self.case.nodes.iter().zip(self.written.nodes()) {
            if node.fingerprint == self.node.fingerprint {
                let is_reversed = self.mode.is_reversed;
                alternatives.push(
                    Rule::Goal(Goal::Equal { reader: self.id, writer, is_reversed }).shortcut(),
                );
            }
        }
        let aspect = |aspect| self.aspect(aspect, self.case.clone(), self.mode);
        let mut parts = Vec::new();
        let mut has_plain_keywords =
            self.node.allows_nothing() || !self.node.assertions.members().is_empty();
        for (edge, children) in &self.node.edges {
            match edge {
                Edge::Reference | Edge::AllOf => {
                    parts.push(self.mode.reads(children.clone(), self.case))
                }
                Edge::AnyOf | Edge::OneOf => parts.push(aspect(Aspect::Choice(edge.clone()))),
                Edge::If => parts.push(aspect(Aspect::Condition)),
                Edge::Then | Edge::Else => {}
                _ => has_plain_keywords = true,
            }
        }
        if has_plain_keywords {
            parts.insert(0, aspect(Aspect::Plain));
        }
        alternatives.push(Rule::All(parts));
        Rule::Any(alternatives)
    }

    /// The writer allows only these values, so the reader can simply validate them.
    fn reads_each_value(&self, mut values: Vec<&Json>) -> Result<Rule, Problem> {
        values.retain(|value| {
            self.case.only_type.is_none_or(|only| is_subtype(type_of(value), only))
        });
        let refused =
            |problem| Rule::Fails(format!("a value that may be written is refused: {problem}"));
        // A mere list needs no validator, whose compilation takes longer than most comparisons.
        let mut keywords =
            self.node.assertions.members().iter().map(|keyword| keyword.name.as_str());
        if self.node.edges.is_empty()
            && keywords.all(|keyword| ["const", "enum", "type"].contains(&keyword))
            && let Some(read) = self.reader.only(self.id).listed_values()
        {
            let Some(lost) = values.iter().find(|value| read.binary_search(value).is_err()) else {
                return Ok(Rule::HOLDS);
            };
            let read = Json::Array(read.into_iter().cloned().collect());
            return Ok(refused(Problem::new(format!(
                "{} is none of {}",
                lost.brief(),
                read.brief()
            ))));
        }
        for value in values {
            if let Err(problem) =
                self.reader.validator_of_nodes(Formats::Ignored)?.check(self.id, value)
            {
                let of_writer = self.written.schema.validator_of_nodes(Formats::Ignored)?;
                if self.case.nodes.iter().all(|node| of_writer.fits(*node, value)) {
                    return Ok(refused(problem));
                }
            }
        }
        Ok(Rule::HOLDS)
    }

    /// If the rule fails, the aspect may still read each alternative of one of the writer's choices. To
    /// split all choices at once would multiply their cases.
    fn or_for_each_case(&self, rule: Rule, aspect: &Aspect) -> Rule {
        let writer = self.written.schema;
        let nearest = self.undecided().min_by_key(|choice| {
            let owner = &writer.graph[choice.owner];
            (
                owner.fingerprint != self.node.fingerprint,
                owner.location.pointer != self.node.location.pointer,
            )
        });
        let Some(choice) = nearest else { return rule };
        let cases = writer.alternatives(&choice).iter().map(|alternative| {
            let mut case = self.narrowed([*alternative]);
            case.decided.insert(choice.clone());
            self.aspect(aspect.clone(), case, self.mode)
        });
        Rule::Any(vec![rule.shortcut(), Rule::All(cases.collect())])
    }
}
