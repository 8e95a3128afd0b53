//! What the files own, by their `owns:`. Nothing else is deleted.

use std::collections::BTreeSet;

use kraft_model::access::{Acl, ResourceType};
use kraft_model::quota::{Entity, EntityType};

use super::tool_topics::ToolTopic;
use crate::pattern::Pattern;
use crate::requests::quotas::DEFAULT;

/// This word stands for all ACLs or all quotas.
pub(super) const ALL: &str = "all";

/// Of a part that is `None` the files own nothing.
#[derive(Clone, Debug, Default)]
pub(super) struct Boundary {
    pub topics: Option<Names>,
    pub acls: Option<Vec<OwnedAcls>>,
    pub quotas: Option<Vec<OwnedQuotas>>,
}

/// Whole names, patterns like `shop.*`, and regular expressions between slashes.
///
/// A dot in a pattern is only a dot. As a regular expression, `shop.*` would also own `shopping`.
#[derive(Clone, Debug, Default)]
pub(super) struct Names {
    whole: BTreeSet<String>,
    /// Each one has its text as it was written.
    patterns: Vec<(String, Pattern)>,
}

impl Names {
    /// The error says what is wrong with the text.
    pub(super) fn add(&mut self, text: &str) -> Result<(), String> {
        let expression = match text.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) {
            Some(expression) => expression.to_owned(),
            None if text.contains('*') => {
                let escaped = |byte| match byte {
                    b'*' => ".*".to_owned(),
                    byte => format!("\\x{byte:02x}"),
                };
                text.bytes().map(escaped).collect()
            }
            None => {
                self.whole.insert(text.to_owned());
                return Ok(());
            }
        };
        self.patterns.push((text.to_owned(), Pattern::new(&expression)?));
        Ok(())
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.whole.contains(name) || self.patterns.iter().any(|(_, pattern)| pattern.matches(name))
    }

    /// Whether a tool's topic is among the names on purpose, and not only by a wide pattern.
    pub(super) fn names_tool_topic(&self, name: &str, topic: &ToolTopic) -> bool {
        let is_meant =
            |(text, pattern): &(String, Pattern)| topic.is_named_in(text) && pattern.matches(name);
        self.whole.contains(name) || self.patterns.iter().any(is_meant)
    }

    pub(super) fn samples(&self) -> Vec<&str> {
        let of_patterns = self.patterns.iter().flat_map(|(_, pattern)| pattern.samples());
        self.whole.iter().map(String::as_str).chain(of_patterns).collect()
    }

    pub(super) fn written(&self) -> Vec<&str> {
        let patterns = self.patterns.iter().map(|(text, _)| text);
        self.whole.iter().chain(patterns).map(String::as_str).collect()
    }
}

/// The ACLs of these principals on any of these resources. What is missing restricts nothing.
#[derive(Clone, Debug, Default)]
pub(super) struct OwnedAcls {
    pub principals: Option<Names>,
    pub resources: Vec<(ResourceType, Names)>,
}

/// The quotas of the entities that have all of these parts.
#[derive(Clone, Debug, Default)]
pub(super) struct OwnedQuotas(pub Vec<(EntityType, Names)>);

impl Boundary {
    pub(super) fn has_topic(&self, name: &str) -> bool {
        self.topics.as_ref().is_some_and(|names| names.contains(name))
    }

    pub(super) fn has_acl(&self, Acl { on, entry }: &Acl) -> bool {
        let is_resource = |(resource, names): &(ResourceType, Names)| {
            *resource == on.resource && names.contains(&on.name)
        };
        self.acls.iter().flatten().any(|OwnedAcls { principals, resources }| {
            principals.as_ref().is_none_or(|names| names.contains(entry.principal.as_str()))
                && (resources.is_empty() || resources.iter().any(is_resource))
        })
    }

    pub(super) fn has_quota(&self, entity: &Entity) -> bool {
        let has_part = |(wanted, names): &(EntityType, Names)| {
            let mut parts = entity.parts();
            parts.any(|(of, name)| of == *wanted && names.contains(name.text().unwrap_or(DEFAULT)))
        };
        self.quotas.iter().flatten().any(|OwnedQuotas(parts)| parts.iter().all(has_part))
    }
}
