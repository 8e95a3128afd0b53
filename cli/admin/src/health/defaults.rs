//! Brokers whose files give topics different defaults. A failover would then delete what the last leader has kept.

use std::collections::BTreeMap;

use kraft_output::list;

use super::finding::{Finding, finding};
use crate::placement::{DISCARDING_KEYS, Survey};

pub(super) fn differing(survey: &Survey) -> impl Iterator<Item = Finding> {
    DISCARDING_KEYS.iter().filter_map(|key| {
        let mut by_value = BTreeMap::<&str, Vec<i32>>::new();
        for (id, broker) in &survey.brokers {
            if let Some(value) = broker.topic_defaults.get(key) {
                by_value.entry(value).or_default().push(*id);
            }
        }
        let values = Vec::from_iter(by_value.iter().map(|(value, ids)| format!("{value} on broker {}", list(ids))));
        let what = format!("the default of {key} differs, so a new leader may delete records: {}", values.join(", "));
        let next = "give all brokers' files the same value, or set one for all: kraft configs alter broker '' --set KEY=VALUE";
        (values.len() > 1).then(|| finding("defaults-differ", what, next))
    })
}
