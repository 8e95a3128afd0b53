//! A parsed JSON Schema, and what the rest of the crate asks of it.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use serde_json::Value;

use super::graph::{Graph, NodeId};
use super::link::{Linked, link};
use super::validator::{Formats, Patterns, Validator, ValidatorOfNodes};
use crate::import::{Import, Interface};
use crate::json::Json;
use crate::problem::{Problem, wrong};

/// Each validator is compiled when it is first needed. A registry that only stores a schema needs none.
pub(crate) struct JsonSchema {
    pub(super) graph: Graph,
    pub(super) root: NodeId,
    pub(super) patterns: Patterns,
    ignored: BTreeMap<String, NodeId>,
    validator: OnceCell<Result<Validator, Problem>>,
    of_nodes: OnceCell<Result<ValidatorOfNodes, Problem>>,
    of_nodes_with_formats: OnceCell<Result<ValidatorOfNodes, Problem>>,
}

impl JsonSchema {
    pub(crate) fn parse(text: &str, imports: &[Import]) -> Result<JsonSchema, Problem> {
        let Linked { graph, root, missing, ignored, .. } = link(text, imports)?;
        if let Some(need) = missing.first() {
            return wrong(format!(
                "no reference has the name '{}', and nothing is fetched",
                need.name
            ));
        }
        Ok(JsonSchema {
            graph,
            root,
            patterns: Patterns::default(),
            ignored,
            validator: OnceCell::new(),
            of_nodes: OnceCell::new(),
            of_nodes_with_formats: OnceCell::new(),
        })
    }

    pub(crate) fn interface(text: &str) -> Result<Interface, Problem> {
        let Linked { graph, missing, ids: mut inner_names, .. } = link(text, &[])?;
        let json = &graph.documents[0].json;
        let id = json.text_at("$id").or(json.text_at("id"));
        let is_named = id.is_some_and(|id| !id.is_empty() && !id.starts_with('#'));
        let names = inner_names.drain(..inner_names.len().min(usize::from(is_named))).collect();
        Ok(Interface { names, inner_names, needs: missing.into_iter().collect() })
    }

    /// The schema as the user has written it, which is what a registry stores.
    pub(crate) fn written(&self) -> &Json {
        &self.graph.documents[self.graph[self.root].location.document].json
    }

    pub(crate) fn has_field(&self, name: &str) -> bool {
        self.written().get("properties").is_some_and(|properties| properties.has(name))
    }

    pub(crate) fn validate(&self, value: &Json) -> Result<(), Problem> {
        self.validator()?.check(&value.to_value())
    }

    pub(crate) fn validate_text(&self, text: &str) -> Result<(), Problem> {
        match serde_json::from_str::<Value>(text) {
            Ok(value) => self.validator()?.check(&value),
            // Our own parser is slower, but takes deeper values and larger numbers.
            Err(_) => self.validate(&Json::parse(text)?),
        }
    }

    /// Says which parts of the schema will not do what their author expects.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.validator().err().map(|problem| problem.reason));
        for (keyword, node) in &self.ignored {
            let node = &self.graph[*node];
            if node.location.document == self.graph[self.root].location.document {
                let cause = match node.draft.is_known_keyword(keyword) {
                    true => "ignores what is beside \"$ref\"",
                    false => "has no such keyword",
                };
                let pointer = &node.location.pointer;
                warnings.push(format!(
                    "{pointer}/{keyword} has no effect: its draft of JSON Schema {cause}"
                ));
            }
        }
        warnings
    }

    fn validator(&self) -> Result<&Validator, Problem> {
        let compile = || Validator::new(&self.graph, self.root, &self.patterns);
        self.validator.get_or_init(compile).as_ref().map_err(Problem::clone)
    }

    pub(super) fn validator_of_nodes(
        &self,
        formats: Formats,
    ) -> Result<&ValidatorOfNodes, Problem> {
        let kept = match formats {
            Formats::Ignored => &self.of_nodes,
            Formats::Checked => &self.of_nodes_with_formats,
        };
        let compile = || ValidatorOfNodes::new(&self.graph, self.root, &self.patterns, formats);
        kept.get_or_init(compile).as_ref().map_err(Problem::clone)
    }
}
