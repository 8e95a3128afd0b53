//! Whom a command talks to: the vendor, and what its version does.
//!
//! No request tells either, so both are concluded from the cluster's id and from the APIs and
//! features of one broker. What these do not show is [`Fact::CannotTell`].

use std::fmt;

use kraft_client::{Client, ClientError, Features, Introduction};
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_model::metadata::{FORMAT_FEATURE, METADATA_VERSION_FEATURE};
use kraft_output::{Context, Failure, counted, visible, warn};
use serde::{Serialize, Serializer};

pub const ELR_FEATURE: &str = "eligible.leader.replicas.version";

const PRODUCE: i16 = 0;
/// Only the controller of a cluster with ZooKeeper sends this request to brokers.
const LEADER_AND_ISR: i16 = 4;
/// Only Kafka's brokers send this request to each other.
const WRITE_TXN_MARKERS: i16 = 27;
const DESCRIBE_QUORUM: i16 = 55;
/// Kafka 3.7 has brought this version, and also the cap on `min.insync.replicas`.
const PRODUCE_OF_KAFKA_3_7: i16 = 10;

/// Redpanda accepts these settings of a topic, and neither obeys nor shows them. The settings of
/// compaction are not here, because it depends on the release whether Redpanda has them.
const IGNORED_BY_REDPANDA: [&str; 13] = [
    "file.delete.delay.ms",
    "flush.messages",
    "follower.replication.throttled.replicas",
    "index.interval.bytes",
    "leader.replication.throttled.replicas",
    "message.downconversion.enable",
    "message.format.version",
    "message.timestamp.difference.max.ms",
    MIN_INSYNC_REPLICAS,
    "preallocate",
    "segment.index.bytes",
    "segment.jitter.ms",
    "unclean.leader.election.enable",
];

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Vendor {
    Kraft,
    /// Also what runs Kafka's brokers under another name, such as Amazon MSK.
    ApacheKafka,
    ConfluentCloud,
    Redpanda,
    /// It has Kafka's code, but keeps the records in shared storage instead of replicas.
    #[serde(rename = "automq")]
    AutoMq,
    #[default]
    Unknown,
}

/// In JSON it is `true`, `false` or `null`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Fact {
    Yes,
    No,
    #[default]
    CannotTell,
}

/// The default is a system of which nothing is known.
#[derive(Clone, Debug, Default, Serialize)]
pub struct System {
    pub vendor: Vendor,
    pub has_zookeeper: Fact,
    /// A `min.insync.replicas` above a partition's replicas counts as their number. Without the
    /// cap, Kafka refuses every write with `acks=all` to that partition.
    pub caps_min_isr: Fact,
    /// The version has eligible leader replicas (KIP-966). They may be turned off.
    pub has_elr: Fact,
    /// A replica that lags is missing from the ISR that Metadata shows.
    pub shows_isr: Fact,
    #[serde(skip)]
    features: Features,
}

impl Fact {
    fn of(holds: bool) -> Fact {
        if holds { Fact::Yes } else { Fact::No }
    }
}

impl Serialize for Fact {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Fact::CannotTell => serializer.serialize_none(),
            known => serializer.serialize_bool(*known == Fact::Yes),
        }
    }
}

impl Vendor {
    fn of(introduction: &Introduction) -> Vendor {
        let id = introduction.cluster_id.as_deref().unwrap_or_default();
        let supports = |feature| introduction.features.supported.contains_key(feature);
        let serves = |api| introduction.apis.contains_key(&api);
        // KRaft has the feature only from Kafka 3.3 on.
        let has_quorum = supports(METADATA_VERSION_FEATURE)
            || serves(DESCRIBE_QUORUM) && serves(WRITE_TXN_MARKERS);
        if supports(FORMAT_FEATURE) {
            Vendor::Kraft
        } else if id.starts_with("redpanda.") {
            Vendor::Redpanda
        } else if supports("automq.version") {
            Vendor::AutoMq
        } else if id.starts_with("lkc-") {
            Vendor::ConfluentCloud
        } else if has_quorum || serves(LEADER_AND_ISR) {
            Vendor::ApacheKafka
        } else {
            Vendor::Unknown
        }
    }
}

