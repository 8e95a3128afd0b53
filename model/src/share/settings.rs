//! The configuration of a share group, as far as the leaders of partitions use it.

use serde::{Deserialize, Serialize};

use crate::metadata::config::{duration_ms, parse_bool};
use crate::metadata::{Image, ResourceKind};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Settings {
    /// `share.record.lock.duration.ms`
    pub lock_ms: i32,
    /// `share.delivery.count.limit`
    pub delivery_limit: i16,
    /// `share.partition.max.record.locks`
    pub window: i64,
    /// `share.isolation.level`
    pub committed_only: bool,
    /// `share.renew.acknowledge.enable`
    pub may_renew: bool,
    /// `share.auto.offset.reset`
    pub reset: Reset,
}

/// Where a group begins to read a partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Reset {
    Earliest,
    Latest,
    /// So many milliseconds ago.
    Before(i64),
}

impl Settings {
    /// Kafka's.
    pub const DEFAULT: Settings = Settings {
        lock_ms: 30_000,
        delivery_limit: 5,
        window: 2_000,
        committed_only: false,
        may_renew: true,
        reset: Reset::Latest,
    };

    /// These defaults with the group's own values.
    #[must_use]
    pub fn of_group(self, image: &Image, group: &str) -> Settings {
        let Some(own) = image.configs.get(&(ResourceKind::Group, group.to_owned())) else {
            return self;
        };
        let text = |name: &str| own.get(name).map(String::as_str);
        let number = |name: &str| text(name)?.parse::<i32>().ok();
        let limit = number("share.delivery.count.limit").and_then(|it| it.try_into().ok());
        Settings {
            lock_ms: number("share.record.lock.duration.ms").unwrap_or(self.lock_ms),
            delivery_limit: limit.unwrap_or(self.delivery_limit),
            window: number("share.partition.max.record.locks").map_or(self.window, i64::from),
            committed_only: text("share.isolation.level") == Some("read_committed"),
            may_renew: text("share.renew.acknowledge.enable").and_then(parse_bool) != Some(false),
            reset: text("share.auto.offset.reset").map_or(self.reset, Reset::named),
        }
    }
}

impl Reset {
    fn named(value: &str) -> Reset {
        match value.strip_prefix("by_duration:").and_then(duration_ms) {
            Some(ms) => Reset::Before(ms),
            None if value == "latest" => Reset::Latest,
            None => Reset::Earliest,
        }
    }
}
