//! `rpk redpanda start`: turns Redpanda's flags and files into the variables of Kafka's images, and becomes the node.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use kraft_client::ScramMechanism;
use kraft_config::{HttpApi, HttpPort, Redpanda, variable_of_key};
use kraft_formats::input::FileLimit;
use kraft_local::program;
use kraft_output::{Context, Failure};
use serde_json::Value;

use super::addresses::{self, ADMIN, KAFKA, Keys, PROXY, REGISTRY, add};
use super::flags::Flags;
use super::properties::Properties;
use super::yaml::{self, at, text, wrong};
use super::{CONFIG, listeners};
use crate::variable;

const DATA: &str = "/var/lib/redpanda/data";
/// Flags without a meaning for kraft: most tune Redpanda's runtime, or its log.
const IDLE_SWITCHES: [&str; 8] = [
    "--check",
    "--lock-memory",
    "--mbind",
    "--overprovisioned",
    "--thread-affinity",
    "--tune",
    "--unsafe-bypass-fsync",
    "--kernel-page-cache",
];
const IDLE_OPTIONS: [&str; 16] = [
    "--advertise-pandaproxy-addr",
    "--advertise-schema-registry-addr",
    "--blocked-reactor-notify-ms",
    "--cpuset",
    "--default-log-level",
    "--install-dir",
    "--io-properties",
    "--io-properties-file",
    "--logger-log-level",
    "--max-networking-io-control-blocks",
    "--memory",
    "--mode",
    "--reactor-backend",
    "--reserve-memory",
    "--smp",
    "--timeout",
];

pub(super) fn run(mut flags: Flags) -> Result<(), Failure> {
    let named = flags.value(&["--config"])?;
    let file = Path::new(named.as_deref().unwrap_or(CONFIG));
    let bootstrap = file.with_file_name(".bootstrap.yaml");
    wait_for_copy(file, &bootstrap);
    let mut tree = yaml::read(file, named.is_some())?;
    apply(flags, &mut tree)?;
    let bootstrap = yaml::read(&bootstrap, false)?;
    let properties = Properties::of(&bootstrap, &tree["redpanda"]);

    let mut keys = Keys::new();
    let has_logins = listeners::translate(&tree, properties.has_sasl()?, &mut keys)?;
    properties.translate(has_logins, &mut keys)?;
    add(&mut keys, "log.dirs", &data_directory(&tree)?);
    let redpanda = Redpanda {
        ports: http_ports(&tree, &properties)?,
        superusers: properties.superusers(),
        properties: properties.as_json(),
    };

    let failed = || "cannot start the node".to_owned();
    let mut node = Command::new(program::path().doing(failed)?);
    for (key, value) in keys {
        // The node reads these values as in a file of properties.
        node.env(
            variable_of_key(&key).replacen("KRAFT_", "KAFKA_", 1),
            value.replace('\\', "\\\\"),
        );
    }
    if let Some(user) = variable("RP_BOOTSTRAP_USER") {
        node.env(
            "KAFKA_ADD_SCRAM",
            variable("KAFKA_ADD_SCRAM").unwrap_or_default() + "\n" + &first_user(&user)?,
        );
    }
    node.env(
        Redpanda::VARIABLE,
        serde_json::to_string(&redpanda).expect("it has only texts and numbers"),
    );
    // A copy of the program may have the name rpk.
    Err(node.arg0("kraft").args(["node", "--from-environment"]).exec()).doing(failed)
}

