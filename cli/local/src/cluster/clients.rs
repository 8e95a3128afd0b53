//! Certificates for more clients of a cluster that encrypts.

use std::path::{Path, PathBuf};

use kraft_model::access::Principal;
use kraft_output::{Context, Failure};
use kraft_tls::issue::Authority;
use serde::Serialize;

use super::layout::Cluster;
use super::secure;
use crate::configuration::configuration;

/// A client that can connect, and may do what ACLs allow its user.
#[derive(Debug, Serialize)]
pub struct NewClient {
    pub user: String,
    /// For Java's clients.
    pub properties: PathBuf,
    /// For librdkafka's.
    pub conf: PathBuf,
}

/// The name is part of a file's name.
const LONGEST_NAME: usize = 64;

/// A new client must not be able to do more than ACLs allow it.
fn check_permissions(dir: &Path, cluster: &Cluster, name: &str) -> Result<(), Failure> {
    let failed = || Failure::new(format!("cannot make a certificate for '{name}'"));
    let user = Principal::user(&format!("CN={name}"));
    for node in cluster.nodes.iter().filter(|node| node.broker_port.is_some()) {
        match configuration(&node.config(dir), &[])?.access {
            None => {
                return Err(failed()
                    .because(format!("node {} has no authorizer, so every client may do everything", node.id))
                    .next("set authorizer.class.name and super.users on all nodes, or start a new cluster with 'kraft up --secure'"));
            }
            Some(access) if access.super_users.contains(&user) => {
                return Err(failed()
                    .because("this user may do everything (super.users)")
                    .next("choose another name"));
            }
            Some(_) => {}
        }
    }
    Ok(())
}

/// Makes a certificate for a client with this name. A dry run writes no file.
pub fn add_client(
    dir: &Path,
    cluster: &Cluster,
    name: &str,
    is_dry_run: bool,
) -> Result<NewClient, Failure> {
    let failed = || format!("cannot make a certificate for '{name}'");
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    if !name.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        || !name.chars().all(is_plain)
    {
        return Err(Failure::new(failed()).because("a name has letters, digits, '.', '_' and '-'"));
    }
    if name.len() > LONGEST_NAME {
        return Err(
            Failure::new(failed()).because(format!("it is longer than {LONGEST_NAME} letters"))
        );
    }
    if !cluster.secure {
        return Err(Failure::new(failed())
            .because("the connections of this cluster are not encrypted")
            .next("start a cluster with 'kraft up --secure --dir DIR'"));
    }
    check_permissions(dir, cluster, name)?;
    let dir = std::path::absolute(secure::dir(dir)).doing(failed)?;
    let files = ["pem", "properties", "conf"].map(|kind| dir.join(format!("{name}.{kind}")));
    if let Some(known) = files.iter().find(|file| file.exists()) {
        let why = format!("{} exists", known.display());
        return Err(Failure::new(failed())
            .because(why)
            .next("choose another name, or remove the file"));
    }
    let read = |name: &str| std::fs::read_to_string(dir.join(name)).doing(failed);
    let authority = Authority::open(read("clients-ca.key")?.as_bytes(), read("clients-ca.pem")?);
    let issued = authority.map_err(|why| Failure::new(failed()).because(why))?.issue(name, &[]);
    let issued = issued.map_err(|error| Failure::new(failed()).because(error))?;
    if !is_dry_run
        && let Err(failure) =
            secure::save_client(&dir, &files, &issued, &cluster.bootstrap().join(","))
    {
        // None of them was there before. The next attempt must find it so.
        files.iter().for_each(|file| drop(std::fs::remove_file(file)));
        return Err(failure);
    }
    let [_, properties, conf] = files;
    Ok(NewClient { user: format!("CN={name}"), properties, conf })
}
