//! The models hold, with as many states as model/check/results/proof.md says.
//!
//! Only the quick ones are explored here. `kraft check` explores all, and `kraft check --mutate all` looks for the
//! known bugs. With `KRAFT_TEST_ALL_MODELS` in the environment, all of the quick tier are explored here too.
mod counterexamples;
mod documented;
mod first_steps;
mod quorum_abstract;
mod renumbering;
mod replay;
mod traces;

use kraft_check::{Configuration, SearchLimits, Tier, models};

/// According to model/check/results/proof.md.
const MAX_SECONDS: f64 = 2.5;

/// Explores the quick models whose names begin with `family`: the fastest, and all others below [`MAX_SECONDS`].
fn hold(family: &str) {
    let is_all = std::env::var_os("KRAFT_TEST_ALL_MODELS").is_some();
    let mut own = models();
    own.retain(|model| model.tier == Tier::Quick && model.name.split('-').next() == Some(family));
    let seconds = |model: &Configuration| documented::seconds(model.name).unwrap_or_default();
    let fastest = own.iter().map(seconds).reduce(f64::min).expect("a model of the family");
    for model in &own {
        if is_all || seconds(model) < MAX_SECONDS || seconds(model) <= fastest {
            documented::holds(&(model.explore)(&SearchLimits::default()));
        }
    }
}

/// A test for each family, so that they run beside each other.
macro_rules! families {
    ($($family:ident),*) => {
        mod hold {
            $(#[test]
            fn $family() {
                super::hold(stringify!($family));
            })*
        }

        #[test]
        fn each_family_has_its_test() {
            for model in models() {
                let family = model.name.split('-').next().unwrap_or_default();
                assert!([$(stringify!($family)),*].contains(&family), "{family}");
            }
        }
    };
}

families!(
    quorum,
    controller,
    metadata,
    balancer,
    levels,
    broker,
    replica,
    cluster,
    damage,
    cleaner,
    group,
    consumers,
    migration,
    transactions,
    mirror,
    share,
    streams,
    schemas
);
