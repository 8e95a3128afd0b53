//! Runs the regular expressions of `pattern` and `patternProperties`.
//!
//! The engine takes linear time, whatever a user has written. In return it has no lookaround and no
//! backreferences, so an expression with these is not applied.

use std::collections::BTreeMap;

use regex_automata::nfa::thompson::NFA;
use regex_automata::nfa::thompson::pikevm::PikeVM;

use super::keywords::{additional_properties, declared_property, members};
use crate::json::{Json, Member};

/// The most memory that one compiled expression may take.
const COMPILED_BYTES: usize = 1 << 20;

/// The expressions that one call has compiled.
#[derive(Default)]
pub(super) struct Patterns {
    /// An expression that the engine cannot run has `None`, so it is not compiled again.
    compiled: BTreeMap<String, Option<PikeVM>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Search {
    Found,
    NotFound,
    /// The engine cannot run this expression.
    Unsupported,
}

impl Patterns {
    /// Searches for the expression anywhere in the text.
    pub(super) fn search(&mut self, pattern: &str, text: &str) -> Search {
        match self.compiled.entry(pattern.to_owned()).or_insert_with(|| compile(pattern)) {
            Some(engine) if engine.is_match(&mut engine.create_cache(), text) => Search::Found,
            Some(_) => Search::NotFound,
            None => Search::Unsupported,
        }
    }

    /// All schemas that the property with this name must fit. There is at least one.
    pub(super) fn schemas_of_property<'a>(
        &mut self,
        schema: &'a Json,
        name: &str,
    ) -> Vec<&'a Json> {
        let mut schemas = Vec::from_iter(declared_property(schema, name));
        for Member { name: pattern, value } in members(schema, "patternProperties") {
            if self.search(pattern, name) == Search::Found {
                schemas.push(value);
            }
        }
        if schemas.is_empty() {
            schemas.push(additional_properties(schema));
        }
        schemas
    }
}

fn compile(pattern: &str) -> Option<PikeVM> {
    // JavaScript's classes have only ASCII. Escaped backslashes go first, so that `\\d` is no class.
    let ascii = pattern
        .replace(r"\\", r"\x5c")
        .replace(r"\d", "[0-9]")
        .replace(r"\w", "[0-9A-Za-z_]")
        .replace(r"\s", r"[ \t-\r]");
    let config = NFA::config().nfa_size_limit(Some(COMPILED_BYTES));
    PikeVM::builder().thompson(config).build(&ascii).ok()
}
