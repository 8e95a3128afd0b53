//! What becomes of a partition's writes when brokers go away. The controller's own functions decide.

use kraft_model::NodeId;
use kraft_model::inline::Nodes;
use kraft_model::metadata::{Partition, effective_min_isr};
use kraft_model::replica::Acks;

use super::controller::Controller;
use super::settings::{RuleSet, Settings};
use super::theorem::Minimum;

/// A partition as a cluster shows it.
#[derive(Clone, Copy, Debug)]
pub struct Today {
    pub partition: Partition,
    /// The replicas whose brokers are not fenced.
    pub active: Nodes,
}

/// What producers get from a partition. The worst comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Service {
    /// A replica that was not in sync leads.
    UncleanLeader,
    NoLeader,
    /// The ISR is too small for the producers' `acks`.
    NotEnoughReplicas,
    /// Writes go on, and so many more members of the ISR can go.
    Writes {
        margin: usize,
    },
}

/// Which outages writes survive, from a full ISR and with a controller that works.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Availability {
    /// Writes go on while so many of the partition's brokers are down.
    pub brokers_down: usize,
    /// Whether they go on while any one rack is down. `None` without racks.
    pub without_a_rack: Option<bool>,
}

impl Availability {
    pub fn of(settings: &Settings) -> Availability {
        let (healthy, brokers) = (Today::healthy(settings), settings.brokers());
        let writes_without = |down: &[NodeId]| {
            matches!(healthy.without(settings, down).service(settings), Service::Writes { .. })
        };
        let has_racks = settings.replicas.iter().any(|replica| replica.rack.is_some());
        Availability {
            brokers_down: (1..=brokers.len())
                .take_while(|&down| writes_without(&brokers[..down]))
                .count(),
            without_a_rack: has_racks
                .then(|| settings.racks().iter().all(|rack| writes_without(rack))),
        }
    }
}

impl Today {
    fn healthy(settings: &Settings) -> Today {
        Today { partition: Controller::new(settings).partition, active: settings.brokers() }
    }

    /// The partition after the controller has fenced these brokers.
    #[must_use]
    pub fn without(self, settings: &Settings, brokers: &[NodeId]) -> Today {
        let partition = Controller::after_outage(settings, self.partition, self.active, brokers);
        Today { partition, active: self.active.without(brokers) }
    }

    pub fn service(&self, settings: &Settings) -> Service {
        let partition = &self.partition;
        let needed = match settings.acks {
            Acks::All => effective_min_isr(settings.min_isr, partition),
            Acks::Leader | Acks::None => 1,
        };
        match partition.isr.len().checked_sub(needed) {
            _ if partition.leader.is_none() => Service::NoLeader,
            _ if partition.recovering => Service::UncleanLeader,
            Some(margin) => Service::Writes { margin },
            None => Service::NotEnoughReplicas,
        }
    }

    /// What a loss takes from here on. Only the members of the ISR and of the ELR are known to have all acknowledged records.
    pub fn minimum(&self, settings: &Settings) -> Minimum {
        let (Partition { isr, elr, .. }, full) = (self.partition, Minimum::of(settings));
        let mut holders = isr;
        if settings.rules != RuleSet::KafkaWithoutElr || isr.is_empty() {
            elr.iter().for_each(|&id| holders.insert(id));
        }
        let may_elect_stale = settings.unclean && holders.len() < settings.replicas.len();
        // An unclean election needs only those away that still run.
        let in_the_way = if may_elect_stale { holders.intersect(&self.active) } else { holders };
        let mut among = settings.clone();
        among.replicas.retain(|replica| in_the_way.contains(&replica.broker));
        // As in [`Minimum::of`], a planned restart takes one of them away.
        let relied_on =
            if settings.rules == RuleSet::KafkaWithoutElr { 1 } else { settings.copies() };
        let spared = usize::from(may_elect_stale || isr.len() > relied_on);
        let mut racks = among.racks_with(in_the_way.len().saturating_sub(spared));
        if isr.len() < settings.copies() {
            // The next writes wait for only as many replicas as they need.
            racks = racks.min(settings.racks_with(settings.copies() - spared));
        }
        Minimum {
            data_losses: full.data_losses.min(holders.len() as u8),
            unclean_stops: full.unclean_stops.min(holders.len() as u8),
            faults: full.faults.min(racks as u8),
        }
    }
}
