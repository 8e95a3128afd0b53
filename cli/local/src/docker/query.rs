//! The parameters of a request.

use std::collections::BTreeMap;

use kraft_admin::percent::decode;

pub(super) struct Query(BTreeMap<String, String>);

impl Query {
    /// `a=1&b=x%2Fy`
    pub(super) fn new(text: &str) -> Query {
        let pairs = text.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        Query(pairs.map(|(name, value)| (name.to_owned(), decode(value))).collect())
    }

    /// The value, or an empty text.
    pub(super) fn get(&self, name: &str) -> String {
        self.0.get(name).cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_decoded() {
        let query = Query::new("fromImage=apache%2Fkafka&tag=");
        assert_eq!(query.get("fromImage"), "apache/kafka");
        assert_eq!(query.get("absent"), "");
    }
}
