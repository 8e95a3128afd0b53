//! Makes the candidates for arrays and objects.

use std::collections::BTreeSet;

use super::{ATTEMPTS, Generator, patterns};
use crate::json::{Json, Member};
use crate::json_schema::conjunction::Conjunction;
use crate::json_schema::graph::{Edge, Node};
use crate::json_schema::keywords::{CONTAINS, ITEMS, PROPERTIES, demands_unique_items};
use crate::problem::Problem;
use crate::samples::{LONGEST, nearest_allowed};

impl Generator<'_> {
    fn usual_count(&mut self) -> usize {
        if self.is_sparing() { 0 } else { self.random.usize(..4) }
    }

    pub(super) fn array(&mut self, all: &Conjunction<'_>) -> Result<Json, Problem> {
        let mut contained = Vec::new();
        for node in all.nodes() {
            let count = nearest_allowed(1, &CONTAINS.allowed_by(&node.assertions));
            contained.extend(node.children(&Edge::Contains).repeat(count));
        }
        let allowed = all.counts(&ITEMS);
        let count = nearest_allowed(
            self.usual_count().max(all.prefix_length() + contained.len()),
            &allowed,
        );
        let are_unique = all.assertions().any(demands_unique_items);
        let mut items = Vec::new();
        let mut seen = BTreeSet::new();
        for _ in 0..count * ATTEMPTS {
            let index = items.len();
            if index == count {
                break;
            }
            // The last items are those that `contains` asks for.
            let mut nodes = all.of_item(index);
            nodes.extend(contained.get(count - 1 - index));
            match self.value(nodes) {
                Ok(item) if are_unique && !seen.insert(item.clone()) => {}
                Ok(item) => items.push(item),
                Err(_) if allowed.contains(&index) => break,
                Err(problem) => return Err(problem.within(index)),
            }
        }
        Ok(Json::Array(items))
    }

    pub(super) fn object(
        &mut self,
        all: &Conjunction<'_>,
        earlier: Option<&Json>,
        attempt: usize,
    ) -> Result<Json, Problem> {
        let required = all.required();
        let mut properties = Vec::new();
        for name in self.property_names(all, earlier, attempt) {
            let nodes = all.of_property(&name)?;
            let value = match earlier.and_then(|earlier| earlier.get(&name)) {
                Some(kept) if self.check(&nodes, kept).is_ok() => Ok(kept.clone()),
                _ => self.value(nodes),
            };
            match value {
                Ok(value) => properties.push(Member { name, value }),
                Err(problem) if required.contains(name.as_str()) => {
                    return Err(problem.within(name));
                }
                Err(_) => {}
            }
        }
        Ok(Json::Object(properties))
    }

    /// Chooses the properties of an object. Attempts differ in the share of the optional ones, because a
    /// `oneOf` or a `not` often forbids some of them.
    fn property_names(
        &mut self,
        all: &Conjunction<'_>,
        earlier: Option<&Json>,
        attempt: usize,
    ) -> Vec<String> {
        let shares = if self.is_sparing() { [0.0, 0.0, 0.3] } else { [0.75, 0.4, 0.0] };
        let allowed = all.counts(&PROPERTIES);
        let mut declared = all.declared_names();
        declared.retain(|name| all.nodes().any(|node| node.property(name).is_some()));
        let mut names = BTreeSet::from_iter(all.required().into_iter().map(str::to_owned));
        let mut optional = declared.clone();
        self.random.shuffle(&mut optional);
        for name in optional {
            let is_wanted = match earlier {
                Some(earlier) => earlier.has(name),
                None => self.random.f64() < shares[attempt % shares.len()],
            };
            if names.len() < *allowed.start() || is_wanted && names.len() < *allowed.end() {
                names.insert(name.to_owned());
            }
        }
        let is_map = declared.is_empty() && all.nodes().any(|node| self.describes_entries(node));
        let count = nearest_allowed(if is_map { self.usual_count() } else { 0 }, &allowed);
        for _ in 0..(count * ATTEMPTS).min(LONGEST) {
            if names.len() < count {
                names.extend(self.undeclared_name(all));
            }
        }
        let mut pending = Vec::from_iter(names.iter().cloned());
        while let Some(name) = pending.pop() {
            let needed = all.required_with(&name).into_iter().map(str::to_owned);
            pending.extend(needed.filter(|needed| names.insert(needed.clone())));
        }
        let mut in_order = Vec::from_iter(declared.into_iter().filter_map(|name| names.take(name)));
        in_order.extend(names);
        in_order
    }

    fn describes_entries(&self, node: &Node) -> bool {
        let additional = node.child(&Edge::AdditionalProperties);
        node.pattern_properties().next().is_some()
            || additional.is_some_and(|id| !self.schema.graph[id].allows_nothing())
    }

    fn undeclared_name(&mut self, all: &Conjunction<'_>) -> Option<String> {
        let of_names = all.children(&Edge::PropertyNames);
        let known = Vec::from_iter(all.nodes().flat_map(Node::pattern_properties));
        if let Some((pattern, _)) = self.random.choice(known)
            && let Some(name) =
                patterns::Sampler::of(pattern).map(|sampler| sampler.sample(0, self.random))
            && self.check(&of_names, &Json::text(&name)).is_ok()
        {
            return Some(name);
        }
        Some(self.value(of_names).ok()?.as_text()?.to_owned())
    }
}
