//! `kraft trace`: shows and replays the traces of nodes (`trace.dir`).

mod fold;
mod load;
mod replay;
mod show;
mod step;
mod timeline;

use std::path::PathBuf;

use clap::Subcommand;
use kraft_output::{Failure, OutputArgs};

/// Show and replay the traces that nodes have recorded in trace.dir
///
/// A trace contains all inputs of a node's state machines and a digest of each output. Paths are
/// directories or files. The entries of several traces are sorted by time.
#[derive(Debug, clap::Args)]
pub struct TraceArgs {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Replay the inputs, and compare the digests of the outputs
    ///
    /// JSON: {entries, steps, machines, recordings: [{node, incarnation, thread, version, entries,
    /// steps, machines, torn, ended}], divergence, damage}; a divergence has position, node, thread, entry,
    /// machine, event, what, effects, before and after. Ends with exit code 3 if there is one, or
    /// damage.
    Replay(ReplayArgs),
    /// List the entries, one on each line
    ///
    /// JSON: [{position, at_ns, node, machine, event, effects}].
    Show(ShowArgs),
}

#[derive(Debug, clap::Args)]
struct ReplayArgs {
    /// Directories or files of traces
    #[arg(required = true)]
    paths: Vec<PathBuf>,
    /// Only the first N entries
    #[arg(long, value_name = "N")]
    until: Option<u64>,
    /// Replay up to entry N and print the parts selected with --show
    #[arg(long, value_name = "N", conflicts_with_all = ["until", "step"])]
    at: Option<u64>,
    /// The parts of the entry to print
    #[arg(long, value_enum, requires = "at", default_value_t = View::State)]
    show: View,
    /// Step through the trace with commands from the terminal or standard input ('h' lists them)
    #[arg(long, conflicts_with = "until")]
    step: bool,
}

#[derive(Debug, clap::Args)]
struct ShowArgs {
    /// Directories or files of traces
    #[arg(required = true)]
    paths: Vec<PathBuf>,
    /// Only entries of this node or machine: 1, 1/quorum, 4/orders-0
    #[arg(long, value_name = "NODE[/MACHINE]", value_parser = timeline::Filter::parse)]
    machine: Option<timeline::Filter>,
    /// From entry N on
    #[arg(long, value_name = "N", default_value_t = 1)]
    from: u64,
    /// Up to entry N
    #[arg(long, value_name = "N")]
    until: Option<u64>,
    /// Include the effects
    #[arg(long)]
    effects: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum View {
    State,
    Event,
    Effects,
}

pub fn run(args: &TraceArgs) -> Result<(), Failure> {
    match &args.command {
        Command::Replay(replay) if replay.step => step::run(&load::load(&replay.paths)?),
        Command::Replay(replay) => replay::run(replay, args.output),
        Command::Show(show) => show::run(show, args.output),
    }
}
