//! What the command line says about the settings. It counts in place of a cluster's values, or of the defaults.

use kraft_check::durability::{Placement, RuleSet, Settings};
use kraft_model::metadata::config::{
    MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION, did_you_mean, nearest,
};
use kraft_model::replica::Acks;
use kraft_output::Failure;

pub(crate) const KRAFT_FLUSH: &str = "log.flush";
pub(crate) const KAFKA_FLUSH: &str = "flush.messages";
pub(crate) const BEFORE_ACK: &str = "before-ack";
pub(crate) const PAGE_CACHE: &str = "page-cache";
const KEYS: [&str; 4] = [MIN_INSYNC_REPLICAS, UNCLEAN_LEADER_ELECTION, KRAFT_FLUSH, KAFKA_FLUSH];

#[derive(Clone, Copy, Debug)]
pub struct Assumptions {
    pub(crate) acks: Acks,
    pub(crate) rules: Option<RuleSet>,
    pub(crate) min_isr: Option<i32>,
    pub(crate) unclean: Option<bool>,
    kraft_flushes: Option<bool>,
    kafka_flushes: Option<bool>,
}

/// The setting with which such brokers sync each record before they acknowledge it.
pub fn flush_setting(rules: RuleSet) -> &'static str {
    if rules == RuleSet::Kraft { "log.flush=before-ack" } else { "flush.messages=1" }
}

impl Assumptions {
    pub fn new(acks: Acks, rules: Option<RuleSet>) -> Assumptions {
        Assumptions {
            acks,
            rules,
            min_isr: None,
            unclean: None,
            kraft_flushes: None,
            kafka_flushes: None,
        }
    }

    /// Takes the value of a key. A key that cannot change the answer is refused.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), Failure> {
        let value = value.trim().to_ascii_lowercase();
        let wrong = |expected: &str| {
            Failure::usage(format!("{key} cannot be '{value}'"))
                .next(format!("set it to {expected}"))
        };
        let count = || {
            let number = value.parse::<i64>().ok().filter(|&number| number >= 1);
            number.ok_or_else(|| wrong("a number from 1 on"))
        };
        match key.trim() {
            MIN_INSYNC_REPLICAS => self.min_isr = Some(count()?.try_into().unwrap_or(i32::MAX)),
            UNCLEAN_LEADER_ELECTION => {
                self.unclean = Some(value.parse().map_err(|_| wrong("true or false"))?)
            }
            KAFKA_FLUSH | "log.flush.interval.messages" => self.kafka_flushes = Some(count()? == 1),
            KRAFT_FLUSH if [BEFORE_ACK, PAGE_CACHE].contains(&value.as_str()) => {
                self.kraft_flushes = Some(value == BEFORE_ACK);
            }
            KRAFT_FLUSH => return Err(wrong("before-ack or page-cache")),
            "eligible.leader.replicas.version" => {
                return Err(Failure::usage("eligible leader replicas are no setting of a topic")
                    .next("use --rules kafka, or --rules kafka-without-elr"));
            }
            other => {
                let hint = did_you_mean(nearest(other, KEYS.into_iter()));
                return Err(Failure::usage(format!("the search has no setting '{other}'{hint}"))
                    .next(format!(
                        "--set takes {}; --acks, --racks and --replication-factor are options",
                        KEYS.join(", ")
                    )));
            }
        }
        Ok(())
    }

    /// The settings of a partition with these replicas. What is not assumed has its default.
    pub fn settings(&self, replicas: Vec<Placement>) -> Result<Settings, Failure> {
        let rules = self.rules.unwrap_or(RuleSet::Kraft);
        Ok(Settings {
            replicas,
            min_isr: self.min_isr.unwrap_or(1),
            acks: self.acks,
            unclean: self.unclean.unwrap_or(false),
            flush: self.flush(rules)?.unwrap_or(rules == RuleSet::Kraft),
            rules,
        })
    }

    /// Whether the brokers are assumed to sync. The other system's key must not promise anything: Kafka ignores kraft's, and
    /// with Kafka's a kraft broker still counts a power failure as a loss.
    pub(crate) fn flush(&self, rules: RuleSet) -> Result<Option<bool>, Failure> {
        let (own, foreign, what, other_rules) = match rules {
            RuleSet::Kraft => (
                self.kraft_flushes,
                self.kafka_flushes,
                "the search does not know flush.messages for kraft",
                "kafka",
            ),
            _ => (self.kafka_flushes, self.kraft_flushes, "Apache Kafka has no log.flush", "kraft"),
        };
        if foreign.is_none() {
            return Ok(own);
        }
        Err(Failure::usage(what)
            .next(format!("use --set {}, or --rules {other_rules}", flush_setting(rules))))
    }
}
