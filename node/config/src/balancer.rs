//! The present values of the keys `auto.balance.*`.

use std::time::Duration;

use kraft_model::metadata::config::parse_bool;
use kraft_model::metadata::{BalancerSettings, Image};

use crate::NodeConfig;
use crate::effective::Effective;

#[derive(Clone, Copy, Debug)]
pub struct BalancerConfig {
    pub settings: BalancerSettings,
    pub interval: Duration,
    pub max_disk_percent: u64,
}

impl BalancerConfig {
    pub fn of(image: &Image, config: &NodeConfig) -> BalancerConfig {
        let text = |name| Effective { image, config }.broker_value(name);
        // An earlier release stores any text under these keys.
        let number = |name| text(name).parse::<u64>().unwrap_or(u64::MAX);
        let interval = number("auto.balance.interval.ms").max(1);
        let patience =
            number("auto.balance.delay.ms").div_ceil(interval).try_into().unwrap_or(u32::MAX);
        BalancerConfig {
            settings: BalancerSettings {
                is_on: parse_bool(&text("auto.balance.enable")) == Some(true),
                patience,
            },
            interval: Duration::from_millis(interval),
            max_disk_percent: number("auto.balance.max.disk.percent").min(100),
        }
    }
}