/// Testcontainers for Node.js copies `bootstrap`, starts Redpanda, and only then copies `file`. Redpanda starts slowly enough for that.
fn wait_for_copy(file: &Path, bootstrap: &Path) {
    let (began, exists) =
        (Instant::now(), |path| FileLimit::SETTINGS.read(path).is_ok_and(|it| !it.is_empty()));
    while exists(bootstrap) && !exists(file) && began.elapsed() < Duration::from_secs(3) {
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Flags and their variables override the file.
fn apply(mut flags: Flags, tree: &mut Value) -> Result<(), Failure> {
    let mut set = |key: &str, value| {
        let failure = || {
            Failure::usage(format!("cannot set {key}")).because("the settings have no such place")
        };
        yaml::set(tree, key, value).ok_or_else(failure)
    };
    for kind in addresses::ALL {
        let given = Some(flags.values(&[kind.flag])?.join(",")).filter(|it| !it.is_empty());
        if let Some(given) = given.or_else(|| variable(&format!("REDPANDA_{}", kind.variable))) {
            set(kind.key, kind.entries(&given))?;
        }
    }
    if let Some(id) = flags.number::<i32>(&["--node-id"])? {
        set("redpanda.node_id", id.into())?;
    }
    for setting in flags.values(&["--set"])? {
        let (key, value) =
            setting.split_once('=').ok_or_else(|| wrong("--set", &setting, "KEY=VALUE"))?;
        let value = yaml::parse(value)
            .map_err(|why| Failure::usage(format!("cannot set {key}")).because(why))?;
        // Compose files often leave out the section of a cluster property.
        let section = if key.contains('.') || value.is_object() { "" } else { "redpanda." };
        set(&format!("{section}{key}"), value)?;
    }
    flags.values(&IDLE_OPTIONS)?;
    flags.switch(&IDLE_SWITCHES);
    let addresses = addresses::ALL.map(|kind| kind.flag);
    flags.finish_with_warnings(&[&addresses[..], &["--config", "--node-id", "--set"]].concat())
}

fn data_directory(tree: &Value) -> Result<String, Failure> {
    let named = variable("KRAFT_LOG_DIRS").or_else(|| text(at(tree, "redpanda.data_directory")));
    let dir = named.unwrap_or_else(|| DATA.to_owned());
    if FileLimit::SETTINGS.open(format!("{dir}/redpanda/controller")).is_ok() {
        return Err(Failure::new(format!("cannot store data in {dir}"))
            .because("it has Redpanda's data, which kraft cannot read")
            .next(
                "give it an empty volume ('docker compose down --volumes' deletes all their data)",
            ));
    }
    Ok(dir)
}

fn http_ports(tree: &Value, properties: &Properties) -> Result<Vec<HttpPort>, Failure> {
    let kinds = [(HttpApi::Admin, ADMIN), (HttpApi::Registry, REGISTRY), (HttpApi::Proxy, PROXY)];
    let mut named = KAFKA.read(tree)?;
    for (_, kind) in &kinds {
        named.extend(kind.read(tree)?);
    }
    let mut ports: Vec<HttpPort> = Vec::new();
    for (api, kind) in kinds {
        // A default gives way.
        if at(tree, kind.key).is_null() && named.iter().any(|it| it.port == kind.usual_port) {
            continue;
        }
        for address in kind.read_or_usual(tree)? {
            let needs_login = match (api, address.login.as_deref()) {
                (HttpApi::Admin, _) => properties.admin_needs_login()?,
                (_, Some("http_basic")) => true,
                (HttpApi::Proxy, _) | (_, None | Some("none")) => false,
                (_, Some(other)) => {
                    return Err(wrong("authentication_method", other, "none or http_basic"));
                }
            };
            let (tls, host, port) = (kind.tls(tree, &address)?, address.host, address.port);
            // Files give one address two names.
            let is_same = |it: &HttpPort| {
                (it.api, it.port, it.needs_login) == (api, port, needs_login)
                    && it.host == host
                    && it.tls == tls
            };
            if !ports.iter().any(is_same) {
                ports.push(HttpPort { api, host, port, needs_login, tls });
            }
        }
    }
    Ok(ports)
}

/// `NAME:PASSWORD[:MECHANISM]` as a line of `KAFKA_ADD_SCRAM`.
fn first_user(text: &str) -> Result<String, Failure> {
    let named = text.rsplit_once(':').filter(|(_, last)| ScramMechanism::from_name(last).is_some());
    let (login, mechanism) = named.unwrap_or((text, "SCRAM-SHA-256"));
    match login.split_once(':') {
        Some((name, password)) if !name.is_empty() && !password.is_empty() => {
            Ok(format!("{mechanism}=[name=\"{name}\",password=\"{password}\"]"))
        }
        _ => Err(Failure::usage(
            "RP_BOOTSTRAP_USER is not NAME:PASSWORD or NAME:PASSWORD:SCRAM-SHA-512",
        )),
    }
}
