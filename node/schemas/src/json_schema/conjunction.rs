//! What several nodes together demand of one value, and of its properties and items.
//!
//! `$ref` and `allOf` spread the description of a value over many nodes. A comparison and the generator
//! must see them all at once.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::graph::{Edge, Evaluated, Node, NodeId};
use super::keywords::{self, Bound, CountKeywords, Side, TYPES, is_subtype, type_of};
use super::parse::JsonSchema;
use crate::json::Json;
use crate::problem::Problem;

/// The nodes that one value must all fit. Without any, every value fits.
#[derive(Clone)]
pub(super) struct Conjunction<'a> {
    pub schema: &'a JsonSchema,
    pub ids: BTreeSet<NodeId>,
}

/// An `anyOf` or a `oneOf`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Choice {
    pub owner: NodeId,
    pub edge: Edge,
}

impl JsonSchema {
    /// These nodes, with all that their `$ref` and `allOf` add.
    pub(super) fn all_of(&self, ids: impl IntoIterator<Item = NodeId>) -> Conjunction<'_> {
        let ids = self.graph.reachable(ids, |edge| matches!(edge, Edge::Reference | Edge::AllOf));
        Conjunction { schema: self, ids }
    }

    /// One node, without its `$ref` and `allOf`.
    pub(super) fn only(&self, id: NodeId) -> Conjunction<'_> {
        Conjunction { schema: self, ids: BTreeSet::from([id]) }
    }

    pub(super) fn alternatives(&self, choice: &Choice) -> &[NodeId] {
        self.graph[choice.owner].children(&choice.edge)
    }

    /// The types that the schema names for a whole value, itself or in its alternatives.
    pub(crate) fn named_types(&self) -> BTreeSet<&str> {
        let follows =
            |edge: &Edge| matches!(edge, Edge::Reference | Edge::AllOf | Edge::AnyOf | Edge::OneOf);
        let mut names = BTreeSet::new();
        for id in self.graph.reachable([self.root], follows) {
            let assertions = &self.graph[id].assertions;
            names.extend(keywords::types(assertions).unwrap_or_default());
            for value in keywords::listed_values(assertions).unwrap_or_default() {
                names.insert(type_of(value));
            }
        }
        names
    }
}

impl<'a> Conjunction<'a> {
    pub(super) fn add(&mut self, ids: impl IntoIterator<Item = NodeId>) {
        self.ids.extend(self.schema.all_of(ids).ids);
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = &'a Node> {
        self.ids.iter().map(|id| &self.schema.graph[*id])
    }

