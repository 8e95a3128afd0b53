//! Named clusters, their protection, and the client files that people have.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

use kraft_tests::binary::binary;
use kraft_tests::eventually;
use kraft_tests::local::Local;

use crate::admin_far::Relay;

/// A person with a home of their own, and without a local cluster.
pub(crate) struct User {
    home: Local,
    pub variables: Vec<(&'static str, String)>,
}

impl User {
    pub(crate) fn new() -> User {
        User { home: Local::empty(), variables: Vec::new() }
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.home.dir.path().join(name), text).expect("the directory is ours");
    }

    /// Returns the command for a line of bash, in which `kraft` is the program.
    pub(crate) fn bash(&self, line: &str) -> Command {
        let mut bash = Command::new("bash");
        bash.arg("-c").arg(format!("kraft() {{ \"$0\" \"$@\"; }}; {line}")).arg(binary());
        bash.env_clear().env("PATH", "/usr/bin:/bin").env("XDG_CONFIG_HOME", self.home.dir.path());
        bash.current_dir(self.home.dir.path()).envs(self.variables.clone());
        // In the background it asks nothing at the terminal of whoever runs the tests.
        bash.process_group(0);
        bash
    }

    /// Checks whether a line succeeds and what it says, and returns all that it has printed.
    #[track_caller]
    pub(crate) fn check(&self, line: &str, succeeds: bool, expected: &str) -> String {
        let output = self.bash(line).output().expect("bash runs");
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(output.status.success() == succeeds && said.contains(expected), "{line}\n{said}");
        said
    }

    #[track_caller]
    pub(crate) fn runs(&self, line: &str) -> String {
        self.check(line, true, "")
    }

    #[track_caller]
    pub(crate) fn fails(&self, line: &str, expected: &str) -> String {
        self.check(line, false, expected)
    }
}

