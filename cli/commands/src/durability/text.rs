//! The answers in words. The other forms use these sentences, too.

use std::collections::BTreeSet;

use kraft_admin::system;
use kraft_check::durability::{
    Action, Answer, Availability, BOUNDS, Evidence, Minimum, RACING_FAULTS, RuleSet,
    SEARCHED_REPLICAS, Settings, Story, Tolerance, is_proved,
};
use kraft_durability::{InternalTopic, Question, flush_setting};
use kraft_model::collect::CollectByInsert;
use kraft_model::coordinator::OFFSETS_TOPIC;
use kraft_model::replica::Acks;
use kraft_output::{counted, grouped, list, visible};

use super::advice;
use super::findings::{Finding, Findings, Told};
use super::gate::{self, Gate, Survival};
use super::words::{Fact, has_racks, lines, tolerance};

/// A longer list of topics ends with the number of the others.
const NAMED_TOPICS: usize = 5;

pub(super) fn all(findings: &Findings) -> String {
    let each: String = findings.each.iter().map(|finding| one(findings, finding) + "\n").collect();
    each + &lines(&closing_facts(findings)) + &lines(&verdicts(findings))
}

pub(super) fn one(findings: &Findings, finding: &Finding) -> String {
    let mut text = format!("{}\n", title(&finding.question));
    for told in findings.told(finding) {
        text += &format!("{}\n\n", headline(finding, told));
        let Some(story) = finding.story(told) else { continue };
        let played = finding.demonstration.as_ref().filter(|(played, _)| *played == told);
        text += &format!("     {}\n", story.start.text);
        for (index, step) in story.steps.iter().enumerate() {
            text += &format!("{:>3}. {}\n", index + 1, visible(&step.frame.text));
            let seen = played.and_then(|(_, played)| played.seen.get(index));
            text.extend(seen.map(|seen| format!("     on real processes: {seen}\n")));
        }
        text.push('\n');
    }
    text + &lines(&facts(findings, finding))
}

