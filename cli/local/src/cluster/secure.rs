//! `secure/` in a cluster's directory: the certificates of its nodes and clients, and files with which clients
//! connect.
//!
//! ```text
//! clients-ca.pem ──issues──▶ node-N.pem (listeners), client.pem ◀── client.properties, librdkafka.conf
//!                           └▶ NAME.pem ◀── NAME.properties, NAME.conf: clients that need permissions
//! nodes-ca.pem   ──issues──▶ node-N-peer.pem (links between nodes), tool.pem ◀── kraft.properties
//! admin.properties, admin.conf, app.properties, app.conf: users with passwords (`logins.rs`)
//! ```

use std::fs::DirBuilder;
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use kraft_admin::access::Access;
use kraft_output::{Context, Failure};
use kraft_tls::issue::{Authority, Issued};

use crate::stored::{self, PRIVATE};

const DIR: &str = "secure";
/// The name in the certificate of the authority for clients.
const FOR_CLIENTS: &str = "kraft clients";
/// The super user who logs in with a password.
pub(super) const ADMIN: &str = "admin";
/// The user for applications.
pub(super) const APP: &str = "app";

pub(super) fn dir(cluster: &Path) -> PathBuf {
    cluster.join(DIR)
}

/// For Java's clients.
pub(super) fn client_properties(cluster: &Path) -> PathBuf {
    cluster.join(DIR).join("client.properties")
}

pub(super) fn librdkafka_conf(cluster: &Path) -> PathBuf {
    cluster.join(DIR).join("librdkafka.conf")
}

/// How kraft's own commands reach the cluster in this directory.
pub(super) fn access(cluster: &Path) -> Result<Access, Failure> {
    Access::read(&cluster.join(DIR).join("kraft.properties"))
}

/// Makes all certificates. `hosts` are the names by which clients reach this machine.
pub(super) fn create(
    cluster: &Path,
    cluster_id: &str,
    nodes: &[i32],
    hosts: &[String],
    bootstrap: &str,
) -> Result<(), Failure> {
    let dir = cluster.join(DIR);
    let failed = || format!("cannot make certificates in {}", dir.display());
    DirBuilder::new().mode(0o700).create(&dir).doing(failed)?;
    let made = |made: Result<Issued, _>| {
        made.map_err(|error: kraft_tls::issue::Error| Failure::new(failed()).because(error))
    };
    let authority =
        |name: &str| Authority::new(name).map_err(|error| Failure::new(failed()).because(error));
    let save = |name: &str, text: &[u8]| save(&dir.join(name), text);

    let (for_clients, for_nodes) = (authority(FOR_CLIENTS)?, authority("kraft nodes")?);
    for (name, authority) in [("clients-ca", &for_clients), ("nodes-ca", &for_nodes)] {
        save(&format!("{name}.pem"), authority.certificate.as_bytes())?;
        save(&format!("{name}.key"), authority.key().expose())?;
    }
    nodes.iter().try_for_each(|&id| certify(cluster, cluster_id, id, hosts))?;
    let tool = made(for_nodes.issue("admin", &[format!("kraft://{cluster_id}/tool/admin")]))?;
    save("tool.pem", tool.certificate.as_bytes())?;
    save("tool.key", tool.key.expose())?;

    let files = ["client.pem", "client.properties", "librdkafka.conf"].map(|name| dir.join(name));
    let admin = made(for_clients.issue("admin", &[]))?;
    let javas = save_client(&dir, &files, &admin, bootstrap)?;
    let at = |name: &str| dir.join(name).display().to_string();
    let peers = [("ca", "nodes-ca.pem"), ("certificate", "tool.pem"), ("key", "tool.key")];
    let peers = peers.map(|(key, name)| escaped(&format!("peer.tls.{key}={}\n", at(name))));
    save("kraft.properties", format!("{javas}{}", peers.concat()).as_bytes())
}

