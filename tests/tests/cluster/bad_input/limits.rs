//! Input that is far too large gets a short error at once.

use std::fs::{self, File};
use std::process::Stdio;

use kraft_tests::eventually;
use kraft_tests::local::{Local, shared};

#[test]
fn a_name_or_a_value_that_the_protocol_cannot_carry_is_not_sent() {
    let (local, long) = (shared(), "1".repeat(100_000));
    local.run(&["topics", "create", "long-values"]);
    let value = format!("retention.ms={long}");
    for command in [
        &["topics", "create", &long][..],
        &["topics", "describe", &long],
        &["topics", "alter", "long-values", "--set", &value],
        &["groups", "describe", &long],
    ] {
        let (_, message) = local.failure(command);
        assert!(message.len() < 1_000, "{:?}: {} bytes", &command[..2], message.len());
        assert!(message.contains("has 100000 bytes, and Kafka's protocol allows"), "{message}");
    }
}

#[test]
fn the_errors_of_a_configuration_fit_on_a_screen() {
    let local = Local::empty();
    let many: String = (0..1_000).map(|number| format!("unknown.key{number}=1\n")).collect();
    let long = format!("a.{}=1\n", "x".repeat(1 << 20));
    for (text, words) in [(many, "more errors"), (long, "xxx... (1048580 bytes)")] {
        fs::write(local.dir.path().join("node.properties"), text).expect("it is writable");
        let (_, message) = local.failure(&["node", "--config", "node.properties"]);
        assert!(message.len() < 4_000, "{} bytes", message.len());
        assert!(message.contains(words), "{message}");
    }
}

/// If each chunk were searched from the line's beginning, this would read 20 GB.
#[test]
fn an_endless_line_is_refused_in_linear_time() {
    let local = shared();
    local.run(&["topics", "create", "endless-line"]);
    let path = local.dir.path().join("endless");
    File::create(&path).and_then(|file| file.set_len(200 << 20)).expect("a sparse file");
    let mut produce = local.command(&["produce", "endless-line", "-f", "endless"]);
    let mut child = produce.stderr(Stdio::piped()).spawn().expect("kraft starts");
    eventually("it gives up", || child.try_wait().expect("our child"));
    let message = child.wait_with_output().expect("it has ended").stderr;
    assert!(String::from_utf8_lossy(&message).contains("it has more than 100 MiB"));
}
