//! Closes the ways to log in that Kafka has and kraft lacks, so that a stand-in serves the others.
//!
//! A compose file often has one listener for each kind of login, of which a test uses one. A node
//! outside of a stand-in refuses to start instead, because its operator wants all of them.

use std::collections::BTreeMap;

use kraft_model::metadata::config::{elements, listener_key};

use super::endpoint;
use super::reader::{Given, LackingLogin};
use super::sasl::MECHANISMS;
use super::source::Layer;

/// Takes these mechanisms out of the keys, and each listener that has no other. Returns a warning
/// for each listener.
pub(super) fn close(given: &mut Layer, lacking: &[LackingLogin]) -> Vec<String> {
    let mut by_listener: BTreeMap<&str, Vec<&LackingLogin>> = BTreeMap::new();
    for login in lacking {
        by_listener.entry(&login.listener).or_default().push(login);
    }
    let mut warnings = Vec::new();
    for (listener, logins) in by_listener {
        let is_lacking =
            |name: &&str| logins.iter().any(|login| login.mechanism.eq_ignore_ascii_case(name));
        let others = Vec::from_iter(elements(&logins[0].enabled).filter(|name| !is_lacking(name)));
        let reasons = logins.iter().map(|login| format!("{} ({})", login.mechanism, login.why));
        let reasons = Vec::from_iter(reasons).join(" and ");
        if others.is_empty() {
            remove_listener(given, listener);
            warnings.push(format!("listener {listener} is closed, because it needs {reasons}"));
        } else {
            let key = format!("listener.name.{}.{MECHANISMS}", listener.to_ascii_lowercase());
            given.insert(key, Given { value: others.join(","), origin: "a stand-in".to_owned() });
            warnings.push(format!("listener {listener} serves without {reasons}"));
        }
    }
    warnings
}

fn remove_listener(given: &mut Layer, name: &str) {
    let is_it = |other: &str| other.eq_ignore_ascii_case(name);
    for key in ["listeners", "advertised.listeners"] {
        if let Some(Given { value, .. }) = given.get_mut(key) {
            let stays = |text: &&str| endpoint::listener(text).is_none_or(|at| !is_it(&at.name));
            *value = Vec::from_iter(elements(value).filter(stays)).join(",");
        }
    }
    given.retain(|key, _| listener_key(key).is_none_or(|(listener, _)| !is_it(listener)));
}
