//! `kraft completion`.

use std::io;

use clap::Command;
use clap::builder::PossibleValuesParser;
use clap_complete::{Shell, generate};
use kraft_local::named_clusters;
use kraft_output::Failure;

/// Print a script that completes kraft's commands and options in a shell
///
/// bash: source <(kraft completion bash). fish: kraft completion fish | source. zsh: save it as _kraft
/// in a directory of $fpath. The names of your clusters (--cluster) are in the script.
#[derive(Debug, clap::Args)]
pub struct CompletionArgs {
    /// The shell that will run the script
    shell: Shell,
}

pub fn run(args: &CompletionArgs, command: Command) -> Result<(), Failure> {
    // clap takes only static names, and this process ends soon.
    let names = named_clusters::names().into_iter().map(|name| &*name.leak());
    let mut command = with_clusters(command, &names.collect::<Vec<_>>());
    let mut script = Vec::new();
    generate(args.shell, &mut command, "kraft", &mut script);
    io::Write::write_all(&mut io::stdout(), &script).map_err(kraft_output::stdout_failed)
}

/// Lets `--cluster` offer these names, in all commands.
fn with_clusters(command: Command, names: &[&'static str]) -> Command {
    let has_clusters = command.get_arguments().any(|arg| arg.get_id() == "cluster");
    let command = command.mut_subcommands(|command| with_clusters(command, names));
    match has_clusters && !names.is_empty() {
        true => command
            .mut_arg("cluster", |arg| arg.value_parser(PossibleValuesParser::new(names.to_vec()))),
        false => command,
    }
}
