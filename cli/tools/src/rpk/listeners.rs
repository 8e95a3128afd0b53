//! Redpanda's listeners and seeds as Kafka's keys. The first seed is the controller, at its port for RPC.

use kraft_output::Failure;
use serde_json::Value;

use super::addresses::{ADVERTISED, ADVERTISED_RPC, Address, KAFKA, Keys, RPC, SEEDS, add};
use super::yaml::{at, text, wrong};
use crate::variable;

const OF_CONTROLLER: &str = "RPC";
const OF_BROKERS: &str = "RPC_BROKERS";
const PLAINTEXT: &str = "PLAINTEXT";

struct Listener {
    name: String,
    protocol: &'static str,
    bound: Address,
    advertised: Address,
}

impl Listener {
    fn plain(name: &str, bound: Address, advertised: Address) -> Listener {
        Listener { name: name.to_owned(), protocol: PLAINTEXT, bound, advertised }
    }

    /// Another port than the bound one is published, and exists only outside of the containers.
    fn is_for_containers(&self) -> bool {
        self.bound.port == self.advertised.port
    }

    fn suits_other_nodes(&self) -> bool {
        self.is_for_containers() && self.protocol == PLAINTEXT && !self.advertised.is_loopback()
    }
}

/// `has_sasl`: whether a listener that names no method has SASL. Returns whether any has it.
pub(super) fn translate(tree: &Value, has_sasl: bool, keys: &mut Keys) -> Result<bool, Failure> {
    let mut all = for_clients(tree, has_sasl, keys)?;
    let between_brokers = add_quorum(tree, &mut all, keys)?;
    add(keys, "inter.broker.listener.name", &between_brokers);
    add(keys, "controller.listener.names", OF_CONTROLLER);
    let each = |show: fn(&Listener) -> String| Vec::from_iter(all.iter().map(show)).join(",");
    add(keys, "listeners", &each(|it| format!("{}://{}", it.name, it.bound)));
    add(keys, "advertised.listeners", &each(|it| format!("{}://{}", it.name, it.advertised)));
    let mut protocols = each(|it| format!("{}:{}", it.name, it.protocol));
    if all.iter().all(|it| it.name != OF_CONTROLLER) {
        protocols += &format!(",{OF_CONTROLLER}:{PLAINTEXT}");
    }
    add(keys, "listener.security.protocol.map", &protocols);
    Ok(all.iter().any(|it| it.protocol.starts_with("SASL")))
}

/// The first is the best for a client in this container.
fn for_clients(tree: &Value, has_sasl: bool, keys: &mut Keys) -> Result<Vec<Listener>, Failure> {
    let name_of =
        |address: &Address| address.name.as_deref().unwrap_or(PLAINTEXT).to_ascii_uppercase();
    let (bound, mut named) = (KAFKA.read_or_usual(tree)?, ADVERTISED.read(tree)?);
    let (is_one_pair, mut all) = (bound.len() == 1 && named.len() == 1, Vec::new());
    for bound in bound {
        let (name, tls) = (name_of(&bound), KAFKA.tls(tree, &bound)?);
        let has_sasl = match bound.login.as_deref() {
            None => has_sasl,
            Some("sasl") => true,
            Some("none" | "mtls_identity") => false,
            Some(other) => {
                return Err(wrong("authentication_method", other, "none, sasl or mtls_identity"));
            }
        };
        let protocol = match (has_sasl, tls.is_empty()) {
            (false, true) => PLAINTEXT,
            (false, false) => "SSL",
            (true, true) => "SASL_PLAINTEXT",
            (true, false) => "SASL_SSL",
        };
        keys.extend(
            tls.into_iter().map(|(key, value)| (format!("listener.name.{name}.{key}"), value)),
        );
        let place = named.iter().position(|it| is_one_pair || name_of(it) == name);
        let advertised = place.map_or(bound.dialled(), |at| named.remove(at).dialled());
        all.push(Listener { name, protocol, bound, advertised });
    }
    if let Some(stray) = named.first() {
        return Err(Failure::usage(format!("cannot advertise {stray}"))
            .because(format!("no listener is left with the name {}", name_of(stray)))
            .next("use the same names in --kafka-addr and --advertise-kafka-addr"));
    }
    let best = all.iter().position(Listener::is_for_containers).unwrap_or_default();
    all.swap(0, best);
    Ok(all)
}

