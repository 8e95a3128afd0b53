//! The files in `dist` let a node stop in order, and never two at once. `.ci/long` runs them.

use super::read;

/// The rest of the only line that begins so.
#[track_caller]
fn value(file: &str, start: &str) -> String {
    let text = read(file);
    let values = Vec::from_iter(text.lines().filter_map(|line| line.trim().strip_prefix(start)));
    assert_eq!(values.len(), 1, "'{start}' in {file}");
    values[0].to_owned()
}

#[test]
fn service_managers_wait_longer_than_a_controlled_shutdown() {
    let number = |text: &str| text.parse::<u64>().expect("a number");
    let row = value("docs/configuration.md", "| `controlled.shutdown.timeout.ms` | `");
    let shutdown_ms = number(row.split('`').next().expect("the default"));
    for (file, key) in [
        ("dist/deb/kraft@.service", "TimeoutStopSec="),
        ("dist/kubernetes.yaml", "terminationGracePeriodSeconds: "),
        ("dist/compose.yaml", "stop_grace_period: "),
    ] {
        assert!(number(value(file, key).trim_end_matches('s')) * 1_000 > shutdown_ms, "{file}");
    }
}

/// A rolling update deletes its first pod although another one is down (1.34, 1.36), or all unready pods at once (1.37).
#[test]
fn kubernetes_deletes_no_pod_for_an_update_and_evicts_one_at_a_time() {
    assert_eq!(value("dist/kubernetes.yaml", "type: "), "OnDelete");
    assert_eq!(value("dist/kubernetes.yaml", "maxUnavailable: "), "1");
    let manifest = read("dist/kubernetes.yaml");
    let (_, probe) = manifest.split_once("readinessProbe:").expect("a probe");
    assert_eq!(probe.split_whitespace().nth(2), Some("/settled"));
}
