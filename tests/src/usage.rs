//! The processor time that a node uses, from `/proc`.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use crate::Node;

/// The processor time of a node's threads, by their names.
pub fn thread_times(node: &Node) -> BTreeMap<String, Duration> {
    let mut times: BTreeMap<String, Duration> = BTreeMap::new();
    let process = format!("/proc/{}/task", node.pid().expect("it runs"));
    for thread in fs::read_dir(process).expect("it runs").flatten() {
        let read = |file: &str| fs::read_to_string(thread.path().join(file));
        // A thread may have ended meanwhile.
        let (Ok(name), Ok(schedule)) = (read("comm"), read("schedstat")) else { continue };
        let nanoseconds = schedule.split(' ').next().and_then(|time| time.parse().ok());
        let time = Duration::from_nanos(nanoseconds.expect("the time on a processor comes first"));
        *times.entry(name.trim_end().to_owned()).or_default() += time;
    }
    times
}
