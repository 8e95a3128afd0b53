//! Makes random values of a schema, by trial and error.
//!
//! An attempt takes one alternative of each `anyOf` and `oneOf`, and makes a *candidate* for all nodes that
//! then apply. If the candidate sets off an `if` or a dependency, the properties that no longer fit are
//! made again. The validator has the last word. Later attempts also try `examples` and `default`.

mod containers;
mod formats;
mod numbers;
mod patterns;
mod strings;
mod substitute;

use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;

use super::conjunction::{Choice, Conjunction};
use super::graph::{Edge, Node, NodeId};
use super::keywords::TYPES;
use super::parse::JsonSchema;
use super::validator::{Formats, ValidatorOfNodes};
use crate::json::Json;
use crate::problem::{Problem, wrong};
use crate::samples::SHALLOW;

/// Each part of a value is tried so often.
const ATTEMPTS: usize = 30;
/// After so many attempts for one record, it gets no further optional parts.
const USUAL_ATTEMPTS: usize = 400;
/// After so many, the generator begins again.
const MOST_ATTEMPTS: usize = 200_000;
/// No value has more levels.
const DEEPEST: usize = 64;
/// Two alternatives may differ only in their `format`, so the last rounds do without formats.
const ROUNDS: [Formats; 4] =
    [Formats::Checked, Formats::Checked, Formats::Ignored, Formats::Ignored];

struct Generator<'a> {
    schema: &'a JsonSchema,
    validator: &'a ValidatorOfNodes,
    random: &'a mut Rng,
    attempts: usize,
    /// The nodes of the values around the present one, and last its own.
    open: Vec<Vec<NodeId>>,
    /// The nodes for which all attempts have failed at some depth. They are not tried there again.
    hopeless: BTreeMap<(usize, Vec<NodeId>), Problem>,
}

impl JsonSchema {
    pub(crate) fn generate(&self, random: &mut Rng) -> Result<Json, Problem> {
        let mut last = Problem::new("");
        for formats in ROUNDS {
            let value = Generator::new(self, formats, random)?.value(vec![self.root]);
            match value.and_then(|value| self.validate(&value).map(|()| value)) {
                Ok(value) => return Ok(value),
                Err(problem) => last = problem,
            }
        }
        let reason =
            format!("no random value fits; give it \"examples\" (the last: {})", last.reason);
        Err(Problem { reason, ..last })
    }
}

