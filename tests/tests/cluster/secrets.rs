//! A secret stays where the operator has put it.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use kraft_client::{ClientOptions, Connection, Security};
use kraft_model::metadata::config::{Kind, node_keys};
use kraft_tests::local::Local;
use proto_kafka::messages::DescribeConfigsRequest;
use proto_kafka::messages::describe_configs_request::DescribeConfigsResource;

const MARK: &str = "MarkedSecret";

/// Everything that kraft has written or printed, with its source.
#[derive(Default)]
struct Evidence(Vec<(String, Vec<u8>)>);

impl Evidence {
    /// Runs a command at the most detailed level of logging. Returns whether it has succeeded.
    fn run(&mut self, local: &Local, words: &[&str]) -> bool {
        let output = local.command(words).env("KRAFT_LOG", "trace").output().expect("kraft runs");
        let source = format!("the output of {:?}", &words[..words.len().min(3)]);
        self.0.push((source, [output.stdout, output.stderr].concat()));
        output.status.success()
    }

    #[track_caller]
    fn succeeds(&mut self, local: &Local, words: &[&str]) {
        let last = |all: &Self| all.0.last().map(|it| String::from_utf8_lossy(&it.1).into_owned());
        assert!(self.run(local, words), "{:?}", last(self));
    }

    fn read(&mut self, file: &Path) {
        self.0.push((file.display().to_string(), fs::read(file).expect("a readable file")));
    }

    /// The command lines of the supervisor and the node.
    fn list_processes(&mut self, local: &Local) {
        let node = local.json(&["status"])["nodes"][0]["pid"].to_string();
        let status = fs::read_to_string(format!("/proc/{node}/status")).expect("it runs");
        let parent = status.lines().find_map(|line| line.strip_prefix("PPid:")).expect("a parent");
        for pid in [&node, parent.trim()] {
            self.read(Path::new(&format!("/proc/{pid}/cmdline")));
        }
    }

    /// The sources that contain the secret as text, or as `{:?}` prints bytes.
    fn sources_of(&self, secret: &str) -> Vec<&str> {
        let numbers = format!("{:?}", secret.as_bytes());
        let forms = [secret, numbers.trim_matches(['[', ']'])];
        let has = |bytes| forms.iter().any(|form| String::from_utf8_lossy(bytes).contains(form));
        self.0.iter().filter(|(_, bytes)| has(bytes)).map(|(source, _)| source.as_str()).collect()
    }
}

fn files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).expect("a directory").map(|it| it.expect("an entry").path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// A working value with the mark for each secret key of the table, in general and for a listener, and for
/// two keys that only Kafka has. PEM allows text before its first line.
fn marked_settings(secure: &Path) -> Vec<String> {
    let pem = |name| fs::read_to_string(secure.join(name)).expect("the cluster has it");
    let own = pem("node-1.pem");
    let (key, chain) = own.split_at(own.find("-----BEGIN CERT").expect("a certificate"));
    let plain = "org.apache.kafka.common.security.plain.PlainLoginModule";
    let setting = |name| match name {
        "ssl.keystore.key" => format!("{name}={MARK}\n{key}"),
        "ssl.keystore.certificate.chain" => format!("{name}={MARK}\n{chain}"),
        "ssl.truststore.certificates" => format!("{name}={MARK}\n{}", pem("clients-ca.pem")),
        "sasl.jaas.config" => format!("{name}={plain} required user_bob=\"{MARK}\";"),
        _ => format!("{name}={MARK}"),
    };
    let both = |name: &'static str| {
        let mechanism = if name == "sasl.jaas.config" { "plain." } else { "" };
        [setting(name), format!("listener.name.sasl_ssl.{mechanism}{}", setting(name))]
    };
    let secret = node_keys().filter(|key| key.kind == Kind::Secret).flat_map(|key| both(key.name));
    secret.chain(["delegation.token.secret.key", "password.encoder.secret"].map(setting)).collect()
}

/// Adds a user, and logs in with right and wrong passwords.
fn log_in(local: &Local, evidence: &mut Evidence) {
    fs::write(local.dir.path().join("password"), MARK).expect("a writable directory");
    evidence.succeeds(local, &["users", "add", "ann", "--password-file", "password"]);
    for (user, mechanism) in [("ann", "SCRAM-SHA-512"), ("ann", "PLAIN"), ("bob", "PLAIN")] {
        for password in [MARK, &format!("{MARK}!")] {
            let profile = format!(
                "security.protocol=SASL_SSL\nssl.truststore.location=.kraft/secure/clients-ca.pem\n\
                 sasl.mechanism={mechanism}\nsasl.username={user}\nsasl.password={password}\n"
            );
            fs::write(local.dir.path().join("profile"), profile).expect("a writable directory");
            let is_served = evidence.run(local, &["topics", "list", "--command-config", "profile"]);
            assert_eq!(is_served, password == MARK, "{user} by {mechanism}");
        }
    }
}

