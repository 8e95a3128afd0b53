//! Regular expressions for names.

use regex_automata::nfa::thompson::{self, pikevm::PikeVM};
use regex_automata::util::syntax;
use regex_syntax::hir::literal::{Extractor, Literal};

/// No topic is expected to have this name, or one that ends so.
pub const ANY_TOPIC: &str = "kraft-any-other-topic";

/// Matches whole names.
#[derive(Clone, Debug)]
pub struct Pattern {
    matcher: PikeVM,
    /// The names that it spells out, and one for each beginning of others.
    samples: Vec<String>,
}

impl Pattern {
    /// The error says what is wrong with the expression.
    pub fn new(text: &str) -> Result<Pattern, String> {
        let syntax = syntax::Config::new().unicode(false).utf8(false);
        // Alone first: "a)|(b" is valid only between parentheses.
        let parsed = syntax::parse_with(text, &syntax).map_err(|error| {
            let error = error.to_string();
            error.rsplit("error: ").next().unwrap_or_default().to_owned()
        })?;
        let nfa = thompson::Config::new().utf8(false).nfa_size_limit(Some(10 << 20));
        let built = PikeVM::builder().syntax(syntax).thompson(nfa).build(&format!("^(?:{text})$"));
        let matcher = built.map_err(|_| "the expression is too large".to_owned())?;
        let sample = |beginning: &Literal| {
            let rest = if beginning.is_exact() { "" } else { ANY_TOPIC };
            format!("{}{rest}", String::from_utf8_lossy(beginning.as_bytes()))
        };
        let samples = match Extractor::new().extract(&parsed).literals() {
            Some(beginnings) => beginnings.iter().map(sample).collect(),
            None => vec![ANY_TOPIC.to_owned()],
        };
        Ok(Pattern { matcher, samples })
    }

    pub fn samples(&self) -> impl Iterator<Item = &str> {
        self.samples.iter().map(String::as_str)
    }

    pub fn matches(&self, name: &str) -> bool {
        self.matcher.is_match(&mut self.matcher.create_cache(), name)
    }
}
