//! Warns of a name that does not exist, but is one letter away from a name that does.
//!
//! Brokers accept ACLs and quotas for any name. A user who may not list the names gets no warning.

use kraft_client::Client;
use kraft_output::{notice, visible};

/// Shorter names all resemble each other.
const SHORTEST: usize = 3;

/// Returns the known name that `name` probably means. Names like `orders-1` and `orders-2` differ on purpose.
fn meant<'a>(name: &str, known: impl Iterator<Item = &'a String> + Clone) -> Option<&'a String> {
    let without_digits = |text: &str| text.replace(char::is_numeric, "");
    if known.clone().any(|other| other == name) {
        return None;
    }
    let mut as_long =
        known.filter(|other| other.len() >= SHORTEST && other.len().abs_diff(name.len()) <= 1);
    as_long.find(|other| {
        strsim::osa_distance(name, other) == 1 && without_digits(name) != without_digits(other)
    })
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
pub async fn warn_of_user(client: &Client, name: &str) {
    if let Ok(users) = client.users(None).await {
        warn("user", name, users.iter().map(|user| &user.name));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_slip_of_one_letter_is_a_typing_error() {
        let known = ["orders", "border", "log-1", "a"].map(str::to_owned);
        let meant = |name| super::meant(name, known.iter()).map(String::as_str);
        assert_eq!(["ordres", "Orders", "orderss"].map(meant), [Some("orders"); 3]);
        assert_eq!(["border", "log-2", "orders2", "b", "offers"].map(meant), [None; 5]);
    }
}
