//! A schema and its imports as a graph, in which the differences between the drafts are gone.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Index;

use jsonschema::Draft;

use super::address::Location;
use crate::json::Json;

/// The nodes of a document are numbered in the order in which they are written.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NodeId(pub usize);

#[derive(Default)]
pub(super) struct Graph {
    /// The imports, then the schema itself, and then the meta-schemas that these refer to.
    pub documents: Vec<Document>,
    pub nodes: Vec<Node>,
}

pub(super) struct Document {
    /// The name of the import. The schema's own document has the empty name.
    pub name: String,
    pub json: Json,
}

/// One schema, without those within it.
pub(super) struct Node {
    pub location: Location,
    pub draft: Draft,
    /// Whether it is a document, or has an `$id` that makes it one within another.
    pub is_resource: bool,
    /// The keywords that limit a value and hold no schemas, sorted. The schema `false` has `false` here.
    pub assertions: Json,
    /// The keywords that limit nothing and are still of use, such as `default` and `format`.
    pub annotations: Json,
    pub edges: BTreeMap<Edge, Vec<NodeId>>,
    pub references: Vec<Reference>,
    /// This is equal for nodes that are written alike, apart from annotations. It follows no `$ref`.
    pub fingerprint: u64,
    pub evaluated: OnceCell<Evaluated>,
}

pub(super) struct Reference {
    /// `$ref`, `$dynamicRef` or `$recursiveRef`.
    pub keyword: &'static str,
    pub target: NodeId,
}

/// The keyword that leads from a schema to another.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Edge {
    Reference,
    AllOf,
    AnyOf,
    OneOf,
    Not,
    If,
    Then,
    Else,
    /// The first items of a tuple, each with a schema of its own.
    PrefixItems,
    /// The items behind these.
    OtherItems,
    UnevaluatedItems,
    Contains,
    PropertyNames,
    AdditionalProperties,
    UnevaluatedProperties,
    /// The schema for a whole object that has the property with this name.
    Dependent(String),
    Pattern(String),
    Property(String),
}

impl Edge {
    /// Whether its schemas describe the same value, and not a part of it.
    fn is_in_place(&self) -> bool {
        use Edge::{AllOf, AnyOf, Dependent, Else, If, OneOf, Reference, Then};
        matches!(self, Reference | AllOf | AnyOf | OneOf | If | Then | Else | Dependent(_))
    }
}

/// The properties and items for which a node has a schema, itself or in any of its alternatives.
/// `unevaluatedProperties` and `unevaluatedItems` apply to all others.
#[derive(Default)]
pub(super) struct Evaluated {
    pub names: BTreeSet<String>,
    pub patterns: BTreeSet<String>,
    pub has_all_properties: bool,
    /// So many of the first items are evaluated.
    pub items: usize,
    pub has_all_items: bool,
}

impl Node {
    pub(super) fn allows_nothing(&self) -> bool {
        self.assertions == Json::Bool(false)
    }

    pub(super) fn allows_anything(&self) -> bool {
        !self.allows_nothing() && self.assertions.members().is_empty() && self.edges.is_empty()
    }

    pub(super) fn children(&self, edge: &Edge) -> &[NodeId] {
        self.edges.get(edge).map_or(&[], Vec::as_slice)
    }

    pub(super) fn child(&self, edge: &Edge) -> Option<NodeId> {
        self.children(edge).first().copied()
    }

    pub(super) fn property(&self, name: &str) -> Option<NodeId> {
        self.child(&Edge::Property(name.to_owned()))
    }

    pub(super) fn properties(&self) -> impl Iterator<Item = (&str, NodeId)> {
        self.named(Edge::Property(String::new()))
    }

    pub(super) fn pattern_properties(&self) -> impl Iterator<Item = (&str, NodeId)> {
        self.named(Edge::Pattern(String::new()))
    }

    pub(super) fn dependent_schemas(&self) -> impl Iterator<Item = (&str, NodeId)> {
        self.named(Edge::Dependent(String::new()))
    }

    /// The edges of the same kind as `first`, with their names.
    fn named(&self, first: Edge) -> impl Iterator<Item = (&str, NodeId)> {
        let kind = std::mem::discriminant(&first);
        self.edges.range(first..).map_while(move |(edge, children)| match edge {
            _ if std::mem::discriminant(edge) != kind => None,
            Edge::Dependent(name) | Edge::Pattern(name) | Edge::Property(name) => {
                Some((name.as_str(), children[0]))
            }
            _ => None,
        })
    }
}

impl Index<NodeId> for Graph {
    type Output = Node;

    fn index(&self, id: NodeId) -> &Node {
        &self.nodes[id.0]
    }
}

impl Graph {
    /// These nodes, and all to which the chosen edges lead from them.
    pub(super) fn reachable(
        &self,
        from: impl IntoIterator<Item = NodeId>,
        follows: fn(&Edge) -> bool,
    ) -> BTreeSet<NodeId> {
        let mut found = BTreeSet::new();
        let mut pending = Vec::from_iter(from);
        while let Some(id) = pending.pop() {
            if found.insert(id) {
                let followed = self[id].edges.iter().filter(|(edge, _)| follows(edge));
                pending.extend(followed.flat_map(|(_, children)| children));
            }
        }
        found
    }

    pub(super) fn evaluated_by(&self, outer: NodeId) -> &Evaluated {
        self[outer].evaluated.get_or_init(|| {
            let mut all = Evaluated::default();
            for id in self.reachable([outer], Edge::is_in_place) {
                for (edge, children) in &self[id].edges {
                    match edge {
                        Edge::Property(name) => _ = all.names.insert(name.clone()),
                        Edge::Pattern(pattern) => _ = all.patterns.insert(pattern.clone()),
                        Edge::AdditionalProperties => all.has_all_properties = true,
                        Edge::UnevaluatedProperties if id != outer => all.has_all_properties = true,
                        Edge::PrefixItems => all.items = all.items.max(children.len()),
                        Edge::OtherItems | Edge::Contains => all.has_all_items = true,
                        Edge::UnevaluatedItems if id != outer => all.has_all_items = true,
                        _ => {}
                    }
                }
            }
            all
        })
    }
}
