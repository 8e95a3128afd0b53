//! The one list of the names that are likely to have a secret: of keys, variables, options, headers and parameters.

/// A name with one of these words has a secret, unless its last word says where that is kept.
const WORDS: [&str; 5] = ["password", "passwd", "passphrase", "secret", "jaas"];
const PLACES: [&str; 6] = ["file", "location", "path", "dir", "url", "stdin"];
/// These count without the separators of their words.
const ENDINGS: [&str; 11] = [
    "token",
    "credentials",
    "authorization",
    "cookie",
    "apikey",
    "accesskey",
    "privatekey",
    "keystorekey",
    "keypem",
    "userinfo",
    "sslkey",
];
const LAST_WORDS: [&str; 4] = ["pass", "pwd", "pw", "auth"];

pub fn is_name_of_secret(name: &str) -> bool {
    let lower = name.to_lowercase();
    let words = Vec::from_iter(
        lower.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty()),
    );
    let (joined, last) = (words.concat(), words.last().copied().unwrap_or_default());
    // Kafka's options have keys, too, so only a variable counts, such as `STRIPE_KEY`.
    name.ends_with("_KEY")
        || WORDS.iter().any(|word| joined.contains(word)) && !PLACES.contains(&last)
        || ENDINGS.iter().any(|ending| joined.ends_with(ending))
        || LAST_WORDS.contains(&last) && !joined.ends_with("clientauth")
}

#[cfg(test)]
mod tests {
    use super::is_name_of_secret;

    #[test]
    fn a_secret_is_known_in_each_style_of_name() {
        for name in [
            "DB_PASS",
            "STRIPE_KEY",
            "--api-key",
            "clientSecret",
            "ssl.keystore.key",
            "PGPASSWORD",
            "basic.auth.user.info",
        ] {
            assert!(is_name_of_secret(name), "{name}");
        }
        for name in
            ["key", "--password-file", "--token-url", "ssl.client.auth", "X-Routing-Key", "bypass"]
        {
            assert!(!is_name_of_secret(name), "{name}");
        }
    }
}
