//! The part of the [tour](super::tour) with the environment variables that the program reads, and those that it sets
//! for other commands.

use std::net::TcpListener;

use super::observer::Observer;
use crate::releases::engine::NO_REAL_ENGINE;
use crate::releases::program::{printed, words, write};

/// A variable, a value, and a command that prints something else with it. None of them starts a node.
const READ: [(&str, &str, &str); 18] = [
    ("KRAFT_OUTPUT", "json", "check --list"),
    ("KRAFT_DIR", "elsewhere", "status"),
    ("KRAFT_CONFIG", "elsewhere", "node"),
    ("KRAFT_BOOTSTRAP_SERVER", "no:address", "topics list"),
    ("KRAFT_CLUSTER", "staging", "topics list"),
    ("XDG_CONFIG_HOME", "elsewhere", "topics list --cluster staging"),
    ("KRAFT_JOIN_TOKEN", "no-token", "storage format --join -N --config node.properties"),
    ("KRAFT_LOG", "off", "node --config node.properties"),
    ("SCHEMA_REGISTRY_URL", "://", "schemas list"),
    ("KAFKA_ADD_SCRAM", "no-user", "node --from-environment --config node.properties"),
    ("XDG_STATE_HOME", "/dev/null", "compose -p shop down"),
    ("COMPOSE_FILE", "elsewhere", "compose config"),
    ("COMPOSE_PROFILES", "tools", "compose config"),
    ("COMPOSE_PROJECT_NAME", "elsewhere", "compose config"),
    // These stand for all keys.
    ("KAFKA_SCHEMA_REGISTRY_LISTENER", "none", "node --from-environment --config node.properties"),
    ("KRAFT_LOG_FLUSH", "never", "node --config node.properties"),
    ("KAFKA_PROCESS_ROLES", "none", "node --from-environment --config node.properties"),
    ("CLUSTER_ID", "no-id", "node --from-environment --config node.properties"),
];

/// A controller that logs a warning, and cannot start: its directory is not formatted, and it has no voters.
const NODE: &str = "\
process.roles=controller
node.id=1
log.dirs=data
listeners=CONTROLLER://127.0.0.1:0
controller.listener.names=CONTROLLER
num.network.threads=1
";

const PROJECT: &str = "{name: shop, services: {a: {image: apache/kafka}, b: {profiles: [tools]}}}";

pub fn with_variables(observer: &mut Observer) {
    let Observer { local, items, .. } = observer;
    let silent = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let quorum = silent.local_addr().expect("it is bound");
    let node = format!("{NODE}controller.quorum.bootstrap.servers={quorum}\n");
    write(&local.dir.path().join("node.properties"), node);
    write(&local.dir.path().join("compose.yaml"), PROJECT);
    let printed_with = |line: &str, variable: Option<(&str, &str)>| {
        let mut command = local.command(&words(line));
        command.env_clear().env("HOME", local.dir.path()).env("DOCKER_HOST", NO_REAL_ENGINE);
        command.envs(variable);
        printed(&command.output().expect("kraft runs"))
    };
    for (name, value, line) in READ {
        // Only the lengths, because logs have times.
        if printed_with(line, Some((name, value))).len() != printed_with(line, None).len() {
            items.insert(format!("variable {name}"));
        }
    }
    for line in ["run --combined 1", "run --docker-api"] {
        let set = printed_with(&format!("{line} -- /usr/bin/env"), None);
        items.extend(set_by(line, &set));
    }
    // The application reads nothing, so the test ends without a verdict.
    write(&local.dir.path().join("in.jsonl"), "{\"value\": 1}\n".repeat(10));
    write(&local.dir.path().join("app.sh"), "/usr/bin/env > set");
    let options = "--combined 1 --jobs 1 --input in=in.jsonl --output-topic out";
    printed_with(&format!("crash-test {options} -- /bin/sh app.sh"), None);
    let set = std::fs::read_to_string(local.dir.path().join("set")).unwrap_or_default();
    items.extend(set_by("crash-test", &set));
}

/// `listed` is the output of `env`.
fn set_by(command: &str, listed: &str) -> Vec<String> {
    let lines = listed.lines().filter(|line| !line.ends_with(NO_REAL_ENGINE));
    let names = lines.filter_map(|line| Some(line.split_once('=')?.0));
    // The test has set the first, and a shell sets the others.
    let others = ["HOME", "PWD", "OLDPWD", "SHLVL", "_"];
    let names = names.filter(|name| !others.contains(name) && !name.contains(' '));
    names.map(|name| format!("variable {name} is set by {command}")).collect()
}