    pub(super) fn assertions(&self) -> impl Iterator<Item = &'a Json> {
        self.nodes().map(|node| &node.assertions)
    }

    pub(super) fn annotation(&self, name: &str) -> Option<&'a Json> {
        self.nodes().find_map(|node| node.annotations.get(name))
    }

    pub(super) fn children(&self, edge: &Edge) -> Vec<NodeId> {
        self.nodes().flat_map(|node| node.children(edge)).copied().collect()
    }

    pub(super) fn allows_nothing(&self) -> bool {
        let forbids_anything = |node: &Node| {
            node.child(&Edge::Not).is_some_and(|id| self.schema.graph[id].allows_anything())
        };
        self.nodes().any(|node| node.allows_nothing() || forbids_anything(node))
    }

    pub(super) fn allows_anything(&self) -> bool {
        self.nodes().all(Node::allows_anything)
    }

    pub(super) fn choices(&self) -> impl Iterator<Item = Choice> {
        let of_node =
            |owner: &NodeId| [Edge::AnyOf, Edge::OneOf].map(|edge| Choice { owner: *owner, edge });
        self.ids
            .iter()
            .flat_map(of_node)
            .filter(|choice| !self.schema.alternatives(choice).is_empty())
    }

    /// The types that all nodes allow, or `None` if no node has `type`.
    pub(super) fn types(&self) -> Option<Vec<&'static str>> {
        let lists = Vec::from_iter(self.assertions().filter_map(keywords::types));
        let is_allowed =
            |name: &str| lists.iter().all(|list| list.iter().any(|wide| is_subtype(name, wide)));
        let is_widest = |name: &str| name != "integer" || !is_allowed("number");
        let allowed = TYPES.into_iter().filter(|name| is_allowed(name) && is_widest(name));
        if lists.is_empty() { None } else { Some(allowed.collect()) }
    }

    /// The values of an allowed type that each `enum` and `const` has, or `None` if there is neither.
    pub(super) fn listed_values(&self) -> Option<Vec<&'a Json>> {
        let lists = Vec::from_iter(self.assertions().filter_map(keywords::listed_values));
        let mut values = Vec::from_iter(*lists.iter().min_by_key(|list| list.len())?);
        values.retain(|value| lists.iter().all(|list| list.binary_search(value).is_ok()));
        if let Some(types) = self.types() {
            values.retain(|value| types.iter().any(|wide| is_subtype(type_of(value), wide)));
        }
        Some(values)
    }

    pub(super) fn bound(&self, side: Side) -> Option<Bound> {
        let bounds = self.assertions().filter_map(|assertions| side.bound(assertions));
        bounds.reduce(|one, other| if one > other { one } else { other })
    }

    pub(super) fn counts(&self, keywords: &CountKeywords) -> RangeInclusive<usize> {
        let ranges = self.assertions().map(|assertions| keywords.allowed_by(assertions));
        ranges.fold(0..=usize::MAX, |one, other| {
            *one.start().max(other.start())..=*one.end().min(other.end())
        })
    }

    pub(super) fn patterns(&self) -> impl Iterator<Item = &'a str> {
        self.assertions().filter_map(|assertions| assertions.text_at("pattern"))
    }

    pub(super) fn required(&self) -> BTreeSet<&'a str> {
        self.assertions().flat_map(keywords::required).collect()
    }

    /// The properties that an object must also have if it has this one.
    pub(super) fn required_with(&self, name: &str) -> Vec<&'a str> {
        let dependencies = self.assertions().flat_map(keywords::dependent_required);
        let lists = dependencies.filter(|dependency| dependency.name == name);
        lists.flat_map(|list| list.value.items()).filter_map(Json::as_text).collect()
    }

    /// The names in `properties`, as they are written, and then those that `unevaluatedProperties` spares.
    pub(super) fn declared_names(&self) -> Vec<&'a str> {
        let mut properties = Vec::from_iter(self.nodes().flat_map(Node::properties));
        properties.sort_by_key(|(_, id)| *id);
        let mut names = Vec::from_iter(properties.into_iter().map(|(name, _)| name));
        names.extend(self.spared().flat_map(|spared| &spared.names).map(String::as_str));
        let mut seen = BTreeSet::new();
        names.retain(|name| seen.insert(*name));
        names
    }

    /// The same for `patternProperties`.
    pub(super) fn declared_patterns(&self) -> BTreeSet<&'a str> {
        let own = self.nodes().flat_map(Node::pattern_properties).map(|(pattern, _)| pattern);
        own.chain(self.spared().flat_map(|spared| &spared.patterns).map(String::as_str)).collect()
    }

    fn spared(&self) -> impl Iterator<Item = &'a Evaluated> {
        let graph = &self.schema.graph;
        let closing =
            self.ids.iter().filter(|id| graph[**id].child(&Edge::UnevaluatedProperties).is_some());
        closing.map(|id| graph.evaluated_by(*id))
    }

    /// The nodes that the property with this name must fit.
    pub(super) fn of_property(&self, name: &str) -> Result<Vec<NodeId>, Problem> {
        self.of_properties(Some(name), |pattern| self.schema.patterns.matches(pattern, name))
    }

    /// The nodes for undeclared properties that match this pattern, or none. Patterns are told apart by their texts.
    pub(super) fn of_other_properties(
        &self,
        pattern: Option<&str>,
    ) -> Result<Vec<NodeId>, Problem> {
        self.of_properties(None, |own| Ok(pattern == Some(own)))
    }

    fn of_properties(
        &self,
        name: Option<&str>,
        matches: impl Fn(&str) -> Result<bool, Problem>,
    ) -> Result<Vec<NodeId>, Problem> {
        let mut all = Vec::new();
        for (id, node) in self.ids.iter().zip(self.nodes()) {
            let mut own = Vec::from_iter(name.and_then(|name| node.property(name)));
            for (pattern, of_pattern) in node.pattern_properties() {
                if matches(pattern)? {
                    own.push(of_pattern);
                }
            }
            if own.is_empty() {
                own.extend(node.child(&Edge::AdditionalProperties));
            }
            if own.is_empty()
                && let Some(unevaluated) = node.child(&Edge::UnevaluatedProperties)
            {
                let evaluated = self.schema.graph.evaluated_by(*id);
                let mut is_evaluated = evaluated.has_all_properties
                    || name.is_some_and(|name| evaluated.names.contains(name));
                for pattern in &evaluated.patterns {
                    is_evaluated |= matches(pattern)?;
                }
                if !is_evaluated {
                    own.push(unevaluated);
                }
            }
            all.extend(own);
        }
        Ok(all)
    }

    /// From this index on, all items have the same schemas.
    pub(super) fn prefix_length(&self) -> usize {
        let length = |(id, node): (&NodeId, &Node)| match node.child(&Edge::UnevaluatedItems) {
            Some(_) => self.schema.graph.evaluated_by(*id).items,
            None => node.children(&Edge::PrefixItems).len(),
        };
        self.ids.iter().zip(self.nodes()).map(length).max().unwrap_or(0)
    }

    /// The nodes that the item with this index must fit.
    pub(super) fn of_item(&self, index: usize) -> Vec<NodeId> {
        let of_node = |(id, node): (&NodeId, &Node)| {
            let unevaluated = node.child(&Edge::UnevaluatedItems).filter(|_| {
                let evaluated = self.schema.graph.evaluated_by(*id);
                !evaluated.has_all_items && index >= evaluated.items
            });
            let of_prefix = node.children(&Edge::PrefixItems).get(index).copied();
            of_prefix.or(node.child(&Edge::OtherItems)).or(unevaluated)
        };
        self.ids.iter().zip(self.nodes()).filter_map(of_node).collect()
    }
}
