//! Chooses the protocol of a group.

use std::collections::{BTreeMap, BTreeSet};

use crate::limits::{MAX_GROUP_PROTOCOLS, MAX_SUBSCRIPTIONS};

use super::classic::ClassicGroup;
use super::embedded::Protocol;

impl ClassicGroup {
    /// Whether a client with these protocols can become a member: all members must support one of
    /// them.
    pub fn supports(&self, protocol_type: &str, protocols: &[Protocol]) -> bool {
        if protocols.len() > MAX_GROUP_PROTOCOLS {
            return false;
        }
        if self.members.is_empty() {
            return !protocol_type.is_empty() && !protocols.is_empty();
        }
        self.protocol_type == protocol_type && protocols.iter().any(|own| self.is_common(own))
    }

    /// Each member votes for the first of its protocols that all members support. If two have the
    /// same number of votes, the name that sorts first wins.
    pub(crate) fn elect_protocol(&self) -> String {
        let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
        for member in self.members.values() {
            if let Some(vote) = member.protocols.iter().find(|own| self.is_common(own)) {
                *votes.entry(&vote.name).or_default() += 1;
            }
        }
        let elected = votes.into_iter().rev().max_by_key(|&(_, votes)| votes);
        elected.map_or_else(String::new, |(name, _)| name.to_owned())
    }

    /// Whether all members support the protocol.
    fn is_common(&self, protocol: &Protocol) -> bool {
        self.tally().protocols.of(protocol.name.as_str()) == self.members.len()
    }

    /// The topics that the members subscribe to.
    pub fn subscription(&self) -> Subscription<'_> {
        if self.protocol_type != CONSUMER {
            return Subscription::Unknown;
        }
        let protocols = self.members.values().flat_map(|member| &member.protocols);
        let mut all = BTreeSet::new();
        for protocol in protocols {
            match topics(&protocol.metadata) {
                Some(topics) if all.len() + topics.len() <= MAX_SUBSCRIPTIONS => all.extend(topics),
                _ => return Subscription::Unknown,
            }
        }
        Subscription::Topics(all)
    }
}

/// The topics that a group reads.
pub enum Subscription<'a> {
    Topics(BTreeSet<&'a str>),
    /// Any topic.
    Unknown,
}

impl Subscription<'_> {
    pub(crate) fn may_contain(&self, topic: &str) -> bool {
        match self {
            Subscription::Topics(topics) => topics.contains(topic),
            Subscription::Unknown => true,
        }
    }
}

/// The protocol type of consumers. Their metadata begins with the topics to which they subscribe.
pub(super) const CONSUMER: &str = "consumer";

/// The topics of a consumer's subscription: a version, then the names, with lengths of two bytes.
/// Later versions have further fields.
fn topics(subscription: &[u8]) -> Option<Vec<&str>> {
    let (_version, rest) = subscription.split_at_checked(2)?;
    let (count, mut rest) = rest.split_first_chunk()?;
    let count = usize::try_from(i32::from_be_bytes(*count)).ok()?;
    let mut topics = Vec::new();
    for _ in 0..count {
        let (length, names) = rest.split_first_chunk()?;
        let length = usize::try_from(i16::from_be_bytes(*length)).ok()?;
        let (name, others) = names.split_at_checked(length)?;
        topics.push(std::str::from_utf8(name).ok()?);
        rest = others;
    }
    Some(topics)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::group::Join;
    use crate::group::member::Member;

    fn join(protocols: Vec<Protocol>) -> Join {
        Join {
            connection: 1,
            accepted: 0,
            group: "readers".to_owned(),
            member: String::new(),
            instance: None,
            client_id: "client".to_owned(),
            client_host: "/127.0.0.1".to_owned(),
            session_timeout: 45_000,
            rebalance_timeout: 300_000,
            protocol_type: "consumer".to_owned(),
            protocols,
            knows_member_id_required: true,
            knows_skip_assignment: true,
        }
    }

    #[test]
    fn the_protocol_of_a_large_group_is_found_at_once() {
        let names: Vec<String> = (0..16).map(|number| format!("protocol{number:02}")).collect();
        let all = names.iter().map(|name| Protocol { name: name.clone(), metadata: Vec::new() });
        let all: Vec<Protocol> = all.collect();
        let mut group = ClassicGroup::load("readers", None);
        for number in 0..3_000 {
            // Only the last member decides it.
            let protocols = if number == 2_999 { all[15..].to_vec() } else { all.clone() };
            let id = format!("member{number:04}");
            group.insert_member(id, Member::joining(number, join(protocols)));
        }
        assert_eq!(group.elect_protocol(), "protocol15");
    }
}
