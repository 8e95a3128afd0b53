//! The part of the cluster's metadata that group coordinators need.

use std::collections::BTreeMap;

use crate::collect::CollectByInsert;
use crate::group::{KnownTopic, Notice, OwnTimes};
use crate::metadata::config::{CONSUMER_HEARTBEAT_INTERVAL, CONSUMER_SESSION_TIMEOUT};
use crate::metadata::{Image, ResourceKind};

/// The notice about the groups whose configuration has changed.
pub fn config_notice(before: &Image, after: &Image) -> Option<Notice> {
    let changes = before.configs.changes(&after.configs);
    let groups = changes.filter(|((kind, _), ..)| *kind == ResourceKind::Group);
    let times = groups.map(|((_, group), _, now)| {
        let time = |name: &str| now?.get(name)?.parse().ok();
        let (session_timeout, heartbeat_interval) =
            (time(CONSUMER_SESSION_TIMEOUT), time(CONSUMER_HEARTBEAT_INTERVAL));
        let times = OwnTimes {
            session_timeout,
            heartbeat_interval,
            share_session_timeout: time("share.session.timeout.ms"),
            share_heartbeat_interval: time("share.heartbeat.interval.ms"),
            streams_session_timeout: time("streams.session.timeout.ms"),
            streams_heartbeat_interval: time("streams.heartbeat.interval.ms"),
            standbys: time("streams.num.standby.replicas"),
        };
        (group.clone(), times)
    });
    let times: BTreeMap<_, _> = times.collect_by_insert();
    (!times.is_empty()).then_some(Notice::Configured(times))
}

/// The notices about topics that were created, deleted or got more partitions.
pub fn topic_notices(before: &Image, after: &Image) -> Vec<Notice> {
    let (mut deleted, mut changed) = (BTreeMap::new(), Vec::new());
    for change in before.topics.changes(&after.topics) {
        match change {
            (&id, Some(topic), None) => {
                deleted.insert(topic.name.to_string(), id);
            }
            (&id, had, Some(topic)) => {
                let partitions = topic.partitions.len();
                if had.is_none_or(|had| had.partitions.len() != partitions) {
                    let (name, partitions) = (topic.name.to_string(), partitions as i32);
                    changed.push(KnownTopic { name, id, partitions });
                }
            }
            _ => {}
        }
    }
    let deleted = (!deleted.is_empty()).then_some(Notice::TopicsDeleted(deleted));
    let changed = (!changed.is_empty()).then_some(Notice::TopicsChanged(changed));
    // The deleted ones come first: a new topic can have the name of one of them.
    deleted.into_iter().chain(changed).collect()
}
