//! The programs that are given the address of ZooKeeper. Each is led to the brokers that name it.

use std::io;

use kraft_shell::{Context, Status, unsupported};

use super::kraft;
use super::preparation::INITIALIZED;
use super::zookeeper::client_port;
use super::zookeeper_notes::{Leader, first_server, has_had_brokers, wait_until};

/// Waits for a broker, and returns the value for `--bootstrap-server`.
pub(super) fn bootstrap_servers(context: &Context, leader: &Leader) -> io::Result<String> {
    wait_until(context, &|| !leader.brokers().is_empty());
    let addresses =
        Vec::from_iter(leader.brokers().into_iter().filter_map(|broker| broker.open_address));
    if addresses.is_empty() {
        let host = &leader.host;
        return Err(unsupported(&format!(
            "ZooKeeper's address '{host}' without a running broker that has a PLAINTEXT listener"
        )));
    }
    Ok(addresses.join(","))
}

/// Runs one of Kafka's tools, with `--bootstrap-server` in place of `--zookeeper ADDRESS`.
pub(super) fn run_tool(context: &Context, arguments: &[&str]) -> Status {
    for start in 0..arguments.len() {
        let (address, word_count) = match arguments[start..] {
            ["--zookeeper" | "-zookeeper", address, ..] => (Some(address), 2),
            ["--authorizer-properties", property, ..] => {
                (property.strip_prefix("zookeeper.connect="), 2)
            }
            _ => (arguments[start].strip_prefix("--zookeeper="), 1),
        };
        let Some(address) = address else { continue };
        // In the container of a broker, a tool finds that broker by its variables.
        let is_unused = |zookeeper| !has_had_brokers(&zookeeper);
        if context.private_path(INITIALIZED).exists()
            && context.container.host(first_server(address).0).is_none_or(is_unused)
        {
            break;
        }
        let Some(leader) = Leader::at(context, address) else { break };
        if !has_had_brokers(&leader.container)
            && let Some(users) = new_users(arguments)
            && leader.add_first_users(&users)?
        {
            return context.print_line("Completed updating config for entity: user-principal.");
        }
        let option = format!("--bootstrap-server={}", bootstrap_servers(context, &leader)?);
        let led = [&arguments[..start], &[&option], &arguments[start + word_count..]].concat();
        return kraft::run_client(context, &led);
    }
    kraft::run_client(context, arguments)
}

/// The lines for `KAFKA_ADD_SCRAM`, if these arguments of `kafka-configs` only set passwords.
fn new_users(arguments: &[&str]) -> Option<String> {
    let value = |option| arguments.iter().skip_while(|word| **word != option).nth(1);
    let name = value("--entity-name")?;
    let mut lines = String::new();
    for credential in value("--add-config")?.strip_suffix(']')?.split("],") {
        let (hash, options) = credential.strip_prefix("SCRAM-")?.split_once("=[")?;
        lines += &format!("SCRAM-{hash}=[name={name},{options}]\n");
    }
    Some(lines)
}

/// `zkServer.sh status`
pub(super) fn print_status(context: &Context) -> Status {
    context.dial("localhost", &client_port(context).to_string())?;
    context.print_line("Mode: standalone")
}

/// `zookeeper-shell ADDRESS ls PATH`. Without a command it reads one from its input.
pub(super) fn shell(context: &Context, address: &str, command: &[&str]) -> Status {
    let (host, port) = first_server(address);
    context.dial(host, port)?;
    let command =
        if command.is_empty() { context.read_text(context.stdin())? } else { command.join(" ") };
    let names = match (command.trim(), Leader::at(context, address)) {
        ("ls /", _) => "brokers, zookeeper".to_owned(),
        ("ls /brokers/ids", Some(leader)) => {
            Vec::from_iter(leader.brokers().into_iter().map(|broker| broker.id)).join(", ")
        }
        (other, _) => return Err(unsupported(&format!("'{other}' in ZooKeeper's shell"))),
    };
    context.print_line(&format!("Connecting to {address}\n[{names}]"))
}
