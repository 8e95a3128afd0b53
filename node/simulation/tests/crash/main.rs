//! Crashes of the storage code after each of its changes to a disk, which is in memory.
//!
//! `KRAFT_CRASH_SAMPLES` sets the number of power failures per change.

#![allow(clippy::unwrap_used)]

mod answers;
mod broker;
mod explore;
mod faults;
mod history;
mod journal;
mod process;
mod promise;
mod recreated;
mod shortcuts;
mod stories;
mod voter;
mod witness;

use std::collections::{BTreeMap, BTreeSet};

use explore::{explore, samples};
use kraft_simulation::disk::Missing;
use stories::{STORIES, Story};
use witness::Witness;

type Failure = Box<dyn std::error::Error>;

#[test]
fn no_crash_breaks_a_promise() {
    // Each thread has a disk of its own.
    let explorers = Vec::from_iter(STORIES.iter().map(|&(name, story)| {
        std::thread::spawn(move || {
            let explored = story.explore(Missing::Nothing, samples());
            let crashes = explored.map_err(|problem| format!("{name}: {problem}"))?;
            println!("{name}: {crashes} crashes");
            Ok::<(), String>(())
        })
    }));
    let ended = explorers.into_iter().map(|explorer| explorer.join().unwrap());
    let problems = Vec::from_iter(ended.filter_map(Result::err));
    assert!(problems.is_empty(), "\n{}", problems.join("\n\n"));
}

#[test]
fn no_crash_during_random_operations_breaks_a_promise() {
    // 89 truncates a log below its compacted part.
    let with_journal = (0..=samples()).map(|seed| (seed, true));
    for (seed, has_journal) in
        (0..samples() * 2).chain([89]).map(|seed| (seed, false)).chain(with_journal)
    {
        let mut witness = Witness::running(Missing::Nothing);
        if has_journal {
            witness.use_journal();
        }
        stories::anything(&mut witness, seed);
        let explored = explore(&witness.history, 2);
        explored.unwrap_or_else(|problem| panic!("seed {seed}, journal: {has_journal}: {problem}"));
    }
}

#[test]
fn each_missing_safeguard_breaks_a_promise() {
    let missing = [
        (Missing::Create(".cut"), stories::truncate as fn(&mut Witness)),
        (Missing::Remove(".kraft_cleanshutdown"), stories::stop),
        (Missing::Rename("-delete"), stories::delete),
    ];
    for (number, (missing, story)) in missing.into_iter().enumerate() {
        let found = Story::Broker(story).explore(missing, 0);
        println!("{number}: {}", found.expect_err("a promise is broken").lines().next().unwrap());
    }
}

/// Fsyncs without which no story breaks a promise.
const NEEDLESS: &[&str] = &[
    // After an orderly stop, indexes are not checked: without this one, reads would stay slow.
    "cleaner/output.rs: Ok(index) => index.sync_all()?,, the file",
    // Without this one, damage to the last frames of the journal would go unnoticed: see `journal`.
    "journal/file.rs: self.file.sync_all().map_err(|source| self.unflushed(source)), the file",
    // The stories promise only records. `faults::the_producers_of_deleted_records_survive_a_power_failure` needs this one.
    "log/producers/first_snapshot.rs: snapshot.sync_data().map_err(|source| StorageError::Flush { path, source }), the file",
];

#[test]
#[ignore = "it tests the checker itself: `.ci/run checkers` runs it"]
fn each_fsync_is_needed() {
    let mut sites: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
    for (number, (_, story)) in STORIES.iter().enumerate() {
        for site in story.syncs() {
            sites.entry(site).or_default().insert(number);
        }
    }
    assert!(sites.len() > 15, "{sites:?}");
    // The stories of the journal are long, so they judge only its own fsyncs, and those that no other story has.
    let is_short = |number: &usize| !STORIES[*number].0.contains("journal");
    for (site, stories) in &mut sites {
        if !site.starts_with("journal/") && stories.iter().any(is_short) {
            stories.retain(is_short);
        }
    }
    let is_noticed = |site: &str, stories: &BTreeSet<usize>, samples| {
        // A needless fsync takes many minutes to rule out, and `--nocapture` shows which one it is.
        println!("{samples} samples without {site}");
        let missing = Missing::Sync(site.to_owned());
        let mut stories = stories.iter().map(|&number| STORIES[number].1);
        stories.any(|story| story.explore(missing.clone(), samples).is_err())
    };
    let is_needless = |(site, stories): &(&String, &BTreeSet<usize>)| {
        // Most are noticed soon. For those that are known to be needless, more would only take time.
        let samples = if NEEDLESS.contains(&site.as_str()) { &[1][..] } else { &[1, 10, 100] };
        !samples.iter().any(|samples| is_noticed(site, stories, *samples))
    };
    let needless: Vec<_> = sites.iter().filter(is_needless).map(|(site, _)| site).collect();
    assert_eq!(needless, NEEDLESS);
}
