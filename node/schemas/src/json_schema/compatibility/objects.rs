//! Compares the keywords for objects.
//!
//! An object is open unless `additionalProperties` closes it, so its writer may have put anything under
//! a name that it does not declare. That is why only a lenient reader can add a typed property to one.

use std::collections::BTreeSet;

use super::goal::{Case, Pair, Rule, Tolerance};
use crate::json::Json;
use crate::json_schema::graph::{Edge, NodeId};
use crate::json_schema::keywords::{dependent_required, required};
use crate::problem::Problem;

/// Adding a property to an open object is the commonest refusal, so its message names the cures.
const OPEN_OBJECT: &str = "the writer's object is open, so it may have written anything under this name; \
                           set \"additionalProperties\": false from the first version on, or use the compatibility policy LENIENT";

impl Pair<'_> {
    pub(super) fn object(&self) -> Result<Rule, Problem> {
        let reader = self.reader.only(self.id);
        let mut parts = vec![self.required_properties()];
        for name in
            BTreeSet::from_iter([reader.declared_names(), self.written.declared_names()].concat())
        {
            let read = reader.of_property(name)?;
            if !read.is_empty() {
                parts.push(self.property(name, read)?.within(name));
            }
        }
        let patterns = &reader.declared_patterns() | &self.written.declared_patterns();
        for pattern in patterns.into_iter().map(Some).chain([None]) {
            let (read, written) =
                (reader.of_other_properties(pattern)?, self.written.of_other_properties(pattern)?);
            let is_open = self.written.schema.all_of(written.clone()).allows_anything();
            let is_tolerated = self.is_lenient()
                && (self.is_closed(&read) || is_open && self.undecided().next().is_none());
            if !is_tolerated {
                parts.push(self.reads_part(read, written).within(pattern.unwrap_or("*")));
            }
        }
        // A name that the writer knows by one pattern may match a new one, too.
        for new in &reader.declared_patterns() - &self.written.declared_patterns() {
            for old in
                self.written.declared_patterns().into_iter().filter(|old| may_overlap(new, old))
            {
                let (read, written) = (
                    reader.of_other_properties(Some(new))?,
                    self.written.of_other_properties(Some(old))?,
                );
                parts.push(self.reads_part(read, written).within(new));
            }
        }
        parts.extend([self.dependencies()?, self.property_names()]);
        Ok(Rule::All(parts))
    }

    fn is_lenient(&self) -> bool {
        self.mode.tolerance == Tolerance::Lenient
    }

    fn is_closed(&self, read: &[NodeId]) -> bool {
        read.iter().any(|id| self.reader.graph[*id].allows_nothing())
    }

    fn property(&self, name: &str, read: Vec<NodeId>) -> Result<Rule, Problem> {
        let writer = self.written.schema;
        let written = self.written.of_property(name)?;
        let is_declared = self.written.nodes().any(|node| node.property(name).is_some())
            || self
                .undecided()
                .any(|choice| writer.graph.evaluated_by(choice.owner).names.contains(name));
        let is_added = !is_declared && writer.all_of(written.clone()).allows_anything();
        let is_removed = self.node.property(name).is_none() && self.is_closed(&read);
        if self.is_lenient() && (is_added || is_removed) {
            return Ok(Rule::HOLDS);
        }
        let rule = self.reads_part(read, written);
        Ok(if is_added { rule.because(OPEN_OBJECT) } else { rule })
    }

    /// A property may become required if it has a default, which the reader can fill in.
    fn required_properties(&self) -> Rule {
        let written = self.written.required();
        let has_default = |name: &str| {
            self.mode.tolerance > Tolerance::Exact
                && self.reader.all_of(self.node.property(name)).annotation("default").is_some()
        };
        let reason = "only the reader requires the property, and has no default for it";
        match required(&self.node.assertions)
            .find(|name| !written.contains(name) && !has_default(name))
        {
            Some(name) => Rule::Fails(reason.to_owned()).within(name),
            None => Rule::HOLDS,
        }
    }

    fn dependencies(&self) -> Result<Rule, Problem> {
        let may_be_written = |name: &str| -> Result<bool, Problem> {
            Ok(!self.written.schema.all_of(self.written.of_property(name)?).allows_nothing())
        };
        let mut parts = Vec::new();
        for dependency in dependent_required(&self.node.assertions) {
            let name = &dependency.name;
            let mut present = self.written.required();
            present.extend(self.written.required_with(name));
            let mut needed = dependency.value.items().iter().filter_map(Json::as_text);
            let is_new = may_be_written(name)? && needed.any(|other| !present.contains(other));
            parts.push(Rule::unless(is_new, "the reader has a new dependency").within(name));
        }
        for (name, read) in self.node.dependent_schemas() {
            if may_be_written(name)? {
                let case = self.narrowed(self.written.children(&Edge::Dependent(name.to_owned())));
                parts.push(self.mode.reads([read], &case));
            }
        }
        Ok(Rule::All(parts))
    }

    fn property_names(&self) -> Rule {
        let Some(read) = self.node.child(&Edge::PropertyNames) else { return Rule::HOLDS };
        let written = Case::of(self.written.schema, self.written.children(&Edge::PropertyNames));
        let rule = self.mode.reads([read], &Case { only_type: Some("string"), ..written });
        rule.because("the reader has stricter \"propertyNames\"")
    }
}

/// Only patterns for names that begin differently are known to be apart, such as `^a_` and `^b_`.
fn may_overlap(one: &str, other: &str) -> bool {
    let (one, other) = (fixed_beginning(one), fixed_beginning(other));
    one.starts_with(other) || other.starts_with(one)
}

fn fixed_beginning(pattern: &str) -> &str {
    let Some(rest) = pattern.strip_prefix('^').filter(|rest| !rest.contains('|')) else {
        return "";
    };
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_/:".contains(letter);
    let (plain, after) = rest.split_at(rest.find(|letter| !is_plain(letter)).unwrap_or(rest.len()));
    // The last letter may be optional.
    if after.starts_with(['?', '*', '{']) { &plain[..plain.len().saturating_sub(1)] } else { plain }
}
