//! The answers of `kraft durability`, their table in the manual, and the theorem behind them.

use kraft_check::SearchLimits;
use kraft_check::durability::{
    Answer, Availability, Change, End, FaultKind, Minimum, Placement, RuleSet, SearchBounds,
    Service, Settings, Today, answer, changes_until_sound, improvements, is_proved,
    search_data_losses, search_faults, walk,
};
use kraft_model::NodeId;
use kraft_model::inline::Nodes;
use kraft_model::metadata::Partition;
use kraft_model::proof::Findings;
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

fn in_racks(racks: &str, min_isr: i32) -> Settings {
    let racks = Vec::from_iter(racks.chars().map(String::from));
    Settings { replicas: Placement::numbered(racks.len(), &racks), ..topic(1, min_isr) }
}

/// The rows of the manual's table, each with the end of its first cell.
fn rows() -> [(Settings, &'static str); 10] {
    [
        (topic(1, 1), ""),
        (topic(2, 1), ""),
        (Settings { acks: Acks::Leader, ..topic(3, 2) }, ", `acks=1`"),
        (topic(3, 1), ""),
        (topic(3, 2), ""),
        (Settings { unclean: true, ..topic(3, 2) }, ", unclean elections"),
        (Settings { flush: true, ..topic(3, 2) }, ", flushing"),
        (in_racks("aab", 2), ", two racks"),
        (topic(5, 3), ""),
        (in_racks("ababab", 4), ", two racks"),
    ]
}

fn under_all_rules(settings: &Settings) -> [Settings; 3] {
    RULES.map(|rules| Settings { rules, ..settings.clone() })
}

/// Each minimum and each set of rules for these racks, with and without unclean elections and flushing.
fn all_settings(racks: &str) -> Vec<Settings> {
    let mut all = Vec::new();
    for min_isr in 1..=racks.len() as i32 {
        for (unclean, flush) in [(false, false), (true, false), (false, true), (true, true)] {
            all.extend(under_all_rules(&Settings { unclean, flush, ..in_racks(racks, min_isr) }));
        }
    }
    all
}

/// The stories, without the time of the searches.
fn stories(settings: &Settings) -> Answer {
    answer(settings, &SearchLimits { states: 1, ..SearchLimits::default() })
}

fn loses(settings: &Settings, data_losses: u8, harmless_faults: u8, records: u8) -> bool {
    let bounds = SearchBounds { data_losses, harmless_faults, records };
    matches!(search_data_losses(settings, bounds, &SearchLimits::default()).0, End::Loss(_))
}

fn loses_by_faults(settings: &Settings, faults: u8, records: u8) -> bool {
    matches!(search_faults(settings, faults, records, &SearchLimits::default()).0, End::Loss(_))
}

fn stories_take_the_minimum(settings: &Settings) -> bool {
    let (found, minimum) = (stories(settings), Minimum::of(settings));
    let data_losses = found.data_loss.story.map(|story| story.severity.destructive);
    let faults = found.loss.map(|story| story.severity.faults);
    (data_losses, faults) == (Some(minimum.data_losses), Some(minimum.faults))
}

/// Walks with one broker less than the minimum lose nothing.
#[track_caller]
fn assert_walks_agree(settings: &Settings, walks: u64) {
    let minimum = Minimum::of(settings);
    let rare = if settings.flush { FaultKind::LostDisk } else { FaultKind::PowerFailure };
    let mut claims = vec![(rare, minimum.data_losses)];
    if minimum.unclean_stops > minimum.data_losses {
        claims.push((FaultKind::Crash, minimum.unclean_stops));
    }
    for (rare, brokers) in claims.into_iter().filter(|&(_, brokers)| brokers > 0) {
        let walked = walk(settings, rare, brokers - 1, 1000..1000 + walks);
        assert!(walked.loss.is_none(), "{settings:?}: {:#?}", walked.loss);
        let is_covered = !is_proved(settings) || walked.findings == Findings::default();
        assert!(is_covered, "{settings:?}: {:?}", walked.findings);
        assert!(walked.harmless_faults > 10 * walked.walks, "{settings:?}: {walked:?}");
    }
}

/// Walks with as many brokers as the minimum lose a record. So they could notice a minimum that is too high.
#[track_caller]
fn assert_walks_find_the_loss(settings: &Settings) {
    let brokers = Minimum::of(settings).data_losses;
    let walked = walk(settings, FaultKind::PowerFailure, brokers, 0..20_000);
    assert!(walked.loss.is_some(), "{settings:?}");
}

/// Each column has its system's default: kraft flushes, and Kafka does only if the row says so.
fn row(settings: &Settings, rest: &str) -> String {
    let cells = under_all_rules(settings).map(|mut settings| {
        settings.flush |= settings.rules == RuleSet::Kraft;
        assert!(stories_take_the_minimum(&settings), "{settings:?}");
        let story = stories(&settings).data_loss.story.expect("enough faults lose any record");
        assert!(!story.has_race, "{settings:?}");
        let may_lose = story.severity.destructive.checked_sub(1);
        let may_lose = may_lose.map_or("unsafe".to_owned(), |brokers| brokers.to_string());
        format!("**{may_lose}**: {}", story.severity)
    });
    let (replicas, min_isr) = (settings.replicas.len(), settings.min_isr);
    format!(
        "| replication factor {replicas}, `min.insync.replicas={min_isr}`{rest} | {} | {} | {} down |\n",
        cells.join(" | "),
        Minimum::of(settings).faults,
        Availability::of(settings).brokers_down + 1
    )
}

#[test]
fn the_manual_has_the_answers_for_the_usual_settings() {
    let table: String = rows().iter().map(|(settings, rest)| row(settings, rest)).collect();
    let page = std::fs::read_to_string(PAGE).expect("the manual is there");
    assert!(
        page.contains(&format!("---|\n{table}\n")),
        "docs/durability.md must have these rows:\n{table}"
    );
}

#[test]
fn random_walks_find_no_loss_that_a_row_of_the_manual_rules_out() {
    for (settings, _) in rows() {
        under_all_rules(&settings).iter().for_each(|settings| assert_walks_agree(settings, 200));
    }
}

#[test]
fn all_brokers_may_lose_their_disks_if_each_is_repaired_before_the_next() {
    let settings = Settings { flush: true, ..topic(3, 2) };
    let walked = walk(&settings, FaultKind::LostDisk, 1, 0..500);
    assert_eq!(walked.most_victims, 3);
    assert!(walked.loss.is_none(), "{:#?}", walked.loss);
    assert_eq!(walked.findings, Findings::default());
}

#[test]
fn random_walks_find_the_loss_that_a_small_row_of_the_manual_allows() {
    let small = rows().into_iter().filter(|(settings, _)| settings.replicas.len() <= 3);
    small.for_each(|(settings, _)| assert_walks_find_the_loss(&settings));
}

#[test]
fn the_searches_alone_find_the_minimum_of_two_replicas() {
    for settings in all_settings("ab").iter().filter(|settings| !settings.flush) {
        let Minimum { data_losses, faults, .. } = Minimum::of(settings);
        // This loss needs a race.
        if !(settings.unclean && settings.min_isr == 2 && settings.rules == RuleSet::Kraft) {
            assert!(loses(settings, data_losses, 4, 2), "{settings:?}");
        }
        assert!(data_losses == 0 || !loses(settings, data_losses - 1, 4, 2), "{settings:?}");
        assert!(loses_by_faults(settings, faults, 2), "{settings:?}");
        assert!(!loses_by_faults(settings, faults - 1, 2), "{settings:?}");
    }
}

#[test]
#[ignore = "takes minutes; `.ci/long durability.changed` runs it"]
fn larger_searches_confirm_the_minimum_for_three_replicas() {
    for settings in all_settings("abc").iter().filter(|settings| !settings.flush) {
        let Minimum { data_losses, faults, .. } = Minimum::of(settings);
        match data_losses.checked_sub(1) {
            Some(fewer) => assert!(!loses(settings, fewer, 3 - fewer, 2), "{settings:?}"),
            None => assert!(loses(settings, 0, 4, 2), "{settings:?}"),
        }
        // With two faults a second record would be too much.
        let records = if faults < 3 { 2 } else { 1 };
        assert!(!loses_by_faults(settings, faults - 1, records), "{settings:?}");
    }
}

#[test]
#[ignore = "takes minutes; `.ci/long durability.changed` runs it"]
fn stories_and_walks_confirm_the_minimum_for_larger_partitions() {
    let mut all = Vec::from_iter(
        ["abc", "aab", "abcd", "aabb", "aabc", "abcde", "aabbc", "ababab", "abcabc"]
            .into_iter()
            .flat_map(all_settings),
    );
    all.push(topic(10, 5));
    all.retain(|settings| !stories_take_the_minimum(settings));
    assert!(all.is_empty(), "{all:?}");
    for settings in rows().iter().flat_map(|(settings, _)| under_all_rules(settings)) {
        assert_walks_agree(&settings, 3000);
        assert_walks_find_the_loss(&settings);
    }
}

#[test]
fn the_restart_of_a_sick_leader_is_no_second_fault() {
    let jepsens = Settings { unclean: true, ..topic(3, 1) };
    let story = stories(&jepsens).loss.expect("a loss");
    assert_eq!((story.severity.faults, story.has_race), (1, false));
    // Without an ELR the minimum does not help, because the ISR can shrink to the leader after the acknowledgement.
    let without_elr = Settings { min_isr: 2, rules: RuleSet::KafkaWithoutElr, ..jepsens };
    assert!(stories_take_the_minimum(&without_elr) && Minimum::of(&without_elr).faults == 1);
}

#[test]
fn a_preferred_election_ends_the_doubt_of_an_unclean_leader_without_a_fault() {
    let settings = Settings { unclean: true, ..topic(3, 3) };
    assert!(stories_take_the_minimum(&settings) && Minimum::of(&settings).faults == 2);
}

#[test]
fn a_search_that_stops_early_claims_only_what_it_has_covered() {
    let stopped = answer(&topic(3, 2), &SearchLimits { states: 5_000, ..SearchLimits::default() });
    assert_eq!((stopped.data_loss.none_below, stopped.none_below), (0, 1));
}

#[test]
fn the_best_change_mends_the_weakest_setting() {
    let without_elr = |settings| Settings { rules: RuleSet::KafkaWithoutElr, ..settings };
    for (settings, best) in [
        (Settings { acks: Acks::Leader, ..topic(3, 2) }, Change::AcksAll),
        (topic(1, 1), Change::ReplicasAndMinIsr(3, 2)),
        (topic(3, 1), Change::MinIsr(2)),
        (without_elr(topic(3, 1)), Change::MinIsr(2)),
        (without_elr(topic(3, 2)), Change::EnableElr),
        (Settings { unclean: true, ..topic(3, 2) }, Change::CleanElections),
        // With min.insync.replicas=2 alone, each restart would stop the writes.
        (topic(2, 1), Change::ReplicasAndMinIsr(3, 2)),
        (topic(2, 2), Change::Replicas(3)),
        (topic(2, 3), Change::ReplicasAndMinIsr(3, 2)),
        (in_racks("ababab", 4), Change::Racks(3)),
        (in_racks("aaa", 2), Change::SpreadOverRacks),
    ] {
        let found = improvements(&settings, &stories(&settings));
        assert_eq!(found[0].change, best, "{settings:?}");
    }
}

#[test]
fn the_advice_ends_with_sound_settings() {
    assert_eq!(changes_until_sound(&topic(3, 2)), []);
    assert_eq!(changes_until_sound(&in_racks("abcabc", 2)), [Change::MinIsr(3)]);
    let jepsens = Settings { unclean: true, ..topic(3, 1) };
    assert_eq!(changes_until_sound(&jepsens), [Change::CleanElections, Change::MinIsr(2)]);
    for settings in ["a", "aa", "ab", "aab", "abab", "ababab"].into_iter().flat_map(all_settings) {
        let changes = changes_until_sound(&settings);
        let sound = changes.iter().fold(settings, |so_far, change| change.applied_to(&so_far));
        let availability = Availability::of(&sound);
        assert!(sound.racks_with(Minimum::of(&sound).unclean_stops.into()) >= 2, "{sound:?}");
        assert_eq!(availability.without_a_rack, Some(true), "{sound:?}");
    }
}

#[test]
fn names_of_racks_do_not_matter_but_shared_racks_do() {
    assert_eq!(in_racks("yxx", 2).anonymous(), in_racks("aab", 2).anonymous());
    assert_eq!(in_racks("abc", 2).anonymous(), topic(3, 2).anonymous());
    assert_ne!(in_racks("aab", 2).anonymous(), topic(3, 2).anonymous());
    assert!(stories_take_the_minimum(&in_racks("abb", 2).led_from_largest_rack()));
    let go_on = |racks| Availability::of(&in_racks(racks, 2)).without_a_rack;
    assert_eq!([go_on("abc"), go_on("aab")], [Some(true), Some(false)]);
}

#[test]
fn an_outage_begins_with_the_isr_and_the_elr_of_today() {
    let nodes = |ids: &[i32]| Nodes::from_iter(ids.iter().copied().map(NodeId));
    let (replicas, leader) = (nodes(&[1, 2, 3]), Some(NodeId(1)));
    let today = |isr, elr| Today {
        partition: Partition {
            replicas,
            leader,
            isr: nodes(isr),
            elr: nodes(elr),
            ..Partition::default()
        },
        active: replicas,
    };
    let (sound, unclean) = (topic(3, 2), Settings { unclean: true, ..topic(3, 1) });
    let without_leader =
        |today: Today, settings| today.without(settings, &[NodeId(1)]).service(settings);
    assert_eq!(without_leader(today(&[1, 2, 3], &[]), &sound), Service::Writes { margin: 0 });
    assert_eq!(without_leader(today(&[1, 2], &[]), &sound), Service::NotEnoughReplicas);
    assert_eq!(without_leader(today(&[1], &[]), &sound), Service::NoLeader);
    assert_eq!(without_leader(today(&[1], &[]), &unclean), Service::UncleanLeader);
    assert_eq!(today(&[1], &[2]).minimum(&sound).data_losses, 2);
    assert_eq!(today(&[1], &[]).minimum(&sound).data_losses, 1);
}
