//! Compares the plain keywords of a node. Each must be at most as strict as the writer's, unless it is
//! for a type that the writer never writes.

use super::goal::{Pair, Rule};
use crate::json_schema::keywords::{
    ITEMS, SIZES, Side, demands_unique_items, is_multiple, is_subtype, listed_values, multiple_of,
    types,
};
use crate::problem::{Problem, wrong};

impl Pair<'_> {
    pub(super) fn plain(&self) -> Result<Rule, Problem> {
        let written_type = self.written_type();
        if let Err(problem) = self.compare_assertions(written_type) {
            return Ok(Rule::Fails(problem.reason));
        }
        let mut parts = vec![self.negation()?];
        if may_be(written_type, "array") {
            parts.extend([self.items(), self.containment()]);
        }
        if may_be(written_type, "object") {
            parts.push(self.object()?);
        }
        Ok(Rule::All(parts))
    }

    fn compare_assertions(&self, written_type: Option<&str>) -> Result<(), Problem> {
        let reader = &self.node.assertions;
        if self.node.allows_nothing() {
            return wrong("it may be written, and the reader allows nothing here");
        }
        if let Some(read) = types(reader)
            && !read
                .iter()
                .any(|read| written_type.is_some_and(|written| is_subtype(written, read)))
        {
            let written = written_type.unwrap_or("anything");
            return wrong(format!("it is written as {written}, and read as {}", read.join(" or ")));
        }
        if listed_values(reader).is_some() {
            return wrong("the reader allows only some values");
        }
        // Nothing tells whether one pattern is stricter than another.
        if may_be(written_type, "string")
            && let Some(pattern) = reader.text_at("pattern")
            && self.written.patterns().all(|written| written != pattern)
        {
            return wrong("the reader has a new \"pattern\"");
        }
        for keywords in SIZES.iter().filter(|keywords| may_be(written_type, keywords.for_type)) {
            let (read, written) = (keywords.allowed_by(reader), self.written.counts(keywords));
            if read.start() > written.start() || read.end() < written.end() {
                return wrong(format!(
                    "the reader has a stricter {} or {}",
                    keywords.min, keywords.max
                ));
            }
        }
        if may_be(written_type, "array")
            && demands_unique_items(reader)
            && !self.written.assertions().any(demands_unique_items)
        {
            return wrong("only the reader demands unique items");
        }
        if may_be(written_type, "number") {
            self.compare_numbers(written_type == Some("integer"))
        } else {
            Ok(())
        }
    }

    fn compare_numbers(&self, are_integers: bool) -> Result<(), Problem> {
        let reader = &self.node.assertions;
        // No bound at all is less than any bound.
        let is_stricter = |side: Side| match (side.bound(reader), self.written.bound(side)) {
            (Some(read), Some(written)) if are_integers => {
                read.least_integer() > written.least_integer()
            }
            (read, written) => read > written,
        };
        if Side::BOTH.into_iter().any(is_stricter) {
            return wrong("the reader has a stricter minimum or maximum");
        }
        let mut written_steps =
            self.written.assertions().filter_map(multiple_of).chain(are_integers.then_some(1.0));
        if multiple_of(reader)
            .is_some_and(|read| !written_steps.any(|written| is_multiple(written, read)))
        {
            return wrong("the reader has a stricter multipleOf");
        }
        Ok(())
    }

    fn items(&self) -> Rule {
        let reader = self.reader.only(self.id);
        let first_alike = reader.prefix_length().max(self.written.prefix_length());
        let of_item = |index| {
            let rule = self.reads_part(reader.of_item(index), self.written.of_item(index));
            if index == first_alike { rule.within("*") } else { rule.within(index) }
        };
        Rule::All((0..=first_alike).take(*self.written.counts(&ITEMS).end()).map(of_item).collect())
    }
}

fn may_be(written_type: Option<&str>, name: &str) -> bool {
    written_type.is_none_or(|written| is_subtype(written, name))
}
