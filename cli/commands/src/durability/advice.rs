//! The advice in words: whether the settings are sound, and what each change gains and costs.

use kraft_admin::system;
use kraft_check::durability::{
    Availability, Change, Evidence, Improvement, Minimum, RuleSet, Settings,
};
use kraft_durability::flush_setting;
use kraft_output::counted;

use super::findings::{Finding, Findings};
use super::words::{Fact, has_racks, tolerance};

pub(super) fn facts(findings: &Findings, finding: &Finding) -> Vec<Fact> {
    let settings = &finding.question.settings;
    let name = |&needed: &Change| change(findings, settings, needed);
    let needed = Vec::from_iter(finding.changes_until_sound.iter().map(name));
    let is_sound = needed.is_empty();
    let mut facts = vec![Fact::new(
        "advice",
        if finding.is_sound() && finding.answer.evidence == Evidence::StoppedSearch {
            "these settings should be sound, but the search has not confirmed that".to_owned()
        } else if finding.is_sound() {
            match settings.rules {
                RuleSet::Kraft => "these settings are sound".to_owned(),
                _ => "these settings are sound, as far as Kafka's rules allow".to_owned(),
            }
        } else if is_sound {
            "the topic needs no change, but the quorum does: no broker and no rack may have half of its voters. \
             Use an odd number of at least 3 controllers, in 3 racks if you have racks".to_owned()
        } else {
            let price = price(settings, &finding.changes_until_sound);
            format!("for sound settings, use {}. Price: {price}", needed.join("; "))
        },
    )];
    for (index, then) in finding.improvements.iter().enumerate() {
        let label = match index {
            _ if is_sound => "stricter",
            0 => "best change",
            _ => "also helps",
        };
        let (gain, price) = (gain(settings, then), price(settings, &[then.change]));
        facts.push(Fact::new(label, format!("{}: {gain}. Price: {price}", name(&then.change))));
    }
    facts
}

pub(super) fn change(findings: &Findings, settings: &Settings, change: Change) -> String {
    let replicas = |count| match has_racks(settings) {
        true => format!("replication factor {count}, with a new rack for each new replica"),
        false => format!("replication factor {count}"),
    };
    match change {
        Change::AcksAll => "acks=all".to_owned(),
        Change::CleanElections => "unclean.leader.election.enable=false".to_owned(),
        Change::MinIsr(count) => format!("min.insync.replicas={count}"),
        Change::SpreadOverRacks => "a rack for each replica".to_owned(),
        Change::Racks(count) => format!("{count} racks"),
        Change::EnableElr => match findings.has_elr {
            None | Some(system::Fact::Yes) => "eligible.leader.replicas.version=1",
            Some(system::Fact::No) => {
                "an upgrade to Kafka 4.1 or later, which has eligible leader replicas"
            }
            Some(system::Fact::CannotTell) => "eligible leader replicas, if this system has them",
        }
        .to_owned(),
        Change::Replicas(count) => replicas(count),
        Change::ReplicasAndMinIsr(count, min_isr) => {
            format!("min.insync.replicas={min_isr} and {}", replicas(count))
        }
        Change::Flush => flush_setting(settings.rules).to_owned(),
    }
}

/// The first thing that the change makes better.
fn gain(settings: &Settings, then: &Improvement) -> String {
    let (before, after) = (Minimum::of(settings), then.minimum);
    let racks =
        |settings: &Settings, minimum: Minimum| settings.racks_with(minimum.unclean_stops.into());
    let changed = then.change.applied_to(settings);
    if after.data_losses > before.data_losses {
        match after.data_losses {
            1 => "a loss then takes a broker that loses data".to_owned(),
            more => format!("then {}", tolerance(more)),
        }
    } else if after.unclean_stops > before.unclean_stops {
        format!("a loss then takes {} brokers that crash or lose data", after.unclean_stops)
    } else if then.copies > settings.copies() && then.copies >= 2 {
        format!("each acknowledged record is then on at least {} brokers", then.copies)
    } else if then.change == Change::Flush {
        "any number of brokers may then lose power".to_owned()
    } else if racks(settings, before) == 1 && racks(&changed, after) > 1 {
        "a loss of data in one rack then loses no record".to_owned()
    } else if matches!(then.change, Change::Racks(_) | Change::SpreadOverRacks) {
        "the topic then has enough replicas without any one rack".to_owned()
    } else {
        "the topic then has enough replicas while a broker restarts".to_owned()
    }
}

/// What the changes cost together.
pub(super) fn price(settings: &Settings, changes: &[Change]) -> String {
    let changed =
        changes.iter().fold(settings.clone(), |so_far, change| change.applied_to(&so_far));
    let (before, after) = (Availability::of(settings), Availability::of(&changed));
    let mut prices =
        Vec::from_iter(changes.iter().filter_map(|&change| own_price(settings, change)));
    if after.brokers_down < before.brokers_down {
        prices.push(format!("writes stop with {} down", counted(after.brokers_down + 1, "broker")));
    }
    if after.without_a_rack == Some(false) && before.without_a_rack == Some(true) {
        prices.push("writes stop while a rack is down".to_owned());
    }
    if changed.copies() < settings.copies() {
        prices.push(format!("a record may be on only {} brokers", changed.copies()));
    }
    prices.join("; ")
}

/// The price of a change, apart from what it does to the availability.
fn own_price(settings: &Settings, change: Change) -> Option<String> {
    let replicas = settings.replicas.len();
    let price = match change {
        Change::AcksAll => "each write waits for the followers",
        Change::CleanElections => {
            "a partition stays offline until a replica returns that was in sync"
        }
        Change::MinIsr(_) => return None,
        Change::SpreadOverRacks | Change::Racks(_) => {
            "more racks, and the replication's traffic and delay between them"
        }
        Change::EnableElr => "min.insync.replicas can no longer be set for single brokers",
        Change::Replicas(count) | Change::ReplicasAndMinIsr(count, _) => {
            let percent = 100 * (count - replicas) / replicas;
            return Some(format!(
                "at least {count} brokers, {percent} % more disk space, and more traffic between brokers"
            ));
        }
        Change::Flush => "each write waits for an fsync on each replica",
    };
    Some(price.to_owned())
}
