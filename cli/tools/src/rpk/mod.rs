//! `rpk`, as far as compose files and Testcontainers call it in Redpanda's image.
//!
//! ```text
//!   redpanda.yaml, .bootstrap.yaml ─▶ yaml ─▶ start: flags ─▶ listeners, properties ─▶ KAFKA_* ─▶ kraft node
//!   the other commands ─▶ target ─▶ cluster: the admin API; topic: Kafka's protocol
//! ```

mod addresses;
mod cluster;
mod flags;
mod listeners;
mod properties;
mod start;
mod target;
mod topic;
mod yaml;

use std::ffi::OsString;

use kraft_admin::block_on;
use kraft_output::{Failure, line};

use self::flags::Flags;
use self::target::Target;
use crate::lacking;

const CONFIG: &str = "/etc/redpanda/redpanda.yaml";
const HELP: &str = "\
Redpanda's rpk, by kraft. It has these commands:

  redpanda start [--kafka-addr [NAME://]HOST:PORT,...] [--set KEY=VALUE] ...
  cluster health [--exit-when-healthy]
  cluster info
  cluster config get KEY
  topic create TOPIC... [-p PARTITIONS] [-r REPLICAS] [-c KEY=VALUE] [--if-not-exists]
  topic list [TOPIC]...
  topic describe TOPIC...
  topic alter-config TOPIC... [--set KEY=VALUE] [--delete KEY]
  topic delete TOPIC...
  security user create NAME -p PASSWORD [--mechanism SCRAM-SHA-512]
  version

They find a cluster by -X brokers=HOST:PORT and -X admin.hosts=HOST:PORT, and log in by -X user=NAME -X pass=PASSWORD.";

pub(crate) fn run(words: &[OsString]) -> Result<(), Failure> {
    let mut flags = Flags::new(words);
    if flags.switch(&["--help", "-h"]) || flags.command("help") {
        return line(HELP);
    }
    if flags.switch(&["--version"]) || flags.command("version") {
        return line(concat!("rpk by kraft ", env!("CARGO_PKG_VERSION")));
    }
    flags.switch(&["--verbose", "-v"]);
    if flags.command("redpanda start") || !flags.has_command() {
        return start::run(flags);
    }
    let target = Target::of(&mut flags)?;
    block_on(async {
        let mut is = |names: &[&str]| names.iter().any(|name| flags.command(name));
        if is(&["cluster health"]) {
            cluster::health(&target, flags).await
        } else if is(&["cluster info", "cluster metadata", "cluster status"]) {
            cluster::info(&target, flags).await
        } else if is(&["cluster config"]) {
            cluster::config(&target, flags).await
        } else if is(&["security user create", "acl user create"]) {
            cluster::create_user(&target, flags).await
        } else if is(&["topic create"]) {
            topic::create(&target, flags).await
        } else if is(&["topic list", "topic ls"]) {
            topic::list(&target, flags).await
        } else if is(&["topic describe"]) {
            topic::describe(&target, flags).await
        } else if is(&["topic alter-config"]) {
            topic::alter(&target, flags).await
        } else if is(&["topic delete"]) {
            topic::delete(&target, flags).await
        } else {
            Err(missing(&flags.beginning()))
        }
    })
}

fn missing(command: &str) -> Failure {
    const OWN: [(&str, &str); 7] = [
        ("produce", "kraft produce"),
        ("consume", "kraft consume"),
        ("group", "kraft groups"),
        ("acl", "kraft acls"),
        ("user", "kraft users"),
        ("registry", "kraft schemas"),
        ("config", "rpk redpanda start --set KEY=VALUE"),
    ];
    let own = OWN.iter().find(|(word, _)| command.contains(word)).map_or("kraft --help", |it| it.1);
    lacking(
        Failure::usage(format!("kraft does not have 'rpk {command}'"))
            .because(
                "it has the calls of health checks and init containers, which 'rpk --help' lists",
            )
            .next(format!("use '{own}'")),
    )
}
