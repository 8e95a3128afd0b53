//! Links between nodes over real sockets: which nodes are accepted, why links are closed, and what
//! counts as evidence that a peer's process has ended.

mod certificates;
mod golden;
mod handshake;
mod identity;
mod issuing;
mod levels;
mod links;
mod logins;
mod support;
