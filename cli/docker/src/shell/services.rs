//! The programs of the images: servers, and Kafka's tools.

use std::fs;
use std::io::Write;

use super::context::{Context, Status};
use super::node::serve;
use super::preparation::{Evaluate, prepare};
use super::zookeeper;
use crate::process::exit_code;

/// The arguments of `kafka-storage format --add-scram`, one in each line.
const FIRST_USERS: &str = "/etc/kafka/scram-users";

pub(super) fn run(
    context: &Context,
    name: &str,
    arguments: &[&str],
    evaluate: Evaluate,
) -> Option<Status> {
    let words = [&[name], arguments].concat();
    let asks_for_help = arguments.iter().any(|it| ["-h", "--help"].contains(it));
    Some(match (name, arguments) {
        ("kafka-server-start" | "start-kafka", _) => broker(context.clone(), arguments, evaluate),
        ("kafka-storage", ["format", ..]) => note_users(context, arguments),
        ("zookeeper-server-start", _) => zookeeper::run(context),
        ("rpk", _) if !asks_for_help && starts_redpanda(arguments) => {
            serve(context.clone(), &words)
        }
        ("kraft", ["node", ..]) if !asks_for_help => serve(context.clone(), arguments),
        ("kraft", _) => context.kraft(arguments).map(exit_code),
        _ if (context.is_tool)(name) => context.kraft(&words).map(exit_code),
        _ => return None,
    })
}

fn starts_redpanda(arguments: &[&str]) -> bool {
    let words = Vec::from_iter(arguments.iter().flat_map(|it| it.split_whitespace()));
    matches!(words[..], [] | ["start", ..] | ["redpanda", "start", ..])
}

/// `kafka-server-start [FILE] [--override KEY=VALUE]...`
fn broker(mut context: Context, arguments: &[&str], evaluate: Evaluate) -> Status {
    let mut words = vec!["node", "--from-environment"];
    for argument in arguments.iter().filter(|it| **it != "--override") {
        let argument = argument.trim_start_matches("--override=");
        words.extend([if argument.contains('=') { "--set" } else { "--config" }, argument]);
    }
    if let Ok(users) = fs::read_to_string(context.path(FIRST_USERS)) {
        context.set("KAFKA_ADD_SCRAM", &users);
    }
    prepare(&mut context, evaluate)?;
    zookeeper::join(&mut context)?;
    serve(context, &words)
}

/// The node formats its directories itself.
fn note_users(context: &Context, arguments: &[&str]) -> Status {
    let apart = arguments
        .windows(2)
        .filter(|pair| ["--add-scram", "-S"].contains(&pair[0]))
        .map(|pair| pair[1]);
    let joined = arguments.iter().filter_map(|it| it.strip_prefix("--add-scram="));
    let users = Vec::from_iter(apart.chain(joined)).join("\n");
    if !users.is_empty() {
        context.open(FIRST_USERS, ">")?.write_all(users.as_bytes())?;
    }
    Ok(0)
}
