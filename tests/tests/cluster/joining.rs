//! A cluster whose controller issues the certificates of its nodes.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, SystemTime};

use kraft_tests::local::Local;
use kraft_tests::{Cluster, Layout, Node, eventually};
use kraft_tls::issue::Authority;
use kraft_tls::verified;

/// Adds `peer.tls.*` to the node's configuration, and returns the path of that.
fn add_peer_tls(node: &Node) -> String {
    let mut text = fs::read_to_string(node.config_path()).expect("it is there");
    for (key, file) in [("ca", "ca.pem"), ("certificate", "node.pem"), ("key", "node.key")] {
        text += &format!("peer.tls.{key}={}\n", node.dir.join("tls").join(file).display());
    }
    fs::write(node.config_path(), text).expect("it is writable");
    node.config_path().display().to_string()
}

/// Gives a broker's listener a name that the controller's configuration does not have, as on real hosts.
fn rename_listener(node: &Node) {
    let text = fs::read_to_string(node.config_path()).expect("it is there");
    let text = text.replace("PLAINTEXT://", "CLIENTS://")
        + "listener.security.protocol.map=CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT\n";
    fs::write(node.config_path(), text).expect("it is writable");
}

fn read(node: &Node, file: &str) -> String {
    fs::read_to_string(node.dir.join("tls").join(file)).expect("it is there")
}

/// Replaces the node's certificate by one that has a day left.
fn age_certificate(node: &Node, issuer: &Node) {
    let facts = verified(read(node, "node.pem").as_bytes(), read(node, "ca.pem").as_bytes());
    let facts = facts.expect("a valid certificate");
    let authority =
        Authority::open(read(issuer, "ca.issuer.key").as_bytes(), read(issuer, "ca.pem"));
    let (subject, names) = (facts.subject.replace("CN=", ""), Vec::from_iter(facts.names));
    let (authority, day) = (authority.expect("it is valid"), Duration::from_secs(24 * 60 * 60));
    let aged = authority.certify((&subject, &names), &facts.key, SystemTime::now(), day);
    fs::write(node.dir.join("tls/node.pem"), aged.expect("a valid key")).expect("it is writable");
}

#[test]
fn a_broker_joins_by_a_token_renews_its_certificate_and_serves() {
    let layout = Layout::split(1, 1).plaintext("the controller issues the certificates");
    let (mut cluster, shell) = (Cluster::format(&layout), Local::empty());
    let [first, second] = [1, 2].map(|id| add_peer_tls(cluster.node(id)));
    rename_listener(cluster.node(2));
    cluster.node(1).replace_disk(&cluster.cluster_id, &["--new-authority"]);
    fs::remove_dir_all(cluster.node(2).data_dir()).expect("it is there");
    cluster.node_mut(1).start();
    let token_for = |id| shell.run(&["storage", "token", "--node-id", id, "--config", &first]);
    let text = |token: Vec<u8>| String::from_utf8(token).expect("text").trim().to_owned();
    let (token, other) = (text(token_for("2")), text(token_for("3")));

    let join = ["storage", "format", "--config", &second, "--join"];
    let (_, refusal) = shell.failure(&[&join[..], &[&other]].concat());
    assert!(refusal.contains("the token is for node 3"), "{refusal}");
    eventually("the controller issues a certificate", || {
        let output = shell.command(&join).env("KRAFT_JOIN_TOKEN", &token).output();
        output.expect("kraft runs").status.success().then_some(())
    });
    // The same key may repeat it.
    shell.feed(&[&join[..], &["-", "--ignore-formatted"]].concat(), token.as_bytes());
    fs::write(shell.dir.path().join("token"), &token).expect("it is writable");
    let key = format!("peer.tls.key={}", shell.dir.path().join("thief.key").display());
    let (_, refusal) = shell.failure(&[&join[..], &["token", "-g", "--set", &key]].concat());
    assert!(refusal.contains("already used"), "{refusal}");
    for (id, key) in [(1, "tls/ca.issuer.key"), (2, "tls/node.key")] {
        let metadata = fs::metadata(cluster.node(id).dir.join(key)).expect("it is there");
        assert_eq!(metadata.permissions().mode() & 0o777, 0o600, "{key}");
    }

    // The earlier key may have been stolen, so another token does not certify it again.
    let earlier = read(cluster.node(2), "node.key");
    shell.feed(&[&join[..], &["-", "--ignore-formatted"]].concat(), &token_for("2"));
    assert_ne!(read(cluster.node(2), "node.key"), earlier);

    age_certificate(cluster.node(2), cluster.node(1));
    let aged = read(cluster.node(2), "node.pem");
    cluster.node_mut(2).start();
    cluster.wait_until_ready();
    let server = ["--bootstrap-server", &cluster.bootstrap()];
    shell.run(&[&["topics", "create", "orders"], &server[..]].concat());
    shell.feed(&[&["produce", "orders"], &server[..]].concat(), b"one\n");
    let consume = ["consume", "orders", "--from-beginning", "--exit-at-end"];
    assert_eq!(shell.run(&[&consume[..], &server].concat()), b"one\n");
    eventually("the broker renews its certificate", || {
        (read(cluster.node(2), "node.pem") != aged).then_some(())
    });
    let issuer_key = read(cluster.node(1), "ca.issuer.key");
    for secret in [&token[token.len() - 20..], issuer_key.lines().nth(2).expect("PEM")] {
        assert!(cluster.nodes().all(|node| !node.log().contains(secret)));
    }
}