/// Adds the listeners between nodes, and returns the name of that between brokers.
fn add_quorum(tree: &Value, all: &mut Vec<Listener>, keys: &mut Keys) -> Result<String, Failure> {
    let (seeds, rpc) = (SEEDS.read(tree)?, RPC.read_or_usual(tree)?.remove(0));
    let named =
        ADVERTISED_RPC.read(tree)?.pop().or(Some(rpc.clone()).filter(|it| !it.is_wildcard()));
    let id = text(at(tree, "redpanda.node_id"));
    let is_alone = seeds.is_empty() && named.is_none();
    let (rpc, own) = match named {
        Some(named) => (rpc, named.dialled()),
        None if is_alone => (Address::new("127.0.0.1", 0), Address::new("127.0.0.1", 0)),
        // A single node may name itself as its seed, by a name that it has nowhere else.
        None if id.as_deref() == Some("0") && all.iter().all(|it| it.advertised.is_loopback()) => {
            (rpc, seeds[0].dialled())
        }
        None => (rpc.clone(), Address::new(&own_host(all, &seeds), rpc.port)),
    };
    let short = |it: &Address| {
        it.host
            .split('.')
            .next()
            .filter(|it| it.parse::<u8>().is_err())
            .unwrap_or(&it.host)
            .to_owned()
    };
    let is_own = |seed: &Address| {
        seed.port == own.port && (seed.is_loopback() || short(seed) == short(&own))
    };
    let controller = seeds.first().filter(|seed| !is_own(seed));
    let id = match id {
        Some(id) => id,
        None if controller.is_none() => "0".to_owned(),
        None => id_in_name(&short(&own))?,
    };
    add(keys, "node.id", &id);
    let replicas = if seeds.len() < 3 { "1" } else { "3" };
    add(keys, "offsets.topic.replication.factor", replicas);
    add(keys, "transaction.state.log.replication.factor", replicas);
    add(keys, "transaction.state.log.min.isr", "1");
    let between_brokers =
        all.iter().find(|it| is_alone || it.suits_other_nodes()).map(|it| it.name.clone());
    if between_brokers.is_none() {
        all.push(Listener::plain(
            OF_BROKERS,
            Address::new(&rpc.host, 0),
            Address::new(&own.host, 0),
        ));
    }
    if let Some(seed) = controller {
        add(keys, "process.roles", "broker");
        add(keys, "controller.quorum.bootstrap.servers", &seed.to_string());
    } else {
        add(keys, "process.roles", "broker,controller");
        add(keys, "controller.quorum.voters", &format!("{id}@{own}"));
        all.push(Listener::plain(OF_CONTROLLER, rpc, own));
    }
    Ok(between_brokers.unwrap_or_else(|| OF_BROKERS.to_owned()))
}

/// This node's name for the others, if no address for RPC has it.
fn own_host(listeners: &[Listener], seeds: &[Address]) -> String {
    let advertised = listeners.iter().map(|it| &it.advertised).filter(|it| !it.is_loopback());
    let names = Vec::from_iter(advertised.map(|it| it.host.clone()).chain(variable("HOSTNAME")));
    let as_seed = names.iter().find(|name| seeds.iter().any(|seed| seed.host == **name));
    as_seed.or(names.first()).map_or("127.0.0.1", String::as_str).to_owned()
}

/// 2 for `redpanda-2`. The first seed has 0.
fn id_in_name(host: &str) -> Result<String, Failure> {
    let stem = host.trim_end_matches(|letter: char| letter.is_ascii_digit());
    match host[stem.len()..].parse::<u16>() {
        Ok(id @ 1..) => Ok(id.to_string()),
        _ => Err(Failure::usage("this node needs an id to join its seed")
            .because(format!(
                "kraft gives out no ids, and the name '{host}' does not end with a number above 0"
            ))
            .next("give each node its own --node-id")),
    }
}
