//! A verdict quotes the application's output and its calls, and is often stored by a CI system. This
//! module hides the passwords and tokens that addresses have in such a text.

const MASK: &str = "***";
/// The value of a parameter is hidden if its name ends with one of these.
const SECRET_NAMES: [&str; 6] = ["password", "pwd", "secret", "token", "api_key", "apikey"];

pub(crate) fn masked(text: &str) -> String {
    let ends_part = |letter: char| letter.is_whitespace() || "&;,?\"".contains(letter);
    let mut masked = String::with_capacity(text.len());
    for part in text.split_inclusive(ends_part) {
        let word = part.trim_end_matches(ends_part);
        masked += &without_secret(word).unwrap_or_else(|| word.to_owned());
        masked += &part[word.len()..];
    }
    masked
}

fn without_secret(word: &str) -> Option<String> {
    if let Some((name, _)) = word.split_once('=')
        && SECRET_NAMES.iter().any(|secret| name.to_lowercase().ends_with(secret))
    {
        return Some(format!("{name}={MASK}"));
    }
    let (scheme, rest) = word.split_once("://")?;
    let (login, address) = rest.rsplit_once('@')?;
    let (user, _password) = login.split_once(':')?;
    Some(format!("{scheme}://{user}:{MASK}@{address}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_and_tokens_are_hidden_and_all_else_stays() {
        let text = "no postgres://app:PW@db:1/x?a=b&api_key=PW, Password=PW;id=7 http://db:1";
        assert_eq!(masked(text), text.replace("PW", MASK));
    }
}
