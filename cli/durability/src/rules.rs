//! Whose rules a cluster follows. A system that may replicate in another way gets no verdict.

use kraft_admin::system::{ELR_FEATURE, Fact, System, Vendor};
use kraft_check::durability::{RuleSet, Settings};
use kraft_model::metadata::{FORMAT_FEATURE, FormatLevel, METADATA_VERSION_FEATURE};
use kraft_model::replica::Acks;
use kraft_output::{Failure, Gap};

use crate::brokers::Brokers;

/// Each version of Apache Kafka has this key, and only an ISR needs it.
const LAG_KEY: &str = "replica.lag.time.max.ms";

pub(crate) struct Rules {
    pub set: RuleSet,
    /// As [`System::has_elr`].
    pub has_elr: Fact,
    /// As [`System::caps_min_isr`]. The model always has the cap.
    pub caps_min_isr: Fact,
    /// The rules are those that the cluster has shown.
    pub is_known: bool,
    pub warning: Option<String>,
    pub gap: Option<Gap>,
}

/// Fails for a system that is known to have no ISR, whichever rules are assumed.
pub(crate) fn refuse_other_protocols(system: &System) -> Result<(), Failure> {
    if system.vendor == Vendor::AutoMq {
        return Err(Failure::new("there is no verdict for AutoMQ")
            .because("it keeps the records in shared storage. The model has Kafka's replicas")
            .next("ask how durable that storage is"));
    }
    if system.vendor != Vendor::Redpanda {
        return Ok(());
    }
    Err(Failure::new("there is no verdict for Redpanda")
        .because("this cluster's id is one of Redpanda, which replicates with Raft. The model has Kafka's ISR and min.insync.replicas")
        .next("ask Redpanda's own tools, such as 'rpk cluster health'"))
}

impl Rules {
    pub(crate) fn of(
        system: &System,
        brokers: &Brokers,
        assumed: Option<RuleSet>,
    ) -> Result<Rules, Failure> {
        let has_isr = system.shows_isr == Fact::Yes
            || system.supports(METADATA_VERSION_FEATURE)
            || system.vendor == Vendor::ConfluentCloud && !brokers.entries(LAG_KEY).is_empty();
        let is_kraft = system.vendor == Vendor::Kraft;
        let gap = (is_kraft && FormatLevel(system.level(FORMAT_FEATURE)) < FormatLevel::OLDEST)
            .then(old_format);
        let (shown, warning) = if is_kraft {
            (RuleSet::Kraft, None)
        } else if system.level(ELR_FEATURE) > 0 {
            (RuleSet::Kafka, None)
        } else if has_isr {
            (RuleSet::KafkaWithoutElr, None)
        } else if let Some(rules) = assumed {
            (rules, Some("nothing shows that this cluster replicates as --rules says".to_owned()))
        } else {
            return Err(unknown_system());
        };
        let set = assumed.unwrap_or(shown);
        // Each version with eligible leader replicas has the cap.
        let caps_min_isr =
            if set == RuleSet::KafkaWithoutElr { system.caps_min_isr } else { Fact::Yes };
        let (has_elr, is_known) = (system.has_elr, assumed.is_none());
        Ok(Rules { set, has_elr, caps_min_isr, is_known, warning, gap })
    }

    /// Whether a partition with these settings refuses every write, also with all its replicas in sync.
    pub(crate) fn refuse_writes(&self, settings: &Settings) -> Fact {
        let is_short = settings.replicas.len() < settings.min_isr as usize;
        match self.caps_min_isr {
            _ if !is_short || settings.acks != Acks::All => Fact::No,
            Fact::Yes => Fact::No,
            Fact::No => Fact::Yes,
            Fact::CannotTell => Fact::CannotTell,
        }
    }
}

fn old_format() -> Gap {
    Gap::new(
        "format-level",
        format!(
            "below format level {} this cluster has older rules, so it may lose a record with fewer faults than shown: upgrade it",
            FormatLevel::OLDEST
        ),
    )
}

fn unknown_system() -> Failure {
    Failure::new("cannot tell how this cluster replicates")
        .because(format!("it has no feature {METADATA_VERSION_FEATURE}, and not the APIs by which Kafka's brokers replicate"))
        .next("if it is Apache Kafka before 4.0, add --rules kafka-without-elr. Systems without an ISR get no verdict")
}
