//! Rewrites two valid spellings that the library's parser lacks. Lines keep their numbers.

use super::outline::length_to_skip;

/// Turns `extensions 5 [` into `extensions 5 to 5 [`, and the `-inf` of an option into `-1e999`.
pub(super) fn respelled(text: &str) -> String {
    let mut respelled = String::with_capacity(text.len());
    let mut earlier = [""; 3];
    for token in tokens(text) {
        match (earlier, token) {
            ([_, "extensions", number], "[") if number.parse::<u32>().is_ok() => {
                respelled += &format!(" to {number} [")
            }
            ([name, "=", "-"], "inf") if name != "default" => respelled += "1e999",
            _ => respelled += token,
        }
        if has_meaning(token) {
            earlier = [earlier[1], earlier[2], token];
        }
    }
    respelled
}

pub(super) fn first_word(text: &str) -> Option<&str> {
    tokens(text).find(|token| has_meaning(token))
}

fn has_meaning(token: &str) -> bool {
    !token.starts_with('/') && !token.starts_with(char::is_whitespace)
}

/// Splits a text into words, strings, comments and single characters.
fn tokens(mut rest: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let first = rest.chars().next()?;
        let bytes = rest.as_bytes();
        let word = bytes.iter().take_while(|byte| byte.is_ascii_alphanumeric() || **byte == b'_');
        let length = word.count().max(first.len_utf8() + length_to_skip(bytes[0], &bytes[1..]));
        let (token, following) = rest.split_at(length);
        rest = following;
        Some(token)
    })
}
