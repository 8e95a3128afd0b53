//! Peers that have not proved who they are, and requests for certificates.

use std::time::Duration;

/// The bytes that a connection may send before it has identified itself, and how long that may take.
pub const HANDSHAKE_BYTES: usize = 64 * 1024;
pub const HANDSHAKE_TIME: Duration = Duration::from_secs(5);

/// Peer connections in their handshake. Beyond the limit the oldest is closed. They have not been
/// authenticated yet, so they are few: with the next two limits they fit into the peers' share of
/// 1,024 descriptors.
pub const HANDSHAKES: usize = 64;

/// The same for addresses of known nodes of the cluster, so that others cannot take their places.
pub const HANDSHAKES_OF_KNOWN: usize = 32;

/// The TLS handshakes of each of these two groups may compute for a quarter of the time, so that half of a controller's
/// thread remains for the quorum. After a quiet time they may use the share of one second at once.
pub const HANDSHAKE_SHARE: u32 = 4;
pub const HANDSHAKE_BURST: Duration = Duration::from_secs(1);

/// Links to nodes that are neither voters nor registered brokers, or whose identity cannot be
/// checked: brokers that register for the first time, controllers that will be added, operators'
/// tools. Beyond the limit the oldest is closed; a real node connects again, and is soon known.
pub const UNPROVED_LINKS: usize = 64;

/// The largest frame from such a node. A broker's registration takes a few kilobytes.
pub const UNPROVED_FRAME: usize = 1024 * 1024;

/// Bytes queued for such a node, in addition to one response that is always accepted.
pub const UNPROVED_QUEUE_BYTES: usize = 2 * 1024 * 1024;

/// A request for a certificate, which needs no login: a token and a signing request have about 600 bytes, with an RSA key
/// of 4,096 bits 1,600. The whole exchange counts as a handshake, for the limits of their number and time.
pub const ISSUER_REQUEST: usize = 4 * 1024;

/// The response to it: a certificate and all authorities of `peer.tls.ca`.
pub const ISSUER_RESPONSE: usize = 64 * 1024;

/// The time in which a token can be used: enough to copy it to a new host.
pub const TOKEN_LIFE: Duration = Duration::from_secs(60 * 60);

/// The life of a certificate from an issuer. It is renewed in the last third, so all issuers can be down for 30 days.
pub const CERTIFICATE_LIFE: Duration = Duration::from_secs(90 * 24 * 60 * 60);
