//! The variables that name a cluster.

use std::env;

use kraft_output::warn;

pub const SERVER_VARIABLE: &str = "KRAFT_BOOTSTRAP_SERVER";
pub const NAME_VARIABLE: &str = "KRAFT_CLUSTER";
/// The variables that lead commands to another cluster than the one in `--dir`.
pub const REMOTE_VARIABLES: [&str; 2] = [SERVER_VARIABLE, NAME_VARIABLE];
/// The names under which frameworks look for the address of their Kafka.
pub const BOOTSTRAP_VARIABLES: [&str; 4] = [
    "KAFKA_BOOTSTRAP_SERVERS",
    "SPRING_KAFKA_BOOTSTRAP_SERVERS",
    "BOOTSTRAP_SERVERS",
    "KAFKA_BROKERS",
];

pub(super) fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.trim().is_empty())
}

/// A command that starts or shows a local cluster warns if a variable leads other commands past it.
pub fn warn_of_remote_variable() {
    if let Some((name, value)) =
        REMOTE_VARIABLES.iter().find_map(|name| Some((name, variable(name)?)))
    {
        // Still true: this command works on the local cluster.
        warn(format!(
            "{name} is set, so commands such as 'kraft topics' go to '{value}'; for the local cluster, unset it or pass --dir"
        ));
    }
}
