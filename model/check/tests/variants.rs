//! Each variant of the machines' events and effects occurs in some model. `reach.py` measures the same for each branch, but
//! takes minutes.
//!
//! A program of its own, because the machines of other tests would report to the observer too.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use kraft_check::{SearchLimits, models};

/// By their paths in kraft-model.
const ENUMS: [&str; 25] = [
    "raft::event::Event",
    "raft::event::Effect",
    "raft::event::Timer",
    "raft::message::Message",
    "broker::event::Event",
    "broker::event::Effect",
    "broker::event::Timer",
    "replica::event::Event",
    "replica::event::Effect",
    "replica::event::Timer",
    "coordinator::service::Event",
    "coordinator::service::Effect",
    "metadata::request::Request",
    "metadata::event::Notice",
    "metadata::event::Timer",
    "group::request::Request",
    "group::event::Notice",
    "group::event::TimerKey",
    "group::event::Report",
    "transaction::request::Request",
    "transaction::event::Notice",
    "transaction::event::Action",
    "share::event::Event",
    "share::event::Effect",
    "group::share::request::ShareRequest",
];

/// Variants that no model has, with the reason or with their scenario tests in `kraft-model`.
const ABSENT: [(&str, &str); 26] = [
    ("replica::event::Effect::Violation", "only the shell creates it"),
    ("replica::event::Event::Announced", "replica::tests::first_batches"),
    ("group::request::Request::FetchOffsets", "group::offsets"),
    ("group::request::Request::DeleteOffsets", "group::offsets"),
    ("group::request::Request::DeleteGroup", "group::offsets"),
    ("group::request::Request::DescribeGroup", "group::life"),
    ("group::request::Request::ListGroups", "group::scripts"),
    ("group::request::Request::DescribeConsumerGroup", "group::scripts"),
    ("group::request::Request::ResolvePattern", "group::scripts"),
    ("group::request::Request::Exists", "group::scripts"),
    ("group::event::Notice::Clock", "group::scripts"),
    ("group::event::Notice::TopicsDeleted", "group::scripts"),
    ("group::event::Notice::UnconfirmedClock", "group::scripts"),
    ("group::event::TimerKey::Expiry", "group::scripts"),
    ("group::event::TimerKey::Revocation", "group::scripts"),
    ("group::event::Report::TooManyTopics", "group::consumers::topics"),
    ("group::share::request::ShareRequest::Describe", "group::scripts"),
    ("group::share::request::ShareRequest::Offsets", "group::scripts"),
    ("group::share::request::ShareRequest::Forget", "group::scripts"),
    ("coordinator::service::Event::Appended", "transaction::failover"),
    ("transaction::request::Request::Describe", "transaction::life"),
    ("transaction::request::Request::WillEnd", "transaction::hanging"),
    ("transaction::request::Request::Committed", "transaction::hanging"),
    ("transaction::event::Notice::Now", "transaction::time"),
    ("transaction::event::Notice::UnconfirmedClock", "transaction::time"),
    ("transaction::event::Action::MarkerRefused", "transaction::life"),
];

/// Small models that together have all other variants.
const MODELS: [&str; 34] = [
    "mirror",
    "balancer-disks",
    "quorum-described",
    "quorum-probed",
    "quorum-probed-elections",
    "quorum-probed-voters",
    "broker-unfinished",
    "cluster-crashes",
    "damage-deletion",
    "damage-failover",
    "replica-alone-doubts",
    "replica-alone-follower",
    "metadata-access",
    "metadata-brokers",
    "metadata-features",
    "metadata-leaders",
    "levels",
    "outages",
    "metadata-links",
    "metadata-records",
    "metadata-topics",
    "group-failover",
    "group-static",
    "consumers-commits",
    "migration",
    "transactions-by-hand",
    "transactions-failover",
    "transactions-owners",
    "transactions-new-partition",
    "transactions-offsets",
    "share-compaction",
    "share-sessions",
    "share-unclean",
    "streams-topics",
];

/// Small models of several replicas. A new event or effect of the replica must reach them.
const OF_SEVERAL_REPLICAS: [&str; 6] = [
    "replica-successor",
    "replica-objection",
    "replica-transaction",
    "damage-producer",
    "damage-failover",
    "damage-deletion",
];

