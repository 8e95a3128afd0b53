//! The answers in words. The other forms use these sentences, too.

use std::collections::BTreeSet;

use kraft_check::durability::{Action, BOUNDS, Change, Improvement, RuleSet, Settings};
use kraft_durability::{Question, flush_setting};
use kraft_model::replica::Acks;
use kraft_output::{counted, grouped, visible};

use super::findings::{Doubt, Finding, Findings, Survival};

/// A longer list of topics ends with the number of the others.
const NAMED_TOPICS: usize = 5;

/// A line that begins with a word such as "writes".
pub(super) struct Fact {
    pub label: &'static str,
    pub text: String,
}

pub(super) fn all(findings: &Findings) -> String {
    let each: String = findings.each.iter().map(|finding| one(finding) + "\n").collect();
    each + &lines(&closing_facts(findings))
}

pub(super) fn one(finding: &Finding) -> String {
    let mut text = format!("{}\n{}\n\n", title(&finding.question), headline(finding));
    if let Some(story) = &finding.answer.loss {
        text += &format!("     {}\n", story.start.text);
        for (index, step) in story.steps.iter().enumerate() {
            text += &format!("{:>3}. {}\n", index + 1, visible(&step.frame.text));
            let seen = finding.demonstration.as_ref().and_then(|played| played.seen.get(index));
            text.extend(seen.map(|seen| format!("     on real processes: {seen}\n")));
        }
        text.push('\n');
    }
    text + &lines(&facts(finding))
}

pub(super) fn lines(facts: &[Fact]) -> String {
    facts
        .iter()
        .map(|Fact { label, text }| format!("{:<13}{text}\n", format!("{label}:")))
        .collect()
}

/// The topics, and their settings.
pub(super) fn title(Question { settings, partitions, .. }: &Question) -> String {
    let mut parts = vec![counted(settings.replicas.len(), "replica")];
    if settings.replicas.iter().any(|replica| replica.rack.is_some()) {
        let racks = settings.replicas.iter().map(|replica| replica.rack.as_deref().unwrap_or("?"));
        let like = if partitions.is_empty() { "" } else { "like " };
        parts.push(format!("racks {like}{}", Vec::from_iter(racks).join(",")));
    }
    parts.push(format!("min.insync.replicas={}, acks={}", settings.min_isr, acks(settings)));
    parts.extend(settings.unclean.then(|| "unclean.leader.election.enable=true".to_owned()));
    parts.extend(settings.flush.then(|| flush_setting(settings.rules).to_owned()));
    if partitions.is_empty() {
        return visible(&parts.join(", "));
    }
    let topics = some_of(&partitions.keys().collect());
    let count = counted(partitions.values().map(Vec::len).sum(), "partition");
    visible(&format!("{topics} ({count}): {}", parts.join(", ")))
}

pub(super) fn acks(settings: &Settings) -> &'static str {
    match settings.acks {
        Acks::None => "0",
        Acks::Leader => "1",
        Acks::All => "all",
    }
}

pub(super) fn headline(finding: &Finding) -> String {
    let Some(story) = &finding.answer.loss else {
        return "The search has found no loss.".to_owned();
    };
    let record =
        if finding.question.settings.acks == Acks::None { "a sent" } else { "an acknowledged" };
    let mut text =
        format!("{} can lose {record} record: {}.", faults(story.severity.faults), story.severity);
    if story.steps.iter().any(|step| matches!(step.action, Action::Fault(_, hit) if hit.len() > 1))
    {
        text += " A whole rack counts as one.";
    }
    if finding.fewest_faults().is_none() {
        text += " Fewer may be enough: the search is not complete.";
    }
    text
}

pub(super) fn facts(finding: &Finding) -> Vec<Fact> {
    let settings = &finding.question.settings;
    let mut facts = Vec::new();
    let mut add = |label, text: String| facts.push(Fact { label, text });
    match finding.demonstration.as_ref().map(|played| &played.end) {
        Some(Ok(end)) => add("played", end.clone()),
        Some(Err(why)) => add("not played", why.clone()),
        None => {}
    }
    add("covered", coverage(finding));
    add("writes", availability(finding));
    for (index, then) in finding.improvements.iter().enumerate() {
        add(if index == 0 { "best change" } else { "also helps" }, improvement(finding, then));
    }
    if finding.improvements.is_empty() {
        add("best change", "no single change makes this loss harder".to_owned());
    }
    if settings.min_isr as usize > settings.replicas.len() {
        let old = if settings.rules == RuleSet::KafkaWithoutElr {
            "; older versions of Kafka refuse all writes with acks=all instead"
        } else {
            ""
        };
        add(
            "warning",
            format!(
                "min.insync.replicas is above the number of replicas, and counts as that number{old}"
            ),
        );
    }
    if settings.acks == Acks::None {
        add(
            "warning",
            "with acks=0 a broken connection loses records, too, without a fault of any broker"
                .to_owned(),
        );
    }
    facts
}

