//! `kraft schema-worker MILLISECONDS BYTES`: this process as a worker. Its standard input is a socket to its parent.

use std::ffi::OsString;
use std::io::{self, BufReader, ErrorKind, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{panic, process, thread};

use rustix::process::{Resource, Rlimit, setrlimit};

use crate::executor::Executor;
use crate::limits::Limits;
use crate::message::{COMMAND, GREETING, exit, read_frame, write_frame};
use crate::sabotage;
use crate::watchdog::{Watchdog, peak_bytes};

/// The parsers recurse. This size does not depend on `ulimit -s`.
const STACK_BYTES: usize = 16 << 20;

static HAS_COMMAND: AtomicBool = AtomicBool::new(false);

/// A program calls this first, with its arguments. It does not return if they are those of a worker. Otherwise the program
/// starts itself as a worker when it needs one.
pub fn serve_if_asked(words: &[OsString]) {
    if words.get(1).is_some_and(|word| word == COMMAND) {
        fail(&serve(&words[2..]));
    }
    HAS_COMMAND.store(true, Ordering::Relaxed);
}

/// Whether this program can be a worker.
pub(crate) fn has_command() -> bool {
    HAS_COMMAND.load(Ordering::Relaxed)
}

fn fail(error: &io::Error) -> ! {
    let _ = writeln!(io::stderr(), "{error}");
    process::exit(1)
}

/// It returns only if the worker cannot begin.
fn serve(arguments: &[OsString]) -> io::Error {
    let numbers = arguments.iter().map(|word| word.to_str()?.parse::<u64>().ok());
    let [Some(time_ms), Some(memory_bytes)] = Vec::from_iter(numbers)[..] else {
        return io::Error::other(format!("only kraft itself runs '{COMMAND}'"));
    };
    let limits = Limits::of_node(Duration::from_millis(time_ms), memory_bytes);
    if let Err(error) = peak_bytes() {
        return io::Error::other(format!("it cannot measure its memory: {error}"));
    }
    prepare_to_fail();
    let watchdog = Arc::new(Watchdog::on_this_thread());
    let watched = Arc::clone(&watchdog);
    let work = move || match converse(&limits, &watched) {
        Err(error) if error.kind() != ErrorKind::UnexpectedEof => fail(&error),
        _ => process::exit(0),
    };
    let thread = thread::Builder::new().name("schemas".to_owned()).stack_size(STACK_BYTES);
    match thread.spawn(work) {
        Ok(_) => watchdog.watch(&limits),
        Err(error) => error,
    }
}

/// A worker also does its job where the system refuses one of these settings.
fn prepare_to_fail() {
    let _ = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{DumpableBehavior, set_dumpable_behavior};
        // If the machine runs out of memory first, the kernel chooses a worker, and not its node.
        let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
        // A collector of core dumps, such as systemd's, is started whatever the limit says.
        let _ = set_dumpable_behavior(DumpableBehavior::NotDumpable);
    }
    panic::set_hook(Box::new(|panic| {
        let payload = panic.payload();
        let formatted = payload.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or(payload.downcast_ref::<&str>().copied()).unwrap_or_default();
        let place = panic.location().map(|place| {
            let file = Path::new(place.file()).file_name().unwrap_or_default();
            format!("{}:{}", file.display(), place.line())
        });
        // The parent reads the pipe only after the exit, so this must fit into it.
        let _ = writeln!(io::stderr(), "{}: {message:.300}", place.unwrap_or_default());
        process::exit(exit::PANIC);
    }));
}

fn converse(limits: &Limits, watchdog: &Watchdog) -> io::Result<()> {
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let mut requests = BufReader::new(&socket);
    let mut executor = Executor::default();
    let is_sabotaged = sabotage::is_allowed();
    write_frame(&socket, GREETING)?;
    loop {
        let request = read_frame(&mut requests, u64::MAX)?;
        watchdog.begin_step();
        if is_sabotaged {
            sabotage::obey(&request);
        }
        let reply = executor.reply(&request, || watchdog.begin_step())?;
        if reply.len() as u64 > limits.result_bytes() {
            process::exit(exit::LARGE_RESULT);
        }
        watchdog.rest();
        write_frame(&socket, &reply)?;
    }
}
