//! What a command gets from its shell: variables, streams, and the container's files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::sync::Arc;
use std::time::{Duration, Instant};

use kraft_local::program;
use kraft_platform::stand_in::StandIn;
use rustix::process::{Pid, Signal, kill_process};

use crate::files::make_room;

/// An exit code. The shell prints an error, and makes it 1, or 127 for [`unsupported`].
pub(super) type Status = io::Result<i32>;

#[derive(Clone)]
pub(super) struct Context {
    pub container: StandIn,
    /// All count as exported.
    pub variables: BTreeMap<String, String>,
    pub streams: [Arc<File>; 3],
    /// Whether kraft has a tool of this name.
    pub is_tool: fn(&str) -> bool,
    /// That of `timeout`.
    pub deadline: Option<Instant>,
}

impl Context {
    pub(super) fn variable(&self, name: &str) -> &str {
        self.variables.get(name).map_or("", String::as_str)
    }

    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), value.to_owned());
    }

    pub(super) fn print(&self, text: &str) -> Status {
        (&*self.streams[1]).write_all(text.as_bytes()).map(|()| 0)
    }

    pub(super) fn complain(&self, text: &str) {
        // There is no other place for it.
        let _ = (&*self.streams[2]).write_all(format!("{text}\n").as_bytes());
    }

    pub(super) fn absolute(&self, name: &str) -> PathBuf {
        ["/", self.variable("PWD"), name].iter().collect()
    }

    /// Where a file is on this machine.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.container.file(self.absolute(name))
    }

    /// The names in a directory, in order.
    pub(super) fn list(&self, dir: &str) -> io::Result<BTreeSet<String>> {
        fs::read_dir(self.path(dir))?
            .map(|it| Ok(it?.file_name().to_string_lossy().into_owned()))
            .collect()
    }

    pub(super) fn time_left(&self) -> Option<Duration> {
        self.deadline.map(|it| it.saturating_duration_since(Instant::now()))
    }

    pub(super) fn is_overdue(&self) -> bool {
        self.time_left() == Some(Duration::ZERO)
    }

    /// Fails at the deadline.
    pub(super) fn sleep(&self, time: Duration) -> Status {
        std::thread::sleep(self.time_left().map_or(time, |left| left.min(time)));
        if self.is_overdue() { Err(ErrorKind::TimedOut.into()) } else { Ok(0) }
    }

    /// `operator` is that of a redirection.
    pub(super) fn open(&self, name: &str, operator: &str) -> io::Result<Arc<File>> {
        if let Some(stream) =
            ["/dev/stdin", "/dev/stdout", "/dev/stderr"].iter().position(|it| *it == name)
        {
            return Ok(Arc::clone(&self.streams[stream]));
        }
        let (path, mut options) = (self.path(name), OpenOptions::new());
        let opened = match name.strip_prefix("/dev/tcp/").and_then(|it| it.split_once('/')) {
            Some((host, port)) => self.dial(host, port).map(stream),
            None if name == "/dev/null" => options.read(true).write(true).open(name).map(stream),
            None if operator == "<" => File::open(path).map(stream),
            None => {
                options
                    .create(true)
                    .write(true)
                    .append(operator == ">>")
                    .truncate(operator != ">>");
                make_room(&self.container, &path).and_then(|()| options.open(path)).map(stream)
            }
        };
        opened.map_err(|error| io::Error::new(error.kind(), format!("{name}: {error}")))
    }

    pub(super) fn dial(&self, host: &str, port: &str) -> io::Result<TcpStream> {
        let address = self.container.route(host, port.parse().map_err(io::Error::other)?);
        let server = TcpStream::connect(
            address.ok_or_else(|| unsupported(&format!("a connection to {host}")))??,
        )?;
        server.set_read_timeout(self.time_left()).map(|()| server)
    }

    /// For this program, which is the only one that a container runs.
    pub(super) fn command(&self, arguments: &[&str]) -> io::Result<Command> {
        let dir = self.path(".");
        fs::create_dir_all(&dir)?;
        let mut command = Command::new(program::path()?);
        command.args(arguments).current_dir(dir).env_clear().envs(&self.variables);
        command.env(StandIn::VARIABLE, &self.container.0);
        Ok(command)
    }

    pub(super) fn kraft(&self, arguments: &[&str]) -> io::Result<ExitStatus> {
        let [input, output, errors] = &self.streams;
        let mut child = self
            .command(arguments)?
            .stdin(input.try_clone()?)
            .stdout(output.try_clone()?)
            .stderr(errors.try_clone()?)
            .spawn()?;
        while self.deadline.is_some() && child.try_wait()?.is_none() {
            if let Err(overdue) = self.sleep(Duration::from_millis(10)) {
                kill_process(Pid::from_child(&child), Signal::TERM)?;
                return child.wait().and(Err(overdue));
            }
        }
        child.wait()
    }
}

pub(super) fn stream(descriptor: impl Into<OwnedFd>) -> Arc<File> {
    Arc::new(File::from(descriptor.into()))
}

pub(super) fn unsupported(what: &str) -> io::Error {
    let text = format!(
        "kraft stands in for this container, and does not support {what}. \
         'kraft run --docker-api --real-image NAME' leaves an image to Docker"
    );
    io::Error::new(ErrorKind::Unsupported, text)
}
