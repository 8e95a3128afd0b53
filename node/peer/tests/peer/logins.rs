//! Links at a listener with SASL, while the cluster's permissions change (A50).

use std::path::Path;
use std::time::Duration;

use kraft_base::audit::Audit;
use kraft_base::secure::sasl::FailedLogins;
use kraft_config::NodeConfig;
use kraft_model::access::{
    Acl, CLUSTER, Entry, Operation, Pattern, PatternType, Permission, Principal, ResourceType,
};
use kraft_model::metadata::{FORMAT_FEATURE, FormatLevel, Image};
use kraft_model::{Incarnation, NodeId};
use kraft_peer::{Guard, LinkEvent, Pass, Passes, Timing};

use super::support::{Node, anybody, start};

const LISTENER: &str = "PLAINTEXT";

fn config(user: &str, password: &str) -> NodeConfig {
    let jaas = format!(
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"{user}\" \
         password=\"{password}\" user_ann=\"tulip\";"
    );
    let settings = [
        ("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("listener.name.plaintext.plain.sasl.jaas.config", &jaas),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ];
    NodeConfig::on_loopback(NodeId(1), Path::new("/data"), &settings).expect("it is valid")
}

fn image() -> Image {
    let mut image = Image::default();
    image.features.insert(FORMAT_FEATURE.to_owned(), FormatLevel::NEWEST.0);
    image
}

/// A node whose listener has SASL.
async fn guarded(id: i32) -> Node {
    let (node, config) = (start(id, anybody(), Timing::default()).await, config("node", "lily"));
    let (listener, failures) =
        (&config.peer_listeners[LISTENER], FailedLogins::new(Duration::ZERO));
    let guard = Guard::new(&config, listener, None, failures, Audit::default());
    *node.answering.lock().expect("held") = node.links.behind(guard);
    node.links.follow(&image(), true);
    node
}

/// A node of the cluster that dials `other` with this login.
async fn dialler(other: &Node, user: &str, password: &str) -> Node {
    let node = start(2, anybody(), Timing::default()).await;
    let pass = Pass::of_node(&config(user, password).peer_listeners[LISTENER]).expect("a login");
    node.links.log_in_with(Passes { to_brokers: Some(pass), to_controllers: None });
    other.knows(&node);
    node.dial(other);
    node
}

#[tokio::test]
async fn a_node_with_a_wrong_login_gets_no_link() {
    let guarded = guarded(1).await;
    let mut node = dialler(&guarded, "node", "wrong").await;
    let reason = node.refusal().await;
    assert!(reason.contains("refuses the login"), "{reason}");
}

#[tokio::test]
async fn a_link_ends_when_its_user_loses_cluster_action() {
    let (guarded, mut allowed) = (guarded(1).await, image());
    let (principal, operation) = (Principal::user("ann"), Operation::ClusterAction);
    allowed.acls.insert(Acl {
        on: Pattern {
            resource: ResourceType::Cluster,
            pattern: PatternType::Literal,
            name: CLUSTER.into(),
        },
        entry: Entry { principal, host: "*".into(), operation, permission: Permission::Allow },
    });
    guarded.links.follow(&allowed, true);
    let mut node = dialler(&guarded, "ann", "tulip").await;
    node.up().await;
    guarded.links.follow(&image(), true);
    node.down().await;
    let reason = node.refusal().await;
    assert!(reason.contains("ClusterAction") && reason.contains("User:ann"), "{reason}");
}

#[tokio::test]
async fn a_controller_without_a_login_proves_a_broker_and_finds_its_earlier_process_gone() {
    let broker = guarded(1).await;
    let mut controller = start(2, anybody(), Timing::default()).await;
    controller.knows(&broker);
    broker.dial(&controller);
    assert!(matches!(controller.next().await, LinkEvent::Up { is_proved: true, .. }));
    let (peer, incarnation) = (NodeId(1), Incarnation(7));
    controller.links.probe(peer, broker.endpoint(), incarnation);
    assert_eq!(controller.next().await, LinkEvent::Gone { peer, incarnation });
}