/// Starts a cluster with the topic `orders`, which the user's shell has chosen as `prod`.
fn production(protection: &str) -> (Local, User) {
    let cluster =
        Local::plaintext(&["--combined", "1", "--topic", "orders:1"], "the profile has no login");
    cluster.feed(&["produce", "orders"], b"first\n");
    let registry = cluster.json(&["status"])["schema_registry"].as_str().expect("a URL").to_owned();
    let mut user = User::new();
    user.variables = vec![
        ("BROKER", cluster.first_broker().to_string()),
        ("REGISTRY", registry),
        ("KRAFT_CLUSTER", "prod".to_owned()),
    ];
    user.runs(&format!(
        "kraft clusters add prod -b $BROKER --schema-registry $REGISTRY {protection}"
    ));
    user.write("text.avsc", r#"{"type": "string"}"#);
    (cluster, user)
}

#[test]
fn no_way_changes_a_read_only_cluster() {
    let (_cluster, user) = production("--read-only");
    user.runs(
        "echo line=$BROKER > kraft/clusters.properties && kraft clusters add other -b 127.0.0.1:1",
    );
    for command in [
        "topics delete orders --cluster line",
        "topics delete orders --cluster other -X bootstrap.servers=$BROKER",
        "topics delete orders --yes",
        "topics delete orders -b $BROKER",
        "topics create new -X kraft.read.only=false",
        "produce orders <<< second",
        "consume orders -e --group readers",
        "consume orders -e --share readers",
        "bench produce new --records 1",
        "groups reset-offsets readers --topic orders --to-latest --create",
        "schemas register text text.avsc",
        "schemas register text text.avsc --dir none --schema-registry $REGISTRY",
        "kafka-topics --bootstrap-server $BROKER --delete --topic orders",
        "kafka-configs --alter --topic orders --add-config retention.ms=1",
        "kafka-consumer-groups --delete --group readers",
        "kafka-console-producer --topic new <<< second",
        "kafka-console-consumer --topic orders --group readers --timeout-ms 60000",
        "rpk topic create new -X brokers=$BROKER",
    ] {
        user.fails(&format!("kraft {command}"), "cluster 'prod' is read-only");
    }
    user.runs("kraft kafka-console-consumer --topic new --timeout-ms 200");
    user.runs("kraft topics describe && kraft groups list && kraft quorum status && kraft clusters test prod");
    assert!(!user.runs("kraft topics list").contains("new"));
    assert_eq!(user.runs("kraft consume orders --from-beginning -e"), "first\n");
    user.write(
        "kraft/clusters/prod.properties",
        "bootstrap.servers=${env:BROKER}\nkraft.read.only=true",
    );
    user.fails("kraft topics delete orders -b $BROKER", "cluster 'prod' is read-only");
    user.runs("kraft clusters add admin -b $BROKER && kraft topics delete orders --cluster admin");
}

#[test]
fn a_confirming_cluster_destroys_only_with_consent() {
    let (_cluster, user) = production("--confirm");
    user.check("kraft topics create new", true, "cluster 'prod' at 127.0.0.1");
    user.runs("kraft kafka-console-consumer --topic orders --group readers --from-beginning --max-messages 1");
    for command in [
        "kafka-consumer-groups --reset-offsets --group readers --topic orders --to-earliest --execute",
        "kafka-topics --delete --topic new",
        "topics delete orders",
    ] {
        user.fails(&format!("kraft {command}"), "needs --yes");
        user.runs(&format!("kraft {command} --yes"));
    }
    user.check(
        "kraft up -d --combined 1 --port 0 --dir 'my dir'; kraft down --dir 'my dir'",
        true,
        "warning: KRAFT_CLUSTER is set",
    );
    user.fails("kraft topics list --dir 'my dir'", "kraft up --dir 'my dir'");
}

#[test]
fn a_read_only_cluster_allows_dry_runs_and_gets_no_internal_topic() {
    let (_cluster, user) = production("--read-only");
    let topics = user.runs("kraft topics list --internal");
    for command in [
        "topics delete orders",
        "topics alter orders --set retention.ms=1",
        // Nothing has to move, but the end would be stored.
        "brokers maintenance 1 --end",
        "groups reset-offsets readers --topic orders --to-latest --create",
        "apply - --delete topics <<< 'topics: [{name: new}]'",
    ] {
        user.check(&format!("kraft {command} --dry-run"), true, "only a dry run is possible");
    }
    user.fails("kraft groups describe readers", "readers");
    user.fails(
        "kraft kafka-transactions forceTerminateTransaction --transactionalId a",
        "read-only",
    );
    // A broker shows this topic after any that the commands above have made.
    user.runs("kraft clusters add admin -b $BROKER && kraft topics create last --cluster admin");
    user.runs("kraft topics delete last --cluster admin");
    eventually("there is no new topic", || {
        (user.runs("kraft topics list --internal") == topics).then_some(())
    });
}

#[test]
fn a_profile_protects_its_cluster_at_any_address() {
    let (cluster, mut user) = production("--read-only");
    let id = cluster.json(&["brokers", "list"])["cluster_id"].as_str().expect("an id").to_owned();
    user.check("kraft clusters list -o json", true, &id);
    user.variables.retain(|(name, _)| *name != "KRAFT_CLUSTER");
    user.variables.push(("TUNNEL", Relay::default().before(&cluster).to_string()));
    user.variables.push(("DIR", cluster.cluster_dir().display().to_string()));
    for command in [
        "topics delete orders -b $TUNNEL",
        "topics delete orders --dir $DIR",
        "produce orders -b $TUNNEL <<< second",
        "kafka-topics --bootstrap-server $TUNNEL --delete --topic orders",
        "rpk topic delete orders -X brokers=$TUNNEL",
    ] {
        user.fails(
            &format!("kraft {command}"),
            &format!("The cluster at this address has that profile's cluster id, {id}"),
        );
    }
    user.runs("echo kraft.cluster.id=none >> kraft/clusters/prod.properties");
    user.runs("kraft topics create new -b $TUNNEL");
    user.runs("kraft clusters add other -b $TUNNEL -X kraft.cluster.id=AAAAAAAAAAAAAAAAAAAAAQ");
    user.fails("kraft topics create newer --cluster other", &format!("but {id} answers"));
}

#[test]
fn a_file_on_the_command_line_beats_a_variable_and_a_cluster_that_is_found() {
    let ((found, mut user), (staging, _)) = (production(""), production(""));
    user.write("staging", &format!("bootstrap.servers={}", staging.first_broker()));
    user.runs("kraft topics create a b && kraft topics create a b --command-config staging");
    user.runs("kraft topics delete a --command-config staging");
    user.variables.retain(|(name, _)| *name != "KRAFT_CLUSTER");
    let above =
        format!("ln -s {} .kraft && mkdir deploy && cd deploy", found.cluster_dir().display());
    user.runs(&format!(
        "{above} && kraft kafka-topics --delete --topic b --command-config ../staging"
    ));
    let topics = |local: &Local| local.json(&["topics", "list"]).as_array().map(Vec::len);
    eventually("both are gone in staging", || (topics(&staging) == Some(1)).then_some(()));
    assert_eq!(topics(&found), Some(3));
    user.write("nobody", "bootstrap.servers=127.0.0.1:1");
    user.fails("kraft health --command-config nobody --timeout-ms 500", "127.0.0.1:1");
}

#[test]
fn a_profile_protects_a_local_cluster_from_the_commands_for_its_nodes() {
    let (cluster, user) = production("--read-only");
    let dir = cluster.cluster_dir().display().to_string();
    for command in ["down --delete", "clock advance 8d", "kill 1 --lose-disk", "add broker"] {
        user.fails(&format!("kraft {command} --dir {dir}"), "cluster 'prod' is read-only");
    }
    assert_eq!(
        user.runs("kraft consume orders --from-beginning -e"),
        "first
"
    );
}

#[test]
fn a_profile_has_the_absolute_path_of_its_token() {
    let user = User::new();
    user.write("token", "opaque");
    user.runs(
        "kraft clusters add cloud -b 127.0.0.1:1 -X security.protocol=SASL_PLAINTEXT \
         -X sasl.mechanism=OAUTHBEARER -X sasl.oauthbearer.token.endpoint.url=file:token",
    );
    user.fails("cd /; kraft clusters test cloud --timeout-ms 300", "127.0.0.1:1");
    user.runs("grep -F \"file:$(pwd -P)/token\" kraft/clusters/cloud.properties");
}

#[test]
fn no_error_repeats_a_password_that_is_in_the_wrong_place() {
    let user = User::new();
    user.write("one-line", r"bootstrap.servers=127.0.0.1:1\nsasl.password=hunter2");
    user.write(
        "protocol",
        "bootstrap.servers=127.0.0.1:1\nsecurity.protocol=SSL sasl.password=hunter2",
    );
    for command in [
        "topics list --command-config one-line",
        "topics list --command-config protocol",
        "topics list -b ann:hunter2@127.0.0.1:1",
        "topics list -b ann:hunter2,x@127.0.0.1:1",
        "topics list -b 'Endpoint=sb://127.0.0.1:1/;SharedAccessKey=hunter2='",
        "topics list sasl.password=hunter2",
        "topics list -X sasl.password hunter2",
        "topics list -X sasl.password= hunter2",
        "users add bob hunter2",
        "configs alter broker 1 --set ssl.keystore.password:hunter2",
        "kafka-topics --list --command-config one-line",
    ] {
        let said = user.fails(&format!("kraft {command}"), "error: ");
        assert!(!said.to_lowercase().contains("hunter2"), "{said}");
    }
}

#[test]
fn profiles_keep_their_secrets_and_refuse_mistakes() {
    let user = User::new();
    let add = "kraft clusters add prod -b 127.0.0.1:1 --schema-registry http://ann:hunter2@127.0.0.1:1 -X sasl.password=hunter2";
    let said = [
        user.runs(&format!("{add} --dry-run && {add}")),
        user.fails(add, "--replace"),
        user.check("kraft clusters list -o json", true, "http://127.0.0.1:1"),
        user.fails("kraft topics list -X hunter2", "KEY=VALUE"),
    ];
    assert!(!said.concat().contains("hunter2"), "{said:?}");
    let file = "kraft/clusters/prod.properties";
    let written = user.home.dir.path().join(file).metadata().expect("it is written");
    assert_eq!(written.permissions().mode() & 0o777, 0o600);
    user.fails("kraft clusters add ../prod -b 127.0.0.1:1", "cannot have the name");
    for mistake in ["read-only=true", "kraft.readonly=true", "kraft.confirm=ture"] {
        user.write(file, &format!("bootstrap.servers=127.0.0.1:1\n{mistake}\n"));
        user.fails("kraft topics list --cluster prod", "is not understood");
    }
    user.runs("kraft clusters remove prod");
    user.write("kraft/clusters.properties", "prod.eu=127.0.0.1:1\nprod.security.protocol=SSL\n");
    let listed = user.check("kraft clusters list", true, "warning: prod.security.protocol");
    assert!(listed.contains("\nprod.eu "), "{listed}");
}

#[test]
fn the_files_of_other_clients_and_of_managed_services_log_in() {
    let (cluster, mut user) = (Local::up(&["--combined", "1", "--secure"]), User::new());
    let read = |name: &str| {
        fs::read_to_string(cluster.cluster_dir().join("secure").join(name))
            .expect("kraft has written it")
    };
    let own = read("app.conf");
    let value = |key| own.lines().find_map(|line| line.strip_prefix(key)).expect("a key");
    let (brokers, password, ca) =
        (value("bootstrap.servers="), value("sasl.password="), value("ssl.ca.location="));
    let pem = read(ca).trim().replace('\n', " \\\n  ");
    let java = |mechanism: &str, module: &str, password: &str| {
        format!(
            "bootstrap.servers={brokers}\nsecurity.protocol = SASL_SSL\nsasl.mechanism = {mechanism}\n\
             ssl.truststore.type=PEM\nssl.truststore.certificates={pem}\n\
             sasl.jaas.config=org.apache.kafka.common.security.{module}LoginModule   required \\\n\
             username='app'   password='{password}';\n"
        )
    };
    let kcat = |mechanism: &str, password: &str| {
        format!(
            "metadata.broker.list={brokers}\nsecurity.protocol=sasl_ssl\nssl.ca.location={ca}\n\
             sasl.mechanisms={mechanism}\nsasl.username=app\nsasl.password={password}\n"
        )
    };
    let confluent = java("PLAIN", "plain.Plain", password)
        + "client.dns.lookup=use_all_dns_ips\nsession.timeout.ms=45000\nacks=all\nbasic.auth.credentials.source=USER_INFO\n";
    let (event_hubs, aiven) = (kcat("PLAIN", password), read("librdkafka.conf"));
    let msk = java("SCRAM-SHA-512", "scram.Scram", "${env:PW}") + "config.providers=env\n";
    let redpanda = kcat("SCRAM-SHA-256", "${file:secrets:app}") + "config.providers=file\n";
    cluster.feed(
        &["users", "add", "app", "--password-file", "/dev/stdin", "--mechanism", "scram-sha-256"],
        password.as_bytes(),
    );
    user.write("secrets", &format!("app={password}\n"));
    user.variables.push(("PW", password.to_owned()));
    let list = "kraft topics list --command-config client";
    for file in [&own, &confluent, &event_hubs, &aiven, &redpanda, &msk] {
        user.write("client", file);
        let said = user.runs(list);
        assert!(!said.contains("warning"), "{said}");
        user.runs("kraft clusters add it --replace --command-config client && cd / && kraft clusters test it && kraft kafka-topics --list --cluster it");
    }
    user.fails(&format!("{list} -X sasl.username=app"), "set both");
    user.fails(&format!("{list} -X sasl.password=other"), "set both");
    user.fails(&format!("unset PW; {list}"), "the variable PW is not set");
    user.check(
        &format!("{list} -X enable.ssl.certificate.verification=false"),
        true,
        "no effect in kraft: enable.ssl",
    );
    for (mechanism, advice) in [
        ("AWS_MSK_IAM", "AWS IAM, write a token to a file"),
        ("GSSAPI", "Kerberos"),
        ("OAUTHBEARER", "fetches no tokens"),
    ] {
        user.fails(&format!("{list} -X sasl.mechanism={mechanism}"), advice);
    }
}

#[test]
fn consume_takes_a_pattern_an_end_and_the_registry_of_the_profile() {
    let (_cluster, user) = production("");
    user.write("records", r#"[{"value": "old", "timestamp_ms": 1700000000000}, {"value": "new", "timestamp_ms": 1700000060000}]"#);
    user.runs("for name in log-a log-b blog-c; do kraft topics create $name -p 1 -c retention.ms=-1 && kraft produce $name --json -f records; done");
    assert_eq!(user.runs("kraft consume --regex 'log-.*' --until 1700000060"), "old\nold\n");
    assert_eq!(
        user.runs("kraft consume --regex 'log-.*' --from-beginning -n 4").lines().count(),
        4
    );
    user.check("kraft consume log-a -g readers --until 1700000060", true, "old\ncluster");
    assert!(user.runs("kraft consume log-a -g readers -e").starts_with("new\n"));
    user.fails("kraft consume --regex log -e", "no topic");
    user.check("kraft consume --regex log-a log -e", true, "'log' matches no topic");
    user.check("kraft consume log-a -o @10m --until 1h", true, "not later than --offset");
    user.check("kraft consume log-a --until 10", true, "in 1970");
    user.check(
        "kraft consume orders -e -X group.id=billing",
        true,
        "group.id=billing has no effect",
    );
    user.fails("kraft consume orders -e -X isolation.level=committed", "read_committed");
    user.runs(r#"kraft produce orders --schema text.avsc <<< '"typed"'"#);
    assert_eq!(user.runs("kraft consume orders -o -1 -e"), "\"typed\"\n");
}

#[test]
fn bash_completes_names_and_runs_none() {
    let (_cluster, user) = production("");
    user.write("kraft/clusters.properties", "$(>made)=127.0.0.1:1\n");
    user.runs(
        "kraft completion bash > script && kraft consume orders --from-beginning -e -g '$(>made)'",
    );
    let offered = |line: &str| {
        user.runs(&format!(
            r#". ./script; COMP_LINE="{line}"; COMP_POINT=${{#COMP_LINE}}; _kraft kraft; echo "${{COMPREPLY[@]}}""#
        ))
    };
    assert_eq!(offered("kraft topics -b $BROKER describe or"), "orders\n");
    assert_eq!(offered("kraft groups reset-offsets readers --topic o"), "orders\n");
    assert_eq!(offered("kraft partitions list or"), "orders\n");
    assert_eq!(offered("kraft transactions find-hanging or"), "orders\n");
    assert!(!offered("kraft topics alter orders --partitions ").contains("orders"));
    assert_eq!(offered("kraft consume --group "), "\\$\\(\\>made\\)\n");
    assert_eq!(offered("kraft topics list --cluster "), "\\$\\(\\>made\\) prod\n");
    user.runs("! grep -F '>made' script && test ! -e made");
}

#[test]
fn advice_reminds_of_the_options_that_have_chosen_the_cluster() {
    let (_cluster, user) = production("");
    let reminder = "note: commands for this cluster need ";
    user.fails(
        "kraft topics describe missing --cluster prod",
        &format!("{reminder}--cluster prod\n"),
    );
    let said = user.fails("kraft topics describe missing -b $BROKER -X client.id=secret", reminder);
    assert!(said.contains("need -b 127.0.0.1:") && said.ends_with(" -X ...\n"), "{said}");
    // The variable still holds for the next command.
    assert!(!user.fails("kraft topics describe missing", "kraft topics list").contains(reminder));
}

#[test]
fn a_mistaken_address_does_not_lead_to_the_cluster_of_the_variable() {
    let (_cluster, user) = production("");
    for option in ["brokers=127.0.0.1:1", "BOOTSTRAP_SERVER=127.0.0.1:1", "bootstrap.servers="] {
        user.fails(&format!("kraft topics delete orders -X {option}"), "bootstrap.servers");
    }
    user.fails("kraft rpk topic list", "KRAFT_CLUSTER is set");
    user.fails(
        "kraft topics describe orders -X security.protocol=SSL --timeout-ms 3000",
        "if this listener does not encrypt",
    );
}

#[test]
fn a_silent_bootstrap_server_leaves_time_for_the_next_one() {
    let (_cluster, user) = production("");
    let silent = std::net::TcpListener::bind("127.0.0.1:0").expect("some port is free");
    let first = silent.local_addr().expect("it is bound");
    user.check(
        &format!(
            "kraft topics list -b {first},$BROKER -X socket.connection.setup.timeout.ms=30000"
        ),
        true,
        "orders",
    );
}

#[test]
fn zsh_takes_no_part_of_a_values_name_for_a_command() {
    let script = User::new().runs("kraft completion zsh");
    assert!(script.contains(r"]:HOST\:PORT:") && !script.contains("]:HOST:PORT"));
}
