//! Makes another value for one place in a record, as masking needs it.

use std::collections::BTreeSet;

use fastrand::Rng;

use super::{ATTEMPTS, Generator};
use crate::json::{Json, steps};
use crate::json_schema::conjunction::Conjunction;
use crate::json_schema::graph::NodeId;
use crate::json_schema::keywords::type_of;
use crate::json_schema::parse::JsonSchema;
use crate::json_schema::validator::Formats;
use crate::problem::Problem;

impl JsonSchema {
    /// Chooses a substitute for the string, number or boolean at a JSON Pointer: the first of `preferred` that
    /// fits its schemas and their formats, or else a random one. `None` if no other value was found to fit.
    pub(crate) fn substitute(
        &self,
        record: &Json,
        pointer: &str,
        preferred: &[Json],
        random: &mut Rng,
    ) -> Result<Option<Json>, Problem> {
        let mut generator = Generator::new(self, Formats::Ignored, random)?;
        let mut old = record;
        let mut nodes = vec![self.root];
        for step in steps(pointer) {
            let all = generator.applying_to(nodes, old);
            nodes = match (old, step.parse()) {
                (Json::Array(_), Ok(index)) => all.of_item(index),
                _ => all.of_property(&step)?,
            };
            old = old
                .child(&step)
                .ok_or_else(|| Problem::new(format!("there is nothing at {pointer}")))?;
        }
        let all = generator.applying_to(nodes.clone(), old);
        let validators = [generator.validator, self.validator_of_nodes(Formats::Checked)?];
        let fits = |new: &Json| {
            new != old
                && validators
                    .iter()
                    .all(|validator| nodes.iter().all(|node| validator.fits(*node, new)))
        };
        if let Some(new) = preferred.iter().find(|new| fits(new)) {
            return Ok(Some(new.clone()));
        }
        for attempt in 0..2 * ATTEMPTS {
            // The old value's own type and alternative come first.
            let new = match attempt < ATTEMPTS {
                true if all.listed_values().is_none() => {
                    generator.scalar(&all, type_of(old), attempt)
                }
                _ => generator.attempt(&nodes, attempt),
            };
            if let Ok(new @ (Json::Text(_) | Json::Number(_) | Json::Bool(_))) = new
                && fits(&new)
            {
                return Ok(Some(new));
            }
        }
        Ok(None)
    }
}

impl<'a> Generator<'a> {
    /// These nodes, with the alternatives and the branches that this value has taken.
    fn applying_to(&self, nodes: Vec<NodeId>, value: &Json) -> Conjunction<'a> {
        let mut all = self.schema.all_of(nodes);
        let mut decided = BTreeSet::new();
        loop {
            let undecided = all.choices().find(|choice| !decided.contains(choice));
            if let Some(choice) = undecided {
                let mut alternatives = self.schema.alternatives(&choice).iter().copied();
                all.add(alternatives.find(|alternative| self.validator.fits(*alternative, value)));
                decided.insert(choice);
            } else if !self.add_consequences(&mut all, value) {
                return all;
            }
        }
    }
}