/// Makes a node's certificates, for its listeners and for its links.
pub(super) fn certify(
    cluster: &Path,
    cluster_id: &str,
    id: i32,
    hosts: &[String],
) -> Result<(), Failure> {
    let failed = || format!("cannot make the certificates of node {id}");
    let issue = |authority: &str, names: &[String]| {
        let read = |kind| {
            std::fs::read_to_string(dir(cluster).join(authority).with_extension(kind)).doing(failed)
        };
        let authority = Authority::open(read("key")?.as_bytes(), read("pem")?);
        let authority = authority.map_err(|why| Failure::new(failed()).because(why))?;
        authority
            .issue(&format!("node-{id}"), names)
            .map_err(|error| Failure::new(failed()).because(error))
    };
    let [listeners, certificate, key] = files_of(cluster, id);
    save(&listeners, &whole(&issue("clients-ca", hosts)?))?;
    let issued = issue("nodes-ca", &[format!("kraft://{cluster_id}/node/{id}")])?;
    save(&certificate, issued.certificate.as_bytes())?;
    save(&key, issued.key.expose())
}

pub(super) fn files_of(cluster: &Path, id: i32) -> [PathBuf; 3] {
    [".pem", "-peer.pem", "-peer.key"].map(|end| dir(cluster).join(format!("node-{id}{end}")))
}

/// Those by which clients reach it.
pub(super) fn names_of_machine(host: Option<&str>) -> Vec<String> {
    let machine = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let mut hosts = ["localhost", "127.0.0.1", "::1"].map(str::to_owned).to_vec();
    hosts.extend(host.map(str::to_owned));
    hosts.extend(Some(machine).filter(|name| !name.is_empty() && !hosts.contains(name)));
    hosts
}

/// Writes a client's certificate, and its configurations for Java and for librdkafka. Returns how Java's clients encrypt.
pub(super) fn save_client(
    dir: &Path,
    [certificate, properties, conf]: &[PathBuf; 3],
    issued: &Issued,
    bootstrap: &str,
) -> Result<String, Failure> {
    save(certificate, &whole(issued))?;
    let (ca, own) = (dir.join("clients-ca.pem"), certificate.display());
    let ca = ca.display();
    let javas = escaped(&format!(
        "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={ca}\n\
         ssl.keystore.type=PEM\nssl.keystore.location={own}\n"
    ));
    save(properties, format!("bootstrap.servers={bootstrap}\n{javas}").as_bytes())?;
    let librdkafkas = format!(
        "bootstrap.servers={bootstrap}\nsecurity.protocol=ssl\nssl.ca.location={ca}\n\
         ssl.certificate.location={own}\nssl.key.location={own}\n"
    );
    save(conf, librdkafkas.as_bytes())?;
    Ok(javas)
}

/// The configuration of a node with these certificates. Controllers have no clients.
pub(super) fn settings(
    cluster: &Path,
    node: i32,
    has_clients: bool,
) -> Vec<(&'static str, String)> {
    let at = |name: String| cluster.join(DIR).join(name).display().to_string();
    let of_clients = [
        ("ssl.keystore.location", at(format!("node-{node}.pem"))),
        ("ssl.truststore.location", at("clients-ca.pem".to_owned())),
        ("ssl.client.auth", "required".to_owned()),
        ("sasl.enabled.mechanisms", "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN".to_owned()),
    ];
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let of_all = [
        ("authorizer.class.name", authorizer.to_owned()),
        ("super.users", format!("User:CN=admin;User:{ADMIN}")),
    ];
    let of_nodes = [
        ("peer.tls.ca", at("nodes-ca.pem".to_owned())),
        ("peer.tls.certificate", at(format!("node-{node}-peer.pem"))),
        ("peer.tls.key", at(format!("node-{node}-peer.key"))),
    ];
    of_clients.into_iter().filter(|_| has_clients).chain(of_all).chain(of_nodes).collect()
}

/// Key and certificate in one file, as Java wants them.
fn whole(issued: &Issued) -> Vec<u8> {
    [issued.key.expose(), issued.certificate.as_bytes()].concat()
}

/// In Java's properties a backslash begins an escape.
pub(super) fn escaped(properties: &str) -> String {
    properties.replace('\\', "\\\\")
}

/// Writes a new file that only this user may read.
pub(super) fn save(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    let written = match path.symlink_metadata() {
        Ok(_) => Err(ErrorKind::AlreadyExists.into()),
        Err(_) => stored::write(path, bytes, PRIVATE),
    };
    written.doing(|| format!("cannot write {}", path.display()))
}
