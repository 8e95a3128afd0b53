//! The shell of the stand-ins, which runs their start scripts, health checks and `exec`.
//!
//! People write these commands for a container that is thrown away. This machine's shell would run
//! `rm -r /var/lib/kafka` or `pkill java` for real. So this shell has its own few utilities, which
//! see only the container's directory. It starts no process and opens no connection by itself: for
//! both it asks the [`Image`].
//!
//! ```text
//!   script ──▶ parser ──▶ syntax ──▶ interpreter ──┬─▶ Image: Kafka's servers and tools, curl, nc
//!                                                  ├─▶ utilities: test, sleep, ...; files: cp, rm, ...
//!                                                  └─▶ filters: grep, sed, ...; printing: echo, date, ...
//! ```
//!
//! Each program is a function that gets a [`Context`]: the variables, the streams and the container.
//! A script is parsed as a whole, so unknown syntax fails before its first line runs. A command is
//! looked up only when it is reached, first in `interpreter/builtins.rs` and then in
//! `interpreter/programs.rs`.
//!
//! # The shell is finished
//!
//! It has what the modules of Testcontainers and public compose files use, and `docs/stand-ins.md`
//! lists that. **It gets no further commands, options or syntax.** A difference from bash in what it
//! has is a bug, whose script belongs in `tests.rs`. `tests/fuzz` has a target for it.
//!
//! Nothing is ignored in silence. Whatever the shell does not know is [`unsupported`], so a utility
//! returns `None` for such arguments instead of guessing. The script goes on, as after a missing
//! program, but [`Finished::lack`] tells the caller that its exit code proves nothing. What a script
//! can do without, such as a trap for a signal, causes a warning. No redirection hides either message.

#![warn(unreachable_pub)]

mod arguments;
mod context;
mod files;
mod filters;
mod idleness;
mod interpreter;
mod lack;
mod limits;
mod parser;
mod pattern;
mod printing;
mod syntax;
#[cfg(test)]
mod tests;
mod utilities;

use std::io;
use std::net::TcpStream;

pub use self::arguments::Arguments;
pub use self::context::{Context, STDERR, STDOUT, Status, stream};
pub use self::files::copy;
use self::interpreter::Shell;
pub use self::interpreter::evaluate;
pub use self::lack::{NOT_FOUND, lack_in, unsupported};
pub use self::utilities::parse_duration;

/// What a container has besides the shell: its programs, and its network.
pub trait Image: Send + Sync {
    /// Whether it has a program of this name, or at this path.
    fn has_program(&self, name: &str) -> bool;

    /// Runs a program. Returns `None` if there is none of this name that takes these arguments.
    fn run(&self, context: &Context, name: &str, arguments: &[&str]) -> Option<Status>;

    /// Opens a connection, as for `/dev/tcp/HOST/PORT`.
    fn dial(&self, context: &Context, host: &str, port: u16) -> io::Result<TcpStream>;

    /// Learns that a script has reached the part that only keeps its container running.
    fn note_idle(&self, context: &Context, idleness: Idleness) -> io::Result<()>;
}

/// How a script keeps its container running.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Idleness {
    /// Each of its commands has ended, sleeps for minutes, runs a server, or has had the first turn of an endless loop.
    Resting,
    /// It sleeps for ever, and has no other command.
    Final,
}

/// How a command has ended.
pub struct Finished {
    pub exit_code: i32,
    /// The message about the first thing that it has needed, and that kraft lacks.
    pub lack: Option<String>,
}

/// Runs a command whose words need no expansion, such as Docker's `Cmd`.
///
/// # Errors
/// If no thread can be started.
pub fn execute(context: Context, words: &[String]) -> io::Result<Finished> {
    let (own_context, words) = (context.clone(), words.to_vec());
    // The limits of nesting are made for the stack of such a thread.
    let thread = context.spawn(move || Shell::new(own_context, &[]).execute(&words))?;
    Ok(Finished { exit_code: thread.join().unwrap_or(1), lack: context.first_lack() })
}
