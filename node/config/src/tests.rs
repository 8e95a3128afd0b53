//! Configuration as operators use it: several sources, Kafka's own files, and errors with the
//! solution.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use kraft_model::metadata::config::node_keys;
use kraft_model::{NodeId, Secret};
use kraft_tls::ClientAuth;

use super::reader::{Given, Reader};
use super::{ConfigErrors, FlushPolicy, NodeConfig, Sources, Warning, load};

const BASE: &[&str] = &[
    "process.roles=broker,controller",
    "node.id=1",
    "log.dirs=/data",
    "listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
    "controller.listener.names=CONTROLLER",
    "controller.quorum.voters=1@localhost:9093",
];

/// A listener that encrypts, and its key.
const SSL: &str = "listeners=SSL://localhost:9092,CONTROLLER://localhost:9093";
const KEY: &str = "ssl.keystore.location=/key.pem";

/// A listener with logins.
const SASL: &str = "listeners=SASL_PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093";

fn loaded(set: &[&str]) -> Result<(NodeConfig, Vec<Warning>), ConfigErrors> {
    let set = BASE.iter().chain(set).map(|&pair| pair.to_owned()).collect();
    NodeConfig::load(&Sources { set, ..Sources::default() })
}

/// The only error that these settings cause in a valid configuration.
fn refused(set: &[&str]) -> String {
    let errors = loaded(set).expect_err("must be refused").0;
    assert_eq!(errors.len(), 1, "{errors:?}");
    errors[0].to_string()
}

fn file(directory: &Path, name: &str, text: &str) -> Sources {
    let path = directory.join(name);
    std::fs::write(&path, text).expect("a scratch file");
    Sources { file: Some(path), ..Sources::default() }
}

#[test]
fn a_key_that_protects_is_refused_and_one_that_tunes_is_not() {
    for key in ["create.topic.policy.class.name", "listener.name.plaintext.max.connections"] {
        assert!(refused(&[&format!("{key}=1")]).contains(&format!("{key} would have no effect")));
    }
    loaded(&["num.network.threads=3", "create.topic.policy.class.name="]).expect("sound");
    let logins =
        [SASL, "sasl.enabled.mechanisms=PLAIN", "inter.broker.listener.name=SASL_PLAINTEXT"];
    let handler = "listener.name.sasl_plaintext.plain.sasl.server.callback.handler.class=my.Ldap";
    assert!(refused(&[&logins[..], &[handler]].concat()).contains("checks the logins with PLAIN"));
}

#[test]
fn a_placeholder_is_replaced_or_refused() {
    let directory = tempfile::tempdir().expect("a directory");
    let secrets = directory.path().join("secrets");
    std::fs::write(&secrets, "rack=north\n").expect("a scratch file");
    let rack = |key: &str| format!("broker.rack=${{own:{}:{key}}}-${{b}}", secrets.display());
    let class =
        "config.providers.own.class=org.apache.kafka.common.config.provider.FileConfigProvider";
    let (config, warnings) =
        loaded(&[&rack("rack"), "config.providers=own", class]).expect("sound");
    assert_eq!((config.rack.as_deref(), warnings), (Some("north-${b}"), Vec::new()));
    assert!(refused(&[&rack("room"), "config.providers=own", class]).contains("has no key room"));
    assert!(refused(&[&rack("rack"), class]).contains("does not list 'own'"));
    assert!(refused(&[&rack("rack"), "config.providers=own"]).contains("cannot load the provider"));
}

#[test]
fn members_of_groups_send_heartbeats_within_their_session_timeout() {
    let (config, warnings) = loaded(&[
        "group.consumer.session.timeout.ms=900",
        "group.share.heartbeat.interval.ms=45000",
        "group.streams.heartbeat.interval.ms=44999",
    ])
    .expect("none of them is refused");
    let groups = config.groups;
    let [share, streams] = [groups.share, groups.streams].map(|it| it.heartbeat_interval);
    assert_eq!([groups.consumer_heartbeat_interval, share, streams], [300, 15_000, 44_999]);
    let warned = Vec::from_iter(warnings.iter().map(|warning| warning.key.as_str()));
    assert_eq!(warned, ["group.share.heartbeat.interval.ms"]);
}