/// The topics, and their settings.
pub(super) fn title(Question { settings, partitions, .. }: &Question) -> String {
    let mut parts = vec![counted(settings.replicas.len(), "replica")];
    if has_racks(settings) {
        let racks = settings.replicas.iter().map(|replica| replica.rack.as_deref().unwrap_or("?"));
        let like = if partitions.is_empty() { "" } else { "like " };
        parts.push(format!("racks {like}{}", Vec::from_iter(racks).join(",")));
    }
    parts.push(format!("min.insync.replicas={}, acks={}", settings.min_isr, acks(settings)));
    parts.extend(settings.unclean.then(|| "unclean.leader.election.enable=true".to_owned()));
    match (settings.rules == RuleSet::Kraft, settings.flush) {
        (true, false) => parts.push("log.flush=page-cache".to_owned()),
        (false, true) => parts.push(flush_setting(settings.rules).to_owned()),
        (true, true) | (false, false) => {}
    }
    if partitions.is_empty() {
        return visible(&parts.join(", "));
    }
    let topics = some_of(&partitions.keys().collect_by_insert());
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

pub(super) fn headline(finding: &Finding, told: Told) -> String {
    let Some(story) = finding.story(told) else { return "No loss was found.".to_owned() };
    let record =
        if finding.question.settings.acks == Acks::None { "a sent" } else { "an acknowledged" };
    let (fewest, how) = (finding.fewest(told), ingredients(story));
    let mut text = match (told, story.severity.destructive, story.severity.faults) {
        (Told::DataLosses, 0, _) => {
            format!(
                "No broker has to lose data: {record} record can be lost with all disks intact, by {how}."
            )
        }
        (Told::DataLosses, count, _) => {
            let at_most = if fewest.exactly().is_some() || count == 1 { "" } else { "At most " };
            format!(
                "{at_most}{}. If {count} {}, {record} record can be lost: {how}.",
                tolerance(count),
                if count == 1 { "does" } else { "do" }
            )
        }
        (Told::Faults, _, 0) => format!("No fault is needed to lose {record} record: {how}."),
        (Told::Faults, _, count) => {
            format!("{} can lose {record} record: {how}.", counted(count.into(), "fault"))
        }
    };
    let hits_rack = |action| matches!(action, Action::Fault(_, hit) | Action::CutFromReplicas(hit) if hit.len() > 1);
    if story.steps.iter().any(|step| hits_rack(step.action)) {
        text += " A whole rack counts as one.";
    }
    if fewest.exactly().is_none() {
        text += &format!(" Fewer may be enough: {}.", gate::reason(finding.gap()));
    }
    text
}

/// `2 power failures, during a planned restart`
fn ingredients(story: &Story) -> String {
    let restarts = story.steps.iter().any(|step| matches!(step.action, Action::Stop(_)));
    match (story.severity.faults, restarts) {
        (0, true) => "a planned restart".to_owned(),
        (_, true) => format!("{}, during a planned restart", story.severity),
        (_, false) => story.severity.to_string(),
    }
}

pub(super) fn facts(findings: &Findings, finding: &Finding) -> Vec<Fact> {
    let settings = &finding.question.settings;
    let mut facts = Vec::new();
    let mut add = |label, text: String| facts.push(Fact { label, text });
    if let Some((told, played)) = &finding.demonstration {
        let which = match told {
            _ if findings.told(finding).len() == 1 => "",
            Told::DataLosses => "the first story, because the second needs a race. ",
            Told::Faults => "the second story. ",
        };
        match &played.end {
            Ok(end) => add("played", format!("{which}{end}")),
            Err(why) => add("not played", why.clone()),
        }
    }
    if let Some(Tolerance { power_failures, lost_disks }) =
        Tolerance::of(settings, finding.answer.data_loss.none_below)
    {
        let brokers = |count: u8| counted(count.into(), "broker");
        add(
            "power",
            match power_failures {
                None => "any number of brokers may lose power, also at once".to_owned(),
                Some(count) => {
                    format!("{} may lose power. That counts as a lost disk", brokers(count))
                }
            },
        );
        let mut disks = format!("{} may lose a disk", brokers(lost_disks));
        if is_proved(settings) && lost_disks > 0 {
            disks += " at a time. The count begins again when the ISR is full";
        }
        add("disks", disks);
    }
    if let Some(checked) = coverage(settings, &finding.answer) {
        add("checked", checked);
    }
    if !findings.told(finding).contains(&Told::Faults) {
        add("faults", headline(finding, Told::Faults));
    }
    let minimum = Minimum::of(settings);
    if minimum.unclean_stops > minimum.data_losses {
        add(
            "crashes",
            format!(
                "Kafka cannot tell a crash from a power failure. A loss takes {} brokers that crash or lose data (KIP-966)",
                minimum.unclean_stops
            ),
        );
    }
    if let Some(racks) = shared_power(settings, minimum) {
        add("racks", racks);
    }
    add("writes", availability(findings, finding));
    facts.extend(advice::facts(findings, finding));
    // Still true: these only explain settings whose effect the answer has.
    facts.extend(warnings(findings, settings).map(|text| Fact::new("warning", text.to_owned())));
    facts
}

fn warnings(findings: &Findings, settings: &Settings) -> impl Iterator<Item = &'static str> {
    let is_above = settings.min_isr as usize > settings.replicas.len();
    let may_be_old = findings.caps_min_isr != system::Fact::Yes;
    let all = [
        is_above.then_some(match may_be_old {
            true => "min.insync.replicas is above the number of replicas. Kafka before 3.7 then refuses all writes with acks=all; this answer is for later versions",
            false => "min.insync.replicas is above the number of replicas, and counts as that number",
        }),
        (settings.acks == Acks::None).then_some(
            "with acks=0 a broken connection loses records, too, without a fault of any broker",
        ),
    ];
    all.into_iter().flatten()
}