impl System {
    /// It needs no permission, and a client asks only once.
    pub async fn of(client: &Client) -> Result<System, Failure> {
        System::ask(client).await.doing(|| "cannot ask the cluster what it is".to_owned())
    }

    pub(crate) async fn ask(client: &Client) -> Result<System, ClientError> {
        client.introduction().await.map(System::shown_by)
    }

    /// A system of which only the vendor is known.
    pub(crate) fn of_vendor(vendor: Vendor) -> System {
        use Fact::{No, Yes};
        let unknown = System { vendor, ..System::default() };
        match vendor {
            Vendor::Kraft => System {
                has_zookeeper: No,
                caps_min_isr: Yes,
                has_elr: Yes,
                shows_isr: Yes,
                ..unknown
            },
            Vendor::ApacheKafka => System { shows_isr: Yes, ..unknown },
            Vendor::Redpanda => System {
                has_zookeeper: No,
                caps_min_isr: No,
                has_elr: No,
                shows_isr: No,
                ..unknown
            },
            Vendor::AutoMq | Vendor::ConfluentCloud | Vendor::Unknown => unknown,
        }
    }

    fn shown_by(introduction: &Introduction) -> System {
        let mut system = System::of_vendor(Vendor::of(introduction));
        system.features = introduction.features.clone();
        if system.vendor == Vendor::ApacheKafka {
            let apis = &introduction.apis;
            system.has_zookeeper = Fact::of(apis.contains_key(&LEADER_AND_ISR));
            system.has_elr = Fact::of(system.supports(ELR_FEATURE));
            if let Some(&version) = apis.get(&PRODUCE) {
                system.caps_min_isr = Fact::of(version >= PRODUCE_OF_KAFKA_3_7);
            }
        } else if system.supports(ELR_FEATURE) {
            system.has_elr = Fact::Yes;
        }
        system
    }

    pub fn supports(&self, feature: &str) -> bool {
        self.features.supported.contains_key(feature)
    }

    /// The level of a feature in the cluster.
    pub fn level(&self, feature: &str) -> i16 {
        self.features.finalized.get(feature).copied().unwrap_or(0)
    }

    /// Whether any system ignores this setting, so that it is worth asking which one this is.
    pub(crate) fn may_ignore_topic_setting(key: &str) -> bool {
        IGNORED_BY_REDPANDA.contains(&key)
    }

    /// Whether the brokers accept this setting of a topic, but never show it.
    pub(crate) fn ignores_topic_setting(&self, key: &str) -> bool {
        self.vendor == Vendor::Redpanda && IGNORED_BY_REDPANDA.contains(&key)
    }

    /// Returns a warning if a topic with so many replicas cannot reach `minimum`. Brokers refuse
    /// a value that is no number, and a system that ignores the setting gets no warning.
    pub fn min_isr_warning(&self, topic: &str, minimum: &str, replicas: usize) -> Option<String> {
        let minimum: usize = minimum.trim().parse().ok()?;
        if minimum <= replicas || self.ignores_topic_setting(MIN_INSYNC_REPLICAS) {
            return None;
        }
        let effect = match self.caps_min_isr {
            Fact::Yes => format!("counts as {replicas}"),
            Fact::No => format!("makes {self} refuse every write with acks=all"),
            Fact::CannotTell => {
                "may make the brokers refuse every write with acks=all, as Kafka before 3.7 does"
                    .to_owned()
            }
        };
        Some(format!(
            "topic '{}' has {}, so {MIN_INSYNC_REPLICAS}={minimum} {effect}",
            visible(topic),
            counted(replicas, "replica"),
        ))
    }

    /// Says why a replica that lags may pass for one that is in sync.
    pub(crate) fn doubt_of_isr(&self) -> Option<String> {
        match self.shows_isr {
            Fact::Yes => None,
            Fact::No => Some(format!(
                "a replica that lags cannot be seen, because {self} lists all replicas as in sync"
            )),
            Fact::CannotTell => Some(format!(
                "a replica that lags may not be seen, because it is unknown whether {self} shows a true ISR"
            )),
        }
    }

    /// Warns if the ISRs that a command shows or waits for are known to mean nothing.
    pub fn warn_of_hidden_isr(&self) {
        if let Some(doubt) = self.doubt_of_isr().filter(|_| self.shows_isr == Fact::No) {
            // Still true: the command shows or awaits what the brokers report. `kraft health` has a gap here.
            warn(doubt);
        }
    }
}

