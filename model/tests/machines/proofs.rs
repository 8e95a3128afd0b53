//! Each proof in `model/proofs` and its check of steps have the same conditions.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

type Conditions = BTreeSet<String>;

/// The names in all calls of `require` in a text.
fn conditions_in(text: &str) -> Conditions {
    let calls = text.split("require(").skip(1);
    let names = calls.filter_map(|call| call.trim_start().strip_prefix('"')?.split('"').next());
    names.map(str::to_owned).collect()
}

/// Those of a file, or of the files in a directory.
fn conditions_at(places: &[&str]) -> Conditions {
    let files = places.iter().flat_map(|place| {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(place);
        match fs::read_dir(&path) {
            Ok(entries) => entries.map(|entry| entry.expect("it is listed").path()).collect(),
            Err(_) => vec![path],
        }
    });
    let sources = files.filter(|path: &PathBuf| !path.is_dir());
    sources
        .flat_map(|path| conditions_in(&fs::read_to_string(path).expect("a source file")))
        .collect()
}

#[track_caller]
fn assert_same(proof: &str, code: &[&str]) {
    let (proved, checked) = (conditions_at(&[proof]), conditions_at(code));
    assert!(proved.len() > 10, "{proof} has another form");
    assert_eq!(Vec::from_iter(proved.difference(&checked)), [""; 0], "only in {proof}");
    assert_eq!(Vec::from_iter(checked.difference(&proved)), [""; 0], "only in {code:?}");
}

#[test]
fn replicas_and_the_controller_check_the_conditions_of_the_proof_of_replication() {
    assert_same("proofs/replication", &["src/replica/proof", "src/metadata/partition/proof.rs"]);
}

#[test]
fn the_quorum_checks_the_conditions_of_its_proof() {
    assert_same("proofs/quorum", &["src/raft/proof"]);
}

#[test]
fn a_condition_is_found_in_both_languages_and_a_mere_fact_is_not() {
    let python = "it.require(\n    \"one\",\n    x)\nit.given(\"a fact\", y)";
    let rust = "require(\"one\", x); assume(\"another fact\", y); fn require(name: &str) {}";
    assert_eq!(conditions_in(python), Conditions::from(["one".to_owned()]));
    assert_eq!(conditions_in(rust), conditions_in(python));
}
