//! The results of many clusters.

use std::collections::BTreeMap;
use std::fmt::{Display, Formatter};
use std::process::Output;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The counters that are not faults.
const RESULTS: [&str; 7] = [
    "departures from the proof",
    "moves of the balancer",
    "steps",
    "simulated seconds",
    "acknowledged records",
    "read records",
    "metadata records",
];

pub struct Totals {
    began: Instant,
    state: Mutex<State>,
}

struct State {
    clusters: u64,
    failures: u64,
    counts: BTreeMap<String, u64>,
    shown: Instant,
}

impl Default for Totals {
    fn default() -> Totals {
        let began = Instant::now();
        let state = State { clusters: 0, failures: 0, counts: BTreeMap::new(), shown: began };
        Totals { began, state: Mutex::new(state) }
    }
}

/// Results and faults as `COUNT NAME, COUNT NAME`.
pub fn list<K: AsRef<str>>(counts: &BTreeMap<K, u64>) -> String {
    let is_result = |name: &str| RESULTS.contains(&name) || name.starts_with("records of ");
    let of = |wanted: bool| {
        let some = counts.iter().filter(move |(name, _)| is_result(name.as_ref()) == wanted);
        some.map(|(name, count)| format!("{count} {}", name.as_ref()))
    };
    of(true).chain(of(false)).collect::<Vec<_>>().join(", ")
}

/// The counts in the output of one cluster.
pub fn parse(text: &str) -> impl Iterator<Item = (String, u64)> + '_ {
    let counts = text.trim_end().split(", ").filter_map(|part| part.split_once(' '));
    counts.filter_map(|(count, name)| Some((name.to_owned(), count.parse().ok()?)))
}

impl Totals {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Without any cluster nothing is shown.
    pub fn have_passed(&self) -> bool {
        let state = self.lock();
        state.clusters > 0 && state.failures == 0
    }

    /// `options` repeat the run.
    pub fn add(&self, options: &str, run: &Output) {
        let (text, mut state) = (String::from_utf8_lossy(&run.stdout), self.lock());
        state.clusters += 1;
        if run.status.success() {
            for (name, count) in parse(&text) {
                *state.counts.entry(name).or_default() += count;
            }
        } else {
            state.failures += 1;
            let panic = String::from_utf8_lossy(&run.stderr);
            println!("{options}: {}{}", text.trim_end(), panic.trim_end());
        }
        let is_due = state.shown.elapsed() > Duration::from_secs(10);
        if is_due {
            state.shown = Instant::now();
        }
        drop(state);
        if is_due {
            println!("{self}");
        }
    }
}

impl Display for Totals {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        let State { clusters, failures, counts, .. } = &*self.lock();
        let seconds = self.began.elapsed().as_secs();
        write!(f, "{clusters} clusters, {failures} failures, {seconds} s: {}", list(counts))
    }
}
