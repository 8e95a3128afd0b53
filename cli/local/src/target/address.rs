//! Reads the addresses of brokers as people write them.

use kraft_output::Failure;
use kraft_text::HostPort;

/// `host:port,host:port`, which `place` has.
pub fn addresses(text: &str, place: &str) -> Result<Vec<String>, Failure> {
    // A password may have a comma, too.
    let brokers = check_letters(text).and_then(|()| text.split(',').map(broker_address).collect());
    brokers.map_err(|why| Failure::usage(format!("cannot use {place}")).because(why))
}

/// `host:port` from the forms that Java's clients take: `PLAINTEXT://host:port`, and `:port` for this computer.
pub fn broker_address(text: &str) -> Result<String, String> {
    check_letters(text)?;
    let address = text.split_once("://").map_or(text, |(_, address)| address).trim();
    match address.parse() {
        Ok(HostPort { host, port }) if host.is_empty() => {
            host_and_port(&format!("localhost:{port}"))
        }
        _ => host_and_port(address),
    }
}

/// `host:port` of an argument, `[::1]:9092` included; the host is looked up later.
pub fn host_and_port(text: &str) -> Result<String, String> {
    let text = text.trim();
    check_letters(text)?;
    let address = text.parse::<HostPort>().map_err(|why| why.to_string())?;
    if address.host.is_empty() || address.port == 0 {
        return Err(format!("'{text}' is not HOST:PORT; it needs a host, and a port above 0"));
    }
    Ok(text.to_owned())
}

/// No host has these letters, and the text around them is not repeated, because it may be a secret.
fn check_letters(text: &str) -> Result<(), String> {
    let why = if text.contains('=') {
        "it has a '=', as if other properties were on the same line"
    } else if text.contains('@') {
        "it has a '@', but a login belongs in sasl.username and sasl.password"
    } else {
        return Ok(());
    };
    Err(format!("an address is not HOST:PORT: {why}"))
}