/// What rules out milder losses. `None` if there are none.
fn coverage(settings: &Settings, answer: &Answer) -> Option<String> {
    let states = grouped(answer.states as u64);
    if answer.evidence == Evidence::StoppedSearch {
        return Some(format!(
            "not all: the search has stopped after {states} states; raise --states to search further"
        ));
    }
    if answer.data_loss.none_below == 0 && answer.none_below == 0 {
        return None;
    }
    let mut text = String::from(match is_proved(settings) {
        true => "the theorem about replication rules out a loss if fewer brokers lose data",
        false => "no theorem covers these settings. Their rules should allow no milder loss",
    });
    if answer.evidence == Evidence::Argument {
        text += &format!(
            ". Searches confirm it for up to {SEARCHED_REPLICAS} replicas, and none has run for this size"
        );
    } else {
        let calm = answer.data_loss.searched.map(|bounds| {
            let harmless = match bounds.harmless_faults {
                1 => "1 cut or crash".to_owned(),
                more => format!("{more} cuts or crashes"),
            };
            match bounds.data_losses {
                0 => format!("all orders of {harmless}"),
                count => {
                    format!("all orders of {harmless} and {}", Gate::DataLosses(count).words())
                }
            }
        });
        let racing = answer.none_below.checked_sub(1).map(|most| match most.min(RACING_FAULTS) {
            0 => "all races without a fault".to_owned(),
            faults => format!("all races with {}", counted(faults.into(), "fault")),
        });
        let searches = Vec::from_iter(calm.into_iter().chain(racing)).join(", and ");
        text += &format!(
            ". A search confirms it for {searches}, each with a planned restart ({states} states)"
        );
    }
    let walked = &answer.data_loss.walked;
    if walked.walks > 0 && walked.loss.is_none() {
        let each = walked.harmless_faults / walked.walks;
        text += &format!(
            ". {} random walks agree, with about {each} cuts and crashes each",
            walked.walks
        );
    }
    Some(text)
}

/// A word on brokers that lose their data together, where one alone may.
fn shared_power(settings: &Settings, minimum: Minimum) -> Option<String> {
    let brokers = usize::from(minimum.unclean_stops);
    if brokers < 2 || (settings.flush && !has_racks(settings)) {
        return None;
    }
    Some(match settings.racks_with(brokers) {
        _ if !has_racks(settings) => {
            "none are known. If the brokers share their power, one failure hits them all".to_owned()
        }
        1 => format!(
            "{} replicas share a rack. If they lose data together while no other one is in sync, a record is lost",
            settings.racks().iter().map(|rack| rack.len()).max().unwrap_or(0)
        ),
        racks => {
            format!("a loss of data in one rack alone loses no record; that takes {racks} racks")
        }
    })
}

fn availability(findings: &Findings, finding: &Finding) -> String {
    let (answer, quorum) = (&finding.answer, &findings.quorum);
    let own = Availability::of(&finding.question.settings);
    let mut text = match answer.brokers_down {
        0 => "stop with 1 broker down".to_owned(),
        down => format!("go on with {} down, and stop with {}", counted(down, "broker"), down + 1),
    };
    if answer.brokers_down < own.brokers_down {
        text += ", because the brokers are controllers too, and the quorum loses its majority";
    }
    text + &match own.without_a_rack {
        None => String::new(),
        Some(false) => "; the outage of one rack can stop them".to_owned(),
        Some(true) if !quorum.fatal_racks.is_empty() => visible(&format!(
            "; they stop without rack {}, which takes the quorum's majority with it",
            quorum.fatal_racks.join(" or ")
        )),
        Some(true) if quorum.voters.is_empty() => {
            "; they go on without any one rack, if most controllers are outside of it".to_owned()
        }
        Some(true) if !quorum.without_known_rack.is_empty() => format!(
            "; they go on without any one rack, if most controllers are outside of it. No request shows the rack of controller {}",
            list(&quorum.without_known_rack)
        ),
        Some(true) => "; they go on without any one rack".to_owned(),
    }
}

