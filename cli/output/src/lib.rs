//! What a command prints: its result on standard output, and notices and errors on standard error.
//!
//! A command gives its result to [`OutputArgs::answer`], which prints it as a [`table`] or as JSON. A command that cannot
//! go on returns a [`Failure`], which says what failed, why, and what to do next, and has the exit code.
//! [`Context::doing`] makes one from an error of a file or of the Kafka client. A check ends with a [`Judgement`].

#![warn(unreachable_pub)]

mod advice;
mod chosen;
mod delay;
mod failure;
mod judgement;
mod printing;
mod secrets;

pub use advice::{advice, for_topic};
pub use chosen::{cluster_reminder, note_chosen_cluster};
pub use delay::report_delay;
pub use failure::{Context, Failure, Report};
pub use judgement::{Gap, Judgement, Verdict, Waivers};
pub use kraft_text::{
    ShellCommand, command, counted, duration, grouped, printable, quoted, quoted_path, size,
    visible,
};
pub use printing::{
    Format, OutputArgs, clear_screen, hex, line, list, notice, or_dash, or_unknown, overwrite,
    stdout_failed, stdout_is_terminal, table, warn,
};
pub use secrets::{usage_without_secrets, without_secrets};
