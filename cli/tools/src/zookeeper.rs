//! `--zookeeper` in the container of a broker: there it stands for that broker.

use kraft_output::Failure;
use kraft_text::HostPort;

use crate::variable;

/// A listener of this container that asks for nothing, as ZooKeeper does.
pub(crate) fn own_broker() -> Result<String, Failure> {
    let key = |name| {
        variable(&format!("KAFKA_{name}")).or_else(|| variable(&format!("KAFKA_CFG_{name}")))
    };
    let refusal = Failure::usage("there is no ZooKeeper, as in Kafka 4")
        .next("name a broker instead: --bootstrap-server HOST:PORT");
    let bound = key("LISTENERS");
    let of_older_keys = || {
        let port = key("PORT").filter(|it| it.parse::<u16>().is_ok());
        key("ADVERTISED_HOST_NAME")
            .map(|_| format!("PLAINTEXT://:{}", port.as_deref().unwrap_or("9092")))
    };
    let listeners = bound.clone().or_else(|| key("ADVERTISED_LISTENERS")).or_else(of_older_keys);
    // Testcontainers for Python names ZooKeeper only in its script. An init container names it, but has no listeners.
    let has_zookeeper = key("ZOOKEEPER_CONNECT").is_some() || key("PROCESS_ROLES").is_none();
    let Some(listeners) = listeners.filter(|_| has_zookeeper) else { return Err(refusal) };

    let protocols = key("LISTENER_SECURITY_PROTOCOL_MAP").unwrap_or_default().replace(' ', "");
    let is_open = |name: &str| {
        let mut pairs = protocols.split(',').filter_map(|pair| pair.split_once(':'));
        let found = pairs.find(|(known, _)| known.eq_ignore_ascii_case(name));
        found.map_or(name, |(_, protocol)| protocol).eq_ignore_ascii_case("PLAINTEXT")
    };
    let open = listeners
        .split(',')
        .filter_map(|it| it.trim().split_once("://"))
        .filter(|(name, _)| is_open(name));
    // The others may advertise an address that exists only outside of the container.
    let between_brokers =
        key("INTER_BROKER_LISTENER_NAME").unwrap_or_else(|| "PLAINTEXT".to_owned());
    let best = open.min_by_key(|(name, _)| !name.eq_ignore_ascii_case(&between_brokers));
    match best.and_then(|(_, address)| address.parse::<HostPort>().ok()) {
        Some(address) if bound.is_some() && !["", "0.0.0.0"].contains(&address.host.as_str()) => Ok(address.to_string()),
        Some(address) => Ok(format!("127.0.0.1:{}", address.port)),
        None => Err(refusal
            .because("this container's broker would stand in for it, but has no PLAINTEXT listener")
            .next("use --bootstrap-server with --command-config; KAFKA_ADD_SCRAM creates the first users")),
    }
}
