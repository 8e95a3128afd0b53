//! `--report`, `--chaos` and `kraft watch`. `tests/crashes/chaos.py` runs applications with other people's clients.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use kraft_tests::binary::binary;
use kraft_tests::eventually;
use kraft_tests::local::Local;

use crate::kit::{kafka, read, write};

/// The exit code and the errors of `kraft run`.
fn run(options: &[&str], script: &str) -> (Option<i32>, String) {
    let (local, script) = (Local::empty(), script.replace("kraft ", "\"$KRAFT\" "));
    let output = local
        .command(&[&["run"], options, &["--", "sh", "-c", &script]].concat())
        .env("KRAFT", binary())
        .output()
        .expect("it runs");
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn the_run_in_the_manual_has_its_finding() {
    let page = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/report.md"))
        .expect("it exists");
    let between = |start, end| {
        page.split_once(start).and_then(|it| it.1.split_once(end)).expect("the page has it").0
    };
    let script = between("kraft run --chaos --topic orders -- sh -c '", "'\n");
    let without_numbers = |text: &str| text.replace(|it: char| it.is_ascii_digit(), "");
    let finding = without_numbers(between("```text\n", "```"));
    // On a busy machine the command can end before its first fault.
    let printed = eventually("records are lost", || {
        Some(run(&["--chaos", "--topic", "orders"], script).1)
            .filter(|it| without_numbers(it).contains(&finding))
    });
    assert!(
        printed.contains("kraft kill --leader=orders/0") && printed.contains("--chaos --seed "),
        "{printed}"
    );
}

#[test]
fn findings_become_an_exit_code_a_junit_failure_and_a_fixture() {
    let dir = tempfile::tempdir().expect("a directory");
    let [junit, saved] =
        ["new/report.xml", "failed.tar"].map(|name| dir.path().join(name).display().to_string());
    let options = [
        "--combined",
        "1",
        "--topic",
        "t",
        "--strict",
        "--report-junit",
        &junit,
        "--save-on-failure",
        &saved,
    ];
    for (allowed, end, code, failures) in
        [("weak-acks", 0, 0, 0), ("no-leave", 0, 3, 1), ("no-leave", 7, 7, 1)]
    {
        let (ended, printed) = run(
            &[&options[..], &["--allow", allowed]].concat(),
            &format!("echo a | kraft produce t --acks 1; exit {end}"),
        );
        assert_eq!((ended, fs::exists(&saved).ok()), (Some(code), Some(code != 0)), "{printed}");
        assert_eq!(
            fs::read_to_string(&junit).expect("it is written").matches("<failure").count(),
            failures
        );
    }
    assert_eq!(read(&kafka(&["--combined", "1", "--fixture", &saved]), &["t"]), "a\n");
}

#[test]
fn a_lost_acknowledgement_duplicates_records_only_without_idempotence() {
    let kafka = kafka(&["--combined", "1", "--topic", "t", "--report"]);
    for (options, records, evidence) in [
        (&["t"][..], "a\n", &[][..]),
        (&["t", "--no-idempotence"], "a\na\na\n", &["t/0 offset 2 duplicates offset 1"]),
    ] {
        kafka.run(&["answer", "produce", "t", "REQUEST_TIMED_OUT", "--executed"]);
        write(&kafka, options, "a");
        assert_eq!(read(&kafka, &["t"]), records);
        assert_eq!(Vec::from_iter(kafka.findings().into_iter().map(|it| it.evidence)), evidence);
    }
    assert!(kafka.run(&["report"]).contains("REQUEST_TIMED_OUT for produce of t"));
}

#[test]
fn a_cluster_records_only_while_it_is_watched_and_shows_no_records() {
    let local = Local::up(&["--combined", "1", "--topic", "t", "--topic", "other"]);
    local.feed(&["produce", "t"], b"unseen");
    assert!(
        local.failure(&["report"]).1.contains("start it with --report")
            && !local.cluster_dir().join("faults").exists()
    );
    let mut watch = local.command(&["watch", "--topic", "t", "--api", "produce", "-n", "2"]);
    let mut watch = watch.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
    BufReader::new(watch.stderr.as_mut().expect("a pipe"))
        .read_line(&mut String::new())
        .expect("it is ready");
    local.feed(&["produce", "other"], b"a");
    local.feed(&["produce", "t"], b"personal");
    let printed =
        String::from_utf8(watch.wait_with_output().expect("it ends").stdout).expect("text");
    for part in
        ["> Produce v", "acks=-1", "name=\"t\"", "records=<1 in", "< Produce v", "base_offset=1"]
    {
        assert!(printed.contains(part) && !printed.contains("personal"), "{part}: {printed}");
    }
}

#[test]
fn a_run_without_a_client_or_a_fault_has_tested_nothing() {
    let (code, printed) = run(&["--combined", "1", "--chaos", "--strict"], "true");
    assert!(code == Some(1) && printed.contains("--waive clients,faults"), "{printed}");
    assert!(
        printed.contains("not exercised: writes, reads, commits, groups, transactions, crashes"),
        "{printed}"
    );
    let dir = tempfile::tempdir().expect("a directory");
    let junit = dir.path().join("report.xml").display().to_string();
    let options = ["--combined", "1", "--topic", "t", "--require-client", "--report-junit", &junit];
    for (script, code) in [("true", 1), ("echo a | kraft produce t", 0)] {
        assert_eq!(run(&options, script).0, Some(code));
        assert!(
            fs::read_to_string(&junit)
                .expect("it is written")
                .contains(&format!("errors=\"{code}\""))
        );
    }
}

#[test]
fn a_strict_kit_fails_at_its_end_with_the_finding_and_the_faults() {
    let failure = std::panic::catch_unwind(|| {
        let kafka = kafka(&["--topic", "t", "--chaos", "--strict"]);
        write(&kafka, &["t", "--acks", "1"], "a");
    });
    let message =
        failure.expect_err("acks=1 is a finding").downcast::<String>().expect("a message");
    assert!(message.contains("set acks=all") && message.contains("--chaos --seed "), "{message}");
}
