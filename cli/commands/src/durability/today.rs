//! The answer of `--now` and `--without`: in words, as JSON and as JUnit XML.

use std::collections::{BTreeMap, BTreeSet};

use kraft_admin::placement::named;
use kraft_durability::{Doubt, Effect, Outage, PartitionOutage};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, Judgement, Waivers, counted, list, visible};
use serde_json::{Value, json};

use super::files;
use super::gate::{self, Fewest, Gate, Met, Survival};
use super::text;
use super::words::{Fact, lines, tolerance};
use crate::html;
use crate::junit::{Body, Suite};

/// A longer list of topics ends with the number of the others. The JSON has all.
const NAMED_TOPICS: usize = 20;
const BOUNDS: &str = "only the topics that this client may describe. A broken link shows only if replicas fetch across it, and only after some seconds";

pub(super) struct Today {
    outage: Outage,
    gates: Vec<Gate>,
    waivers: Waivers,
}

impl Today {
    /// What the user has waived is only a warning.
    pub(super) fn new(mut outage: Outage, gates: Vec<Gate>, waivers: Waivers) -> Today {
        let waived = outage.unknowns.extract_if(.., |gap| waivers.covers(gap.name));
        outage
            .warnings
            .extend(waived.chain(outage.gaps_of_losses.iter().cloned()).map(|gap| gap.what));
        Today { outage, gates, waivers }
    }

    fn judgement(&self) -> Judgement {
        let met = Met { verdicts: &self.verdicts(), soundness: None };
        let of_losses = self.outage.gaps_of_losses.iter().filter(|_| !self.gates.is_empty());
        let gaps = self.outage.unknowns.iter().chain(of_losses).cloned().chain(met.gaps());
        self.waivers.judge(self.outage.does_harm() || met.loses(), gaps)
    }

    pub(super) fn conclude(&self) -> Result<(), Failure> {
        let question = match self.outage.unknowns.is_empty() {
            true => Met { verdicts: &self.verdicts(), soundness: None }.question(),
            false => "cannot tell whether writes go on".to_owned(),
        };
        self.judgement().conclude(&question)
    }

    pub(super) fn text(&self) -> String {
        format!("{}\n{}\n\n{}", self.title(), self.headline(), lines(&self.facts()))
    }

    pub(super) fn html(&self) -> String {
        let body = files::paragraph(&self.headline()) + &files::table(&self.facts());
        html::page("durability", &self.title(), &body)
    }

    pub(super) fn json(&self) -> Value {
        let Outage { without, partitions, quorum, rules, unknowns, warnings, .. } = &self.outage;
        let affected = partitions.iter().filter_map(|partition| {
            Some(json!({
                "topic": partition.name.0,
                "partition": partition.name.1,
                "effect": effect_name(partition.effect?),
                "isr": partition.isr,
                "isr_after": partition.isr_after,
                "min_insync_replicas": partition.min_isr,
            }))
        });
        let quorum = quorum.as_ref().map(|quorum| {
            json!({ "voters": quorum.voters, "remaining": quorum.remaining, "stays": quorum.stays() })
        });
        let does_harm = self.outage.does_harm();
        let worst = self.verdicts().into_iter().map(|(_, survival)| survival).max();
        let now = json!({
            "without": without,
            "safe": (does_harm || unknowns.is_empty()).then_some(!does_harm),
            "checked_partitions": partitions.len(),
            "partitions": Vec::from_iter(affected),
            "quorum": quorum,
            "unknown": Vec::from_iter(unknowns.iter().map(|gap| &gap.what)),
            "rules": super::json::rules(*rules),
            "fewest_data_losses": self.asked().map(|partition| partition.minimum.data_losses).min(),
            "fewest_faults": self.asked().map(|partition| partition.minimum.faults).min(),
            "survives": worst.and_then(Survival::known),
        });
        super::json::document(&self.gates, &self.judgement(), warnings, "now", now)
    }