#[test]
fn a_later_layer_overrides_an_earlier_one() {
    let directory = tempfile::tempdir().expect("a scratch directory");
    let text = format!("{}\nnum.partitions=2\nlog.flush=before-ack\n", BASE.join("\n"));
    let mut sources = file(directory.path(), "server.properties", &text);
    let partitions = |sources: &Sources| NodeConfig::load(sources).expect("sound").0.num_partitions;
    assert_eq!(partitions(&sources), 2);
    sources.environment = vec![
        ("KRAFT_NUM_PARTITIONS".to_owned(), "3".to_owned()),
        ("KRAFT_LOG".to_owned(), "debug".to_owned()),
        ("HOME".to_owned(), "/".to_owned()),
    ];
    assert_eq!(partitions(&sources), 3);
    sources.set = vec!["num.partitions=4".to_owned()];
    assert_eq!(partitions(&sources), 4);
    let config = NodeConfig::load(&sources).expect("sound").0;
    assert_eq!(config.flush, FlushPolicy::BeforeAck);
    assert_eq!(config.broker_session_timeout, Duration::from_secs(9));
    assert_eq!(config.given["num.partitions"], "4");
}

#[test]
fn a_key_is_not_lost_beside_one_that_begins_with_it() {
    // The order of a hash map must not decide.
    for _ in 0..20 {
        let both = ["log.flush=before-ack", "log.flush.interval.ms=5"];
        assert_eq!(loaded(&both).expect("valid").0.flush, FlushPolicy::BeforeAck);
    }
}

#[test]
fn the_file_that_comes_with_kafka_works_as_it_is() {
    let directory = tempfile::tempdir().expect("a scratch directory");
    let text = "
        process.roles=broker,controller
        node.id=1
        controller.quorum.bootstrap.servers=localhost:9093
        listeners=PLAINTEXT://:9092,CONTROLLER://:9093
        inter.broker.listener.name=PLAINTEXT
        advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
        controller.listener.names=CONTROLLER
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL
        num.network.threads=3
        num.io.threads=8
        socket.send.buffer.bytes=102400
        log.dirs=/tmp/kraft-combined-logs
        num.partitions=1
        offsets.topic.replication.factor=1
        share.coordinator.state.topic.replication.factor=1
        transaction.state.log.min.isr=1
        log.retention.hours=168";
    let sources = file(directory.path(), "server.properties", text);
    let (config, warnings) = NodeConfig::load(&sources).expect("a sound file");
    assert_eq!(config.worker_threads, 8);
    assert_eq!(config.bootstrap_servers, [("localhost".to_owned(), 9093)]);
    assert!(config.listeners.iter().all(|listener| listener.host == "127.0.0.1"));
    assert_eq!(config.topic_defaults["retention.ms"], "604800000");
    let missing = warnings.iter().find(|warning| warning.key == "num.network.threads");
    assert!(missing.is_some_and(|warning| warning.origin.ends_with("server.properties:10")));
    assert_eq!(warnings.len(), 5, "{warnings:?}");
}

/// Keys of Kafka's old example for ZooKeeper, and keys that operators have added over the years.
#[test]
fn keys_of_older_kafka_versions_do_not_prevent_a_start() {
    let old = [
        "advertised.host.name=kafka",
        "broker.id=1",
        "inter.broker.protocol.version=2.8",
        "log.cleaner.io.buffer.size=524288",
        "log.message.format.version=0.10.2",
        "port=9092",
        "replica.lag.max.messages=4000",
        "ssl.keystore.password=secret",
        "zookeeper.connect=localhost:2181",
    ];
    let (config, warnings) = loaded(&old).expect("all of them are known");
    let warned: BTreeSet<&str> = warnings.iter().map(|warning| warning.key.as_str()).collect();
    let keys = old.iter().filter_map(|set| set.split_once('=')).map(|(key, _)| key);
    assert_eq!(warned, keys.filter(|&key| key != "broker.id").collect());
    assert!(
        !format!("{config:?}{warnings:?}").contains("secret"),
        "secrets must not be shown to clients"
    );
    assert!(refused(&["broker.id=2"]).contains("must be the same as node.id"));
}

