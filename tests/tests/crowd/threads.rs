//! Which threads of a broker do the work.

use std::sync::PoisonError;
use std::time::Duration;

use kraft_tests::usage::thread_times;
use kraft_tests::{Cluster, Layout};

/// The main thread runs the quorum and rare tasks. If records passed through it, it would limit the
/// throughput of a broker with many cores.
#[test]
fn replication_does_not_use_the_main_thread() {
    let _alone = super::ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    let cluster = Cluster::start(&Layout::split(1, 3).set("num.io.threads", "2"));
    let times = || cluster.brokers().into_iter().map(|id| thread_times(cluster.node(id)));
    let before: Vec<_> = times().collect();
    let bootstrap = cluster.bootstrap();
    let load = ["bench", "produce", "load", "--records", "200000", "--size", "1000"];
    let topic =
        ["--partitions", "6", "--replication-factor", "3", "--bootstrap-server", &bootstrap];
    let output = cluster.kraft(&[&load[..], &topic].concat()).output().expect("it runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let (mut main, mut workers) = (Duration::ZERO, Duration::ZERO);
    for (before, after) in before.iter().zip(times()) {
        main += after["node"] - before["node"];
        workers += (0..2)
            .map(|number| format!("worker-{number}"))
            .map(|it| after[&it] - before[&it])
            .sum::<Duration>();
    }
    assert!(main * 20 < workers, "main threads {main:?}, workers {workers:?}");
}
