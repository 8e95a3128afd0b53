//! Nodes without `peer.tls.*` at listeners that ask for a login or a certificate (A50).

use std::fs;
use std::net::SocketAddr;
use std::process::Output;

use kraft_tests::cluster::{Cluster, Layout};
use kraft_tests::eventually;
use kraft_tls::issue::Authority;

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const TOKEN: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const USERS: &str = r#"user_admin="marked-admin" user_ann="marked-ann" user_node="marked-node""#;
const OPEN: &str = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n";

/// The node that tries to join.
const STRANGER: i32 = 4;

/// Controller 1, brokers 2 and 3, and the stranger. The brokers' listener has the name PLAINTEXT, whatever its protocol.
struct Scene {
    cluster: Cluster,
    protocol: &'static str,
    /// `None`: users show their certificates.
    mechanism: Option<&'static str>,
    /// The stranger's configuration without any secret.
    bare: String,
}

impl Scene {
    fn format(protocol: &'static str, mechanism: Option<&'static str>) -> Scene {
        Scene::of(Layout::split(1, 3), protocol, mechanism)
    }

    fn of(layout: Layout, protocol: &'static str, mechanism: Option<&'static str>) -> Scene {
        let cluster = Cluster::format(&layout.plaintext("the test configures its own logins"));
        let authority = Authority::new("all").expect("random numbers");
        let save = |name: &str, bytes: &[u8]| {
            fs::write(cluster.dir.path().join(format!("{name}.pem")), bytes)
                .expect("it is writable");
        };
        save("ca", authority.certificate.as_bytes());
        for name in ["admin", "ann", "node-1", "node-2", "node-3"] {
            let issued = authority.issue(name, &["127.0.0.1".to_owned()]).expect("a valid name");
            save(name, &[issued.key.expose(), issued.certificate.as_bytes()].concat());
        }
        let bare = fs::read_to_string(cluster.node(STRANGER).config_path()).expect("it is written");
        let scene = Scene { cluster, protocol, mechanism, bare };
        for id in 1..STRANGER {
            scene.configure(id, &scene.of_node(&format!("node-{id}"), "node"));
        }
        scene
    }

    fn stores(&self, holder: &str) -> String {
        let dir = self.cluster.dir.path().display();
        format!("ssl.keystore.location={dir}/{holder}.pem\nssl.truststore.location={dir}/ca.pem\n")
    }

