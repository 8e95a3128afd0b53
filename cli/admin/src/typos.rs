//! Warns of a name that does not exist, but is one letter away from a name that does.
//!
//! Brokers accept ACLs and quotas for any name. A user who may not list the names gets no warning.

use kraft_client::Client;
use kraft_output::{notice, visible};

/// Words with at most so many letters resemble each other by chance, as `eu` and `au` do.
const SHORT_WORD: usize = 3;

/// Returns the known name that `name` probably means.
fn meant<'a>(name: &str, known: impl Iterator<Item = &'a String> + Clone) -> Option<&'a String> {
    if known.clone().any(|other| other == name) {
        return None;
    }
    let mut as_long = known.filter(|other| other.len().abs_diff(name.len()) <= 1);
    as_long.find(|other| strsim::osa_distance(name, other) == 1 && !are_siblings(name, other))
}

/// Names like `orders` and `orders2`, or `orders-a` and `orders-b`, differ on purpose.
fn are_siblings<'a>(one: &'a str, other: &'a str) -> bool {
    let without_digits = |name: &str| name.replace(char::is_numeric, "");
    let words = |name: &'a str| name.split(['.', '-', '_']);
    let long_words = |name| String::from_iter(words(name).filter(|word| word.len() > SHORT_WORD));
    let differ_in_short_word = words(one).ne(words(other)) && long_words(one) == long_words(other);
    without_digits(one) == without_digits(other)
        || (one.len() == other.len() && differ_in_short_word)
}

pub fn warn<'a>(kind: &str, name: &str, known: impl Iterator<Item = &'a String> + Clone) {
    if let Some(meant) = meant(name, known) {
        notice(&visible(&format!("warning: '{name}' is no known {kind}; did you mean '{meant}'?")));
    }
}

pub async fn warn_of_topics(client: &Client, names: &[String]) {
    if !names.is_empty()
        && let Ok(metadata) = client.metadata(None).await
    {
        names.iter().for_each(|name| warn("topic", name, metadata.topics.keys()));
    }
}

/// Brokers know only the users who log in by SCRAM.
pub async fn warn_of_users(client: &Client, names: &[&str]) {
    if !names.is_empty()
        && let Ok(users) = client.users(None).await
    {
        names.iter().for_each(|name| warn("user", name, users.iter().map(|user| &user.name)));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_slip_of_one_letter_is_a_typing_error() {
        let known = ["orders", "border", "log-1", "a"].map(str::to_owned);
        let meant = |name| super::meant(name, known.iter()).map(String::as_str);
        assert_eq!(["ordres", "Orders", "orderss"].map(meant), [Some("orders"); 3]);
        assert_eq!(meant("log_1"), Some("log-1"));
        assert_eq!(["border", "log-b", "orders2", "b", "offers"].map(meant), [None; 5]);
    }
}
