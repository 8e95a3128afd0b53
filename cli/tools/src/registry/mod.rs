//! `schema-registry-start`, in place of Confluent's registry. Brokers in containers answer the registry's HTTP at their
//! listeners for clients, so this process only relays requests to them, and has no state.

mod relay;

use std::ffi::OsString;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use kraft_admin::access::Access;
use kraft_admin::block_on;
use kraft_admin::http::Server;
use kraft_admin::signals::Signals;
use kraft_client::{Client, ClientOptions};
use kraft_local::target::broker_address;
use kraft_output::{Context, Failure, line, notice, visible, warn};
use kraft_platform::{FileLimit, Socket};
use kraft_text::HostPort;
use serde_json::{Value, json};
use tokio::task::{LocalSet, spawn_local};
use tokio::time::{Instant, sleep};

use self::relay::{PAUSE, Relay};
use crate::properties::Properties;

const PREFIX: &str = "SCHEMA_REGISTRY_";
/// Confluent's image writes this file from the variables.
const WRITTEN: &str = "/etc/schema-registry/schema-registry.properties";
const BROKERS: &str = "kafkastore.bootstrap.servers";
/// The newer name comes first.
const LEVEL: [&str; 2] = ["schema.compatibility.level", "avro.compatibility.level"];
/// For enough brokers to store the level.
const LEVEL_TIME: Duration = Duration::from_secs(60);
const HELP: &str = "\
Confluent's schema-registry-start, by kraft. It serves the schema registry of kraft's brokers in other containers.

Usage: schema-registry-start [FILE]

It reads kafkastore.bootstrap.servers, listeners and schema.compatibility.level from the file of properties, or from
variables such as SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS.";

pub(crate) fn run(words: &[OsString]) -> Result<(), Failure> {
    let file = match words {
        [] => None,
        [word] if word == "--help" || word == "-h" => return line(HELP),
        [file] if file == WRITTEN && FileLimit::SETTINGS.open(file).is_err() => None,
        [file] => Some(Path::new(file)),
        _ => return Err(Failure::usage("expected: schema-registry-start [FILE]")),
    };
    let settings = settings(file)?;
    let (options, listeners) = (brokers(&settings)?, listeners(&settings)?);
    let serve = async {
        let relay = Rc::new(find_brokers(options).await?);
        if let Some(level) = LEVEL.iter().find_map(|key| settings.get(key)) {
            set_level(&relay, level).await?;
        }
        for Listener { host, port, tls } in listeners {
            let failed = || format!("cannot listen at {host}:{port}");
            let socket = Socket::bind(&host, port).doing(failed)?;
            notice(&format!(
                "listens for HTTP host={host} port={}",
                socket.local_addr().doing(failed)?.port()
            ));
            spawn_local(Rc::clone(&relay).serve(socket.listen().doing(failed)?, tls));
        }
        line("Server started, listening for requests...")?;
        std::future::pending().await
    };
    block_on(async {
        Signals::catch()?.unless(LocalSet::new().run_until(serve)).await.unwrap_or(Ok(()))
    })
}

fn settings(file: Option<&Path>) -> Result<Properties, Failure> {
    let setting = |(name, value): (OsString, OsString)| {
        let key = name.to_str()?.strip_prefix(PREFIX)?.to_ascii_lowercase().replace('_', ".");
        // The image writes them into a file, where a backslash continues a line.
        Some(format!("{key}={}", value.to_str()?.replace("\\\n", "").trim()))
    };
    let mut settings =
        Properties::of(file, &Vec::from_iter(std::env::vars_os().filter_map(setting)))?;
    settings.0.retain(|key, value| !value.is_empty() || key.ends_with("identification.algorithm"));
    if settings.get("authentication.method").is_some_and(|it| !it.eq_ignore_ascii_case("NONE")) {
        return Err(Failure::usage(format!("cannot use {PREFIX}AUTHENTICATION_METHOD"))
            .because("kraft's registry has the users of its brokers, and no realms of Jetty")
            .next(
                "remove it; a broker with SASL and KAFKA_SCHEMA_REGISTRY_LISTENER asks for logins",
            ));
    }
    for key in settings.0.keys() {
        let is_read = [
            "kafkastore.security.",
            "kafkastore.sasl.",
            "kafkastore.ssl.",
            "ssl.",
            BROKERS,
            "listeners",
        ];
        if !is_read.iter().chain(&LEVEL).any(|it| key.starts_with(it)) && key != "host.name" {
            // Still true: a key that asks for logins keeps the registry from opening its port.
            warn(format!("{key} has no effect in kraft"));
        }
    }
    Ok(settings)
}

