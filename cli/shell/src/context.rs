//! What a command gets from its shell: variables, streams, and the container's files and network.
//!
//! Commands are functions in one process, so each has a [`Context`] in place of a process's state.
//! They find files and hosts only through it, which keeps them inside the container.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use kraft_platform::stand_in::StandIn;

use crate::lack::unsupported;
use crate::limits::{STACK_BYTES, Share, TEXT_BYTES, THREADS, exceeded};
use crate::{Idleness, Image};

/// The exit code of a command. For an error the shell prints a message, and the exit code is 1, or
/// 127 if the error is [`unsupported`].
pub type Status = io::Result<i32>;

/// The indexes of [`Context::streams`].
pub(crate) const STDIN: usize = 0;
pub const STDOUT: usize = 1;
pub const STDERR: usize = 2;

/// A script that sleeps so long has done its work, and only keeps its container running.
const IDLE_SLEEP: Duration = Duration::from_secs(240);

#[derive(Clone)]
pub struct Context {
    pub container: StandIn,
    /// All variables count as exported. `PWD` is the working directory.
    pub variables: BTreeMap<String, String>,
    pub streams: [Arc<File>; 3],
    /// The time at which `timeout` ends the command. A thread cannot be killed, so whatever waits
    /// or repeats must look at this.
    pub deadline: Option<Instant>,
    /// The limit for one text. A fuzzer lowers it, so that its short scripts get there.
    pub most_bytes: usize,
    /// How many commands this one runs inside.
    pub(crate) depth: usize,
    pub(crate) memory: Share,
    pub(crate) image: Arc<dyn Image>,
    pub(crate) shared: Arc<Shared>,
}

/// What all commands of one script have in common.
pub(crate) struct Shared {
    /// The first stream for errors, which no redirection changes.
    log: Arc<File>,
    first_lack: OnceLock<String>,
    /// Each running thread has a copy of this.
    threads: Arc<()>,
    /// Each passive thread has a copy of this.
    pub passive_threads: Arc<()>,
    /// A thread waits for the script to become idle.
    pub is_watched: AtomicBool,
}

impl Context {
    pub fn new(
        container: StandIn,
        image: Arc<dyn Image>,
        variables: BTreeMap<String, String>,
        streams: [Arc<File>; 3],
    ) -> Context {
        let log = Arc::clone(&streams[STDERR]);
        let shared = Arc::new(Shared {
            log,
            first_lack: OnceLock::new(),
            threads: Arc::new(()),
            passive_threads: Arc::new(()),
            is_watched: AtomicBool::new(false),
        });
        let (deadline, most_bytes) = (None, TEXT_BYTES);
        Context {
            container,
            variables,
            streams,
            deadline,
            most_bytes,
            depth: 0,
            memory: Share::default(),
            image,
            shared,
        }
    }

