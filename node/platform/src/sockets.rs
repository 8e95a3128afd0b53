//! The end of all connections of this process.

use std::os::fd::RawFd;

use nix::sys::socket::{Shutdown, SockaddrStorage, getsockname, shutdown};

/// Standard input, output and error may be sockets, too.
const FIRST_OWN_DESCRIPTOR: RawFd = 3;

/// Ends every TCP connection, and refuses new ones. A process cannot exit while one of its threads waits for a disk, and its
/// sockets would stay open and silent meanwhile.
pub fn shut_down_sockets() {
    let Ok(entries) = std::fs::read_dir("/dev/fd") else { return };
    let descriptors = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    for descriptor in descriptors.filter(|descriptor| *descriptor >= FIRST_OWN_DESCRIPTOR) {
        if is_of_network(descriptor) {
            // The other side may have closed it already.
            let _ = shutdown(descriptor, Shutdown::Both);
        }
    }
}

fn is_of_network(descriptor: RawFd) -> bool {
    getsockname::<SockaddrStorage>(descriptor).is_ok_and(|address| {
        address.as_sockaddr_in().is_some() || address.as_sockaddr_in6().is_some()
    })
}
