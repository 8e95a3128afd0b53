//! The named volume that a release's `kraft up --docker-api` has left, with its labels and its
//! file.

use std::path::Path;

use kraft_tests::local::Local;
use serde_json::{Value, json};

use super::archive;
use crate::releases::engine::Engine;
use crate::releases::program::run;

const ARCHIVE: &str = "docker-api.tar.gz";

fn labels() -> Value {
    json!({"com.docker.compose.project": "shop"})
}

pub fn record(release: &Path) {
    let local = Local::empty();
    let engine = Engine::start(&local);
    engine.call(&format!("POST /volumes/create {}", json!({"Name": "notes", "Labels": labels()})));
    assert_eq!(count_runs(&engine), "run\n");
    run(&local, "down --docker-api");
    archive::pack_state(&local, &release.join(ARCHIVE));
}

/// Returns the number of the release's archives.
pub fn open(release: &Path) -> usize {
    if !release.join(ARCHIVE).exists() {
        return 0;
    }
    let local = Local::empty();
    archive::unpack_state(&release.join(ARCHIVE), &local);
    let engine = Engine::start(&local);
    let volume: Value = serde_json::from_str(&engine.call("GET /volumes/notes")).expect("JSON");
    assert_eq!(volume["Labels"], labels());
    assert_eq!(count_runs(&engine), "run\nrun\n");
    run(&local, "down --docker-api --delete");
    1
}

/// Runs a container that adds a line to a file in the volume, and returns the lines of that file.
fn count_runs(engine: &Engine) -> String {
    let container = json!({
        "Image": "apache/kafka",
        "Cmd": ["sh", "-c", "echo run >> /notes/runs; cat /notes/runs"],
        "Tty": true,
        "HostConfig": {"Binds": ["notes:/notes"]},
    });
    engine.call(&format!("POST /containers/create?name=counter {container}"));
    engine.call("POST /containers/counter/start");
    engine.call("POST /containers/counter/wait");
    engine.call("GET /containers/counter/logs?stdout=1").replace('\r', "")
}
