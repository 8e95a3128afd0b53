//! The directory of a local cluster is moved, copied, and kept in a project under git.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use kraft_tests::local::Local;

const READ: [&str; 4] = ["consume", "t", "--from-beginning", "--exit-at-end"];

/// A cluster that runs, with one record.
fn original(options: &[&str]) -> Local {
    let local = Local::up(&[&["--combined", "1", "--topic", "t:1"], options].concat());
    local.feed(&["produce", "t"], b"original\n");
    local
}

fn copy_of(original: &Local) -> Local {
    let copy = Local::empty();
    let mut cp = Command::new("cp");
    // Files of a cluster that runs may vanish meanwhile.
    cp.arg("-r").arg(original.cluster_dir()).arg(copy.cluster_dir()).status().expect("cp runs");
    copy
}

fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(dir).expect("a directory").map(|it| it.expect("an entry").path());
    let of = |path: PathBuf| match path.is_dir() {
        true => contents(&path),
        false => BTreeMap::from([(path.clone(), fs::read(path).expect("a file"))]),
    };
    paths.flat_map(of).collect()
}

fn replace(file: &Path, old: &str, new: &str) {
    let text = fs::read_to_string(file).expect("a text");
    assert!(text.contains(old), "{text}");
    fs::write(file, text.replace(old, new)).expect("it is ours");
}

#[test]
fn a_copy_has_its_own_data() {
    let original = original(&[]);
    original.run(&["down"]);
    let (before, copy) = (contents(&original.cluster_dir()), copy_of(&original));
    copy.run(&["up", "--detach"]);
    copy.feed(&["produce", "t"], b"copy\n");
    assert_eq!(copy.run(&READ), b"original\ncopy\n");
    copy.run(&["status", "--verify"]);
    let (_, message) = original.failure(&["up", "--detach"]);
    assert!(message.contains("is in use by"), "{message}");
    copy.run(&["down"]);
    assert!(contents(&original.cluster_dir()) == before, "the original has changed");
    original.run(&["up", "--detach"]);
    assert_eq!(original.run(&READ), b"original\n");
}

#[test]
fn commands_in_a_copy_do_not_reach_the_original_that_runs() {
    let original = original(&[]);
    let pid = || original.json(&["status"])["nodes"][0]["pid"].as_i64().expect("it runs");
    let (before, copy, edited) = (pid(), copy_of(&original), copy_of(&original));
    // Its user has corrected the paths.
    let [old, new] =
        [&original, &edited].map(|it| it.cluster_dir().canonicalize().expect("it exists"));
    replace(&new.join("node-1/node.properties"), &old.to_string_lossy(), &new.to_string_lossy());
    for copy in [&copy, &edited] {
        let (_, message) = copy.failure(&["up", "--detach", "--topic", "other"]);
        assert!(message.contains(&format!("(pid {before})")), "{message}");
        assert!(copy.failure(&["topics", "delete", "t"]).1.contains("is down"));
        copy.failure(&["kill", "1"]);
        assert_eq!(copy.run(&["down", "--force"]), b"the cluster is not running\n");
    }
    assert_eq!(pid(), before);
    assert_eq!(original.json(&["topics", "list"]).as_array().map(Vec::len), Some(1));
    original.run(&["down"]);
    copy.run(&["up", "--detach"]);
    assert_eq!(copy.run(&READ), b"original\n");
}

#[test]
fn a_secure_cluster_is_moved_with_the_files_of_its_clients() {
    let (local, elsewhere) = (original(&["--secure"]), Local::empty());
    local.run(&["users", "certificate", "ann"]);
    local.run(&["down"]);
    let old = local.cluster_dir().canonicalize().expect("it exists");
    let dir = "a b\\é";
    let new = elsewhere.dir.path().join(dir);
    fs::rename(&old, &new).expect("both are temporary");
    elsewhere.run(&["status", "--verify", "--dir", dir]);
    for (file, bytes) in contents(&new.join("secure")) {
        assert!(!String::from_utf8_lossy(&bytes).contains(&*old.to_string_lossy()), "{file:?}");
        let mode = fs::metadata(&file).expect("it exists").permissions().mode();
        assert_eq!(mode & 0o077, 0, "others can read {file:?}");
    }
    fs::rename(&new, elsewhere.cluster_dir()).expect("both are temporary");
    elsewhere.run(&["up", "--detach"]);
    let as_app = [&READ[..], &["--command-config", ".kraft/secure/app.properties"]].concat();
    assert_eq!(elsewhere.run(&as_app), b"original\n");
    assert!(!old.exists());
}

#[test]
fn a_cluster_that_was_moved_while_it_ran_can_be_stopped() {
    let (local, elsewhere) = (original(&[]), Local::empty());
    fs::rename(local.cluster_dir(), elsewhere.cluster_dir()).expect("both are temporary");
    // Its supervisor may have noticed the move, and ended by itself.
    elsewhere.run(&["down", "--force"]);
    elsewhere.run(&["up", "--detach"]);
    assert_eq!(elsewhere.run(&READ), b"original\n");
}

#[test]
fn data_on_another_disk_stays_there_and_a_copy_does_not_share_it() {
    let (original, disk) = (original(&[]), Local::empty());
    original.run(&["down"]);
    let node = original.cluster_dir().canonicalize().expect("it exists").join("node-1");
    let (data, outside) = (node.join("data"), disk.dir.path().join("node-1/data"));
    fs::create_dir(disk.dir.path().join("node-1")).expect("it is ours");
    fs::rename(&data, &outside).expect("both are temporary");
    std::os::unix::fs::symlink(&outside, &data).expect("it is ours");
    let (_, message) = copy_of(&original).failure(&["up", "--detach"]);
    assert!(message.contains("both would keep data in"), "{message}");

    fs::remove_file(&data).expect("it is ours");
    replace(&node.join("node.properties"), &data.to_string_lossy(), &outside.to_string_lossy());
    original.run(&["up", "--detach"]);
    assert_eq!(original.run(&READ), b"original\n");
}

#[test]
fn git_sees_nothing_of_a_cluster() {
    let local = original(&["--secure"]);
    let git = |arguments: &[&str]| {
        let output = Command::new("git").args(arguments).current_dir(local.dir.path()).output();
        let output = output.expect("git runs");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    git(&["init", "--quiet"]);
    fs::write(local.dir.path().join("mine"), "").expect("it is ours");
    assert_eq!(git(&["status", "--porcelain"]), "?? mine\n");
}
