//! `kraft trace show`: the entries as lines.

use kraft_output::{self as output, Failure, Format, OutputArgs};
use serde::Serialize;

use super::ShowArgs;
use super::load::load;
use super::timeline::{Timeline, TimelineEntry};

/// One entry.
#[derive(Serialize)]
struct Shown {
    position: u64,
    /// Nanoseconds of the machine's monotonic clock.
    at_ns: u64,
    node: i32,
    machine: String,
    event: String,
    effects: Vec<String>,
}

pub(super) fn run(args: &ShowArgs, output: OutputArgs) -> Result<(), Failure> {
    let mut shown = Vec::new();
    for entry in Timeline::new(&load(&args.paths)?) {
        let entry = entry.map_err(|error| Failure::new("cannot read the trace").because(error))?;
        if args.until.is_some_and(|until| entry.position > until) {
            break;
        }
        let is_wanted = entry.position >= args.from
            && args.machine.as_ref().is_none_or(|filter| filter.admits(&entry));
        match output.output {
            _ if !is_wanted => {}
            Format::Json => shown.push(describe(&entry)),
            Format::Table => print(&entry, args.effects)?,
        }
    }
    match output.output {
        Format::Json => output.answer(&shown, |_| String::new()),
        Format::Table => Ok(()),
    }
}

fn describe(entry: &TimelineEntry) -> Shown {
    Shown {
        position: entry.position,
        at_ns: entry.entry.at,
        node: entry.entry.node.0,
        machine: entry.entry.name.to_string(),
        event: entry.event(),
        effects: entry.effects(),
    }
}

fn print(entry: &TimelineEntry, effects: bool) -> Result<(), Failure> {
    output::line(&entry.line())?;
    let lines = entry.effects();
    lines.iter().filter(|_| effects).try_for_each(|effect| output::line(&indented(effect)))
}

pub(super) fn indented(effect: &str) -> String {
    format!("{:>27}-> {effect}", "")
}
