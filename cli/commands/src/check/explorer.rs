//! `kraft check MODEL --explore ADDRESS`: stateright's Explorer on one model.

use std::net::SocketAddr;

use kraft_check::Subject;
use kraft_output::{Context, Failure, notice};

use super::run::Job;

/// Serves until it is interrupted.
pub(super) fn run(chosen: &[Job], address: SocketAddr) -> Result<(), Failure> {
    let [job] = chosen else {
        let names: Vec<_> = chosen.iter().map(|job| job.model).collect();
        return Err(Failure::usage("the Explorer shows one model at a time")
            .next(format!("name one of: {}", names.join(", "))));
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
    std::net::TcpListener::bind(address)
        .doing(|| format!("cannot listen on {address}"))
        .map(drop)?;
    notice(&format!("{name} at http://{address}{page} (Ctrl-C ends it)"));
    (subject.serve)(address);
    Ok(())
}
