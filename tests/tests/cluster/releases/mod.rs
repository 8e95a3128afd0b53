//! What a release has offered still works, and what it has stored still opens.
//!
//! Each release has a folder in `tests/releases`, which `record.sh` there has written with the
//! release's own program: `offered.txt` ([`offers`]), and the clusters, files and volumes that it
//! has stored ([`clusters`]).

mod clusters;
mod engine;
mod offers;
mod program;
mod registry;
mod requests;
mod sim;

use std::fs;
use std::path::PathBuf;

use offers::{Items, assert_offered};
use program::{releases, root};

#[test]
fn stopped_clusters_open_whole() {
    releases().iter().for_each(|release| clusters::open(&release.join("stopped.tar.gz")));
}

#[test]
fn killed_clusters_open_whole() {
    releases().iter().for_each(|release| clusters::open(&release.join("killed.tar.gz")));
}

#[test]
fn fixtures_load_whole() {
    assert!(releases().iter().map(|release| clusters::fixture::load(release)).sum::<usize>() > 0);
}

#[test]
fn compose_projects_open_whole() {
    assert!(releases().iter().map(|release| clusters::compose::open(release)).sum::<usize>() > 0);
}

#[test]
fn volumes_of_the_docker_api_open_whole() {
    let opened = releases().into_iter().map(|release| clusters::docker_api::open(&release));
    assert!(opened.sum::<usize>() > 0);
}

#[test]
fn commands_and_options_remain() {
    assert_offered(&["command", "option", "value"], offers::command_line::confirmed);
}

#[test]
fn exit_codes_json_fields_metrics_and_routes_remain() {
    assert_offered(
        &["config", "exit", "json", "metric", "model", "notice", "route"],
        offers::tour::offered,
    );
}

#[test]
fn configuration_keys_remain() {
    assert_offered(&["key"], offers::keys::confirmed);
}

#[test]
fn environment_variables_remain() {
    assert_offered(&["variable"], |_| offers::variables::offered());
}

#[test]
fn functions_of_the_kits_remain() {
    assert_offered(&["kit"], |_| offers::kits::offered(&root()));
}

#[test]
#[ignore = "tests/releases/record.sh runs it with the program of a release"]
fn record() {
    let path = |name| PathBuf::from(std::env::var_os(name).expect("record.sh sets the variable"));
    let (source, folder) = (path("KRAFT_TEST_SOURCE"), path("KRAFT_TEST_RECORD"));
    let items: Items = offers::record(&source);
    fs::create_dir_all(&folder).expect("a folder for the release");
    let lines: String = items.iter().map(|item| format!("{item}\n")).collect();
    fs::write(folder.join("offered.txt"), lines).expect("the folder is writable");
    clusters::record(&items, clusters::End::Stopped, &folder.join("stopped.tar.gz"));
    clusters::record(&items, clusters::End::Killed, &folder.join("killed.tar.gz"));
    if items.contains("command compose") {
        clusters::compose::record(&folder);
        clusters::docker_api::record(&folder);
    }
}
