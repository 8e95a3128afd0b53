//! A JAAS file, as Java's `ConfigFile` reads it:
//!
//! ```text
//! KafkaServer {
//!     org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="tulip";
//! };
//! ```

use kraft_text::encoding::{NotUtf8, decode};

use super::tokens::{Grammar, Token, Tokens};
use super::{Jaas, JavaOptions};
use crate::file_url::file_path;

/// The sections of a file. A number or sign in place of a name gives a section without one.
#[derive(Clone, Debug)]
pub struct JaasFile(Vec<(Option<String>, Vec<Jaas>)>);

impl JaasFile {
    /// The system property of Java that names the file.
    pub const PROPERTY: &str = "java.security.auth.login.config";

    /// The path in a value of [`JaasFile::PROPERTY`], which may begin with `=`, and may be `file:PATH`.
    pub fn path(location: &str) -> &str {
        let location = location.strip_prefix('=').unwrap_or(location);
        file_path(location).unwrap_or(location)
    }

    /// Reads the content of a file. `${NAME}` in a value stands for a system property in `java`.
    ///
    /// # Errors
    /// The line and the problem. They contain no part of the file, which has passwords.
    pub fn parse(bytes: &[u8], java: &JavaOptions) -> Result<JaasFile, String> {
        let text = decode(bytes, NotUtf8::Mark).map_err(|error| error.to_string())?;
        let mut tokens = Tokens::new(&text, Grammar::File);
        let mut sections = Vec::new();
        while let Some(first) = tokens.next() {
            let name = match first {
                Token::Text(name) | Token::Label(name) => Some(name),
                Token::Number | Token::Sign(_) => None,
            };
            let modules = match sections.iter().any(|(earlier, _)| *earlier == name) {
                true => Err("an earlier section has the same name"),
                false => modules(&mut tokens, java),
            };
            let modules = modules.map_err(|problem| {
                format!("line {}: {}; {FORM}", tokens.line(), tokens.cause().unwrap_or(problem))
            })?;
            sections.push((name, modules));
        }
        Ok(JaasFile(sections))
    }

    /// The modules of a section. To Java an empty section does not exist.
    pub fn section(&self, name: &str) -> Option<&[Jaas]> {
        let (_, modules) = self.0.iter().find(|(known, _)| known.as_deref() == Some(name))?;
        Some(&modules[..]).filter(|modules| !modules.is_empty())
    }

    /// The modules of the first of these sections that exists.
    ///
    /// # Errors
    /// If there is none.
    pub fn first_of(&self, names: &[&str]) -> Result<&[Jaas], String> {
        names.iter().find_map(|name| self.section(name)).ok_or_else(|| {
            format!("there is no section {} with a class; {FORM}", names.join(" or "))
        })
    }
}

const FORM: &str = "expected SECTION { CLASS required NAME=\"VALUE\" ... ; };";

/// What follows the name of a section.
fn modules(tokens: &mut Tokens<'_>, java: &JavaOptions) -> Result<Vec<Jaas>, &'static str> {
    if tokens.next() != Some(Token::Sign('{')) {
        return Err("no { follows the name of a section");
    }
    let mut modules = Vec::new();
    loop {
        match tokens.next().ok_or("the last } is missing")? {
            Token::Sign('}') => break,
            class => modules.push(Jaas::read(class.text(), tokens, &|it| expanded(&it, java))?),
        }
    }
    match tokens.next() {
        Some(Token::Sign(';')) => Ok(modules),
        _ => Err("no semicolon follows the } of a section"),
    }
}

/// Replaces each `${NAME}`. `${{...}}` and a `${` without its end stay as they are.
fn expanded(value: &str, java: &JavaOptions) -> Result<String, &'static str> {
    let (mut done, mut rest) = (String::new(), value);
    while let Some((before, after)) = rest.split_once("${") {
        let is_literal = after.starts_with('{');
        let Some((name, after)) = after.split_once(if is_literal { "}}" } else { "}" }) else {
            break;
        };
        if is_literal {
            done.push_str(&rest[..rest.len() - after.len()]);
        } else {
            let property = if name == "/" { Some("/") } else { java.property(name) };
            done.push_str(before);
            done.push_str(property.ok_or("a value has ${NAME}, and KAFKA_OPTS no -DNAME=VALUE")?);
        }
        rest = after;
    }
    done.push_str(rest);
    match done.is_empty() && !value.is_empty() {
        true => Err("a value has only ${NAME}, and that is empty in KAFKA_OPTS"),
        false => Ok(done),
    }
}
