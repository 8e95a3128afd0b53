//! What Bitnami's and wurstmeister's images do before they start Kafka. In kraft's image, `/usr/lib/kraft/start` does it.

use std::io;

use super::context::{Context, Status};
use super::utilities::copy;

/// Variables, each with the one whose command prints its value.
const COMPUTED: [(&str, &str); 7] = [
    ("KAFKA_BROKER_ID", "BROKER_ID_COMMAND"),
    ("KAFKA_BROKER_ID", "KAFKA_BROKER_ID_COMMAND"),
    ("KAFKA_NODE_ID", "KAFKA_NODE_ID_COMMAND"),
    ("KAFKA_CONTROLLER_QUORUM_VOTERS", "KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND"),
    ("KAFKA_BROKER_RACK", "RACK_COMMAND"),
    ("HOSTNAME_VALUE", "HOSTNAME_COMMAND"),
    ("PORT_VALUE", "PORT_COMMAND"),
];
/// For each of these, `NAME_FILE` may name a file with the value.
const SECRETS: [&str; 6] = [
    "KAFKA_CERTIFICATE_PASSWORD",
    "KAFKA_CLIENT_PASSWORDS",
    "KAFKA_CLIENT_USERS",
    "KAFKA_INTER_BROKER_PASSWORD",
    "KAFKA_INTER_BROKER_USER",
    "KAFKA_KRAFT_CLUSTER_ID",
];
const MOUNTED: &str = "/bitnami/kafka/config";
const FIRST_SCRIPTS: &str = "/docker-entrypoint-initdb.d";

/// Runs a script, and keeps the variables that it sets.
pub(super) type Evaluate = fn(&mut Context, &str) -> Status;

pub(super) fn prepare(context: &mut Context, evaluate: Evaluate) -> io::Result<()> {
    compute_variables(context, evaluate)?;
    for name in SECRETS {
        if let Some(file) =
            context.variables.remove(&format!("{name}_FILE")).filter(|it| !it.is_empty())
        {
            context
                .set(name, io::read_to_string(context.open(&file, "<")?)?.trim_end_matches('\n'));
        }
    }
    if context.path(MOUNTED).is_dir() {
        copy(context, MOUNTED, "/opt/bitnami/kafka/config")?;
    }
    if context.path(MOUNTED).join("server.properties").exists() {
        context.variables.retain(|name, _| !name.starts_with("KAFKA_CFG_"));
    }
    if std::fs::File::create_new(context.container.0.join("initialized")).is_ok() {
        let names = context.list(FIRST_SCRIPTS).unwrap_or_default();
        for name in names.iter().filter(|it| it.ends_with(".sh")) {
            evaluate(context, &format!(". '{FIRST_SCRIPTS}/{name}'"))?;
        }
    }
    let script = context.variable("CUSTOM_INIT_SCRIPT").to_owned();
    evaluate(context, &script).map(drop)
}

fn compute_variables(context: &mut Context, evaluate: Evaluate) -> io::Result<()> {
    for (name, command) in COMPUTED {
        if context.variable(command).is_empty() || !context.variable(name).is_empty() {
            continue;
        }
        let status = evaluate(context, &format!("{name}=$(sh -c \"${command}\")"))?;
        let value = context.variable(name).to_owned();
        if status != 0 || value.is_empty() {
            let why =
                format!("{command} has failed, or has printed nothing. Replace it by its result");
            return Err(io::Error::other(why));
        }
        for text in context.variables.values_mut() {
            *text = text.replace(&format!("_{{{command}}}"), &value);
        }
    }
    let host = context.variable("HOSTNAME_VALUE").to_owned();
    let addresses = ["KAFKA_LISTENERS", "KAFKA_ADVERTISED_LISTENERS", "KAFKA_ADVERTISED_HOST_NAME"];
    if !host.is_empty() && addresses.iter().all(|it| context.variable(it).is_empty()) {
        context.set("KAFKA_ADVERTISED_HOST_NAME", &host);
    }
    Ok(())
}
