//! Moves of replicas while a broker hangs. It still counts as in sync, because its session lasts.

use std::process::{Command, Stdio};

use kraft_tests::eventually;
use kraft_tests::local::Local;

use crate::admin_far::{Running, said, says, up, words};

/// The brokers are 2, 3 and 4.
fn with_long_sessions(settings: &str) -> Local {
    up(&format!("--controllers 1 --brokers 3 --set broker.session.timeout.ms=600000 {settings}"))
}

fn has_rate(local: &Local, broker: i32) -> bool {
    let described = local.json(&["configs", "describe", "broker", &broker.to_string()]);
    described.to_string().contains("throttled.rate")
}

#[test]
fn no_change_relies_on_a_broker_that_hangs_and_is_not_fenced_yet() {
    let local =
        with_long_sessions("--set replica.lag.time.max.ms=600000 --set delete.topic.enable=false");
    said(&local, 0, "topics create t -p 3 -r 3 -c min.insync.replicas=1");
    said(&local, 0, "wait");
    said(&local, 0, "pause 2");
    let hangs = "broker 2, which does not respond";
    let refusals = [
        ("topics alter t -r 1", hangs),
        ("partitions move t/0 --to 2 --dry-run", hangs),
        ("brokers maintenance 3 --dry-run", hangs),
        ("topics delete t --dry-run", "broker 3 has delete.topic.enable=false"),
    ];
    std::thread::scope(|scope| {
        for (line, cause) in refusals {
            let local = &local;
            scope.spawn(move || says(local, 1, line, &[cause]));
        }
    });
    // A plan that does without this broker is accepted.
    said(&local, 0, "partitions move t/0 --to 3,4 --dry-run");
    said(&local, 0, "resume 2");
}

#[test]
fn a_throttled_move_leaves_a_broker_that_hangs_and_a_balance_does_without_it() {
    let local = with_long_sessions("--set replica.lag.time.max.ms=1000");
    said(&local, 0, "topics create t -p 1 -r 2 -c min.insync.replicas=1");
    said(&local, 0, "partitions move t/0 --to 2,4");
    said(&local, 0, "pause 4");
    says(
        &local,
        0,
        "partitions move t/0 --to 2,3",
        &["broker 4 does not respond, so it gets no throttle"],
    );
    let bootstrap = format!("-b {}", local.first_broker());
    says(&local, 3, &format!("health {bootstrap}"), &[&format!("this cluster need {bootstrap}")]);
    says(&local, 1, "balance --dry-run", &["broker 4 does not tell the sizes"]);
    said(&local, 0, "balance --without 4 --dry-run");
    said(&local, 0, "resume 4");
}

#[test]
fn a_broker_that_hangs_during_a_move_keeps_only_its_own_throttle_and_the_advice_removes_that() {
    let local = with_long_sessions("--set replica.lag.time.max.ms=600000");
    said(&local, 0, "topics create t -p 1 -r 2");
    said(&local, 0, "partitions move t/0 --to 2,4");
    said(&local, 0, "bench produce t --records 5000 --size 1000");
    let mut command = local.command(&words("partitions move t/0 --to 2,3 --throttle 1kB"));
    let mut moving = Running(
        command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("kraft starts"),
    );
    eventually("the move runs", || {
        said(&local, 0, "partitions list --moving").contains("t/0").then_some(())
    });
    eventually("each broker has the rate", || {
        [2, 3, 4].into_iter().all(|broker| has_rate(&local, broker)).then_some(())
    });

    said(&local, 0, "pause 4");
    let interrupted = Command::new("kill").args(["-INT", &moving.0.id().to_string()]).status();
    assert!(interrupted.expect("kill runs").success());
    let text = std::io::read_to_string(moving.0.stderr.take().expect("a pipe")).expect("text");
    eventually("the others have no rate", || {
        (!has_rate(&local, 2) && !has_rate(&local, 3)).then_some(())
    });

    said(&local, 0, "resume 4");
    assert!(text.contains("broker 4 may keep its throttle"), "{text}");
    let advised = text.split('\'').find_map(|part| part.strip_prefix("kraft configs alter "));
    said(&local, 0, &format!("configs alter {}", advised.expect("a command is advised")));
    eventually("broker 4 has no rate", || (!has_rate(&local, 4)).then_some(()));
}
