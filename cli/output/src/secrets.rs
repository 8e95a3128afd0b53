//! Hides the passwords in what errors and notices quote.
//!
//! No message repeats the value of a key for secrets. But any other value may have a secret in it:
//! an address with a login, or the rest of a file whose line breaks were lost.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};

const MASK: &str = "***";
/// Advice has these in the place of a secret.
const PLACEHOLDERS: [&str; 2] = ["PASSWORD", "SECRET"];

pub fn without_secrets(text: &str) -> String {
    let is_border = |letter: char| letter.is_whitespace();
    // A key of Kafka may also have a colon in the place of its equals sign.
    let text = match text.split_once(".password:") {
        Some((key, value)) if value.starts_with(char::is_alphanumeric) => {
            let hidden = without_values(&format!("{key}.password={value}"));
            hidden.replacen(&format!(".password={MASK}"), &format!(".password:{MASK}"), 1)
        }
        _ => without_values(text),
    };
    text.split_inclusive(is_border).map(without_login).collect()
}

/// Does the same for an error of the command line, whose `words` the parser may have cut up.
pub fn usage_without_secrets(mut error: clap::Error, words: &[OsString]) -> clap::Error {
    let words = Vec::from_iter(words.iter().map(|word| word.to_string_lossy().into_owned()));
    let kinds =
        [ContextKind::InvalidValue, ContextKind::InvalidArg, ContextKind::InvalidSubcommand];
    for kind in kinds {
        let Some(ContextValue::String(quoted)) = error.get(kind).cloned() else { continue };
        let is_stray = error.kind() == ErrorKind::UnknownArgument && !quoted.starts_with('-');
        let mut sources = words.iter().filter(|word| word.contains(&quoted));
        // A password in one word may have spaces.
        let hidden = |word: &str| without_login(&without_secrets(word));
        let shown = match sources.find(|word| !hidden(word).contains(&quoted)) {
            Some(word) => hidden(word),
            None if is_stray && expects_password(&words, &quoted) => MASK.to_owned(),
            None => continue,
        };
        // A tip would repeat the word, and so may the reason.
        error.remove(ContextKind::Suggested);
        let text = error.to_string().replace(&format!("'{quoted}'"), &format!("'{shown}'"));
        return clap::Error::raw(error.kind(), text.trim_start_matches("error: "));
    }
    error
}

/// People write `-X sasl.password SECRET`, and `users add ann SECRET`.
fn expects_password(words: &[String], stray: &str) -> bool {
    let is_sign = |pair: &[String]| {
        pair == ["users", "add"]
            || pair[1] == stray && ends_with_name_of_secret(pair[0].trim_end_matches('='))
    };
    words.windows(2).any(is_sign)
}

fn ends_with_name_of_secret(text: &str) -> bool {
    let is_border = |letter: char| letter.is_whitespace() || "'\"(/,;".contains(letter);
    text.trim_end().rsplit(is_border).next().is_some_and(kraft_text::is_name_of_secret)
}

/// A password may have any letters, so it is hidden up to the end of its quotation or its line.
fn without_values(text: &str) -> String {
    let (mut shown, mut rest) = (String::new(), text);
    while let Some((before, value)) = rest.split_once('=') {
        shown.extend([before, "="]);
        rest = value;
        if ends_with_name_of_secret(before) && !is_placeholder(value) {
            let line = value.lines().next().unwrap_or_default();
            let is_quoted = shown.matches('\'').count() % 2 == 1;
            shown += MASK;
            rest = &value[line.rfind('\'').filter(|_| is_quoted).unwrap_or(line.len())..];
        }
    }
    shown + rest
}

fn is_placeholder(value: &str) -> bool {
    let word = value.split([' ', '\'', ']', '@', '\n']).next().unwrap_or_default();
    PLACEHOLDERS.contains(&word) || word == MASK || word.starts_with("${")
}

/// Hides the password of `scheme://user:password@host`, and of the same without a scheme.
fn without_login(word: &str) -> String {
    let start = word.find("://").map_or(0, |scheme| scheme + "://".len());
    let Some((login, host)) = word[start..].rsplit_once('@') else { return word.to_owned() };
    let Some((user, password)) = login.split_once(':') else { return word.to_owned() };
    // These look alike: `User:ann@REALM`, `kafka:4@sha256:...`, and the voters `1@a:1,2@b:1`.
    let is_principal = start == 0 && ["User", "Group"].iter().any(|kind| user.ends_with(kind));
    let is_voter = user.split_once('@').is_some_and(|(id, _)| id.ends_with(char::is_numeric))
        && password.ends_with(char::is_numeric)
        && password.contains(',');
    // A group or a transactional id can be `svc:billing@eu`.
    let is_name = start == 0
        && !host.trim_end_matches(|letter: char| !letter.is_alphanumeric()).contains(['.', ':']);
    if is_principal
        || is_voter
        || is_name
        || host.starts_with("sha256:")
        || is_placeholder(password)
    {
        return word.to_owned();
    }
    format!("{}{user}:{MASK}@{host}", &word[..start])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_hidden_and_the_sentence_stays() {
        for (text, shown) in [
            ("'h:1 sasl.password=a b'c' is wrong", "'h:1 sasl.password=***' is wrong"),
            ("'h:1\nSASL.PASSWORD = a' is wrong", "'h:1\nSASL.PASSWORD =***' is wrong"),
            ("read a.pem ssl.key.password=it's\nnext", "read a.pem ssl.key.password=***\nnext"),
            ("'ann:a@b@h:1' is wrong", "'ann:***@h:1' is wrong"),
            ("'ssl.key.password:a' is wrong", "'ssl.key.password:***' is wrong"),
            ("at https://ann@x.y:a:b@h/c", "at https://ann@x.y:***@h/c"),
        ] {
            assert_eq!(without_secrets(text), shown);
            assert_eq!(without_secrets(shown), shown);
        }
    }

    #[test]
    fn advice_and_names_stay_whole() {
        for text in [
            "like https://USER:PASSWORD@HOST, or -X pass=PASSWORD and [password=SECRET] too",
            "pass -X 'sasl.password=${env:NAME}' instead",
            "cannot describe group 'svc:billing@eu': it is missing",
            "'User:ann@EXAMPLE.COM' may not pull kafka:4@sha256:0 from 1@a:1,2@b:1",
        ] {
            assert_eq!(without_secrets(text), text);
        }
    }
}
