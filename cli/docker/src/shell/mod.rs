//! The shell of the containers: `kraft container-shell COMMAND...` is each one's first process, and runs each `exec`.
//!
//! Tests write their commands for a container that is thrown away. This machine's shell would run `rm -r /var/lib/kafka`
//! or `pkill java` for real. So this one has its own few utilities, which see only the container's directory, and the only
//! program that it starts is kraft.

mod arguments;
mod context;
mod filters;
mod interpreter;
mod node;
mod preparation;
mod probes;
mod services;
mod syntax;
#[cfg(test)]
mod tests;
mod utilities;
mod zookeeper;

use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use kraft_admin::block_on;
use kraft_output::{Context as _, Failure};
use kraft_platform::stand_in::StandIn;
use rustix::process::{Signal, getpgrp, getpid, getppid, kill_current_process_group};
use tokio::signal::unix::{SignalKind, signal};

use self::context::{Context, stream};
use self::interpreter::Shell;

/// Runs a command in this process's container. `engine` is the pid of the process that has started it.
pub fn run(engine: i32, command: &[String], is_tool: fn(&str) -> bool) -> Result<(), Failure> {
    let container = StandIn::of_this_process().cloned();
    let container = container
        .ok_or_else(|| Failure::usage("only 'kraft run --docker-api' starts this command"))?;
    let is_first = getpgrp() == getpid();
    if is_first {
        // A paused container gets SIGHUP when its engine is killed, and its node survives that. The handler stays for good.
        block_on(async {
            signal(SignalKind::hangup()).map(drop).doing(|| "cannot handle signals".to_owned())
        })?;
        std::thread::spawn(move || end_container_with(engine));
    }
    let streams = || {
        // The first one's own input is the lifeline of the directory.
        let input = if is_first {
            File::open("/dev/null")?.into()
        } else {
            io::stdin().as_fd().try_clone_to_owned()?
        };
        io::Result::Ok([
            input,
            io::stdout().as_fd().try_clone_to_owned()?,
            io::stderr().as_fd().try_clone_to_owned()?,
        ])
    };
    let streams = streams().doing(|| "cannot start the container's shell".to_owned())?.map(stream);
    let context = Context {
        container,
        variables: std::env::vars().collect(),
        streams,
        is_tool,
        deadline: None,
    };
    match Shell::new(context, &[]).execute(command) {
        0 => Ok(()),
        code => Err(Failure::Command(code as u8)),
    }
}

/// All processes of a container are in the group of its first one.
fn end_container_with(engine: i32) {
    while getppid().is_some_and(|parent| parent.as_raw_nonzero().get() == engine) {
        std::thread::sleep(Duration::from_millis(100));
    }
    // A process may always signal itself.
    let _ = kill_current_process_group(Signal::KILL);
}
