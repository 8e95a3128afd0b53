//! A fixture that a release has saved, with that release's answers about a cluster that has loaded it.

use std::path::Path;

use kraft_tests::local::Local;

use super::answers;
use crate::program::{read, write};

const FIXTURE: &str = "fixture.tar";
const ANSWERS: &str = "fixture.json";
const QUESTIONS: [&str; 6] = [
    "configs describe topic prices",
    "consume orders prices jobs",
    "consume transfers",
    "consume transfers --isolation-level read_committed",
    "groups list",
    "groups describe classic copier workers",
];

/// Saves it from the cluster of the story.
pub fn record(source: &Local, release: &Path) {
    let file = release.join(FIXTURE).display().to_string();
    source.run(&["fixture", "save", &file, "--topic", "orders|prices|transfers|jobs"]);
    let answers = answers::ask(&loaded(release), &QUESTIONS);
    write(&release.join(ANSWERS), serde_json::to_string_pretty(&answers).expect("JSON"));
}

/// Returns false for a release without fixtures.
pub fn load(release: &Path) -> bool {
    let exists = release.join(FIXTURE).exists();
    if exists {
        let recorded = serde_json::from_str(&read(&release.join(ANSWERS))).expect("the answers");
        answers::assert_same(&loaded(release), &recorded);
    }
    exists
}

fn loaded(release: &Path) -> Local {
    let file = release.join(FIXTURE).display().to_string();
    Local::plaintext(&["--combined=1", "--no-ui", "--fixture", &file], "as when it was recorded")
}
