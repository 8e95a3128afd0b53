//! What a loss takes at least, for any number of replicas and of harmless faults.
//!
//! For kraft's rules this is the theorem of `model/proofs/replication`. With `acks=all` and without unclean elections, each
//! eligible replica has each acknowledged record, however many brokers lose data. One remains eligible while fewer than
//! `min.insync.replicas` brokers lose data, and that count begins again after each repair ([`counts_losses_anew`]).
//! With `log.flush=before-ack`, a power failure is no such loss. The walks check that the machines take only the proof's steps.
//!
//! The other settings are outside of the theorem, so nothing is proved for them:
//!
//! | settings | how they differ |
//! |---|---|
//! | Kafka with an ELR | a broker that has crashed is not eligible either, and the last known leader is elected without a comparison of logs |
//! | Kafka without one | only the last member of the ISR is eligible, even if it has lost data |
//! | unclean elections | any replica is elected while the eligible ones are away |
//!
//! In each case the machines must play a story that takes no more, and the search and the walks must find nothing that takes less.

use kraft_model::inline::Nodes;
use kraft_model::replica::Acks;

use super::settings::{RuleSet, Settings};
use super::state::State;

/// The least that a loss takes. One story need not reach all of these at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Minimum {
    /// Brokers that lose data.
    pub data_losses: u8,
    /// Brokers that lose data or crash.
    pub unclean_stops: u8,
    /// Faults of all kinds, where a rack counts as one.
    pub faults: u8,
}

/// How many brokers may suffer each kind of data loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tolerance {
    /// `None` for any number. Otherwise they count together with the lost disks.
    pub power_failures: Option<u8>,
    pub lost_disks: u8,
}

impl Tolerance {
    /// If a loss takes at least so many `data_losses`. `None` if it takes none.
    pub fn of(settings: &Settings, data_losses: u8) -> Option<Tolerance> {
        let lost_disks = data_losses.checked_sub(1)?;
        let is_on_disk = settings.flush && settings.acks != Acks::None;
        Some(Tolerance { power_failures: (!is_on_disk).then_some(lost_disks), lost_disks })
    }
}

/// Whether the theorem is about these settings.
pub fn is_proved(settings: &Settings) -> bool {
    settings.rules == RuleSet::Kraft && settings.acks == Acks::All && !settings.unclean
}

/// The proof's step "the count of losses begins again". The brokers in `have_lost_data` have registered since, and
/// `min.insync.replicas` replicas are eligible. So one of these is left, whichever brokers lose data next.
pub(super) fn counts_losses_anew(
    settings: &Settings,
    state: &State,
    have_lost_data: Nodes,
) -> bool {
    let partition = &state.controller.partition;
    let are_registered = have_lost_data
        .iter()
        .all(|&broker| state.hosts[settings.index_of(broker)].trouble.is_none());
    are_registered && partition.isr.len() + partition.elr.len() >= settings.copies()
}

impl Minimum {
    pub fn of(settings: &Settings) -> Minimum {
        let (replicas, copies) = (settings.replicas.len(), settings.copies());
        if replicas == 1 {
            return Minimum { data_losses: 1, unclean_stops: 1, faults: 1 };
        }
        if settings.acks != Acks::All {
            // A new leader may lack the record, also after a planned restart.
            return Minimum { data_losses: 0, unclean_stops: 0, faults: 0 };
        }
        let (data_losses, unclean_stops) = match settings.rules {
            _ if is_proved(settings) => (copies, copies),
            _ if settings.unclean && copies < replicas => (0, 0),
            RuleSet::Kafka if !settings.unclean => (1, copies),
            _ => (1, 1),
        };
        let faults = fewest_faults(settings);
        Minimum {
            data_losses: data_losses as u8,
            unclean_stops: unclean_stops as u8,
            faults: faults as u8,
        }
    }
}

/// Faults must hit all replicas that the rules rely on, but for one that the planned restart takes away.
fn fewest_faults(settings: &Settings) -> usize {
    let (replicas, copies) = (settings.replicas.len(), settings.copies());
    let relied_on = if settings.rules == RuleSet::KafkaWithoutElr { 1 } else { copies };
    // The restart keeps one replica from the record, or makes way for an unclean election. kraft's unclean leader gives way to a
    // longer log (D3), so where all have the record, it must hand over to a third replica first.
    let may_hand_over = settings.rules != RuleSet::Kraft || replicas > 2;
    let spares_one = relied_on < replicas || (settings.unclean && may_hand_over);
    let without_cut = settings.racks_with(replicas - usize::from(spares_one));
    // A leader that serves no follower keeps any number of them from the record. The restart is left for the election then.
    let may_be_stale = settings.unclean && copies < replicas;
    let after_cut = settings.racks_with(relied_on - usize::from(may_be_stale));
    without_cut.min(1 + after_cut)
}