/// The name for the middle of a sentence.
impl fmt::Display for System {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.vendor {
            Vendor::Kraft => "kraft",
            Vendor::ApacheKafka if self.caps_min_isr == Fact::No => "Apache Kafka before 3.7",
            Vendor::ApacheKafka => "Apache Kafka",
            Vendor::ConfluentCloud => "Confluent Cloud",
            Vendor::Redpanda => "Redpanda",
            Vendor::AutoMq => "AutoMQ",
            Vendor::Unknown => "this system",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::Fact::{CannotTell, No, Yes};
    use super::*;

    const ID: &str = "q1Sh9ASnRzmPOyRzNNyAbg";
    const KRAFT_APIS: [i16; 2] = [WRITE_TXN_MARKERS, DESCRIBE_QUORUM];

    fn system(id: &str, produce: i16, apis: &[i16], features: &[&str]) -> System {
        let mut introduction =
            Introduction { cluster_id: Some(id.to_owned()), ..Introduction::default() };
        introduction.apis.extend(apis.iter().map(|&api| (api, 0)).chain([(PRODUCE, produce)]));
        let supported = features.iter().map(|&feature| (feature.to_owned(), 0..=1));
        introduction.features.supported.extend(supported);
        System::shown_by(&introduction)
    }

    #[track_caller]
    fn check(system: System, vendor: Vendor, facts: [Fact; 4]) {
        let found = [system.has_zookeeper, system.caps_min_isr, system.has_elr, system.shows_isr];
        assert_eq!((system.vendor, found), (vendor, facts));
    }

    #[test]
    fn kafkas_versions_are_told_apart() {
        let (kafka, versioned) = (Vendor::ApacheKafka, [METADATA_VERSION_FEATURE]);
        check(system(ID, 9, &[LEADER_AND_ISR], &[]), kafka, [Yes, No, No, Yes]);
        check(system(ID, 10, &[LEADER_AND_ISR], &versioned), kafka, [Yes, Yes, No, Yes]);
        check(system(ID, 9, &KRAFT_APIS, &[]), kafka, [No, No, No, Yes]);
        check(system(ID, 11, &KRAFT_APIS, &versioned), kafka, [No, Yes, No, Yes]);
        let newest = [METADATA_VERSION_FEATURE, ELR_FEATURE];
        check(system(ID, 13, &KRAFT_APIS, &newest), kafka, [No, Yes, Yes, Yes]);
    }

    #[test]
    fn new_apis_do_not_make_another_system_kafka_4() {
        check(system(ID, 13, &[], &[]), Vendor::Unknown, [CannotTell; 4]);
        check(system("redpanda.1", 13, &KRAFT_APIS, &[]), Vendor::Redpanda, [No; 4]);
        let cloud = system("lkc-1", 13, &KRAFT_APIS, &[METADATA_VERSION_FEATURE]);
        check(cloud, Vendor::ConfluentCloud, [CannotTell; 4]);
        let features = [METADATA_VERSION_FEATURE, "automq.version"];
        check(system(ID, 11, &KRAFT_APIS, &features), Vendor::AutoMq, [CannotTell; 4]);
    }

    #[test]
    fn kraft_is_known_by_its_feature_whatever_its_cluster_id() {
        check(system("redpanda.1", 13, &[], &[FORMAT_FEATURE]), Vendor::Kraft, [No, Yes, Yes, Yes]);
    }

    #[test]
    fn the_warning_of_a_minimum_is_true_for_the_system() {
        let warning = |system: System| system.min_isr_warning("t", "2", 1).unwrap_or_default();
        assert!(warning(System::of_vendor(Vendor::Kraft)).ends_with("=2 counts as 1"));
        let old = warning(system(ID, 9, &[LEADER_AND_ISR], &[]));
        assert!(old.contains("makes Apache Kafka before 3.7 refuse every write"), "{old}");
        assert!(warning(System::default()).contains("may make the brokers refuse"));
        assert_eq!(warning(System::of_vendor(Vendor::Redpanda)), "");
        assert_eq!(System::default().min_isr_warning("t", "2", 2), None);
    }
}