/// `is_known` says that a cluster has shown them.
pub(super) fn rules(rules: RuleSet, is_known: bool) -> String {
    let kafka = |elr| {
        format!(
            "Apache Kafka's {elr} eligible leader replicas, imitated by kraft's code. Bugs in Kafka may lose a record \
             with fewer faults. The answer says nothing about other systems with Kafka's API"
        )
    };
    match rules {
        RuleSet::Kraft if is_known => "kraft's".to_owned(),
        RuleSet::Kraft => "kraft's. Apache Kafka may lose a record with fewer faults: use --rules kafka or --rules kafka-without-elr".to_owned(),
        RuleSet::Kafka => kafka("with"),
        RuleSet::KafkaWithoutElr => kafka("without"),
    }
}

/// What holds for all answers.
pub(super) fn closing_facts(findings: &Findings) -> Vec<Fact> {
    let mut facts = Vec::from_iter(findings.internal_topics.iter().map(internal_topic));
    let first = findings.each.first();
    facts.extend(first.map(|first| {
        Fact::new("rules", rules(first.question.settings.rules, findings.knows_rules))
    }));
    facts.push(Fact::new("bounds", BOUNDS.to_owned()));
    // Still true: those that could turn a pass are also gaps of the judgement.
    facts.extend(findings.warnings.iter().map(|warning| Fact::new("warning", visible(warning))));
    facts
}

fn internal_topic(InternalTopic { name, settings }: &InternalTopic) -> Fact {
    let clients = if name == OFFSETS_TOPIC { "consumer groups" } else { "transactions" };
    let text = format!(
        "{clients} need {name}, with {} and min.insync.replicas={}: {}, and commits stop with {} down",
        counted(settings.replicas.len(), "replica"),
        settings.min_isr,
        tolerance(Minimum::of(settings).data_losses),
        counted(Availability::of(settings).brokers_down + 1, "broker")
    );
    Fact::new("internal", text)
}

pub(super) fn verdicts(findings: &Findings) -> Vec<Fact> {
    let line = |(gate, worst)| {
        let weakest = findings.each.iter().filter(|finding| finding.survival(gate) == worst);
        let topics = weakest.flat_map(|finding| finding.question.partitions.keys());
        let limits = match findings.warnings.is_empty() {
            true => "within the bounds and from a full ISR",
            false => "within the bounds and the warnings, and from a full ISR",
        };
        verdict(gate, worst, &topics.collect_by_insert(), limits)
    };
    let mut facts = Vec::from_iter(findings.verdicts().into_iter().map(line));
    facts.extend(findings.soundness().map(|worst| {
        let weakest = findings.each.iter().filter(|finding| finding.soundness() == worst);
        let topics = weakest
            .flat_map(|finding| finding.question.partitions.keys())
            .collect_by_insert::<BTreeSet<&_>>();
        let of =
            if topics.is_empty() { String::new() } else { format!(" of {}", some_of(&topics)) };
        match worst {
            Survival::NoLoss => Fact::new("passed", "all settings are sound".to_owned()),
            Survival::Unknown(why) => Fact::new(
                "unknown",
                format!("whether the settings{of} are sound: {}", gate::reason(why)),
            ),
            Survival::Loses => Fact::new("FAILED", format!("the settings{of} are not sound")),
        }
    }));
    Fact::without_unearned_passes(facts, &findings.judgement())
}

/// `topics` are those with this survival, and `limits` those of a pass.
pub(super) fn verdict(
    gate: Gate,
    survival: Survival,
    topics: &BTreeSet<&String>,
    limits: &str,
) -> Fact {
    let of = if topics.is_empty() { String::new() } else { format!(" of {}", some_of(topics)) };
    let faults = gate.words();
    match survival {
        Survival::NoLoss if matches!(gate, Gate::Faults(1..)) => {
            Fact::new("passed", format!("no loss with up to {faults}, {limits}"))
        }
        Survival::NoLoss => Fact::new("passed", format!("{faults} cannot lose a record, {limits}")),
        Survival::Unknown(why) => Fact::new(
            "unknown",
            format!("whether {faults} can lose a record{of}: {}", gate::reason(why)),
        ),
        Survival::Loses => Fact::new("FAILED", format!("{faults} can lose a record{of}")),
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
