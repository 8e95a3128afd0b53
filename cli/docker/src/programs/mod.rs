//! What runs inside a stand-in: `kraft container-shell COMMAND...` is each one's first process, and
//! runs each `exec` and health check.
//!
//! The language and the utilities are in `kraft_shell`. This module gives that shell the programs of
//! the real images.
//!
//! | file | job |
//! |---|---|
//! | `services` | Kafka's servers and tools, by their names |
//! | `kraft` | the only way to a real process, with the commands and variables that may pass |
//! | `preparation`, `settings`, `foreign_variables` | what happens before a broker starts |
//! | `node`, `data` | keeps a node running, and chooses the place of its data |
//! | `registry` | the start of the schema registry |
//! | `zookeeper`, `zookeeper_*` | the stand-in for ZooKeeper |
//! | `probes`, `curl` | `nc`, `curl`, `wget` and `cub` |

mod curl;
pub(crate) mod data;
pub(crate) mod foreign_variables;
mod kraft;
mod node;
mod preparation;
mod probes;
pub(crate) mod registry;
mod services;
mod settings;
mod zookeeper;
mod zookeeper_clients;
mod zookeeper_notes;
mod zookeeper_port;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::TcpStream;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::time::Duration;
use std::{env, io};

use kraft_admin::block_on;
use kraft_output::{Context as _, Failure, notice};
use kraft_platform::stand_in::{StandIn, VARIABLE_PREFIX};
use kraft_shell::{Context, Finished, Idleness, NOT_FOUND, Status, stream, unsupported};
use rustix::process::{Signal, getpgrp, getpid, getppid, kill_current_process_group};
use tokio::signal::unix::{SignalKind, signal};

use self::services::Services;
use crate::container::files::{ASLEEP_MARK, IDLE_MARK, LACK_NOTE};
use crate::container::image::Image;
use crate::container::{input, launch};

/// How often the first process looks whether its engine still runs.
const ENGINE_POLL: Duration = Duration::from_millis(100);

struct Programs {
    services: Services,
    is_first_process: bool,
}

impl kraft_shell::Image for Programs {
    fn has_program(&self, name: &str) -> bool {
        self.services.has(name) || probes::NAMES.contains(&name)
    }

    fn run(&self, context: &Context, name: &str, arguments: &[&str]) -> Option<Status> {
        self.services
            .run(context, name, arguments)
            .or_else(|| probes::run(context, name, arguments))
    }

    /// It reaches this container, another stand-in or this machine.
    fn dial(&self, context: &Context, host: &str, port: u16) -> io::Result<TcpStream> {
        match context.container.route(host, port) {
            Some(address) => TcpStream::connect(address?),
            None => Err(unsupported(&format!("a connection to {host}"))),
        }
    }

    fn note_idle(&self, context: &Context, idleness: Idleness) -> io::Result<()> {
        if !self.is_first_process {
            return Ok(());
        }
        let note = context.private_path(LACK_NOTE);
        if let Some(lack) = context.first_lack().filter(|_| !note.exists()) {
            fs::write(note, lack)?;
        }
        let marks: &[&str] = match idleness {
            Idleness::Resting => &[IDLE_MARK],
            Idleness::Final => &[ASLEEP_MARK, IDLE_MARK],
        };
        marks.iter().try_for_each(|mark| fs::write(context.private_path(mark), ""))
    }
}

/// Runs a command in this process's container.
///
/// `engine_pid` is the process that has started this one. `is_tool` says whether kraft has one of
/// Kafka's tools under a name.
pub fn run(engine_pid: i32, command: &[String], is_tool: fn(&str) -> bool) -> Result<(), Failure> {
    let (Some(container), Ok(image_name)) = (StandIn::of_this_process(), env::var(launch::IMAGE))
    else {
        return Err(Failure::usage("only 'kraft run --docker-api' starts this command"));
    };
    let failed = || "cannot start the container's shell".to_owned();
    let is_first_process = getpgrp() == getpid();
    if is_first_process {
        survive_hangup()?;
        std::thread::spawn(move || end_container_with(engine_pid));
    }
    let services = Services { vendor: Image::named(&image_name).and_then(Image::vendor), is_tool };
    let programs = Arc::new(Programs { services, is_first_process });
    let streams = own_streams(is_first_process).doing(failed)?;
    let context = Context::new(container.clone(), programs, own_variables(), streams);
    match exit_code(kraft_shell::execute(context, command).doing(failed)?) {
        0 => Ok(()),
        code => Err(Failure::Command(code as u8)),
    }
}

/// A script that has met something that kraft lacks has not done its work, whatever its last command
/// says. Only a health check keeps its code, because it may try one probe after another.
fn exit_code(finished: Finished) -> i32 {
    let is_health_check = env::var_os(launch::IS_HEALTH_CHECK).is_some();
    match finished.lack {
        Some(lack) if finished.exit_code == 0 && !is_health_check => {
            notice(&format!("sh: the script has failed, because {lack}"));
            NOT_FOUND
        }
        _ => finished.exit_code,
    }
}

fn own_variables() -> BTreeMap<String, String> {
    let of_container =
        |(name, value): (String, String)| Some((name.strip_prefix(VARIABLE_PREFIX)?.into(), value));
    env::vars().filter_map(of_container).collect()
}

/// A paused container gets SIGHUP when its engine is killed. Its node survives that, so this process
/// must too, in order to kill it.
fn survive_hangup() -> Result<(), Failure> {
    block_on(async {
        // The handler stays after its stream is dropped.
        let _hangups = signal(SignalKind::hangup()).doing(|| "cannot handle signals".to_owned())?;
        Ok(())
    })
}

/// Kills the container when the engine has ended, which gives this process another parent.
fn end_container_with(engine_pid: i32) {
    while getppid().is_some_and(|parent| parent.as_raw_nonzero().get() == engine_pid) {
        std::thread::sleep(ENGINE_POLL);
    }
    // All processes of a container are in the group of its first one, which may always signal itself.
    let _ = kill_current_process_group(Signal::KILL);
}

fn own_streams(is_first_process: bool) -> io::Result<[Arc<File>; 3]> {
    // The input of the first process may be the lifeline of the directory, which is not for scripts.
    let input = if is_first_process && env::var_os(input::IS_OPEN).is_none() {
        stream(File::open("/dev/null")?)
    } else {
        stream(io::stdin().as_fd().try_clone_to_owned()?)
    };
    let output = stream(io::stdout().as_fd().try_clone_to_owned()?);
    let errors = stream(io::stderr().as_fd().try_clone_to_owned()?);
    Ok([input, output, errors])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn localhost_is_the_container_and_not_the_machine() {
        let dir = tempfile::tempdir().expect("a directory");
        let container = StandIn(dir.path().join("c"));
        container.create("broker", false).expect("it is ours");
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
        let port = listener.local_addr().expect("it is bound").port();
        let probe = |host: &str| {
            let services = Services { vendor: None, is_tool: |_| false };
            let programs = Arc::new(Programs { services, is_first_process: false });
            let streams = [(); 3].map(|()| stream(tempfile::tempfile().expect("a file")));
            let context = Context::new(container.clone(), programs, [].into(), streams);
            let script = format!("nc -vz -w 1 {host} {port} && </dev/tcp/{host}/{port}");
            let command = ["sh", "-c", &script].map(str::to_owned);
            kraft_shell::execute(context, &command).expect("a thread starts").exit_code
        };
        assert_eq!((probe("localhost"), probe("host.docker.internal")), (1, 0));
        let _inside = container.bind(port).expect("each container has all ports");
        assert_eq!(probe("localhost"), 0);
    }
}
