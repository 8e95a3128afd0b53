//! Regular expressions for names.

use std::collections::BTreeMap;

use kraft_client::{Client, ClientError, TopicMetadata, is_unknown_topic};
use regex_automata::nfa::thompson::{self, pikevm::PikeVM};
use regex_automata::util::syntax;

use super::fault::Fault;

/// Matches whole names.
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

    /// Kafka's `--topic`: commas separate alternatives, and spaces and outer quotes are dropped.
    pub fn of_topics(text: &str) -> Result<Pattern, Fault> {
        let text = text.trim().replace(',', "|").replace(' ', "");
        let text = text.trim_matches(['"', '\'']);
        Pattern::new(text).map_err(|_| Fault::Said(format!("{text} is an invalid regex.")))
    }

    pub fn matches(&self, name: &str) -> bool {
        self.0.is_match(&mut self.0.create_cache(), name)
    }
}

/// All topics. If `expected` may be a name and is missing, waits a moment for it: the command before may have
/// created it through another broker, and no JVM has to start in between.
pub async fn all_topics(
    client: &Client,
    expected: Option<&str>,
) -> Result<BTreeMap<String, TopicMetadata>, ClientError> {
    let mut topics = client.metadata(None).await?.topics;
    let is_legal = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    if let Some(name) = expected.filter(|it| it.chars().all(is_legal) && !topics.contains_key(*it))
    {
        match client.existing_topic(name).await {
            Ok(topic) => topics.extend([(name.to_owned(), topic)]),
            Err(error) if is_unknown_topic(&error) || error.code().is_some() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(topics)
}