    /// The value of a variable, which is empty if it is not set.
    pub fn variable(&self, name: &str) -> &str {
        self.variables.get(name).map_or("", String::as_str)
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), value.to_owned());
    }

    pub fn stdin(&self) -> &File {
        &self.streams[STDIN]
    }

    pub fn stdout(&self) -> &File {
        &self.streams[STDOUT]
    }

    pub fn stderr(&self) -> &File {
        &self.streams[STDERR]
    }

    /// Writes to the standard output, and returns the exit code 0.
    pub fn print(&self, text: &str) -> Status {
        self.check_deadline()?;
        self.stdout().write_all(text.as_bytes())?;
        Ok(0)
    }

    pub fn print_line(&self, line: &str) -> Status {
        self.print(&format!("{line}\n"))
    }

    pub fn print_error(&self, line: &str) {
        // There is no other place to report a failure of this.
        let _ = self.stderr().write_all(format!("{line}\n").as_bytes());
    }

    /// Reports what a script cannot hide. Scripts wait with `until probe 2>/dev/null`, which would hide that.
    pub fn print_to_log(&self, line: &str) {
        let _ = (&*self.shared.log).write_all(format!("{line}\n").as_bytes());
    }

    /// Reports what kraft lacks, and remembers it for the end of the script.
    pub(crate) fn note_lack(&self, error: &io::Error) {
        self.print_to_log(&format!("sh: {error}"));
        self.shared.first_lack.get_or_init(|| error.to_string());
    }

    /// The message about the first thing that the script has needed, and that kraft lacks.
    pub fn first_lack(&self) -> Option<String> {
        self.shared.first_lack.get().cloned()
    }

    pub fn warn_of_ignored(&self, what: &str) {
        // Still true: these are traps and options that change no command's result.
        self.print_to_log(&format!(
            "sh: warning: kraft stands in for this container, and ignores {what}"
        ));
    }

    /// The absolute name of a file, inside the container.
    pub fn absolute(&self, name: &str) -> PathBuf {
        Path::new("/").join(self.variable("PWD")).join(name)
    }

    /// Where a file of the container is on this machine.
    pub fn path(&self, name: &str) -> PathBuf {
        self.container.file(self.absolute(name))
    }

    /// The path of one of kraft's own files in the container's directory, which scripts do not see.
    pub fn private_path(&self, name: &str) -> PathBuf {
        self.container.dir().join(name)
    }

    /// The names in a directory, in order.
    pub fn list(&self, dir: &str) -> io::Result<BTreeSet<String>> {
        let mut names = BTreeSet::new();
        for entry in fs::read_dir(self.path(dir))? {
            names.insert(entry?.file_name().to_string_lossy().into_owned());
        }
        Ok(names)
    }

    /// The time until the deadline, if there is one.
    pub fn time_left(&self) -> Option<Duration> {
        self.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()))
    }

    pub(crate) fn is_overdue(&self) -> bool {
        self.time_left() == Some(Duration::ZERO)
    }

    pub(crate) fn check_deadline(&self) -> io::Result<()> {
        if self.is_overdue() { Err(ErrorKind::TimedOut.into()) } else { Ok(()) }
    }

    /// Sleeps, but fails at the deadline.
    pub fn sleep(&self, time: Duration) -> Status {
        let is_long = time >= IDLE_SLEEP && self.deadline.is_none();
        if is_long && time == Duration::MAX && self.thread_count() == 1 {
            self.image.note_idle(self, Idleness::Final)?;
        }
        let _passive = is_long.then(|| self.rest()).transpose()?;
        thread::sleep(time.min(self.time_left().unwrap_or(Duration::MAX)));
        self.check_deadline().map(|()| 0)
    }

    /// A copy that keeps no pipe open.
    pub(crate) fn without_streams(&self) -> Context {
        let mut copy = self.clone();
        copy.streams.fill(Arc::clone(&self.shared.log));
        copy
    }

    /// Waits for the end of a thread, and returns its exit code.
    pub(crate) fn join(&self, thread: JoinHandle<i32>) -> i32 {
        let _passive = self.passive();
        thread.join().unwrap_or(1)
    }

    /// The number of threads that run for the script, including its first one.
    pub fn thread_count(&self) -> usize {
        Arc::strong_count(&self.shared.threads) - 1
    }

    /// Starts a thread, whose result is an exit code.
    pub(crate) fn spawn(
        &self,
        work: impl FnOnce() -> i32 + Send + 'static,
    ) -> io::Result<JoinHandle<i32>> {
        if self.thread_count() >= THREADS {
            return Err(exceeded(THREADS, "commands at one time"));
        }
        let counted = Arc::clone(&self.shared.threads);
        thread::Builder::new().stack_size(STACK_BYTES).spawn(move || {
            let _counted = counted;
            work()
        })
    }

    /// Refuses a text, or a list of words, of this size if that is beyond the limit.
    pub fn check_size(&self, bytes: usize) -> io::Result<()> {
        if bytes > self.most_bytes {
            return Err(exceeded(self.most_bytes, "bytes in one text or list"));
        }
        Ok(())
    }

    /// Reads the whole of an input, which must be text.
    pub fn read_text(&self, input: impl Read) -> io::Result<String> {
        let mut bytes = Vec::new();
        input.take(self.most_bytes as u64 + 1).read_to_end(&mut bytes)?;
        self.check_size(bytes.len())?;
        String::from_utf8(bytes).map_err(|_| unsupported("an input that is not UTF-8"))
    }

    /// Opens a file as a redirection does: `operator` is `<` to read, `>>` to append, and any other
    /// to replace it. The names under `/dev` are those that bash knows.
    pub fn open(&self, name: &str, operator: &str) -> io::Result<Arc<File>> {
        let opened = match name {
            "/dev/stdin" => Ok(Arc::clone(&self.streams[STDIN])),
            "/dev/stdout" => Ok(Arc::clone(&self.streams[STDOUT])),
            "/dev/stderr" => Ok(Arc::clone(&self.streams[STDERR])),
            "/dev/null" => OpenOptions::new().read(true).write(true).open(name).map(stream),
            _ if name.starts_with("/dev/")
                && !name.starts_with("/dev/tcp/")
                && !name.starts_with("/dev/shm/") =>
            {
                return Err(unsupported(&format!("the device {name}")));
            }
            _ => self.open_file_or_connection(name, operator),
        };
        opened.map_err(|error| about_file(name, &error))
    }

    fn open_file_or_connection(&self, name: &str, operator: &str) -> io::Result<Arc<File>> {
        if let Some(address) = name.strip_prefix("/dev/tcp/")
            && let Some((host, port)) = address.split_once('/')
        {
            return self.dial(host, port).map(stream);
        }
        let path = self.path(name);
        if operator == "<" {
            return File::open(path).map(stream);
        }
        self.container.prepare_write(&path)?;
        let appends = operator == ">>";
        let mut options = OpenOptions::new();
        options
            .create(true)
            .read(true)
            .write(true)
            .append(appends)
            .truncate(!appends && operator != "<>");
        options.open(path).map(stream)
    }

    pub fn dial(&self, host: &str, port: &str) -> io::Result<TcpStream> {
        let server = self.image.dial(self, host, port.parse().map_err(io::Error::other)?)?;
        server.set_read_timeout(self.time_left())?;
        Ok(server)
    }
}

/// Makes a file, a pipe or a socket a stream that several commands can share.
pub fn stream(descriptor: impl Into<OwnedFd>) -> Arc<File> {
    Arc::new(File::from(descriptor.into()))
}

/// The same error with the name of its file in front.
pub(crate) fn about_file(name: &str, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{name}: {error}"))
}