#[test]
fn a_value_without_effect_causes_a_warning_unless_it_is_the_default() {
    let (config, warnings) = loaded(&["log.preallocate=true"]).expect("it is legal");
    assert!(warnings[0].to_string().contains("log.preallocate: has no effect"), "{warnings:?}");
    assert_eq!(config.topic_defaults["preallocate"], "false");
    assert_eq!(loaded(&["log.preallocate=false"]).expect("legal").1, []);
    assert!(refused(&["log.preallocate=maybe"]).contains("expected"));
    let (_, warnings) = loaded(&["log.dir=/other"]).expect("log.dirs counts");
    assert!(warnings[0].to_string().contains("log.dir: has no effect"), "{warnings:?}");
}

/// Each key must be read by the loader. The compiler checks that the fields are read, because they
/// are not public.
#[test]
fn every_key_of_the_table_is_read() {
    let read = |set: &[&str]| {
        let given = set.iter().filter_map(|set| set.split_once('='));
        let given = given.map(|(key, value)| {
            (key.to_owned(), Given { value: value.to_owned(), origin: "test".to_owned() })
        });
        let mut reader = Reader::new(given.collect(), Vec::new(), Vec::new());
        load::read(&mut reader);
        reader.asked()
    };
    let mut asked = read(BASE);
    // These keys are read only without another key, or together with one.
    asked.extend(read(&["log.dir=/data", "broker.id=1", "trace.dir=/traces"]));
    asked.extend(read(&[AUTHORIZER, "audit.log.dir=/audit"]));
    // Shards read these with their present values (`node/broker/src/shard/core/live.rs`).
    asked.extend(read(&[SSL, "ssl.keystore.key=k", "ssl.keystore.certificate.chain=c"]));
    let roles = "process.roles=broker";
    let controllers = "controller.listener.names=CONTROLLER";
    asked.extend(read(&[SASL, roles, controllers, "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER"]));
    asked.extend(read(&[SASL, "controller.listener.names=SASL_PLAINTEXT"]));
    let live = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
    asked.extend(live);
    // These are only in the metadata, where the controller reads them.
    asked.extend(kraft_model::metadata::config::CLUSTER_STATE_KEYS);
    let known: BTreeSet<&str> = node_keys().map(|key| key.name).collect();
    assert_eq!(known.difference(&asked).collect::<Vec<_>>(), [&""; 0]);
}

#[test]
fn an_unknown_variable_causes_a_warning_unless_it_is_from_kubernetes() {
    let variables = [
        ("KRAFT_SERVICE_HOST", "10.96.0.12"),
        ("KRAFT_SERVICE_PORT", "9092"),
        ("KRAFT_SERVICE_PORT_CLIENTS", "9092"),
        ("KRAFT_PORT", "tcp://10.96.0.12:9092"),
        ("KRAFT_PORT_9092_TCP", "tcp://10.96.0.12:9092"),
        ("KRAFT_PORT_9092_TCP_ADDR", "10.96.0.12"),
        ("KRAFT_PORT_9092_TCP_PORT", "9092"),
        ("KRAFT_PORT_9092_TCP_PROTO", "tcp"),
        ("KRAFT_BROKER_SERVICE_HOST", "10.96.0.13"),
        ("KRAFT_VERSION", "0.1"),
        ("KRAFT_NUM_PARTITONS", "3"),
    ];
    let environment = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
    let set = BASE.iter().map(|&pair| pair.to_owned()).collect();
    let sources = Sources { environment, set, ..Sources::default() };
    let (_, warnings) = NodeConfig::load(&sources).expect("none of them is a mistake of this node");
    let keys: Vec<&str> = warnings.iter().map(|warning| warning.key.as_str()).collect();
    assert_eq!(keys, ["version", "num.partitons"]);
    assert!(warnings[1].message.contains("did you mean 'num.partitions'?"), "{warnings:?}");
}

#[test]
fn nested_toml_tables_are_dotted_keys() {
    let directory = tempfile::tempdir().expect("a scratch directory");
    let text = r#"
        process.roles = ["broker", "controller"]
        log.dirs = "/data"
        listeners = "PLAINTEXT://[::1]:9092,CONTROLLER://[::1]:9093"
        [node]
        id = 7
        [controller]
        listener.names = "CONTROLLER"
        quorum.voters = "7@[::1]:9093"
        quorum.fetch.timeout.ms = 500
    "#;
    let (config, _) =
        NodeConfig::load(&file(directory.path(), "node.toml", text)).expect("a sound file");
    assert_eq!(config.node_id, NodeId(7));
    assert_eq!(config.listeners[0].host, "::1");
    assert_eq!(config.voters[0].host, "::1");
    assert_eq!(config.quorum_fetch_timeout, Duration::from_millis(500));
}

