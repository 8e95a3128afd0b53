//! The authority of a new cluster, and the certificate of its first controller.

use std::time::SystemTime;

use kraft_config::{NodeConfig, PeerTls};
use kraft_model::ClusterId;
use kraft_output::Failure;
use kraft_peer::issuing::{NodeName, Signer};
use kraft_tls::issue::Authority;

use super::files::{self, PRIVATE, PUBLIC};

fn failed() -> Failure {
    Failure::new("cannot create the authority")
}

/// If an earlier command has created the authority, that one is used.
pub(crate) fn create_authority(config: &NodeConfig, cluster: ClusterId) -> Result<(), Failure> {
    let files = files::of(config)?;
    if !config.roles.controller {
        return Err(failed()
            .because("only a controller can issue certificates")
            .next("format a controller with --new-authority, and this node with --join"));
    }
    if files::read(&files.ca)?.is_none() && files::read(&files.issuer_key())?.is_none() {
        write_authority(files, cluster)?;
    }
    let signer = Signer::open(files).map_err(|error| {
        failed().because(error).next("for a new authority, remove the files of the earlier one")
    })?;
    let signer = signer.ok_or_else(|| {
        let (ca, key) = (files.ca.display(), files.issuer_key());
        failed()
            .because(format!("{ca} exists"))
            .next(format!("remove it, or put its key into {}", key.display()))
    })?;
    let (name, key) = (NodeName { cluster, node: config.node_id }, files::new_key()?);
    let certificate = signer.certify(name, &key.public(), SystemTime::now());
    let certificate = certificate.map_err(|error| failed().because(error))?;
    files::write_identity(files, &key, &certificate)
}

fn write_authority(files: &PeerTls, cluster: ClusterId) -> Result<(), Failure> {
    let authority = Authority::new(&format!("kraft nodes of {cluster}"));
    let authority = authority.map_err(|error| failed().because(error))?;
    files::write(&files.issuer_key(), authority.key().expose(), PRIVATE)?;
    files::write(&files.ca, authority.certificate.as_bytes(), PUBLIC)
}
