//! A compose file without mounts reaches no file and no program of this machine.

use std::fs;
use std::path::PathBuf;

use kraft_tests::local::Local;
use serde_json::{Value, json};

use crate::compose::{compose, get_at_host, project, write};

const SECRET: &str = "text of this machine";

/// A project with a running broker. The directory `outside` plays the rest of this machine.
struct Shop {
    local: Local,
    outside: PathBuf,
}

impl Shop {
    /// `OUTSIDE` in the services stands for the path of that directory.
    fn up(services: &Value) -> Shop {
        let local = project("");
        let outside = local.dir.path().join("outside");
        fs::create_dir(&outside).expect("it is ours");
        fs::write(outside.join("secret.avsc"), format!("{SECRET}\n")).expect("it is ours");
        let file = json!({ "services": services }).to_string();
        write(&local, "compose.yaml", &file.replace("OUTSIDE", &outside.to_string_lossy()));
        compose(&local, "up --wait");
        Shop { local, outside }
    }

    /// Runs a script in the broker's container. Returns its exit code and all that it has printed.
    fn exec(&self, script: &str) -> (Option<i32>, String) {
        let script = script.replace("OUTSIDE", &self.outside.to_string_lossy());
        let output = self.local.output(&["compose", "exec", "kafka", "sh", "-c", &script]);
        let printed = [output.stdout, output.stderr].concat();
        (output.status.code(), String::from_utf8_lossy(&printed).into_owned())
    }

    #[track_caller]
    fn assert_outside_is_untouched(&self) {
        let entries = self.outside.read_dir().expect("it exists");
        let names = Vec::from_iter(entries.map(|entry| entry.expect("it is ours").file_name()));
        assert_eq!(names, ["secret.avsc"]);
    }
}

#[test]
fn only_client_commands_of_kraft_run_in_a_container() {
    let shop = Shop::up(&json!({ "kafka": { "image": "apache/kafka" } }));
    for command in [
        "kraft run --docker-api -- /usr/bin/touch OUTSIDE/marker",
        "kraft up --detach --port 0 --dir OUTSIDE/cluster",
        "kraft down --delete --dir OUTSIDE",
        "kraft stop --delete --dir OUTSIDE",
        "kraft check --list --report OUTSIDE/report",
        "kraft node --from-environment --log OUTSIDE/log",
        "kraft storage format --config /etc/kafka/server.properties --cluster-id a",
    ] {
        let (code, printed) = shop.exec(command);
        assert!(code == Some(127) && printed.contains("only kraft's client commands"), "{printed}");
    }
    let (code, printed) =
        shop.exec("kafka-storage.sh.sh format -c none --join OUTSIDE/secret.avsc");
    assert_eq!(code, Some(127), "{printed}");
    shop.assert_outside_is_untouched();
}

#[test]
fn variables_and_keys_lead_nowhere_but_into_the_container() {
    let shop = Shop::up(&json!({ "kafka": {
        "image": "apache/kafka",
        "command": "kafka-server-start config/server.properties --override log.dirs=OUTSIDE/data",
        "environment": {
            "LD_DEBUG": "libs",
            "LD_DEBUG_OUTPUT": "OUTSIDE/loader",
            "KAFKA_AUDIT_LOG_DIR": "OUTSIDE/audit",
            "KAFKA_TRACE_DIR": "../../../../../../../../../../../..OUTSIDE/traces",
            "OWN_NAME": "PLAINTEXT",
        },
    }}));
    // A script sees all variables, and so do the placeholders in a client's properties.
    let script = "set -e; test -d OUTSIDE/audit; test -d OUTSIDE/traces; echo $LD_DEBUG
        printf 'config.providers=env\\nsecurity.protocol=${env:OWN_NAME}' > client.properties
        kraft topics list --command-config client.properties";
    let (code, printed) = shop.exec(script);
    assert!(code == Some(0) && printed.starts_with("libs\n"), "{printed}");
    shop.assert_outside_is_untouched();
}

#[test]
fn commands_read_and_write_the_files_of_the_container() {
    let variables = ["SCHEMA_REGISTRY_URL=http://localhost:9092"];
    let shop = Shop::up(&json!({ "kafka": { "image": "apache/kafka", "environment": variables } }));
    let script = r#"set -e; mkdir /work; cd /work; echo own > /work/lines; echo '"string"' > a.avsc
        kraft topics create notes
        kraft produce notes --file /work/lines; kraft produce notes --file ../work/lines
        kraft schemas register names-value /work/a.avsc
        kraft fixture save OUTSIDE/saved.tar; test -s OUTSIDE/saved.tar"#;
    let (code, printed) = shop.exec(script);
    assert_eq!(code, Some(0), "{printed}");

    let above = "../".repeat(20);
    for path in ["OUTSIDE", "/dev/..OUTSIDE", &format!("{above}OUTSIDE"), "/proc/1/rootOUTSIDE"] {
        let (_, printed) = shop.exec(&format!(
            "F={path}/secret.avsc; kraft produce notes --file $F; kraft schemas register a $F
            kafka-configs --bootstrap-server localhost:9092 --alter --topic notes --add-config-file $F"
        ));
        assert_eq!(printed.matches("No such file").count(), 3, "{printed}");
        assert!(!printed.contains("/compose/"), "it names the container's directory: {printed}");
    }
    let records = shop.local.run(&["consume", "notes", "--from-beginning", "--exit-at-end"]);
    assert_eq!(records, b"own\nown\n");
    shop.assert_outside_is_untouched();
}

#[test]
fn a_command_writes_nothing_into_a_mount() {
    let shop =
        Shop::up(&json!({ "kafka": { "image": "apache/kafka", "volumes": ["OUTSIDE:/mnt"] }}));
    for script in ["kraft fixture save /mnt/saved.tar", "PWD=/mnt/new kraft topics list"] {
        let (_, printed) = shop.exec(script);
        assert!(printed.contains("only read their mounts"), "{printed}");
    }
    shop.assert_outside_is_untouched();
}

#[test]
fn the_registry_answers_only_under_private_names_and_those_of_its_project() {
    let shop = Shop::up(&json!({
        "kafka": { "image": "apache/kafka", "ports": ["9092"] },
        "registry": {
            "image": "confluentinc/cp-schema-registry",
            "hostname": "schemas.shop.example",
            "ports": ["8081"],
            "environment": { "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": "kafka:9092" },
        },
    }));
    for service in ["registry", "kafka"] {
        for (host, status) in [("registry", 200), ("schemas.shop.example", 200), ("a.example", 421)]
        {
            let response = get_at_host(&shop.local, service, host, "/subjects");
            assert!(response.starts_with(&format!("HTTP/1.1 {status}")), "{host}: {response}");
        }
    }
}
