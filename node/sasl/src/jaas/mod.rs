//! JAAS: the value of `sasl.jaas.config`, and files with sections of such values.
//!
//! ```text
//! org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";
//! ```
//!
//! `cli/tests/program/java_files.rs` compares the results with those of Kafka and Java.

mod file;
mod lenient;
mod options;
mod tokens;

use kraft_model::Secret;
use kraft_text::encoding;

pub use file::JaasFile;
pub use options::JavaOptions;
use tokens::{Grammar, Token, Tokens};

/// Kafka's class for PLAIN.
pub const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";

/// Kafka's class for SCRAM.
pub const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";

/// Kafka's class for OAUTHBEARER.
pub const OAUTH_MODULE: &str =
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";

/// Why a value cannot be read. It does not contain the value, which has passwords.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{problem}; expected CLASS required NAME=\"VALUE\" ... ;")]
pub struct JaasError {
    problem: &'static str,
}

/// One login module with its options, such as `username`, `password`, or on a broker `user_alice`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Jaas {
    pub module: String,
    options: Vec<(String, Secret)>,
}

impl Jaas {
    /// Reads a value as [`Jaas::parse_as_kafka`] does. If that fails, a name or value without quotes may have any
    /// letters, as in `password=123`: nodes and clients that have such a value must go on working.
    ///
    /// # Errors
    /// If `text` is not exactly one module in the form above.
    pub fn parse(text: &str) -> Result<Jaas, JaasError> {
        Jaas::parse_as_kafka(text).or_else(|error| lenient::parse(text).ok_or(error))
    }

    /// Reads a value as Kafka's `JaasConfig` does.
    ///
    /// # Errors
    /// If Kafka refuses it.
    pub fn parse_as_kafka(text: &str) -> Result<Jaas, JaasError> {
        let mut tokens = Tokens::new(text, Grammar::Value);
        let module = tokens.next().and_then(Token::text);
        let jaas = Jaas::read(module, &mut tokens, &Ok).and_then(|jaas| match tokens.next() {
            None => Ok(jaas),
            Some(_) => Err("there is text after the semicolon"),
        });
        jaas.map_err(|problem| JaasError { problem: tokens.cause().unwrap_or(problem) })
    }

    /// A warning, if only [`Jaas::parse`] accepts this value.
    pub fn warning(text: &str) -> Option<String> {
        let JaasError { problem } = Jaas::parse_as_kafka(text).err()?;
        lenient::parse(text).map(|_| format!("Apache Kafka would refuse it: {problem}"))
    }

    /// What follows the name of a class, up to the semicolon. Each value passes through `expand`.
    fn read(
        module: Option<String>,
        tokens: &mut Tokens<'_>,
        expand: &dyn Fn(String) -> Result<String, &'static str>,
    ) -> Result<Jaas, &'static str> {
        let module = module.filter(|name| !name.is_empty()).ok_or("the class is missing")?;
        if !tokens.next().and_then(Token::text).is_some_and(|flag| is_flag(&flag)) {
            return Err("the word 'required' does not follow the class");
        }
        let mut jaas = Jaas { module, options: Vec::new() };
        loop {
            let name = match tokens.next().ok_or("the last semicolon is missing")? {
                Token::Sign(';') => return Ok(jaas),
                name => name.text(),
            };
            // Kafka takes any token for a name, and a file only words.
            let is_name = name.is_some() || tokens.grammar == Grammar::Value;
            if !is_name || tokens.next() != Some(Token::Sign('=')) {
                return Err(NO_VALUE);
            }
            let value = expand(tokens.next().and_then(Token::text).ok_or(NO_VALUE)?)?;
            if let Some(name) = name {
                if tokens.grammar == Grammar::File {
                    encoding::check(&name).and(encoding::check(&value))?;
                }
                jaas.set(name, value);
            }
        }
    }

    /// The last of equal options counts.
    fn set(&mut self, name: String, value: String) {
        self.options.retain(|(earlier, _)| *earlier != name);
        self.options.push((name, Secret::new(value)));
    }

    pub fn option(&self, name: &str) -> Option<&Secret> {
        self.options().find(|(option, _)| *option == name).map(|(_, value)| value)
    }

    /// The value of an option as text.
    pub fn text(&self, name: &str) -> Option<&str> {
        std::str::from_utf8(self.option(name)?.expose()).ok()
    }

    pub fn options(&self) -> impl Iterator<Item = (&str, &Secret)> {
        self.options.iter().map(|(name, value)| (name.as_str(), value))
    }
}

const NO_VALUE: &str = "an option has no value, or a semicolon is missing, or a name or value that \
                        begins with a digit or has signs such as @ is not in double quotes";

fn is_flag(word: &str) -> bool {
    ["REQUIRED", "REQUISITE", "SUFFICIENT", "OPTIONAL"].contains(&word.to_uppercase().as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_has_a_class_and_options() {
        let text = format!(
            "{PLAIN_MODULE} required\n  username=\"al=i;ce\" password='a \"b\\\\\\' c' user_bob=tulip ;"
        );
        let jaas = Jaas::parse(&text).expect("a valid value");
        assert_eq!(jaas.module, PLAIN_MODULE);
        assert_eq!(jaas.option("username"), Some(&Secret::new("al=i;ce")));
        assert_eq!(jaas.option("password"), Some(&Secret::new("a \"b\\' c")));
        assert_eq!(jaas.option("user_bob"), Some(&Secret::new("tulip")));
        assert_eq!(jaas.option("other"), None);
        assert!(!format!("{jaas:?}").contains("tulip"));
    }

    #[test]
    fn an_error_names_the_problem_and_no_password() {
        for (text, problem) in [
            ("", "the class is missing"),
            ("C a=hidden;", "'required'"),
            ("C required a;", "has no value"),
            ("C required a=\"hidden;", "quote"),
            ("C required a=\"hidden\"", "semicolon"),
            ("C required a=\"hidden\"; D required;", "after the semicolon"),
        ] {
            let error = Jaas::parse(text).expect_err(text).to_string();
            assert!(error.contains(problem) && !error.contains("hidden"), "{text}: {error}");
        }
    }
}
