//! The value of `sasl.jaas.config`: the name of a Java class, a flag, and options.
//!
//! ```text
//! org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";
//! ```

use std::iter::Peekable;
use std::str::Chars;

use kraft_model::Secret;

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
    /// # Errors
    /// If `text` is not exactly one module in the form above.
    pub fn parse(text: &str) -> Result<Jaas, JaasError> {
        let mut words = Words(text.chars().peekable());
        let module = words.name()?;
        const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];
        let flag = words.name()?;
        if !FLAGS.iter().any(|known| known.eq_ignore_ascii_case(&flag)) {
            return fault("the word 'required' does not follow the class");
        }
        let mut options = Vec::new();
        while !words.takes(';') {
            let name = words.name()?;
            if !words.takes('=') {
                return fault("an option has no value");
            }
            options.push((name, words.value()?));
        }
        match words.is_over() {
            true => Ok(Jaas { module, options }),
            false => fault("there is text after the semicolon"),
        }
    }

    pub fn option(&self, name: &str) -> Option<&Secret> {
        self.options().find(|(option, _)| *option == name).map(|(_, value)| value)
    }

    pub fn options(&self) -> impl Iterator<Item = (&str, &Secret)> {
        self.options.iter().map(|(name, value)| (name.as_str(), value))
    }
}

fn fault<T>(problem: &'static str) -> Result<T, JaasError> {
    Err(JaasError { problem })
}

struct Words<'a>(Peekable<Chars<'a>>);

impl Words<'_> {
    fn skip_space(&mut self) {
        while self.0.next_if(|letter| letter.is_whitespace()).is_some() {}
    }

    fn takes(&mut self, letter: char) -> bool {
        self.skip_space();
        self.0.next_if_eq(&letter).is_some()
    }

    fn is_over(&mut self) -> bool {
        self.skip_space();
        self.0.peek().is_none()
    }

    /// Letters up to a space, `=` or `;`.
    fn name(&mut self) -> Result<String, JaasError> {
        self.skip_space();
        let mut name = String::new();
        while let Some(letter) = self.0.next_if(|&it| !it.is_whitespace() && !"=;\"'".contains(it))
        {
            name.push(letter);
        }
        if name.is_empty() { fault("a name or the last semicolon is missing") } else { Ok(name) }
    }

    /// A value in quotes, with a backslash before a quote or a backslash in it, or a single word.
    fn value(&mut self) -> Result<Secret, JaasError> {
        self.skip_space();
        let Some(quote) = self.0.next_if(|letter| "\"'".contains(*letter)) else {
            return self.name().map(Secret::new);
        };
        let mut value = String::new();
        while let Some(letter) = self.0.next() {
            match letter {
                '\\' => value.extend(self.0.next()),
                letter if letter == quote => return Ok(Secret::new(value)),
                letter => value.push(letter),
            }
        }
        fault("a quote is not closed")
    }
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
            ("", "a name or the last semicolon"),
            ("C a=hidden;", "'required'"),
            ("C required a;", "has no value"),
            ("C required a=\"hidden;", "quote"),
            ("C required a=\"hidden\"", "semicolon"),
            ("C required a=\"hidden\"; D required;", "after the semicolon"),
        ] {
            let error = Jaas::parse(text).expect_err(text).to_string();
            assert!(error.contains(problem) && !error.contains("tulip"), "{text}: {error}");
        }
    }
}
