//! Does what Bitnami's and wurstmeister's images do before they start Kafka.
//!
//! They compute variables by commands, read secrets from files, take over mounted settings, and run
//! the user's scripts. In kraft's own image, `/usr/lib/kraft/start` does the same.

use std::fs::File;
use std::io;

use kraft_shell::{Context, copy, evaluate};

use crate::container::vendor::Vendor;

/// A variable whose value a command may print.
struct Computed {
    variable: &'static str,
    /// The name of the variable that has the command.
    command: &'static str,
}

const COMPUTED: [Computed; 7] = [
    Computed { variable: "KAFKA_BROKER_ID", command: "BROKER_ID_COMMAND" },
    Computed { variable: "KAFKA_BROKER_ID", command: "KAFKA_BROKER_ID_COMMAND" },
    Computed { variable: "KAFKA_NODE_ID", command: "KAFKA_NODE_ID_COMMAND" },
    Computed {
        variable: "KAFKA_CONTROLLER_QUORUM_VOTERS",
        command: "KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND",
    },
    Computed { variable: "KAFKA_BROKER_RACK", command: "RACK_COMMAND" },
    Computed { variable: "HOSTNAME_VALUE", command: "HOSTNAME_COMMAND" },
    Computed { variable: "PORT_VALUE", command: "PORT_COMMAND" },
];
/// For each of these variables, `NAME_FILE` may name a file with the value.
const SECRETS: [&str; 6] = [
    "KAFKA_CERTIFICATE_PASSWORD",
    "KAFKA_CLIENT_PASSWORDS",
    "KAFKA_CLIENT_USERS",
    "KAFKA_INTER_BROKER_PASSWORD",
    "KAFKA_INTER_BROKER_USER",
    "KAFKA_KRAFT_CLUSTER_ID",
];
/// The directory in which users of Bitnami's image mount their settings.
const MOUNTED_CONFIG: &str = "/bitnami/kafka/config";
/// Files for Bitnami's image name this one without mounting it. Their users are in variables.
const JAAS_FILE: &str = "/opt/bitnami/kafka/config/kafka_jaas.conf";
/// The scripts in this directory run at the first start of a container.
const INIT_SCRIPTS: &str = "/docker-entrypoint-initdb.d";
/// This private file exists from the first start of a broker on.
pub(super) const INITIALIZED: &str = "initialized";

pub(super) fn prepare(context: &mut Context, vendor: Option<Vendor>) -> io::Result<()> {
    compute_variables(context)?;
    advertise_computed_host(context);
    read_secrets(context)?;
    take_mounted_config(context)?;
    run_init_scripts(context, vendor)
}

fn compute_variables(context: &mut Context) -> io::Result<()> {
    for Computed { variable, command } in COMPUTED {
        if context.variable(command).is_empty() || !context.variable(variable).is_empty() {
            continue;
        }
        let status = evaluate(context, &format!("{variable}=$(sh -c \"${command}\")"))?;
        let value = context.variable(variable).to_owned();
        if status != 0 || value.is_empty() {
            let why =
                format!("{command} has failed, or has printed nothing. Replace it by its result");
            return Err(io::Error::other(why));
        }
        // Any other variable may refer to the result, as in `PLAINTEXT://_{HOSTNAME_COMMAND}:9092`.
        let placeholder = format!("_{{{command}}}");
        let uses: usize =
            context.variables.values().map(|text| text.matches(&placeholder).count()).sum();
        context.check_size(uses.saturating_mul(value.len()))?;
        for text in context.variables.values_mut() {
            *text = text.replace(&placeholder, &value);
        }
    }
    Ok(())
}

/// A broker without any address in its variables advertises the result of `HOSTNAME_COMMAND`.
fn advertise_computed_host(context: &mut Context) {
    let host = context.variable("HOSTNAME_VALUE").to_owned();
    let addresses = ["KAFKA_LISTENERS", "KAFKA_ADVERTISED_LISTENERS", "KAFKA_ADVERTISED_HOST_NAME"];
    if !host.is_empty() && addresses.iter().all(|name| context.variable(name).is_empty()) {
        context.set("KAFKA_ADVERTISED_HOST_NAME", &host);
    }
}

fn read_secrets(context: &mut Context) -> io::Result<()> {
    for name in SECRETS {
        if let Some(file) = context.variables.remove(&format!("{name}_FILE"))
            && !file.is_empty()
        {
            let secret = context.read_text(context.open(&file, "<")?)?;
            context.set(name, secret.trim_end_matches('\n'));
        }
    }
    Ok(())
}

fn take_mounted_config(context: &mut Context) -> io::Result<()> {
    if context.path(MOUNTED_CONFIG).is_dir() {
        copy(context, MOUNTED_CONFIG, "/opt/bitnami/kafka/config")?;
    }
    if !context.path(JAAS_FILE).exists()
        && let Some(options) = context.variables.get_mut("KAFKA_OPTS")
    {
        *options = options.replace(&format!("-Djava.security.auth.login.config={JAAS_FILE}"), "");
    }
    // A mounted file replaces all of Bitnami's variables for settings.
    if context.path(MOUNTED_CONFIG).join("server.properties").exists() {
        context.variables.retain(|name, _| !name.starts_with("KAFKA_CFG_"));
    }
    Ok(())
}

fn run_init_scripts(context: &mut Context, vendor: Option<Vendor>) -> io::Result<()> {
    let is_first_start = File::create_new(context.private_path(INITIALIZED)).is_ok();
    if is_first_start && vendor.is_some_and(Vendor::runs_init_scripts) {
        for name in context.list(INIT_SCRIPTS).unwrap_or_default() {
            if name.ends_with(".sh") {
                let status = evaluate(context, &format!(". '{INIT_SCRIPTS}/{name}'"))?;
                check_status(context, status, &format!("{INIT_SCRIPTS}/{name}"))?;
            } else {
                context.warn_of_ignored(&format!(
                    "{INIT_SCRIPTS}/{name}, whose name does not end in .sh"
                ));
            }
        }
    }
    // wurstmeister's image runs this at every start.
    let script = context.variable("CUSTOM_INIT_SCRIPT").to_owned();
    let status = evaluate(context, &script)?;
    check_status(context, status, "CUSTOM_INIT_SCRIPT")
}

/// A script that fails ends its container, as in the real image. One that has lacked a command is a gap of `compose up --wait`.
fn check_status(context: &Context, status: i32, script: &str) -> io::Result<()> {
    match status == 0 || context.first_lack().is_some() {
        true => Ok(()),
        false => Err(io::Error::other(format!("{script} has ended with exit code {status}"))),
    }
}