fn coverage(finding: &Finding) -> String {
    let (below, states) = (finding.answer.none_below, grouped(finding.answer.states as u64));
    let covered = match below {
        0 => "nothing".to_owned(),
        1 => "no loss without a fault, within the bounds".to_owned(),
        more => format!("no loss with up to {}, within the bounds", faults(more - 1)),
    };
    match finding.fewest_faults() {
        Some(_) => format!("{covered} ({states} states)"),
        None => format!(
            "{covered}. The search has stopped after {states} states, among those with {}; --states lets it go on",
            faults(below)
        ),
    }
}

fn availability(finding: &Finding) -> String {
    let racks = match finding.answer.writes_without_a_rack {
        Some(true) => "; they go on without any one rack",
        Some(false) => "; the outage of one rack can stop them",
        None => "",
    };
    match finding.answer.brokers_down {
        0 => "stop with 1 broker down".to_owned(),
        down => format!(
            "go on with {} down, and stop with {}{racks}",
            counted(down, "broker"),
            down + 1
        ),
    }
}

fn improvement(finding: &Finding, then: &Improvement) -> String {
    let (settings, severity) = (&finding.question.settings, then.severity);
    let mut text =
        format!("{}: the mildest loss found then takes {severity}", change(settings, then.change));
    if then.copies > settings.copies().max(1) {
        text += &format!(
            "; each acknowledged record is on at least {}",
            counted(then.copies, "broker")
        );
    }
    if then.brokers_down < finding.answer.brokers_down {
        text += &format!("; writes stop with {} down", counted(then.brokers_down + 1, "broker"));
    }
    text
}

pub(super) fn change(settings: &Settings, change: Change) -> String {
    match change {
        Change::AcksAll => "acks=all".to_owned(),
        Change::CleanElections => "unclean.leader.election.enable=false".to_owned(),
        Change::MinIsr(count) => format!("min.insync.replicas={count}"),
        Change::SpreadOverRacks => "a rack for each replica".to_owned(),
        Change::EnableElr => "eligible.leader.replicas.version=1".to_owned(),
        Change::Replicas(count)
            if settings.replicas.iter().any(|replica| replica.rack.is_some()) =>
        {
            format!("replication factor {count}, with a new rack for each new replica")
        }
        Change::Replicas(count) => format!("replication factor {count}"),
        Change::Flush => flush_setting(settings.rules).to_owned(),
    }
}

pub(super) fn rules(rules: RuleSet) -> String {
    let kafka = |elr| {
        format!(
            "Apache Kafka's {elr} eligible leader replicas, imitated by kraft's code. The answer may be too kind where Kafka has \
             bugs, and says nothing about other systems with Kafka's API"
        )
    };
    match rules {
        RuleSet::Kraft => "kraft's. For Apache Kafka the answer may be too kind: use --rules kafka or --rules kafka-without-elr".to_owned(),
        RuleSet::Kafka => kafka("with"),
        RuleSet::KafkaWithoutElr => kafka("without"),
    }
}

/// What holds for all answers. The verdict of `--survive` comes last.
pub(super) fn closing_facts(findings: &Findings) -> Vec<Fact> {
    let fact = |label, text| Fact { label, text };
    let mut facts = Vec::from_iter(
        findings.each.first().map(|first| fact("rules", rules(first.question.settings.rules))),
    );
    facts.push(fact("bounds", BOUNDS.to_owned()));
    facts.extend(findings.warnings.iter().map(|warning| fact("warning", visible(warning))));
    facts.extend(findings.survival().map(|(count, survival)| verdict(findings, count, survival)));
    facts
}

fn verdict(findings: &Findings, count: u8, survival: Survival) -> Fact {
    let worst = findings.each.iter().filter(|finding| finding.survival(count) == survival);
    let topics = BTreeSet::from_iter(worst.flat_map(|finding| finding.question.partitions.keys()));
    let of = if topics.is_empty() { String::new() } else { format!(" of {}", some_of(&topics)) };
    let count = faults(count);
    let (label, text) = match survival {
        Survival::NoLoss => {
            ("passed", format!("no loss with up to {count}, within the bounds and from a full ISR"))
        }
        Survival::Unknown(why) => {
            ("unknown", format!("whether {count} can lose a record{of}: {}", doubt(why)))
        }
        Survival::Loses => ("FAILED", format!("{count} can lose a record{of}")),
    };
    Fact { label, text }
}

pub(super) fn doubt(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::OutOfStates => "the search has reached its limit of states",
        Doubt::UnknownRack => "a replica's broker is down, so its rack is unknown",
    }
}

fn some_of(topics: &BTreeSet<&String>) -> String {
    let named =
        Vec::from_iter(topics.iter().take(NAMED_TOPICS).map(|name| visible(name))).join(", ");
    match topics.len().saturating_sub(NAMED_TOPICS) {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}

fn faults(count: u8) -> String {
    counted(count.into(), "fault")
}
