//! `kraft check MODEL --explore ADDRESS`: stateright's Explorer on one model.

use std::net::{SocketAddr, TcpListener, ToSocketAddrs};

use kraft_check::Subject;
use kraft_output::{Context, Failure, notice};

use super::run::Job;
use crate::scenes;

/// Reads `HOST:PORT`, or a port of this machine.
pub(super) fn address(text: &str) -> Result<SocketAddr, String> {
    if let Ok(port) = text.parse() {
        return Ok(SocketAddr::from(([127, 0, 0, 1], port)));
    }
    let found = text.to_socket_addrs().ok().and_then(|all| all.min_by_key(SocketAddr::is_ipv6));
    found.ok_or_else(|| "an address such as localhost:3000 is expected".to_owned())
}

/// Serves until it is interrupted.
pub(super) fn run(chosen: &[Job], address: SocketAddr) -> Result<(), Failure> {
    let [job] = chosen else {
        let names: Vec<_> = chosen.iter().take(3).map(|job| job.model).collect();
        return Err(Failure::usage("the Explorer shows one model at a time")
            .next(format!("name one, such as {}", names.join(", "))));
    };
    serve(job.subject, job.model, "/", address)
}

/// Serves the model, and prints the address of the first page.
pub(super) fn serve(
    subject: Subject,
    name: &str,
    page: &str,
    address: SocketAddr,
) -> Result<(), Failure> {
    // Binds first, because the Explorer would panic if the address is in use.
    let bound = TcpListener::bind(address).and_then(|listener| listener.local_addr());
    let address = bound.doing(|| format!("cannot listen on {address}"))?;
    notice(&format!("{name} at http://{address}{page} (Ctrl-C ends it)"));
    subject.serve_with_picture(address, |frames| scenes::diagram(frames).svg());
    Ok(())
}
