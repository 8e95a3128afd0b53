//! The answers of `kraft durability`, and their table in the manual.

use kraft_check::SearchLimits;
use kraft_check::durability::{Answer, Change, Placement, RuleSet, Settings, answer, improvements};
use kraft_model::replica::Acks;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/durability.md");
const RULES: [RuleSet; 3] = [RuleSet::Kraft, RuleSet::Kafka, RuleSet::KafkaWithoutElr];

fn topic(replicas: usize, min_isr: i32) -> Settings {
    let replicas = Placement::numbered(replicas, &[]);
    Settings {
        replicas,
        min_isr,
        acks: Acks::All,
        unclean: false,
        flush: false,
        rules: RuleSet::Kraft,
    }
}

fn in_racks(racks: &str) -> Settings {
    let racks = Vec::from_iter(racks.chars().map(String::from));
    Settings { replicas: Placement::numbered(racks.len(), &racks), ..topic(3, 2) }
}

fn within(states: usize, settings: &Settings) -> Answer {
    answer(settings, &SearchLimits { states, ..SearchLimits::default() })
}

fn row(settings: &Settings, rest: &str) -> String {
    let answers = RULES.map(|rules| within(usize::MAX, &Settings { rules, ..settings.clone() }));
    let cells = answers.each_ref().map(|answer| {
        let story = answer.loss.as_ref().expect("enough faults lose any record");
        assert_eq!(
            (answer.none_below, story.has_race),
            (story.severity.faults, false),
            "{settings:?}"
        );
        assert_eq!(answer.brokers_down, answers[0].brokers_down);
        format!("**{}**: {}", story.severity.faults, story.severity)
    });
    let (replicas, min_isr, down) =
        (settings.replicas.len(), settings.min_isr, answers[0].brokers_down + 1);
    format!(
        "| replication factor {replicas}, `min.insync.replicas={min_isr}`{rest} | {down} down | {} |\n",
        cells.join(" | ")
    )
}

#[test]
fn the_manual_has_the_answers_for_the_usual_settings() {
    let usual = [
        (topic(1, 1), ""),
        (topic(2, 1), ""),
        (Settings { acks: Acks::Leader, ..topic(3, 2) }, ", `acks=1`"),
        (topic(3, 1), ""),
        (topic(3, 2), ""),
        (Settings { unclean: true, ..topic(3, 2) }, ", unclean elections"),
        (Settings { flush: true, ..topic(3, 2) }, ", flushing"),
        (in_racks("aab"), ", two racks"),
    ];
    let table: String = std::thread::scope(|scope| {
        let rows = usual.each_ref().map(|(settings, rest)| scope.spawn(|| row(settings, rest)));
        rows.into_iter().map(|row| row.join().expect("the row is complete")).collect()
    });
    let page = std::fs::read_to_string(PAGE).expect("the manual is there");
    assert!(
        page.contains(&format!("---|\n{table}\n")),
        "docs/durability.md must have these rows:\n{table}"
    );
}

#[test]
fn a_search_that_stops_early_claims_only_what_it_has_covered() {
    let stopped = within(5_000, &topic(3, 2));
    assert_eq!((stopped.none_below, stopped.loss.map(|story| story.severity.faults)), (2, Some(3)));
}

#[test]
fn the_best_change_mends_the_weakest_setting() {
    for (settings, best) in [
        (Settings { acks: Acks::Leader, ..topic(3, 2) }, Change::AcksAll),
        (topic(1, 1), Change::Replicas(3)),
        (topic(3, 1), Change::MinIsr(2)),
        (Settings { rules: RuleSet::KafkaWithoutElr, ..topic(3, 1) }, Change::MinIsr(2)),
        (Settings { unclean: true, ..topic(3, 2) }, Change::CleanElections),
        (in_racks("aaa"), Change::SpreadOverRacks),
        // With min.insync.replicas=2, each restart would stop the writes.
        (topic(2, 1), Change::Replicas(3)),
    ] {
        let found = improvements(&settings, &within(5_000, &settings));
        assert_eq!(found[0].change, best, "{settings:?}");
    }
}

#[test]
fn names_of_racks_do_not_matter_but_shared_racks_do() {
    assert_eq!(in_racks("xxy").anonymous(), in_racks("aab").anonymous());
    assert_eq!(in_racks("abc").anonymous(), topic(3, 2).anonymous());
    assert_ne!(in_racks("aab").anonymous(), topic(3, 2).anonymous());
    let go_on = |racks| within(1, &in_racks(racks)).writes_without_a_rack;
    assert_eq!([go_on("abc"), go_on("aab")], [Some(true), Some(false)]);
}