#[test]
fn all_errors_are_reported_at_once_with_their_source() {
    let directory = tempfile::tempdir().expect("a scratch directory");
    let text = "process.roles=broker\nnodeid=3\nnum.partitions=none\nlisteners=localhost:9092\n";
    let mut sources = file(directory.path(), "server.properties", text);
    sources.set = vec!["broken".to_owned()];
    let report = NodeConfig::load(&sources).expect_err("much is wrong").to_string();
    for expected in [
        "server.properties:2: neither Kafka nor kraft has a key 'nodeid'; did you mean 'node.id'?",
        "server.properties:3: num.partitions=none: expected a whole number from 1 to 2147483647",
        "server.properties:4: listeners=localhost:9092: expected NAME://host:port",
        "node.id is missing",
        "log.dirs is missing",
        "controller.listener.names is missing",
        "controller.quorum.voters is missing",
        "--set broken: expected key=value",
    ] {
        assert!(report.contains(expected), "no '{expected}' in:\n{report}");
    }
}

#[test]
fn a_file_that_cannot_be_read_is_named_with_the_cause() {
    let sources = Sources { file: Some("/nowhere/at.all".into()), ..Sources::default() };
    let report = NodeConfig::load(&sources).expect_err("no such file").to_string();
    assert!(report.contains("cannot read /nowhere/at.all: "), "{report}");
}

#[test]
fn listeners_stay_on_loopback_unless_plaintext_is_allowed() {
    let open = "listeners=PLAINTEXT://0.0.0.0:9092,CONTROLLER://localhost:9093";
    assert!(refused(&[open]).contains("allow.plaintext=true"));
    loaded(&["metrics.listener=10.1.2.3:8080"]).expect("probes come from other hosts");
    let (config, warnings) = loaded(&[open, "allow.plaintext=true"]).expect("allowed");
    assert_eq!(config.listeners[0].host, "0.0.0.0");
    assert_eq!(config.advertised_listeners[0].host, "localhost");
    assert!(warnings.iter().any(|warning| warning.key == "advertised.listeners"));
}

/// Encrypted listeners need no permission, and the other one still does.
#[test]
fn only_listeners_without_encryption_stay_on_loopback() {
    let open = "listeners=SSL://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093";
    let peers = ["peer.tls.ca=/ca.pem", "peer.tls.certificate=/node.pem", "peer.tls.key=/node.key"];
    assert!(refused(&[open, KEY]).contains("CONTROLLER: other hosts could reach this"));
    loaded(&[&[open, KEY][..], &peers].concat()).expect("all connections are encrypted");
}

/// `listener.name.NAME.KEY` is for one listener only.
#[test]
fn a_listener_can_have_its_own_keys_and_no_secret_is_shown() {
    let set = [
        "listeners=INSIDE://localhost:9092,OUTSIDE://localhost:9094,CONTROLLER://localhost:9093",
        "listener.security.protocol.map=INSIDE:SSL,OUTSIDE:SSL,CONTROLLER:PLAINTEXT",
        "inter.broker.listener.name=INSIDE",
        KEY,
        "ssl.keystore.password=marked",
        "ssl.truststore.location=/ca.pem",
        "listener.name.inside.ssl.client.auth=required",
        "listener.name.outside.ssl.key.password=marked",
    ];
    let (config, warnings) = loaded(&set).expect("sound");
    let auth = |listener: &str| config.tls[listener].settings.client_auth;
    assert_eq!((auth("INSIDE"), auth("OUTSIDE")), (ClientAuth::Required, ClientAuth::None));
    let warned: Vec<_> = warnings.iter().map(|warning| &*warning.key).collect();
    assert_eq!(warned, ["peer.tls.ca"], "two listeners ask for nothing");
    assert!(!format!("{config:?}").contains("marked"));
    let both = ["ssl.keystore.key=marked", "ssl.keystore.certificate.chain=marked"];
    let refused = loaded(&[&set[..], &both].concat()).expect_err("there are two keys").to_string();
    assert!(
        refused.contains("ssl.keystore.key=[hidden]") && !refused.contains("marked"),
        "{refused}"
    );
}

