//! The searches for one question, and what they show together.

use super::fault::Severity;
use super::model::{DurabilityModel, Pace};
use super::search::{End, search};
use super::settings::Settings;
use super::story::Story;
use crate::SearchLimits;

/// What the search covers, in words. Each answer is only as good as these bounds.
pub const BOUNDS: &str = "1 partition, at first with all replicas in sync; 2 records; faults, writes, fetches, fencings and \
    returns in any order. The controller never fails, and its decisions reach healthy brokers at once. Only faulty brokers \
    leave the ISR, and nobody moves a leader or a replica";

/// The search without races gets the limit of states divided by this. Each of its states takes several times as long.
const CALM_SHARE: usize = 8;

/// What the settings withstand.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The loss with the fewest faults that was found.
    pub loss: Option<Story>,
    /// No order of fewer faults than this loses a record within [`BOUNDS`]. It equals the faults of `loss`, unless the search has
    /// reached its limit of states.
    pub none_below: u8,
    pub states: usize,
    /// Writes go on while so many of the partition's brokers are down.
    pub brokers_down: usize,
    /// Whether they go on while any one rack is down. `None` without racks.
    pub writes_without_a_rack: Option<bool>,
}

/// Searches for the mildest loss. Of `limits`, the states and the progress count.
pub fn answer(settings: &Settings, limits: &SearchLimits) -> Answer {
    let model = |pace| DurabilityModel::new(settings, pace);
    // A narrow search soon finds some loss. The complete one then has only fewer faults to rule out.
    let narrow = search(&model(Pace::InTurn), Severity::MAX, &SearchLimits::default());
    let mut loss = narrow.end.story();
    let known = loss.as_ref().map_or(u8::MAX, |story| story.severity.faults);
    let complete = search(&model(Pace::Racing), Severity::below(known), limits);
    let none_below = match complete.end {
        End::NoLoss => known,
        End::OutOfStates { faults } => faults,
        End::Loss(race) => loss.insert(race).severity.faults,
    };
    // Without races there are far fewer states. So this search can look for milder faults, and for a story that can be played.
    let most = loss.as_ref().map_or(Severity::MAX, |story| story.severity);
    let limits = SearchLimits { states: limits.states / CALM_SHARE, ..limits.clone() };
    let milder = search(&model(Pace::Calm), most, &limits);
    let states = narrow.states + complete.states + milder.states;
    let stories = loss.into_iter().chain(milder.end.story());
    let loss = stories.min_by_key(|story| (story.severity, story.has_race, story.steps.len()));
    let calm = model(Pace::Calm);
    let brokers = settings.brokers();
    let outages = (1..=brokers.len()).take_while(|&down| calm.writes_without(&brokers[..down]));
    let has_racks = settings.replicas.iter().any(|replica| replica.rack.is_some());
    Answer {
        loss,
        none_below,
        states,
        brokers_down: outages.count(),
        writes_without_a_rack: has_racks
            .then(|| settings.racks().iter().all(|rack| calm.writes_without(rack))),
    }
}
