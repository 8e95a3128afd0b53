//! A node ends with its supervisor: otherwise it would run unsupervised.

use std::io;

use kraft_output::Failure;
use rustix::process::{Signal, getppid};

/// This process gets SIGTERM when its parent, `supervisor`, ends.
pub fn end_with(supervisor: i32) -> Result<(), Failure> {
    #[cfg(target_os = "linux")]
    let watched = rustix::process::set_parent_process_death_signal(Some(Signal::TERM));
    #[cfg(not(target_os = "linux"))]
    let watched = poll(supervisor);
    watched.map_err(|error| Failure::new("cannot watch the supervisor").because(error))?;
    // The supervisor may have ended before it was watched.
    if !is_parent(supervisor) {
        return Err(Failure::new("the supervisor ended before this node started"));
    }
    Ok(())
}

fn is_parent(pid: i32) -> bool {
    getppid().is_some_and(|parent| parent.as_raw_nonzero().get() == pid)
}

/// Only Linux has a signal for the death of a parent. But everywhere an orphan gets a new parent.
#[cfg_attr(all(target_os = "linux", not(test)), expect(dead_code))]
fn poll(parent: i32) -> io::Result<()> {
    let watch = move || {
        while is_parent(parent) {
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
        // A process may always signal itself.
        let _ = rustix::process::kill_process(rustix::process::getpid(), Signal::TERM);
    };
    std::thread::Builder::new().name("parent".to_owned()).spawn(watch).map(drop)
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};
    use std::time::Duration;

    use tokio::signal::unix::{SignalKind, signal};
    use tokio::time::timeout;

    use super::*;

    const PARENT: &str = "PARENT_OF_THIS_TEST";

    /// The test runs itself once more, as the child of a shell that it then kills.
    #[tokio::test]
    async fn without_a_death_signal_an_orphan_gets_sigterm_too() {
        if let Ok(parent) = std::env::var(PARENT) {
            return be_the_child(parent.parse().expect("a pid")).await;
        }
        let script = format!("{PARENT}=$$ \"$0\" --nocapture an_orphan_gets_sigterm & wait");
        let mut shell = Command::new("sh");
        shell.args(["-c", &script]).arg(std::env::current_exe().expect("this test"));
        let mut shell = shell.stdout(Stdio::piped()).spawn().expect("there is a shell");
        let output = BufReader::new(shell.stdout.take().expect("it is piped"));
        let mut lines = output.lines().map_while(Result::ok);
        assert!(lines.any(|line| line.ends_with("watching")));
        shell.kill().and_then(|()| shell.wait()).expect("it runs");
        let rest: Vec<String> = lines.collect();
        assert!(rest.iter().any(|line| line == "SIGTERM as an orphan"), "{rest:?}");
    }

    async fn be_the_child(parent: i32) {
        let mut terminate = signal(SignalKind::terminate()).expect("it can be handled");
        poll(parent).expect("a thread starts");
        let early = timeout(Duration::from_millis(250), terminate.recv()).await;
        assert!(early.is_err(), "SIGTERM while the parent lives");
        println!("watching");
        timeout(Duration::from_secs(60), terminate.recv()).await.expect("SIGTERM comes");
        println!("SIGTERM as an orphan");
    }
}
