//! The programs of the real images: their servers, and Kafka's tools.
//!
//! Each becomes a command of kraft. `kafka-server-start` is the end of every start script for Kafka.
//! `schema-registry-start` has no arm here, because `kraft-tools` has it among the tools.

use std::fs;
use std::io::Write;

use super::context::{Context, Status};
use super::node::keep_running;
use super::preparation::{Evaluate, prepare};
use super::zookeeper;
use crate::container::process::exit_code;

/// This file keeps the values of `kafka-storage format --add-scram` for the node, one in each line.
const SCRAM_USERS_FILE: &str = "/etc/kafka/scram-users";

/// Returns `None` if `name` is no such program.
pub(super) fn run(
    context: &Context,
    name: &str,
    arguments: &[&str],
    evaluate: Evaluate,
) -> Option<Status> {
    // kraft has each tool as a command of the same name.
    let as_tool = [&[name], arguments].concat();
    let asks_for_help = arguments.contains(&"-h") || arguments.contains(&"--help");
    let status = match (name, arguments) {
        ("kafka-server-start" | "start-kafka", _) => {
            start_kafka(context.clone(), arguments, evaluate)
        }
        ("kafka-storage", ["format", ..]) => note_scram_users(context, arguments),
        ("zookeeper-server-start", _) => zookeeper::run(context),
        ("rpk", _) if !asks_for_help && starts_redpanda(arguments) => {
            keep_running(context.clone(), &as_tool)
        }
        ("kraft", ["node", ..]) if !asks_for_help => keep_running(context.clone(), arguments),
        ("kraft", _) => context.run_kraft(arguments).map(exit_code),
        _ if (context.is_tool)(name) => context.run_kraft(&as_tool).map(exit_code),
        _ => return None,
    };
    Some(status)
}

/// Whether these arguments of `rpk` start a server. One argument may contain several words.
fn starts_redpanda(arguments: &[&str]) -> bool {
    let words = Vec::from_iter(arguments.iter().flat_map(|argument| argument.split_whitespace()));
    matches!(words[..], [] | ["start", ..] | ["redpanda", "start", ..])
}

/// `kafka-server-start [FILE] [--override KEY=VALUE]...`
fn start_kafka(mut context: Context, arguments: &[&str], evaluate: Evaluate) -> Status {
    let mut node_arguments = vec!["node", "--from-environment"];
    for &argument in arguments {
        if argument == "--override" {
            continue;
        }
        let value = argument.trim_start_matches("--override=");
        let option = if value.contains('=') { "--set" } else { "--config" };
        node_arguments.extend([option, value]);
    }
    if let Ok(users) = fs::read_to_string(context.path(SCRAM_USERS_FILE)) {
        context.set("KAFKA_ADD_SCRAM", &users);
    }
    prepare(&mut context, evaluate)?;
    zookeeper::join(&mut context)?;
    keep_running(context, &node_arguments)
}

/// `kafka-storage format` only notes the first users, because the node formats its directories itself.
fn note_scram_users(context: &Context, arguments: &[&str]) -> Status {
    let mut users = Vec::new();
    for pair in arguments.windows(2) {
        if let ["--add-scram" | "-S", user] = *pair {
            users.push(user);
        }
    }
    for argument in arguments {
        users.extend(argument.strip_prefix("--add-scram="));
    }
    let users = users.join("\n");
    if !users.is_empty() {
        context.open(SCRAM_USERS_FILE, ">")?.write_all(users.as_bytes())?;
    }
    Ok(0)
}