impl<'a> Generator<'a> {
    fn new(
        schema: &'a JsonSchema,
        formats: Formats,
        random: &'a mut Rng,
    ) -> Result<Generator<'a>, Problem> {
        let validator = schema.validator_of_nodes(formats)?;
        Ok(Generator {
            schema,
            validator,
            random,
            attempts: 0,
            open: Vec::new(),
            hopeless: BTreeMap::new(),
        })
    }

    /// Whether values leave out what they can, so that recursive and large ones end.
    fn is_sparing(&self) -> bool {
        self.open.len() >= SHALLOW || self.attempts > USUAL_ATTEMPTS
    }

    fn check(&self, nodes: &[NodeId], value: &Json) -> Result<(), Problem> {
        nodes.iter().try_for_each(|node| self.validator.check(*node, value))
    }

    /// Makes a value that fits all of these nodes.
    fn value(&mut self, nodes: Vec<NodeId>) -> Result<Json, Problem> {
        let depth = self.open.len();
        let repetitions = self.open.iter().filter(|outer| **outer == nodes).count();
        if depth > DEEPEST || self.is_sparing() && repetitions > 1 {
            return wrong("it always contains itself");
        }
        if let Some(problem) = self.hopeless.get(&(depth, nodes.clone())) {
            return Err(problem.clone());
        }
        self.open.push(nodes.clone());
        let mut result = self.attempt(&nodes, 0);
        for number in 1..ATTEMPTS {
            if result.is_ok() || self.attempts > MOST_ATTEMPTS {
                break;
            }
            result = self.attempt(&nodes, number);
        }
        self.open.pop();
        result.inspect_err(|problem| _ = self.hopeless.insert((depth, nodes), problem.clone()))
    }

    fn attempt(&mut self, nodes: &[NodeId], number: usize) -> Result<Json, Problem> {
        self.attempts += 1;
        let mut all = self.schema.all_of(nodes.iter().copied());
        let mut decided = BTreeSet::new();
        self.decide(&mut all, &mut decided);
        let examples = all.annotation("examples").map_or(&[][..], Json::items);
        if number % 5 == 3
            && let Some(suggested) = self.random.choice(examples).or(all.annotation("default"))
            && self.check(nodes, suggested).is_ok()
        {
            return Ok(suggested.clone());
        }
        let mut value = self.candidate(&all, None, number)?;
        while self.add_consequences(&mut all, &value) {
            self.decide(&mut all, &mut decided);
            value = self.candidate(&all, Some(&value), number)?;
        }
        self.check(nodes, &value)?;
        Ok(value)
    }

    /// Adds a random alternative of each choice.
    fn decide(&mut self, all: &mut Conjunction<'_>, decided: &mut BTreeSet<Choice>) {
        loop {
            let Some(choice) = all.choices().find(|choice| !decided.contains(choice)) else {
                return;
            };
            all.add(self.random.choice(self.schema.alternatives(&choice)).copied());
            decided.insert(choice);
        }
    }

    /// Adds the nodes that apply because of this value, and returns whether there are new ones.
    fn add_consequences(&self, all: &mut Conjunction<'_>, value: &Json) -> bool {
        let mut consequences = Vec::new();
        for node in all.nodes() {
            if let Some(condition) = node.child(&Edge::If) {
                let branch =
                    if self.validator.fits(condition, value) { Edge::Then } else { Edge::Else };
                consequences.extend(node.child(&branch));
            }
            let dependents = node.dependent_schemas().filter(|(name, _)| value.has(name));
            consequences.extend(dependents.map(|(_, dependent)| dependent));
        }
        let before = all.ids.len();
        all.add(consequences);
        all.ids.len() > before
    }

    /// An object keeps the properties of the `earlier` candidate that still fit.
    fn candidate(
        &mut self,
        all: &Conjunction<'_>,
        earlier: Option<&Json>,
        attempt: usize,
    ) -> Result<Json, Problem> {
        let nothing = || Problem::new("the schema allows nothing here");
        if all.allows_nothing() {
            return Err(nothing());
        }
        if let Some(listed) = all.listed_values() {
            return self.random.choice(listed).cloned().ok_or_else(nothing);
        }
        let types = match (all.types(), all.nodes().find_map(implied_type)) {
            _ if matches!(earlier, Some(Json::Object(_))) => vec!["object"],
            (Some(types), _) => types,
            (None, Some(implied)) => vec![implied],
            (None, None) if attempt < ATTEMPTS / 3 => vec!["string"],
            (None, None) => TYPES.to_vec(),
        };
        match self.random.choice(types).ok_or_else(nothing)? {
            "array" => self.array(all),
            "object" => self.object(all, earlier, attempt),
            scalar => self.scalar(all, scalar, attempt),
        }
    }

    fn scalar(
        &mut self,
        all: &Conjunction<'_>,
        type_name: &str,
        attempt: usize,
    ) -> Result<Json, Problem> {
        Ok(match type_name {
            "null" => Json::Null,
            "boolean" => Json::Bool(self.random.bool()),
            "integer" => numbers::integer(all, self.random),
            "number" => numbers::number(all, self.random),
            _ => Json::Text(strings::string(all, attempt, self.random)?),
        })
    }
}

/// The type that the author of a schema without `type` has probably meant.
fn implied_type(node: &Node) -> Option<&'static str> {
    let of_edge = |edge: &Edge| match edge {
        Edge::Property(_) | Edge::Pattern(_) | Edge::AdditionalProperties => Some("object"),
        Edge::PrefixItems | Edge::OtherItems | Edge::Contains => Some("array"),
        _ => None,
    };
    let mut keywords = node.assertions.members().iter().map(|keyword| keyword.name.as_str());
    node.edges.keys().find_map(of_edge).or(keywords.find_map(|keyword| match keyword {
        "required" | "minProperties" => Some("object"),
        "minItems" => Some("array"),
        "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum" => Some("number"),
        _ => None,
    }))
}
