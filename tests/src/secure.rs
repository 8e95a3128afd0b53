//! The certificates, users and settings of a secured [`Cluster`](crate::Cluster).
//!
//! ```text
//! a test's clients ── plaintext ──▶ tunnel ── TLS, a login ──▶ listener TUNNELED, advertised with the tunnel's port
//! other nodes ── mutual TLS ─────────────────────────────────▶ listeners SASL_SSL and CONTROLLER
//! kraft quorum ── mutual TLS, as a tool ─────────────────────▶ listener CONTROLLER
//! ```
//!
//! Nodes do not go through tunnels, so that they see each other's failures as they would without tests.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;

use kraft_tls::issue::Authority;

use crate::tunnel::Tunnel;

/// The super user, as whom a node's tunnel logs in.
pub const ADMIN: &str = "admin";
/// A user without permissions.
pub const GUEST: &str = "guest";
const PASSWORD: &str = "password";

/// Whether `KRAFT_TEST_SECURE` asks for secured clusters in all tests.
pub(crate) fn is_requested() -> bool {
    std::env::var_os("KRAFT_TEST_SECURE").is_some_and(|value| !value.is_empty() && value != "0")
}

/// The directory with the certificates of a cluster.
#[derive(Clone, Debug)]
pub struct Certificates {
    dir: PathBuf,
}

impl Certificates {
    /// Makes both authorities, and the certificates of the listeners and of commands.
    pub(crate) fn create(dir: PathBuf, cluster_id: &str) -> Certificates {
        fs::create_dir(&dir).expect("a directory for certificates");
        let new = Certificates { dir };
        let for_clients = Authority::new("clients").expect("random numbers");
        new.save("clients-ca.pem", &for_clients.certificate);
        let hosts = ["localhost", "127.0.0.1"].map(str::to_owned);
        let issued = for_clients.issue("broker", &hosts).expect("valid names");
        new.save("listener.pem", [issued.key.expose(), issued.certificate.as_bytes()].concat());

        let for_nodes = Authority::new("nodes").expect("random numbers");
        new.save("nodes-ca.pem", &for_nodes.certificate);
        new.save("nodes-ca.key", for_nodes.key().expose());
        new.issue("tool", &format!("kraft://{cluster_id}/tool/tests"));
        new.save("tool.properties", new.peer_settings("tool"));
        new
    }

    /// The file for `--command-config` with which a command reaches controllers.
    pub(crate) fn of_tool(&self) -> PathBuf {
        self.dir.join("tool.properties")
    }

    /// Makes or replaces a certificate for the protocol between nodes.
    pub(crate) fn issue(&self, holder: &str, uri: &str) {
        let read = |name| fs::read_to_string(self.dir.join(name)).expect("the authority's file");
        let authority = Authority::open(read("nodes-ca.key").as_bytes(), read("nodes-ca.pem"));
        let issued = authority.expect("an authority").issue(holder, &[uri.to_owned()]);
        let issued = issued.expect("a valid name");
        self.save(&format!("{holder}.pem"), &issued.certificate);
        self.save(&format!("{holder}.key"), issued.key.expose());
    }

    /// The lines of every node's configuration.
    pub(crate) fn node_settings(&self, holder: &str) -> String {
        format!(
            "{}authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
             super.users=User:{ADMIN}\n",
            self.peer_settings(holder)
        )
    }

    /// The further lines of a broker.
    pub(crate) fn broker_settings(&self) -> String {
        let users = format!(
            "plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
             required user_{ADMIN}=\"{PASSWORD}\" user_{GUEST}=\"{PASSWORD}\";"
        );
        format!(
            "listener.security.protocol.map=SASL_SSL:SASL_SSL,TUNNELED:SASL_SSL,CONTROLLER:SSL\n\
             inter.broker.listener.name=SASL_SSL\nssl.keystore.location={}\n\
             sasl.enabled.mechanisms=PLAIN\n\
             listener.name.sasl_ssl.{users}\nlistener.name.tunneled.{users}\n",
            self.dir.join("listener.pem").display()
        )
    }

    fn peer_settings(&self, holder: &str) -> String {
        let dir = self.dir.display();
        format!(
            "peer.tls.ca={dir}/nodes-ca.pem\npeer.tls.certificate={dir}/{holder}.pem\n\
             peer.tls.key={dir}/{holder}.key\n"
        )
    }

    /// Opens a tunnel on `port` to a broker's listener, for [`ADMIN`] or [`GUEST`].
    pub fn tunnel(&self, port: u16, listener: SocketAddr, user: &str) -> Tunnel {
        Tunnel::open_on(port, listener, &self.dir.join("clients-ca.pem"), user, PASSWORD)
    }

    fn save(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.dir.join(name), content).expect("the directory is writable");
    }
}
