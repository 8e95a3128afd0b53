//! The models hold, with as many states as model/check/results/proof.md says.
//!
//! One small model of each family is explored here. `.ci/run models.gate` explores the whole quick tier with `kraft check`, and looks
//! for the known bugs. With `KRAFT_TEST_ALL_MODELS` in the environment, all of the quick tier are explored here too.
mod counterexamples;
mod documented;
mod durability;
mod first_steps;
mod limits;
mod renumbering;
mod replay;
mod traces;

use kraft_check::{SearchLimits, Tier, models};

fn family_of(model: &str) -> &str {
    model.split('-').next().unwrap_or_default()
}

/// Explores the sample of a family, or with `KRAFT_TEST_ALL_MODELS` all of its quick models.
fn hold(family: &str, sample: &str) {
    let wants_all = std::env::var_os("KRAFT_TEST_ALL_MODELS").is_some();
    let mut quick = models();
    quick.retain(|model| model.tier == Tier::Quick && family_of(model.name) == family);
    assert!(
        quick.iter().any(|model| model.name == sample),
        "{sample} is no quick model of {family}"
    );
    for model in quick.iter().filter(|model| wants_all || model.name == sample) {
        documented::holds(&(model.explore)(&SearchLimits::default()));
    }
}

/// A test for each family, so that they run beside each other.
macro_rules! samples {
    ($($family:ident: $sample:literal,)*) => {
        mod hold {
            $(#[test]
            fn $family() {
                super::hold(stringify!($family), $sample);
            })*
        }

        #[test]
        fn each_family_has_its_test() {
            for model in models() {
                let family = family_of(model.name);
                assert!([$(stringify!($family)),*].contains(&family), "{family}");
            }
        }
    };
}

samples! {
    quorum: "quorum-prevote",
    controller: "controller-reassign",
    metadata: "metadata-brokers",
    balancer: "balancer-single",
    levels: "levels",
    outages: "outages",
    broker: "broker",
    replica: "replica-producer",
    cluster: "cluster-fresh",
    damage: "damage-producer",
    cleaner: "cleaner",
    group: "group-breaks",
    consumers: "consumers",
    migration: "migration",
    transactions: "transactions-owners",
    mirror: "mirror",
    share: "share-latest",
    streams: "streams",
    schemas: "schemas-compaction",
}
