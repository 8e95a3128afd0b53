//! The answers as JSON. The help of the command lists the fields.

use kraft_check::durability::{
    Action, Availability, BOUNDS, Evidence, FaultKind, Minimum, RuleSet, Severity, Story,
    StoryStep, Tolerance, is_proved,
};
use kraft_durability::InternalTopic;
use kraft_output::Judgement;
use serde_json::{Value, json};

use super::findings::{Finding, Findings, Told};
use super::gate::Gate;
use super::{advice, text};

pub(super) fn answers(findings: &Findings) -> Value {
    let answers = findings.each.iter().map(|finding| answer(findings, finding));
    let mut all = document(
        &findings.gates,
        &findings.judgement(),
        &findings.warnings,
        "answers",
        answers.collect(),
    );
    let quorum = &findings.quorum;
    all["bounds"] = json!(BOUNDS);
    all["internal_topics"] = findings.internal_topics.iter().map(internal_topic).collect();
    all["quorum"] = json!((!quorum.voters.is_empty()).then(|| json!({
        "voters": quorum.voters,
        "brokers_down": quorum.brokers_down,
        "fatal_racks": quorum.fatal_racks,
        "without_known_rack": quorum.without_known_rack,
    })));
    all
}

/// The fields that each output has, and one more.
pub(super) fn document(
    gates: &[Gate],
    judgement: &Judgement,
    warnings: &[String],
    key: &str,
    value: Value,
) -> Value {
    let mut all =
        json!({ "survive": null, "survive_data_loss": null, "warnings": warnings, key: value });
    all["verdict"] = json!(judgement.verdict());
    all["gaps"] = json!(judgement.gaps());
    for gate in gates {
        match gate {
            Gate::DataLosses(count) => all["survive_data_loss"] = json!(count),
            Gate::Faults(count) => all["survive"] = json!(count),
        }
    }
    all
}

pub(super) fn rules(rules: RuleSet) -> &'static str {
    match rules {
        RuleSet::Kraft => "kraft",
        RuleSet::Kafka => "kafka",
        RuleSet::KafkaWithoutElr => "kafka-without-elr",
    }
}

fn internal_topic(InternalTopic { name, settings }: &InternalTopic) -> Value {
    json!({
        "topic": name,
        "replication_factor": settings.replicas.len(),
        "min_insync_replicas": settings.min_isr,
        "fewest_data_losses": Minimum::of(settings).data_losses,
        "brokers_down": Availability::of(settings).brokers_down,
    })
}

fn answer(findings: &Findings, finding: &Finding) -> Value {
    let Finding { question, answer, improvements, seconds, demonstration, .. } = finding;
    let settings = &question.settings;
    let survives = |told| {
        let gate = findings.gates.iter().find(|&&gate| Told::by(gate) == told)?;
        finding.survival(*gate).known()
    };
    let improvements = improvements.iter().map(|then| {
        json!({
            "change": advice::change(findings, settings, then.change),
            "fewest_data_losses": then.minimum.data_losses,
            "price": advice::price(settings, &[then.change]),
            "faults": then.severity.faults,
            "kinds": kinds(then.severity),
            "copies": then.copies,
            "brokers_down": then.brokers_down,
        })
    });
    let demonstration = demonstration.as_ref().map(|(told, played)| {
        let (Ok(end) | Err(end)) = &played.end;
        let story = if *told == Told::Faults { "loss" } else { "data_loss" };
        json!({ "story": story, "lost": played.end.is_ok(), "seen": played.seen, "end": end })
    });
    let tolerance = Tolerance::of(settings, answer.data_loss.none_below);
    let data_loss = json!({
        "proved": is_proved(settings) && tolerance.is_some(),
        "tolerated_lost_disks": tolerance.map(|it| it.lost_disks),
        "tolerates_all_power_failures": tolerance.is_some_and(|it| it.power_failures.is_none()),
        "fewest": finding.fewest(Told::DataLosses).exactly(),
        "no_loss_below": answer.data_loss.none_below,
        "survives": survives(Told::DataLosses),
        "harmless_faults": answer.data_loss.searched.map(|bounds| bounds.harmless_faults),
        "loss": answer.data_loss.story.as_ref().map(loss),
    });
    let evidence = match answer.evidence {
        Evidence::Search => "search",
        Evidence::StoppedSearch => "stopped_search",
        Evidence::Argument => "argument",
    };
    json!({
        "topics": question.partitions,
        "replicas": settings.brokers().to_vec(),
        "racks": Vec::from_iter(settings.replicas.iter().map(|replica| &replica.rack)),
        "min_insync_replicas": settings.min_isr,
        "acks": text::acks(settings),
        "unclean_leader_election": settings.unclean,
        "flush": settings.flush,
        "rules": rules(settings.rules),
        "rules_note": text::rules(settings.rules, findings.knows_rules),
        "data_loss": data_loss,
        "evidence": evidence,
        "sound": finding.is_sound(),
        "fewest_faults": finding.fewest(Told::Faults).exactly(),
        "no_loss_below": answer.none_below,
        "survives": survives(Told::Faults),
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
        Action::CutFromReplicas(brokers) => ("cut_from_replicas", brokers.to_vec()),
        Action::Shrink(broker) => ("shrink", vec![broker]),
        Action::Stop(broker) => ("stop", vec![broker]),
        Action::Elect(broker) => ("elect", vec![broker]),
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
