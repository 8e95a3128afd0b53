//! `kraft completion`.

use std::io;

use clap::builder::PossibleValuesParser;
use clap::{Command, FromArgMatches};
use clap_complete::{Shell, generate};
use kraft_admin::block_on;
use kraft_local::named_clusters;
use kraft_local::target::Target;
use kraft_output::{Context, Failure, line, visible};

/// A person waits so long after Tab.
const PATIENCE_MS: u64 = 2_000;
/// This word stands for the one under the cursor.
const CURSOR: &str = "kraft.cursor";
/// These arguments take a topic's name.
const TOPIC_ARGUMENTS: [&str; 2] = ["topic", "topics"];
/// In `partitions` and `transactions` these take TOPIC or TOPIC/PARTITION. Elsewhere they take numbers.
const SELECTORS: [&str; 2] = ["partitions", "places"];

/// The scripts for bash and zsh have this function, which first asks kraft for names. No shell evaluates a name.
const FUNCTION: &str = "_kraft() {\n";
/// The line is split again, because `COMP_WORDS` has `HOST:PORT` as three words.
const BASH: &str = r#"    local typed name
    read -a typed <<< "${COMP_LINE:0:COMP_POINT}."
    local last=$((${#typed[@]} - 1))
    local begun="${typed[last]%.}"
    COMPREPLY=()
    if [[ $last -gt 1 && $begun != -* ]]; then
        while IFS= read -r name; do
            [[ $name == "$begun"* ]] || continue
            printf -v name %q "$name"
            [[ $begun == *[:=]* ]] && name="${name#"${begun%"$2"}"}"
            COMPREPLY+=("$name")
        done < <("$1" completion bash -- "${typed[@]:0:last}" 2>/dev/null </dev/null)
        [[ ${#COMPREPLY[@]} -gt 0 ]] && return 0
    fi
"#;
const ZSH: &str = r#"    local -a names
    if [[ $CURRENT -gt 2 && $PREFIX != -* ]]; then
        names=(${(f)"$($words[1] completion zsh -- "${(@Q)words[1,CURRENT-1]}" 2>/dev/null </dev/null)"})
        compadd -a names && return 0
    fi
"#;
const FISH: &str =
    "complete -c kraft -a '(kraft completion fish -- (commandline -opc) 2>/dev/null </dev/null)'\n";

/// Print a script that completes kraft's commands and options in a shell
///
/// bash: source <(kraft completion bash). fish: kraft completion fish | source. zsh: save it as _kraft
/// in a directory of $fpath. These three shells also complete the names of clusters, topics and groups.
#[derive(Debug, clap::Args)]
pub struct CompletionArgs {
    /// The shell that will run the script
    shell: Shell,
    /// Print the names that may follow these words, instead of the script
    #[arg(last = true, hide = true)]
    words: Vec<String>,
}

pub fn run(args: &CompletionArgs, command: Command) -> Result<(), Failure> {
    if !args.words.is_empty() {
        let names = names_after(&args.words, command)?;
        return names.iter().filter(|name| visible(name) == **name).try_for_each(|name| line(name));
    }
    // bash expands the words in its script, so only plain names are written there.
    let names = named_clusters::names()
        .unwrap_or_default()
        .into_iter()
        .filter(|name| named_clusters::is_plain(name));
    // clap takes only static names, and this process ends soon.
    let mut command = with_clusters(command, &Vec::from_iter(names.map(|name| &*name.leak())));
    if args.shell == Shell::Zsh {
        command = with_escaped_colons(command);
    }
    let mut script = Vec::new();
    generate(args.shell, &mut command, "kraft", &mut script);
    let script = String::from_utf8_lossy(&script).into_owned();
    let script = match args.shell {
        Shell::Bash => script.replacen(FUNCTION, &[FUNCTION, BASH].concat(), 1),
        Shell::Zsh => script.replacen(FUNCTION, &[FUNCTION, ZSH].concat(), 1),
        Shell::Fish => script + FISH,
        _ => script,
    };
    io::Write::write_all(&mut io::stdout(), script.as_bytes()).map_err(kraft_output::stdout_failed)
}

/// Lets clap find the argument that follows `words`, and asks the cluster that they choose for its names.
fn names_after(words: &[String], command: Command) -> Result<Vec<String>, Failure> {
    let words = words.iter().map(String::as_str).chain([CURSOR]);
    let Ok(all) = command.ignore_errors(true).try_get_matches_from(words) else {
        return Ok(Vec::new());
    };
    let takes_selectors = matches!(all.subcommand_name(), Some("partitions" | "transactions"));
    let mut matches = &all;
    while let Some((_, inner)) = matches.subcommand() {
        matches = inner;
    }
    let is_at = |id: &str| {
        matches
            .try_get_raw(id)
            .ok()
            .flatten()
            .is_some_and(|mut values| values.any(|value| value == CURSOR))
    };
    if is_at("cluster") {
        return Ok(Vec::from_iter(named_clusters::names()?));
    }
    let wants_topics = TOPIC_ARGUMENTS.into_iter().any(is_at)
        || (takes_selectors && SELECTORS.into_iter().any(is_at));
    let wants_groups = ["group", "groups", "share"].into_iter().any(is_at);
    // Only the commands with a target have this flag.
    let has_target = matches.ids().any(|id| id == "yes");
    if !has_target || !(wants_topics || wants_groups) {
        return Ok(Vec::new());
    }
    let failed = || "cannot list the names".to_owned();
    let target = Target::from_arg_matches(matches).map_err(|_| Failure::usage(failed()))?;
    let client = target.with_timeout(PATIENCE_MS).client()?;
    block_on(async {
        Ok(match wants_topics {
            true => client.metadata(None).await.doing(failed)?.topics.into_keys().collect(),
            false => client
                .groups()
                .await
                .doing(failed)?
                .into_iter()
                .map(|listed| listed.group)
                .collect(),
        })
    })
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

/// zsh would run the part of `HOST:PORT` behind the colon as a command.
fn with_escaped_colons(command: Command) -> Command {
    command.mut_subcommands(with_escaped_colons).mut_args(|arg| match arg.get_value_names() {
        Some([name]) if name.contains(':') => {
            let escaped: &str = name.replace(':', r"\:").leak();
            arg.value_name(escaped)
        }
        _ => arg,
    })
}
