//! What the manual promises still works ([`promised`]), and what a release has stored still opens
//! ([`clusters`], [`crash_file`]). `tests/releases/README.md` describes both.

mod clusters;
mod crash_file;
mod engine;
mod program;
mod promised;
mod registry;
mod requests;
mod sim;

use std::fs;
use std::path::PathBuf;

use program::releases;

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
fn files_of_crash_tests_keep_their_accepted_findings() {
    assert!(releases().iter().map(|release| crash_file::open(release)).sum::<usize>() > 0);
}

#[test]
#[ignore = "tests/releases/record.sh runs it with the program of a release"]
fn record() {
    let folder = std::env::var_os("KRAFT_TEST_RECORD").expect("record.sh sets the variable");
    let folder = PathBuf::from(folder);
    fs::create_dir_all(&folder).expect("a folder for the release");
    clusters::record(clusters::End::Stopped, &folder.join("stopped.tar.gz"));
    clusters::record(clusters::End::Killed, &folder.join("killed.tar.gz"));
    clusters::compose::record(&folder);
    clusters::docker_api::record(&folder);
    crash_file::record(&folder);
}