#[test]
fn a_jaas_entry_without_a_prefix_causes_a_warning_with_the_right_key() {
    let entry = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann=\"marked\";";
    let (_, warnings) = loaded(&[SASL, "sasl.enabled.mechanisms=PLAIN", entry]).expect("it starts");
    let warning =
        warnings.iter().find(|it| it.key == "sasl.jaas.config").expect("a warning").to_string();
    assert!(warning.contains("listener.name.sasl_plaintext.plain.sasl.jaas.config"), "{warning}");
    assert!(!warning.contains("marked"), "{warning}");
}

#[test]
fn a_node_without_a_username_logs_in_as_a_listed_user_but_never_as_an_ordinary_one() {
    let users = "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
                 org.apache.kafka.common.security.plain.PlainLoginModule required user_ann=\"a\" user_admin=\"b\";";
    let user = |more: &[&str]| {
        let set = [&[SASL, "sasl.enabled.mechanisms=PLAIN", users], more].concat();
        let (config, _) = loaded(&set).expect("it starts");
        match config.peer_listeners["SASL_PLAINTEXT"].login.clone() {
            Some(Ok(crate::OwnLogin::Given { user, .. })) => user,
            other => format!("{other:?}"),
        }
    };
    assert_eq!(user(&[]), "ann");
    assert_eq!(user(&[AUTHORIZER, "super.users=User:admin"]), "admin");
    assert!(user(&[AUTHORIZER]).contains("set sasl.mechanism.inter.broker.protocol"));
}

#[test]
fn a_listener_of_controllers_with_sasl_but_without_its_keys_is_not_refused() {
    let map = "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT";
    let (config, _) = loaded(&[map]).expect("earlier releases start with it");
    assert!(matches!(config.peer_listeners["CONTROLLER"].login, Some(Err(_))));
}

#[test]
fn a_listener_has_its_mechanisms_and_its_users_of_plain() {
    let users = "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
                 org.apache.kafka.common.security.plain.PlainLoginModule required user_ann=\"marked\";";
    let mechanisms = "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512";
    let (config, warnings) = loaded(&[SASL, mechanisms, users]).expect("it is valid");
    let settings = &config.sasl["SASL_PLAINTEXT"];
    assert_eq!(settings.mechanisms.len(), 2);
    let warned: Vec<_> = warnings.iter().map(|warning| warning.key.as_str()).collect();
    assert_eq!(warned, ["peer.tls.ca"], "the listener of controllers asks for nothing");
    assert_eq!(settings.plain_users, [("ann".to_owned(), Secret::new("marked"))]);
    assert!(!format!("{config:?}").contains("marked"));
    for (wrong, why) in [
        (users.replace("marked\"", "marked"), "a quote is not closed"),
        (users.replace("plain.Plain", "scram.Scram"), "expected the class"),
    ] {
        let refused = loaded(&[SASL, mechanisms, &wrong]).expect_err("it is invalid").to_string();
        assert!(refused.contains(why) && !refused.contains("marked"), "{refused}");
    }
}