/// What these lack, and where it is checked.
const OF_OTHER_MODELS: [(&str, &str); 9] = [
    ("Event::RequestExpired", "replica-timeouts"),
    ("Event::FetchFailed", "replica-timeouts"),
    ("Event::FollowerSilent", "replica-shrinks"),
    ("Event::Flushed", "replica-flush"),
    ("Event::ReplicaRemoved", "replica-timeouts"),
    ("Event::Mirrors", "mirror"),
    ("Effect::Reject", "replica-alone-follower, with Kafka's rules"),
    ("Timer::Lag", "replica-lag"),
    ("Timer::Report", "replica-alone"),
];

/// The first steps of each model are enough.
const STEPS: usize = 5_000;

/// A bit for each variant that has occurred.
static SEEN: [AtomicU64; ENUMS.len()] = [const { AtomicU64::new(0) }; ENUMS.len()];

fn note(name: &'static str, position: usize) {
    let path = name.trim_start_matches("kraft_model::").split('<').next();
    if let Some(at) = ENUMS.iter().position(|known| Some(*known) == path) {
        SEEN[at].fetch_or(1 << position, Relaxed);
    }
}

/// The variants of an enum in their order, from its source.
fn variants(path: &str) -> Vec<String> {
    let (module, name) = path.rsplit_once("::").expect("a path");
    let file = format!("{}/../src/{}.rs", env!("CARGO_MANIFEST_DIR"), module.replace("::", "/"));
    let source = std::fs::read_to_string(&file).expect("the enum's file");
    let title = format!("pub enum {name}");
    let is_title =
        |line: &str| line.strip_prefix(&title).is_some_and(|it| it.starts_with([' ', '<']));
    let body = source.lines().skip_while(|line| !is_title(line)).take_while(|line| *line != "}");
    let entries = body.filter_map(|line| line.strip_prefix("    "));
    let names = entries.filter(|entry| entry.starts_with(char::is_uppercase));
    let names = names.filter_map(|entry| entry.split(|it: char| !it.is_alphanumeric()).next());
    let variants: Vec<_> = names.map(|variant| format!("{path}::{variant}")).collect();
    assert!(!variants.is_empty(), "{file} has no enum {name}");
    variants
}

fn missing() -> Vec<String> {
    let mut missing = Vec::new();
    for (path, seen) in ENUMS.iter().zip(&SEEN) {
        let numbered = variants(path).into_iter().enumerate();
        let unseen = numbered.filter(|(position, _)| seen.load(Relaxed) & (1 << position) == 0);
        missing.extend(unseen.map(|(_, variant)| variant));
    }
    missing.retain(|variant| ABSENT.iter().all(|(absent, _)| absent != variant));
    missing
}

#[test]
fn each_variant_of_events_and_effects_occurs_in_some_model() {
    if !kraft_model::variants::ARE_REPORTED {
        return eprintln!("not checked: the machines of a release build report nothing");
    }
    kraft_model::variants::observe(note);
    let models = models();
    let explore = |name: &str, limits: &SearchLimits| {
        (models.iter().find(|model| model.name == name).expect(name).explore)(limits);
    };
    let explore_all = |names: &[&str], limits: &SearchLimits| {
        std::thread::scope(|scope| {
            for name in names {
                scope.spawn(|| explore(name, limits));
            }
        });
    };
    explore_all(&OF_SEVERAL_REPLICAS, &SearchLimits::default());
    let lacking = missing();
    let lacking = lacking.iter().filter_map(|it| it.strip_prefix("replica::event::"));
    assert_eq!(
        Vec::from_iter(lacking),
        OF_OTHER_MODELS.map(|(variant, _)| variant),
        "the models of several replicas must follow the replica: extend 'replica', 'cluster' and tla/Replication.tla"
    );

    let limits = SearchLimits { states: STEPS, ..SearchLimits::default() };
    explore_all(&MODELS, &limits);
    let missing = missing();
    assert!(
        missing.is_empty(),
        "{missing:?}: in the first {STEPS} steps of none of MODELS. Extend one of them, or add the model that has it"
    );
}