    /// A test case for each topic, and one for the quorum.
    pub(super) fn junit(&self) -> String {
        let mut topics = BTreeMap::<&str, Vec<&PartitionOutage>>::new();
        for partition in &self.outage.partitions {
            topics.entry(&partition.name.0).or_default().push(partition);
        }
        let (mut suite, warnings) = (Suite::new("durability"), lines(&self.warnings()));
        for (topic, partitions) in topics {
            let text = lines(&effects(&partitions)) + &warnings;
            let harm = partitions.iter().filter_map(|partition| partition.effect).min();
            let asked = partitions.iter().filter(|partition| !partition.is_added);
            let verdicts = asked.flat_map(|partition| {
                self.gates.iter().map(|&gate| (survival(partition, gate), gate))
            });
            let body = match (
                harm.filter(|effect| effect.is_harm()),
                verdicts.max_by_key(|worst| worst.0),
            ) {
                (Some(effect), _) => {
                    Body::Failure { message: effect_words(effect).1.to_owned(), text }
                }
                (_, Some((Survival::Loses, gate))) => {
                    Body::Failure { message: format!("{} can lose a record", gate.words()), text }
                }
                (_, Some((Survival::Unknown(doubt), _))) => {
                    Body::Error { message: gate::reason(doubt).to_owned(), text }
                }
                _ => Body::Output(text),
            };
            suite.add(topic, 0.0, body);
        }
        let (message, text) = (self.quorum_line(), warnings);
        let body = match &self.outage.quorum {
            Some(quorum) if !quorum.stays() => Body::Failure { message, text },
            Some(_) => Body::Output(format!("{message}\n{text}")),
            None => Body::Skipped { message },
        };
        suite.add("controllers and brokers", 0.0, body);
        suite.add_gaps(&self.judgement());
        suite.document()
    }

    /// The partitions of the topics that were asked for.
    fn asked(&self) -> impl Iterator<Item = &PartitionOutage> {
        self.outage.partitions.iter().filter(|partition| !partition.is_added)
    }

    fn verdicts(&self) -> Vec<(Gate, Survival)> {
        let worst =
            |gate| Some((gate, self.asked().map(|partition| survival(partition, gate)).max()?));
        self.gates.iter().copied().filter_map(worst).collect()
    }

    fn title(&self) -> String {
        let partitions = counted(self.outage.partitions.len(), "partition");
        match self.outage.without.len() {
            0 => format!("{partitions} with the current ISRs"),
            1 => format!(
                "{partitions} with the current ISRs, without node {}",
                list(&self.outage.without)
            ),
            _ => format!(
                "{partitions} with the current ISRs, without nodes {}",
                list(&self.outage.without)
            ),
        }
    }

    fn headline(&self) -> String {
        let outage = &self.outage;
        let count = |has: fn(Effect) -> bool| {
            let found =
                outage.partitions.iter().filter(|partition| partition.effect.is_some_and(has));
            Some(found.count()).filter(|&count| count > 0).map(|count| counted(count, "partition"))
        };
        let stops = count(|effect| matches!(effect, Effect::NoLeader | Effect::NotEnoughReplicas));
        let unclean = count(|effect| effect == Effect::UncleanElection);
        let (take, have) = match outage.without.is_empty() {
            true => ("No writes are possible in", "has"),
            false => ("Writes would stop in", "would have"),
        };
        let mut sentences = Vec::from_iter(stops.map(|partitions| format!("{take} {partitions}.")));
        sentences.extend(
            unclean.map(|partitions| {
                format!("An unclean election could lose records in {partitions}.")
            }),
        );
        if outage.quorum.as_ref().is_some_and(|quorum| !quorum.stays()) {
            sentences.push(format!("The quorum {have} no majority."));
        }
        if sentences.is_empty() {
            sentences.push(match count(|effect| effect == Effect::AlreadyStopped) {
                _ if !outage.unknowns.is_empty() => {
                    "It is unknown whether writes go on.".to_owned()
                }
                Some(stopped) => {
                    format!("No further writes would stop, but they have stopped in {stopped}.")
                }
                None => "Writes go on.".to_owned(),
            });
        }
        sentences.join(" ")
    }

    fn facts(&self) -> Vec<Fact> {
        let mut facts = effects(&Vec::from_iter(&self.outage.partitions));
        facts.push(Fact::new("quorum", self.quorum_line()));
        if let Some(weakest) = self.asked().min_by_key(|partition| partition.minimum.data_losses) {
            let (tolerance, name) = (tolerance(weakest.minimum.data_losses), named(&weakest.name));
            facts.push(Fact::new("data loss", visible(&format!(
                "{tolerance}, in the weakest partitions that were asked for, such as {name}. This follows from their ISRs and ELRs, without a search"
            ))));
        }
        facts.push(Fact::new("rules", text::rules(self.outage.rules, self.outage.knows_rules)));
        facts.push(Fact::new("bounds", BOUNDS.to_owned()));
        facts.extend(self.warnings());
        for (gate, worst) in self.verdicts() {
            let weakest = self.asked().filter(|partition| survival(partition, gate) == worst);
            let topics =
                weakest.map(|partition| &partition.name.0).collect_by_insert::<BTreeSet<&_>>();
            facts.push(text::verdict(gate, worst, &topics, "from the current ISRs"));
        }
        Fact::without_unearned_passes(facts, &self.judgement())
    }

