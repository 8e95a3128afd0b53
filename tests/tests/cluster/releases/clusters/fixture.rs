//! The fixtures that a release has saved, each with that release's answers about a cluster that has loaded it.

use std::path::Path;

use kraft_tests::local::Local;

use super::{answers, level_9};
use crate::releases::program::{read, write};

/// It has topics and groups, and since ce1c4341 the schemas of its records.
const OF_RECORDS: &str = "fixture";
/// It has the topic `_schemas`.
const OF_REGISTRY: &str = "registry";

const TOPICS: &str = "orders|prices|transfers|jobs";
const QUESTIONS: [&str; 6] = [
    "configs describe topic prices",
    "consume orders prices jobs",
    "consume transfers",
    "consume transfers --isolation-level read_committed",
    "groups list",
    "groups describe classic copier workers",
];

/// Saves them from the cluster of the story.
pub fn record(source: &Local, release: &Path) {
    let save = |name: &str, topics: &str, questions: &[&str]| {
        let file = release.join(name).with_extension("tar");
        source.run(&["fixture", "save", &file.to_string_lossy(), "--topic", topics]);
        let answers = answers::ask(&loaded(&file), questions);
        write(&file.with_extension("json"), serde_json::to_string_pretty(&answers).expect("JSON"));
    };
    let questions = [&QUESTIONS[..], &level_9::QUESTIONS_ABOUT_RECORDS].concat();
    save(OF_RECORDS, &format!("{TOPICS}|{}", level_9::TOPICS), &questions);
    save(OF_REGISTRY, "_schemas", &level_9::QUESTIONS_ABOUT_REGISTRY);
}

/// Returns the number of the release's fixtures.
pub fn load(release: &Path) -> usize {
    let mut count = 0;
    for name in [OF_RECORDS, OF_REGISTRY] {
        let file = release.join(name).with_extension("tar");
        if !file.exists() {
            continue;
        }
        let recorded = serde_json::from_str(&read(&file.with_extension("json"))).expect("answers");
        let local = loaded(&file);
        answers::assert_same(&local, &recorded);
        if name == OF_REGISTRY {
            level_9::continue_with_registry(&local);
        }
        count += 1;
    }
    count
}

fn loaded(file: &Path) -> Local {
    let file = file.to_string_lossy();
    Local::plaintext(&["--combined=1", "--no-ui", "--fixture", &file], "as when it was recorded")
}