/// The broker's whole response to a super user. The commands print only a part of it.
#[tokio::main(flavor = "current_thread")]
async fn described_configuration(secure: &Path) -> String {
    let text = fs::read_to_string(secure.join("client.properties")).expect("the cluster has it");
    let keys: BTreeMap<_, _> = text.lines().filter_map(|line| line.split_once('=')).collect();
    let security = Security::read(&|key| keys.get(key).map(|it| (*it).to_owned())).expect("valid");
    let options = ClientOptions { security, ..ClientOptions::new(Vec::new()) };
    let connection =
        Connection::open(keys["bootstrap.servers"], &options).await.expect("it listens");
    let broker = DescribeConfigsResource::default()
        .with_resource_type(4)
        .with_resource_name("1".into())
        .with_configuration_keys(None);
    let request =
        DescribeConfigsRequest::default().with_resources(vec![broker]).with_include_synonyms(true);
    format!("{:?}", connection.call(&request, options.request_timeout).await.expect("a response"))
}

#[test]
fn a_marked_secret_is_in_no_file_log_trace_response_dump_or_process_list() {
    let (local, mut evidence) = (Local::empty(), Evidence::default());
    let (dir, secure) = (local.cluster_dir(), local.cluster_dir().join("secure"));
    let traced = format!("--set=trace.dir={}", dir.join("traces").display());
    let in_file = format!("--set=ssl.key.password={MARK}");
    evidence
        .succeeds(&local, &["up", "-d", "--port=0", "--combined=1", "--secure", &traced, &in_file]);
    evidence.succeeds(&local, &["down"]);
    let settings = marked_settings(&secure);
    let mut up = vec!["up", "-d", "--set", "ssl.keystore.location="];
    up.extend(settings.iter().flat_map(|setting| ["--set", setting]));
    evidence.succeeds(&local, &up);

    log_in(&local, &mut evidence);
    for setting in &settings {
        assert!(!evidence.run(&local, &["configs", "alter", "broker", "1", "--set", setting]));
    }
    let described = described_configuration(&secure);
    assert!(described.contains("ssl.keystore.key"), "{described}");
    evidence.0.push(("DescribeConfigs".to_owned(), described.into_bytes()));
    evidence.list_processes(&local);
    for command in [
        "users list",
        "status --output json",
        "down",
        "trace show .kraft/traces --effects",
        "log dump --records .kraft/node-1/data/__cluster_metadata-0/00000000000000000000.log",
    ] {
        evidence.succeeds(&local, &command.split(' ').collect::<Vec<_>>());
    }
    files(&dir).iter().for_each(|file| evidence.read(file));

    let text = |name| fs::read_to_string(secure.join(name)).expect("the cluster has it");
    // The first line of a key's Base64 is mostly the same for all keys.
    let key = |name| text(name).lines().nth(2).expect("a key").to_owned();
    let password = text("app.conf").rsplit('=').next().expect("a password").trim().to_owned();
    for (secret, homes) in [
        (MARK.to_owned(), &["node-1/node.properties"][..]),
        (key("node-1.pem"), &["node-1/node.properties", "secure/node-1.pem"]),
        (key("node-1-peer.key"), &["secure/node-1-peer.key"]),
        (password, &["secure/app.conf", "secure/app.properties"]),
    ] {
        let mut found: Vec<_> =
            evidence.sources_of(&secret).into_iter().map(PathBuf::from).collect();
        found.sort();
        assert_eq!(found, homes.iter().map(|home| dir.join(home)).collect::<Vec<_>>());
        for home in found {
            let mode = fs::metadata(&home).expect("a file").permissions().mode();
            assert_eq!(mode & 0o077, 0, "others can read {home:?}");
        }
    }
}

#[test]
fn an_error_in_the_configuration_does_not_show_a_secret() {
    let (local, mut evidence) = (Local::empty(), Evidence::default());
    let logins = "listeners=SASL_PLAINTEXT://localhost:0\nsasl.enabled.mechanisms=PLAIN\n\
                  listener.name.sasl_plaintext.plain.sasl.jaas.config";
    for (file, text) in [
        ("misspelt.properties", format!("ssl.keystore.pasword={MARK}\nsl.key.password={MARK}")),
        ("no-backslash.properties", format!("ssl.keystore.key=-----BEGIN\n{MARK}\n{MARK}2==")),
        ("no-key.properties", format!("ssl.key.password\n={MARK}")),
        ("no-quote.properties", format!("{logins}=Module required user_a=\"{MARK};")),
        ("no-quote.toml", format!("ssl.key.password = \"{MARK}")),
    ] {
        fs::write(local.dir.path().join(file), text).expect("a writable directory");
        assert!(!evidence.run(&local, &["node", "--config", file]));
    }
    assert_eq!(evidence.sources_of(MARK), [""; 0]);
}

#[test]
fn rpk_does_not_repeat_an_option_that_it_refuses() {
    let words =
        ["rpk", "topic", "list", "-X", "brokers=127.0.0.1:1", "-X", &format!("pass:{MARK}")];
    assert!(!Local::empty().failure(&words).1.contains(MARK));
}

#[test]
fn a_node_neither_shows_the_value_of_a_placeholder_nor_starts_with_a_misspelt_guard() {
    let local = Local::empty();
    fs::write(local.dir.path().join("secrets"), format!("pw={MARK}")).expect("it is ours");
    for (setting, cause) in [
        ("num.partitions=${file:secrets:pw}", "num.partitions=***"),
        ("authorizer.class=x", "neither Kafka nor kraft has a key"),
        ("ssl.client.authentication=required", "neither Kafka nor kraft has a key"),
    ] {
        let (_, said) = local.failure(&[
            "up",
            "-d",
            "--port=0",
            "--set=config.providers=file",
            "--set",
            setting,
        ]);
        assert!(said.contains(cause) && !said.contains(MARK), "{said}");
    }
}