    fn warnings(&self) -> Vec<Fact> {
        // Still true: those that could turn a pass are gaps, or the user has waived them.
        let warnings = self.outage.warnings.iter().map(|text| Fact::new("warning", visible(text)));
        let unknowns =
            self.outage.unknowns.iter().map(|gap| Fact::new("unknown", visible(&gap.what)));
        warnings.chain(unknowns).collect()
    }

    fn quorum_line(&self) -> String {
        let Some(quorum) = &self.outage.quorum else { return "unknown".to_owned() };
        let (remaining, voters) = (quorum.remaining.len(), quorum.voters.len());
        let silent = &(&quorum.voters - &quorum.remaining) - &self.outage.without;
        let mut text = match quorum.stays() {
            true if 2 * (remaining - 1) <= voters => "stays, without a margin".to_owned(),
            true => "stays".to_owned(),
            false => "is lost, so no leader is elected and no ISR changes".to_owned(),
        };
        text +=
            &format!(": {remaining} of {voters} voters remain (voters: {})", list(&quorum.voters));
        if !silent.is_empty() {
            text += &format!(". Down or behind already: {}", list(&silent));
        }
        text
    }
}

/// The minimum is all that counts here, and what it allows fails.
fn survival(partition: &PartitionOutage, gate: Gate) -> Survival {
    let fewest = match gate {
        Gate::DataLosses(_) => partition.minimum.data_losses,
        Gate::Faults(_) => partition.minimum.faults,
    };
    gate.survival(
        Fewest { at_least: fewest, found: Some(fewest) },
        partition.doubt,
        Doubt::Disagreement,
    )
}

/// A line for each effect, with its partitions by topic: `orders/0,2`.
fn effects(partitions: &[&PartitionOutage]) -> Vec<Fact> {
    let mut found = BTreeMap::<Effect, BTreeMap<(bool, &str), BTreeSet<i32>>>::new();
    for PartitionOutage { name: (topic, index), effect, .. } in partitions {
        if let Some(effect) = effect {
            let internal_last = (topic.starts_with("__"), topic.as_str());
            found.entry(*effect).or_default().entry(internal_last).or_default().insert(*index);
        }
    }
    let line = |(effect, topics): (Effect, BTreeMap<(bool, &str), BTreeSet<i32>>)| {
        let (label, meaning) = effect_words(effect);
        let named = topics.iter().take(NAMED_TOPICS);
        let mut names = Vec::from_iter(
            named.map(|((_, topic), indexes)| format!("{topic}/{}", ranges(indexes))),
        );
        if topics.len() > NAMED_TOPICS {
            names.push(format!(
                "and {}, which --output json names",
                counted(topics.len() - NAMED_TOPICS, "more topic")
            ));
        }
        Fact::new(label, visible(&format!("{}: {meaning}", names.join(" "))))
    };
    found.into_iter().map(line).collect()
}

/// `0-3,7`
fn ranges(indexes: &BTreeSet<i32>) -> String {
    let indexes = Vec::from_iter(indexes.iter().copied());
    let runs = indexes.chunk_by(|one, next| one + 1 == *next).map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => list(run),
    });
    Vec::from_iter(runs).join(",")
}

fn effect_words(effect: Effect) -> (&'static str, &'static str) {
    match effect {
        Effect::UncleanElection => ("unclean", "a replica that is out of sync becomes the leader"),
        Effect::NoLeader => ("offline", "no leader, so no writes and no reads"),
        Effect::NotEnoughReplicas => {
            ("no writes", "fewer replicas in sync than min.insync.replicas")
        }
        Effect::AlreadyStopped => {
            ("stopped", "writes have already stopped, with or without these nodes")
        }
        Effect::NoMargin => ("no margin", "writes stop if one more replica leaves the ISR"),
    }
}

fn effect_name(effect: Effect) -> &'static str {
    match effect {
        Effect::UncleanElection => "unclean_election",
        Effect::NoLeader => "no_leader",
        Effect::NotEnoughReplicas => "not_enough_replicas",
        Effect::AlreadyStopped => "already_stopped",
        Effect::NoMargin => "no_margin",
    }
}
