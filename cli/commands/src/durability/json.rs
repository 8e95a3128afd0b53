//! The answers as JSON. The help of the command lists the fields.

use kraft_check::durability::{Action, BOUNDS, FaultKind, RuleSet, Severity, Story, StoryStep};
use serde_json::{Value, json};

use super::findings::{Finding, Findings, Survival};
use super::text;

pub(super) fn document(findings: &Findings) -> Value {
    let answers =
        Vec::from_iter(findings.each.iter().map(|finding| answer(finding, findings.survive)));
    json!({ "survive": findings.survive, "bounds": BOUNDS, "warnings": findings.warnings, "answers": answers })
}

fn answer(finding: &Finding, survive: Option<u8>) -> Value {
    let Finding { question, answer, improvements, seconds, demonstration } = finding;
    let settings = &question.settings;
    let survival = survive
        .map(|faults| finding.survival(faults))
        .filter(|known| !matches!(known, Survival::Unknown(_)));
    let improvements = improvements.iter().map(|then| {
        json!({
            "change": text::change(settings, then.change),
            "faults": then.severity.faults,
            "kinds": kinds(then.severity),
            "copies": then.copies,
            "brokers_down": then.brokers_down,
        })
    });
    let demonstration = demonstration.as_ref().map(|played| {
        let (Ok(end) | Err(end)) = &played.end;
        json!({ "lost": played.end.is_ok(), "seen": played.seen, "end": end })
    });
    let rules = match settings.rules {
        RuleSet::Kraft => "kraft",
        RuleSet::Kafka => "kafka",
        RuleSet::KafkaWithoutElr => "kafka-without-elr",
    };
    json!({
        "topics": question.partitions,
        "replicas": settings.brokers().to_vec(),
        "racks": Vec::from_iter(settings.replicas.iter().map(|replica| &replica.rack)),
        "min_insync_replicas": settings.min_isr,
        "acks": text::acks(settings),
        "unclean_leader_election": settings.unclean,
        "flush": settings.flush,
        "rules": rules,
        "rules_note": text::rules(settings.rules),
        "fewest_faults": finding.fewest_faults(),
        "no_loss_below": answer.none_below,
        "survives": survival.map(|known| known == Survival::NoLoss),
        "copies": settings.copies(),
        "brokers_down": answer.brokers_down,
        "writes_without_a_rack": answer.writes_without_a_rack,
        "states": answer.states,
        "seconds": seconds,
        "loss": answer.loss.as_ref().map(loss),
        "improvements": Vec::from_iter(improvements),
        "demonstration": demonstration,
    })
}

fn loss(story: &Story) -> Value {
    json!({
        "faults": story.severity.faults,
        "kinds": kinds(story.severity),
        "record": story.lost,
        "playable": !story.has_race,
        "steps": Vec::from_iter(story.steps.iter().map(step)),
    })
}

fn step(StoryStep { action, record, frame, expectation }: &StoryStep) -> Value {
    let (action, brokers) = match *action {
        Action::Write(broker) => ("write", vec![broker]),
        Action::Fault(kind, brokers) => (name(kind), brokers.to_vec()),
        Action::Return(broker) => ("return", vec![broker]),
        Action::Fence(broker) => ("fence", vec![broker]),
        Action::Fetch(broker) => ("fetch", vec![broker]),
    };
    json!({
        "text": frame.text,
        "action": action,
        "brokers": brokers,
        "record": record,
        "leader": expectation.leader,
        "isr": expectation.isr,
        "fenced": expectation.fenced,
        "logs": expectation.logs,
    })
}

fn kinds(severity: Severity) -> Value {
    FaultKind::ALL.into_iter().map(|kind| (name(kind), severity.count(kind))).collect()
}

fn name(kind: FaultKind) -> &'static str {
    match kind {
        FaultKind::CutOff => "cut",
        FaultKind::Crash => "crash",
        FaultKind::PowerFailure => "power_failure",
        FaultKind::LostDisk => "lost_disk",
    }
}