#[test]
fn errors_about_combinations_say_what_would_be_valid() {
    let cases: &[(&[&str], &str)] = &[
        (&["controller.quorum.voters=2@localhost:9093"], "must be among the voters"),
        (&["process.roles=controller"], "PLAINTEXT is not among controller.listener.names"),
        (&["listeners=PLAINTEXT://localhost:9092"], "must bind one of its listeners (CONTROLLER)"),
        (&["listeners=CONTROLLER://localhost:9093"], "a broker needs a listener"),
        (&["inter.broker.listener.name=CONTROLLER"], "is the controllers' listener"),
        (&["inter.broker.listener.name=INTERNAL"], "advertised listeners (PLAINTEXT)"),
        (
            &[
                "advertised.listeners=OTHER://h:1",
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OTHER:PLAINTEXT",
                "inter.broker.listener.name=OTHER",
            ],
            "OTHER is not among listeners",
        ),
        (&[SASL], "sasl.enabled.mechanisms is missing: clients log in at SASL_PLAINTEXT"),
        (&[SASL, "sasl.enabled.mechanisms=GSSAPI"], "kraft does not have GSSAPI; expected PLAIN"),
        (&[SSL], "ssl.keystore.location is missing: listener SSL needs"),
        (&[SSL, KEY, "ssl.client.auth=required"], "ssl.truststore.location is missing"),
        (&[SSL, KEY, "ssl.client.auth=maybe"], "expected one of none, requested, required"),
        (&[SSL, KEY, "ssl.enabled.protocols=TLSv1"], "TLSv1.3, TLSv1.2 or both"),
        (&[SSL, KEY, "ssl.principal.mapping.rules=RULE:(/x/"], "unclosed group"),
        (&["listener.name.inside.ssl.client.auth=none"], "there is no listener 'inside'"),
        (&["peer.tls.ca=/ca.pem"], "peer.tls.certificate is missing"),
        (
            &["listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"],
            "ssl.keystore.location is missing: listener CONTROLLER needs",
        ),
        (&["broker.heartbeat.interval.ms=9000"], "must be below broker.session.timeout.ms"),
        (&["replica.fetch.wait.max.ms=40000"], "replica.lag.time.max.ms"),
        (&["log.dirs=/a,/a"], "listed twice"),
        (&["controller.quorum.voters=1@a:1,1@b:1"], "listed twice"),
        (&["controller.quorum.voters=1@a"], "id@host:port"),
    ];
    for (set, expected) in cases {
        // An invalid voter list counts as missing, which may cause further errors.
        let report = loaded(set).expect_err("must be refused").to_string();
        assert!(report.contains(expected), "no '{expected}' in:\n{report}");
    }
}

#[test]
fn a_topics_default_comes_from_the_broker_key_with_the_finest_unit() {
    let retention =
        |set: &[&str]| loaded(set).expect("sound").0.topic_defaults["retention.ms"].clone();
    assert_eq!(retention(&[]), "604800000");
    assert_eq!(retention(&["log.retention.hours=1"]), "3600000");
    assert_eq!(retention(&["log.retention.hours=1", "log.retention.minutes=2"]), "120000");
    assert_eq!(retention(&["log.retention.hours=1", "log.retention.ms=5"]), "5");
    assert_eq!(retention(&["log.retention.hours=-1"]), "-1");
    assert!(refused(&["log.retention.hours=0"]).contains("expected a whole number from 1"));
}

#[test]
fn a_node_on_loopback_needs_no_more_than_an_id_and_a_directory() {
    let config = NodeConfig::on_loopback(NodeId(2), Path::new("/data"), &[("open.files", "64")])
        .expect("sound");
    assert!(config.roles.broker && config.roles.controller);
    assert_eq!(config.open_files, 64);
    assert_eq!(config.metadata_log_dir, Path::new("/data"));
    assert!(NodeConfig::on_loopback(NodeId(2), Path::new("/d"), &[("opn.files", "1")]).is_err());
}

const AUTHORIZER: &str =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// If the key had no effect, everybody could do everything.
#[test]
fn only_the_standard_authorizer_is_accepted() {
    let old = refused(&["authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer"]);
    assert!(
        old.contains("expected org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        "{old}"
    );
    let (config, _) =
        loaded(&[AUTHORIZER, "super.users=User:admin;User:CN=ops,OU=dev"]).expect("legal");
    let users = config.access.expect("an authorizer").super_users;
    assert_eq!(
        users.iter().map(|user| user.as_str()).collect::<Vec<_>>(),
        ["User:admin", "User:CN=ops,OU=dev"]
    );
    assert!(refused(&[AUTHORIZER, "super.users=admin"]).contains("such as User:alice"));
}

#[test]
fn tokens_need_keys_in_a_file() {
    let mechanism = "sasl.enabled.mechanisms=OAUTHBEARER";
    assert!(refused(&[SASL, mechanism]).contains("only signed tokens"));
    let keys = "sasl.oauthbearer.jwks.endpoint.url=https://provider.example/keys";
    assert!(refused(&[SASL, mechanism, keys]).contains("does not download"));
}