fn brokers(settings: &Properties) -> Result<ClientOptions, Failure> {
    let wrong = |why: &str| {
        Failure::usage("the registry cannot find its brokers")
            .because(why)
            .next(format!("set {PREFIX}KAFKASTORE_BOOTSTRAP_SERVERS=HOST:PORT"))
    };
    let named = settings
        .get(BROKERS)
        .ok_or_else(|| wrong("none is named, and kraft's are not in ZooKeeper"))?;
    let addresses: Result<_, _> = named.split_terminator(',').map(broker_address).collect();
    let of_client = |(key, value): (&String, &String)| {
        Some((key.strip_prefix("kafkastore.")?.to_owned(), value.clone()))
    };
    let access =
        Access::of(&Vec::from_iter(settings.0.iter().filter_map(of_client)), "kafkastore.*")?;
    let options = access.options(addresses.map_err(|why| wrong(&why))?);
    let total_timeout = Duration::from_secs(5);
    Ok(ClientOptions {
        client_id: kraft_base::tap::LOOKING_CLIENT.to_owned(),
        total_timeout,
        ..options
    })
}

struct Listener {
    host: String,
    port: u16,
    tls: Option<Arc<kraft_tls::Server>>,
}

fn listeners(settings: &Properties) -> Result<Vec<Listener>, Failure> {
    let mut all: Vec<Listener> = Vec::new();
    for url in settings.get("listeners").unwrap_or("http://0.0.0.0:8081").split_terminator(',') {
        let failure = || Failure::usage(format!("cannot listen at '{url}'"));
        let parts = url.trim().trim_end_matches('/').split_once("://");
        let parts = parts.map(|(scheme, address)| (scheme, address.parse()));
        let Some((scheme @ ("http" | "https"), Ok(HostPort { host, port }))) = parts else {
            return Err(failure().because("expected http://HOST:PORT or https://HOST:PORT"));
        };
        let tls = (scheme == "https").then(|| encryption(settings)).transpose();
        let tls = tls.map_err(|why| failure().because(why))?.map(Arc::new);
        all.push(Listener {
            host: if host.is_empty() { "0.0.0.0".to_owned() } else { host },
            port,
            tls,
        });
    }
    Ok(all)
}

fn encryption(settings: &Properties) -> Result<kraft_tls::Server, kraft_tls::Invalid> {
    let value = |key| match key {
        "ssl.client.auth" => {
            let older = settings.flag(key, false).then_some("required");
            settings.get("ssl.client.authentication").or(older).map(str::to_ascii_lowercase)
        }
        _ => settings.get(key).map(str::to_owned),
    };
    kraft_tls::Settings::read(&value).and_then(kraft_tls::Server::new)
}

/// Waits for as long as it takes, so that the order in which containers start does not matter.
async fn find_brokers(options: ClientOptions) -> Result<Relay, Failure> {
    let (client, named) = (Client::new(options.clone()), options.bootstrap.join(","));
    // A broker can stop between the two questions, but hardly three times.
    for _ in 0..3 {
        let cluster = loop {
            match client.metadata(Some(&[])).await {
                Err(error) if error.is_retriable() => {
                    notice(&visible(&format!("waits for a broker: {error}")))
                }
                answer => break answer.doing(|| format!("cannot use the brokers at {named}"))?,
            }
            sleep(PAUSE).await;
        };
        let addresses = options
            .bootstrap
            .iter()
            .cloned()
            .chain(cluster.brokers.values().map(|it| it.address()));
        let relay = Relay::to(addresses.map(|it| Server::new(it, &options.security)).collect());
        if relay.ask("GET", "/", "").await.is_some() {
            return Ok(relay);
        }
    }
    Err(Failure::new(format!("the brokers at {named} have no schema registry"))
        .because("they speak Kafka's protocol, but do not run in kraft's image, whose registry is inside of the brokers")
        .next("give the brokers kraft's image too, or keep Confluent's image for the registry"))
}

async fn set_level(relay: &Relay, level: &str) -> Result<(), Failure> {
    let (level, deadline) = (level.to_ascii_uppercase(), Instant::now() + LEVEL_TIME);
    if relay
        .ask("GET", "/config", "")
        .await
        .is_some_and(|(_, it)| it["compatibilityLevel"] == level)
    {
        return Ok(());
    }
    loop {
        let answer =
            relay.ask("PUT", "/config", &json!({"compatibility": level}).to_string()).await;
        match answer.unwrap_or((503, Value::Null)) {
            (200, _) => return Ok(()),
            (500.., _) if Instant::now() < deadline => sleep(PAUSE).await,
            (_, refusal) => {
                let why = visible(refusal["message"].as_str().unwrap_or("no broker has answered"));
                return Err(Failure::new("cannot set the compatibility level").because(why));
            }
        }
    }
}