    /// The keys of a node with this certificate and this user. The nodes' user of SASL has no permission of its own.
    fn of_node(&self, holder: &str, user: &str) -> String {
        let (protocol, stores) = (self.protocol, self.stores(holder));
        let mut text = format!(
            "listener.security.protocol.map=PLAINTEXT:{protocol},CONTROLLER:{protocol}\n{stores}\
             authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
             super.users=User:admin;User:CN=admin;User:CN=node-1;User:CN=node-2;User:CN=node-3\n"
        );
        let Some(mechanism) = self.mechanism else { return text + "ssl.client.auth=required\n" };
        text += &format!(
            "sasl.enabled.mechanisms=PLAIN,{mechanism}\nsasl.mechanism.inter.broker.protocol={mechanism}\n\
             sasl.mechanism.controller.protocol={mechanism}\n"
        );
        let own = format!(r#"username="{user}" password="marked-{user}""#);
        let entries = match mechanism {
            "PLAIN" => vec![("plain", format!("{PLAIN} {own} {USERS};"))],
            "OAUTHBEARER" => {
                let user = user.replace("node", "admin");
                let token = format!(r#"{TOKEN} unsecuredLoginStringClaim_sub="{user}";"#);
                vec![("plain", format!("{PLAIN} {USERS};")), ("oauthbearer", token)]
            }
            _ => vec![
                ("plain", format!("{PLAIN} {USERS};")),
                ("scram-sha-512", format!("{SCRAM} {own};")),
            ],
        };
        for listener in ["plaintext", "controller"] {
            for (mechanism, entry) in &entries {
                text += &format!("listener.name.{listener}.{mechanism}.sasl.jaas.config={entry}\n");
            }
        }
        text
    }

    /// Adds lines to a node's file. Of equal keys the last counts.
    fn configure(&self, id: i32, lines: &str) {
        let path = self.cluster.node(id).config_path();
        let text = fs::read_to_string(&path).expect("it is written");
        fs::write(path, text + lines).expect("it is writable");
    }

    /// Runs a command as this user, or without any secret. Its input is ann's password.
    fn run(&self, user: Option<&str>, words: &str) -> Output {
        let dir = self.cluster.dir.path();
        let mut command = self.cluster.kraft(&Vec::from_iter(words.split(' ')));
        if let Some(user) = user {
            let text = format!(
                "security.protocol={}\n{}sasl.mechanism=PLAIN\nsasl.username={user}\nsasl.password=marked-{user}\n",
                self.protocol,
                self.stores(user)
            );
            fs::write(dir.join("client.properties"), text).expect("it is writable");
            command.args(["--command-config", "client.properties"]);
        }
        fs::write(dir.join("input"), "marked-ann\n").expect("it is writable");
        command.stdin(fs::File::open(dir.join("input")).expect("it is written"));
        command.output().expect("kraft runs")
    }

    fn administer(&self, broker: i32, words: &str) {
        let words = format!("{words} --bootstrap-server {}", self.cluster.node(broker).address());
        eventually(&words, || self.run(Some("admin"), &words).status.success().then_some(()));
    }

    /// Starts the cluster, and waits until both brokers have a record.
    fn replicate(&mut self) {
        (1..STRANGER).for_each(|id| self.cluster.node_mut(id).start());
        self.administer(
            2,
            "topics create salaries --replication-factor 2 --config min.insync.replicas=2",
        );
        self.administer(2, "produce salaries");
    }

    /// The error of a command that asks for the quorum in the protocol between nodes.
    fn refusal(&self, user: Option<&str>, at: SocketAddr) -> String {
        let output = self.run(user, &format!("quorum status --bootstrap-controller {at}"));
        let error = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(!output.status.success() && !error.contains(&self.cluster.cluster_id), "{error}");
        error
    }

    /// Starts the stranger with these keys, and with node `id` at `at` as its controller.
    fn assert_stranger_is_refused(
        &mut self,
        keys: &str,
        (id, at): (i32, SocketAddr),
        reason: &str,
    ) {
        let stranger = self.cluster.node_mut(STRANGER);
        let text = format!("{}{keys}controller.quorum.voters={id}@{at}\n", self.bare);
        fs::write(stranger.config_path(), text).expect("it is writable");
        fs::write(stranger.log_path(), "").expect("it is writable");
        stranger.start();
        eventually(reason, || stranger.log().contains(reason).then_some(()));
        stranger.kill();
        assert!(!stranger.log().contains("link up"), "{}", stranger.log());
    }

    /// Nodes work with each other, and the administrator with them. Neither a node without secrets gets anything, nor one
    /// with those of a client.
    fn assert_only_nodes_are_peers(&mut self) {
        self.replicate();
        self.administer(2, "users add ann --password-file input");
        let controller = self.cluster.node(1).controller_address();
        let status =
            self.run(Some("admin"), &format!("quorum status --bootstrap-controller {controller}"));
        assert!(status.status.success(), "{}", String::from_utf8_lossy(&status.stderr));
        assert!(self.refusal(Some("ann"), controller).contains("ClusterAction"));
        let of_client = self.of_node("ann", "ann");
        for place in [(1, controller), (2, self.cluster.node(2).address())] {
            assert!(self.refusal(None, place.1).contains("also for nodes"));
            self.assert_stranger_is_refused(
                OPEN,
                place,
                &format!("has {}, also for nodes", self.protocol),
            );
            self.assert_stranger_is_refused(&of_client, place, "only users with ClusterAction");
        }
        for node in self.cluster.nodes() {
            assert!(
                !node.log().contains("marked") && !node.log().contains("link has no login"),
                "{}",
                node.log()
            );
        }
    }
}

#[test]
fn with_sasl_plaintext_a_node_without_secrets_gets_nothing() {
    let mut scene = Scene::format("SASL_PLAINTEXT", Some("PLAIN"));
    scene.assert_only_nodes_are_peers();
    let guess = scene.of_node("ann", "node").replace("password=\"marked-node", "password=\"guess");
    let broker = scene.cluster.node(2).address();
    scene.assert_stranger_is_refused(&guess, (2, broker), "refuses the login");
    assert!(scene.cluster.node(2).log().contains("a login has failed"));
}

#[test]
fn with_sasl_ssl_and_scram_a_node_without_secrets_gets_nothing() {
    let mut scene = Scene::format("SASL_SSL", Some("SCRAM-SHA-512"));
    scene.assert_only_nodes_are_peers();
    let unencrypted = scene.of_node("ann", "node").replace("SASL_SSL", "SASL_PLAINTEXT");
    let broker = scene.cluster.node(2).address();
    scene.assert_stranger_is_refused(&unencrypted, (2, broker), "has SASL_SSL, also for nodes");
}

#[test]
fn with_tokens_a_node_without_secrets_gets_nothing() {
    Scene::format("SASL_PLAINTEXT", Some("OAUTHBEARER")).assert_only_nodes_are_peers();
}

#[test]
fn with_signed_tokens_nodes_log_in_by_the_secret_for_their_provider() {
    let mut scene = Scene::format("SASL_PLAINTEXT", Some("OAUTHBEARER"));
    let keys = scene.cluster.dir.path().join("keys.json");
    let x = "A".repeat(64);
    let key = serde_json::json!({"keys": [{"kty": "EC", "crv": "P-384", "x": x, "y": x}]});
    std::fs::write(&keys, key.to_string()).expect("the directory is writable");
    let signed = |secret: &str| {
        let entry = format!(r#"{TOKEN} clientId="brokers" clientSecret="{secret}";"#);
        format!(
            "sasl.oauthbearer.jwks.endpoint.url=file:{}\n\
             listener.name.plaintext.oauthbearer.sasl.jaas.config={entry}\n\
             listener.name.controller.oauthbearer.sasl.jaas.config={entry}\n",
            keys.display()
        )
    };
    (1..=3).for_each(|id| scene.configure(id, &signed("marked-secret")));
    scene.replicate();
    // With the first super user of PLAIN, which nodes take otherwise, it would get in.
    let guess = scene.of_node("ann", "node") + &signed("guess");
    let broker = scene.cluster.node(2).address();
    scene.assert_stranger_is_refused(&guess, (2, broker), "refuses the login");
}

#[test]
fn with_required_certificates_a_node_without_secrets_gets_nothing() {
    Scene::format("SSL", None).assert_only_nodes_are_peers();
}

#[test]
fn with_requested_certificates_a_node_without_secrets_gets_nothing() {
    let mut scene = Scene::format("SSL", None);
    (1..STRANGER).for_each(|id| scene.configure(id, "ssl.client.auth=requested\n"));
    scene.assert_only_nodes_are_peers();
    let ca = scene.cluster.dir.path().join("ca.pem");
    let anonymous = format!(
        "{}ssl.truststore.location={}\n",
        OPEN.replace("CONTROLLER:PLAINTEXT", "CONTROLLER:SSL"),
        ca.display()
    );
    let broker = scene.cluster.node(2).address();
    scene.assert_stranger_is_refused(&anonymous, (2, broker), "no node without a certificate");
}

/// The usual compose file: only the clients' port is published.
#[test]
fn a_node_that_is_alone_accepts_no_peer_where_clients_log_in() {
    let mut scene = Scene::format("SASL_SSL", Some("PLAIN"));
    let (clients, controller) =
        (scene.cluster.node(1).address(), scene.cluster.node(1).controller_address());
    let alone = format!(
        "process.roles=broker,controller\nlisteners=PLAINTEXT://{clients},CONTROLLER://{controller}\n\
         listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT\n"
    );
    scene.configure(1, &alone);
    scene.cluster.node_mut(1).start();
    scene.administer(1, "topics create salaries");
    assert!(scene.refusal(None, clients).contains("no other node"));
    for keys in [OPEN.to_owned(), scene.of_node("admin", "admin")] {
        scene.assert_stranger_is_refused(&keys, (1, clients), "no other node");
    }
    assert!(scene.cluster.node(1).log().contains("whoever reaches CONTROLLER can act as a node"));

    // It still grows, through the listener of controllers.
    scene.configure(2, "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT\n");
    scene.cluster.node_mut(2).start();
    scene.administer(1, "topics create both --replication-factor 2 --config min.insync.replicas=2");
    scene.administer(1, "produce both");
    scene.assert_stranger_is_refused(OPEN, (1, clients), "has SASL_SSL, also for nodes");
}

#[test]
fn a_listener_that_only_encrypts_needs_no_secret_of_nodes() {
    let mut scene = Scene::format("SSL", None);
    let keys = "ssl.client.auth=none\nsuper.users=User:ANONYMOUS\n";
    (1..STRANGER).for_each(|id| scene.configure(id, keys));
    scene.replicate();
    // It takes no link without its TLS, although it would ask such a node for nothing.
    let clients = scene.cluster.node(2).address();
    assert!(scene.refusal(None, clients).contains("has SSL, also for nodes"));
}

#[test]
fn brokers_that_do_not_trust_each_other_replicate_nothing_over_ssl() {
    let mut scene = Scene::format("SSL", None);
    let dir = scene.cluster.dir.path().display().to_string();
    let keys = "ssl.client.auth=none\nsuper.users=User:ANONYMOUS\n";
    (1..STRANGER).for_each(|id| scene.configure(id, keys));
    let other = Authority::new("other").expect("random numbers").certificate;
    fs::write(format!("{dir}/other.pem"), other).expect("it is writable");
    let truststore = format!("listener.name.plaintext.ssl.truststore.location={dir}/other.pem\n");
    (2..STRANGER).for_each(|id| scene.configure(id, &truststore));
    (1..STRANGER).for_each(|id| scene.cluster.node_mut(id).start());
    scene
        .administer(2, "topics create cards --replication-factor 2 --config min.insync.replicas=2");
    let produce = format!("produce cards --timeout-ms 3000 -b {}", scene.cluster.node(2).address());
    assert!(!scene.run(Some("admin"), &produce).status.success(), "both brokers have the record");
}

#[test]
fn brokers_log_in_at_their_bootstrap_servers() {
    let mut scene = Scene::of(Layout::dynamic(1, 3, 0), "SASL_SSL", Some("PLAIN"));
    scene.replicate();
}
