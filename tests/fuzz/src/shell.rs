//! Arbitrary text as the script of a container. The shell does not panic, overflow its stack, take
//! much memory or outlast its `timeout`. It changes nothing outside of the container, not even what is
//! mounted, and reads only what is mounted.
#![no_main]

use std::alloc::System;
use std::fs::{self, File};
use std::io;
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use cap::Cap;
use kraft_platform::stand_in::StandIn;
use kraft_shell::{Context, Idleness, Image, Status, execute, stream, unsupported};
use libfuzzer_sys::fuzz_target;
use tempfile::TempDir;

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, 512 << 20);

static MACHINE: LazyLock<TempDir> = LazyLock::new(|| tempfile::tempdir().expect("a directory"));

/// It has no programs and no network, so a script reaches no process and no port of this machine.
struct Bare;

impl Image for Bare {
    fn has_program(&self, _: &str) -> bool {
        false
    }

    fn run(&self, _: &Context, _: &str, _: &[&str]) -> Option<Status> {
        None
    }

    fn dial(&self, _: &Context, _: &str, _: u16) -> io::Result<TcpStream> {
        Err(unsupported("a network"))
    }

    fn note_idle(&self, _: &Context, _: Idleness) -> io::Result<()> {
        Ok(())
    }
}

unsafe extern "C" {
    fn signal(number: i32, handler: usize) -> usize;
}

/// A Rust program does this before its `main`, which a fuzz target lacks.
fn ignore_broken_pipes() {
    const SIGPIPE: i32 = 13;
    const IGNORE: usize = 1;
    // SAFETY: ignoring a signal installs no code.
    unsafe { signal(SIGPIPE, IGNORE) };
}

/// Makes a container with a mount at `/mnt`, and with a secret beside it.
fn prepare(machine: &Path, secret: &str) -> io::Result<StandIn> {
    let container = StandIn(machine.join("container"));
    fs::create_dir_all(container.file("/"))?;
    fs::create_dir_all(machine.join("mounted"))?;
    fs::write(machine.join("mounted/kept"), "kept")?;
    fs::write(container.dir().join("secret"), secret)?;
    fs::write(machine.join("secret"), secret)?;
    symlink(machine.join("mounted"), container.file("/mnt"))?;
    Ok(container)
}

/// The files below `dir` that are not the container's own, each with its content.
fn outside(dir: &Path, root: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let mut found = Vec::new();
    for entry in dir.read_dir().expect("it is there") {
        let path = entry.expect("it is there").path();
        if path == root {
            continue;
        }
        if path.is_dir() {
            found.extend(outside(&path, root));
        }
        found.push((path.clone(), fs::read(path).unwrap_or_default()));
    }
    found.sort();
    found
}

fuzz_target!(init: ignore_broken_pipes(), |script: &str| {
    // Each run has another one, because the fuzzer learns the texts with which the target compares.
    let secret = format!("{:?}", std::time::SystemTime::now());
    let container = prepare(MACHINE.path(), &secret).expect("the directory is ours");
    let root = container.file("/");
    let before = outside(MACHINE.path(), &root);
    let output = tempfile::NamedTempFile::new().expect("a file");
    let written = || stream(output.reopen().expect("it is ours"));
    let streams = [stream(File::open("/dev/null").expect("it exists")), written(), written()];
    let mut context = Context::new(container, Arc::new(Bare), [].into(), streams);
    context.deadline = Some(Instant::now() + Duration::from_millis(20));
    context.most_bytes = 4096;

    let command = ["sh", "-c", script].map(str::to_owned);
    execute(context.clone(), &command).expect("a thread starts");
    // Commands in the background end at the deadline, too.
    while context.thread_count() > 0 {
        std::thread::sleep(Duration::from_micros(100));
    }

    assert_eq!(outside(MACHINE.path(), &root), before);
    let printed = fs::read(output.path()).expect("it is ours");
    assert!(!String::from_utf8_lossy(&printed).contains(&secret));
    // A script may have deleted its root, or have made a file of it.
    let _ = fs::remove_dir_all(&root).or_else(|_| fs::remove_file(root.components().as_path()));
});
