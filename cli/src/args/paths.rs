//! In a stand-in, each argument that is a path means a file of the container.

use std::path::{Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser, ValueParser};
use clap::{Arg, Command};
use kraft_platform::stand_in::{StandIn, locate};

/// Maps the paths while they are parsed, so that no command can forget it.
pub(super) fn located(command: Command) -> Command {
    if StandIn::of_this_process().is_none() {
        return command;
    }
    command.mut_args(located_argument).mut_subcommands(located)
}

fn located_argument(argument: Arg) -> Arg {
    if argument.get_value_parser().type_id() != ValueParser::path_buf().type_id() {
        return argument;
    }
    let is_standard_input = |path: &PathBuf| path == Path::new("-");
    let map = move |path: PathBuf| if is_standard_input(&path) { path } else { locate(path) };
    argument.value_parser(PathBufValueParser::new().map(map))
}
