//! Regular expressions for names.

use regex_automata::nfa::thompson::{self, pikevm::PikeVM};
use regex_automata::util::syntax;

/// Matches whole names.
#[derive(Clone, Debug)]
pub struct Pattern(PikeVM);

impl Pattern {
    /// The error says what is wrong with the expression.
    pub fn new(text: &str) -> Result<Pattern, String> {
        let syntax = syntax::Config::new().unicode(false).utf8(false);
        // Alone first: "a)|(b" is valid only between parentheses.
        syntax::parse_with(text, &syntax).map_err(|error| {
            let error = error.to_string();
            error.rsplit("error: ").next().unwrap_or_default().to_owned()
        })?;
        let nfa = thompson::Config::new().utf8(false).nfa_size_limit(Some(10 << 20));
        let built = PikeVM::builder().syntax(syntax).thompson(nfa).build(&format!("^(?:{text})$"));
        built.map(Pattern).map_err(|_| "the expression is too large".to_owned())
    }

    pub fn matches(&self, name: &str) -> bool {
        self.0.is_match(&mut self.0.create_cache(), name)
    }
}
