//! An IP address has many notations, and the metadata has one of them. Brokers and the administration's commands share this rule.

use core::net::IpAddr;

use super::ANY;

/// Returns the notation in which ACLs and quotas store an address: `0:0:0:0:0:0:0:1` is `::1`, and `::ffff:10.0.0.1` is
/// `10.0.0.1`. A host name, or any other text, has none.
pub fn stored_address(text: &str) -> Option<String> {
    let address: IpAddr = text.parse().ok()?;
    Some(address.to_canonical().to_string())
}

/// Returns the host of an ACL as it is stored, which is an address or `*`.
pub fn stored_host(text: &str) -> Option<String> {
    if text == ANY { Some(ANY.to_owned()) } else { stored_address(text) }
}
