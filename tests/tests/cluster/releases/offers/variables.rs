//! The environment variables that the program reads, and those that it sets for other commands.

use kraft_tests::local::Local;

use super::Items;
use crate::releases::program::{printed, words, write};

/// A variable, a value, and a command that prints something else with it. None of them starts a node.
const READ: [(&str, &str, &str); 24] = [
    ("KRAFT_OUTPUT", "json", "check --list"),
    ("KRAFT_DIR", "elsewhere", "status"),
    ("KRAFT_CONFIG", "elsewhere", "node"),
    ("KRAFT_BOOTSTRAP_SERVER", "no-address", "topics list"),
    ("KRAFT_CLUSTER", "staging", "topics list"),
    ("XDG_CONFIG_HOME", "elsewhere", "topics list --cluster staging"),
    ("KRAFT_JOIN_TOKEN", "no-token", "storage format --join -N --config node.properties"),
    ("KRAFT_LOG", "off", "node --config node.properties"),
    ("SCHEMA_REGISTRY_URL", "no-url", "schemas list"),
    ("KAFKA_ADD_SCRAM", "no-user", "node --from-environment --config node.properties"),
    ("XDG_STATE_HOME", "/dev/null", "compose -p shop down"),
    ("COMPOSE_FILE", "elsewhere", "compose config"),
    ("COMPOSE_PROFILES", "tools", "compose config"),
    ("COMPOSE_PROJECT_NAME", "elsewhere", "compose config"),
    ("COMPOSE_ENV_FILES", "elsewhere", "compose config"),
    ("COMPOSE_DISABLE_ENV_FILE", "1", "compose config"),
    ("COMPOSE_PATH_SEPARATOR", ".", "compose --env-file files.env config"),
    // These stand for all keys.
    ("SCHEMA_REGISTRY_AUTHENTICATION_METHOD", "BASIC", "schema-registry-start"),
    ("KAFKA_SCHEMA_REGISTRY_LISTENER", "none", "node --from-environment --config node.properties"),
    ("KRAFT_LOG_FLUSH", "never", "node --config node.properties"),
    ("KAFKA_LOG_FLUSH", "never", "node --from-environment --config node.properties"),
    ("KAFKA_CFG_LOG_FLUSH", "never", "node --from-environment --config node.properties"),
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
controller.quorum.bootstrap.servers=127.0.0.1:1
num.network.threads=1
";

const COMPOSE_FILES: [(&str, &str); 3] = [
    ("compose.yaml", "{name: shop, services: {a: {image: $IMAGE}, b: {profiles: [tools]}}}"),
    (".env", "IMAGE=apache/kafka"),
    ("files.env", "COMPOSE_FILE=compose.yaml"),
];

pub fn offered() -> Items {
    let local = Local::empty();
    write(&local.dir.path().join("node.properties"), NODE);
    for (name, text) in COMPOSE_FILES {
        write(&local.dir.path().join(name), text);
    }
    let printed_with = |line: &str, variable: Option<(&str, &str)>| {
        let mut command = local.command(&words(line));
        command.env_clear().env("HOME", local.dir.path()).envs(variable);
        printed(&command.output().expect("kraft runs"))
    };
    let mut items = Items::new();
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
    items
}

/// `listed` is the output of `env`.
fn set_by(command: &str, listed: &str) -> Vec<String> {
    // The test has set the first, and a shell sets the others.
    let others = ["HOME", "PWD", "OLDPWD", "SHLVL", "_"];
    let names = listed.lines().filter_map(|line| Some(line.split_once('=')?.0));
    let names = names.filter(|name| !others.contains(name) && !name.contains(' '));
    names.map(|name| format!("variable {name} is set by {command}")).collect()
}
