//! The work on a schema or a record fails alone. The words `sabotage_*` make it fail (node/isolation/src/sabotage.rs).

use std::fs;
use std::net::TcpStream;
use std::process::Output;

use kraft_tests::eventually;
use kraft_tests::http;
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wire::{self, Connection};
use serde_json::{Value, json};

const SABOTAGE: (&str, &str) = ("KRAFT_TEST_SABOTAGE", "1");
/// Each word has a part of the error that it causes.
const FAILURES: [(&str, &str); 4] = [
    ("sabotage_panic", "a test has asked for it"),
    ("sabotage_recurse", "overflowed its stack"),
    ("sabotage_loop", "more than 700 ms of processor time"),
    ("sabotage_allocate", "more than 48 MiB of memory"),
];
const SMALL_LIMITS: [(&str, &str); 3] = [
    SABOTAGE,
    ("KRAFT_SCHEMA_WORKER_MAX_CPU_MS", "700"),
    ("KRAFT_SCHEMA_WORKER_MAX_MEMORY_BYTES", "50331648"),
];
const VALIDATES: &str = "confluent.value.schema.validation=true";

struct Registry {
    local: Local,
    address: String,
}

#[derive(Debug)]
struct Response {
    status: u16,
    body: Value,
}

impl Response {
    #[track_caller]
    fn assert_error(&self, status: u16, part: &str) {
        let message = self.body["message"].as_str().unwrap_or_default();
        assert!(self.status == status && message.contains(part), "{part}: {self:?}");
    }
}

fn avro(note: &str) -> Value {
    json!({"schema": json!({"type": "string", "note": note}).to_string()})
}

/// A short string of Avro, behind the id of its schema.
fn framed(id: u8, text: &str) -> Vec<u8> {
    [&[0, 0, 0, 0, id, 2 * text.len() as u8], text.as_bytes()].concat()
}

fn protobuf(text: &str) -> Value {
    json!({"schemaType": "PROTOBUF", "schema": text})
}

#[track_caller]
fn assert_fails(output: &Output, parts: &[&str]) {
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(1), "{}: {error}", output.status);
    assert!(parts.iter().all(|part| error.contains(part)), "{parts:?}: {error}");
}

fn response(stream: TcpStream) -> Response {
    let http::Response { status, body } = http::receive(stream).expect("a response");
    Response { status, body: serde_json::from_str(&body).expect("JSON") }
}

impl Registry {
    fn up(shape: &[&str], variables: &[(&str, &str)]) -> Registry {
        let local = Local::empty();
        let mut up =
            local.command(&[&["up", "--detach", "--no-ui", "--port", "0"], shape].concat());
        let output = up.envs(variables.iter().copied()).output().expect("kraft runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Registry::of(local)
    }

    fn of(local: Local) -> Registry {
        let url = local.json(&["status"])["schema_registry"].clone();
        Registry { local, address: url.as_str().expect("a URL").replace("http://", "") }
    }

    fn send(&self, host: &str, request: &str, body: &Value) -> TcpStream {
        let mut stream = TcpStream::connect(&self.address).expect("it listens");
        http::send(&mut stream, request, &[&format!("host: {host}")], &body.to_string())
            .expect("it is taken");
        stream
    }

    fn call(&self, request: &str, body: &Value) -> Response {
        response(self.send("localhost", request, body))
    }

    #[track_caller]
    fn succeed(&self, request: &str, body: &Value) -> Value {
        let response = self.call(request, body);
        assert_eq!(response.status, 200, "{request}: {response:?}");
        response.body
    }

    fn pids(&self) -> Vec<u64> {
        let status = self.local.json(&["status"]);
        let nodes = status["nodes"].as_array().expect("a list");
        nodes.iter().map(|node| node["pid"].as_u64().expect("it runs")).collect()
    }

    fn file(&self, name: &str, text: &str) -> String {
        fs::write(self.local.dir.path().join(name), text).expect("the directory is ours");
        name.to_owned()
    }

    /// Writes a string of Avro to the topic `t`, without the help of a schema.
    fn produce(&self, id: u8, text: &str) -> Output {
        let hex = String::from_iter(framed(id, text).iter().map(|byte| format!("{byte:02x}")));
        let file = self.file("record", &json!({"value_hex": hex}).to_string());
        self.local.output(&["produce", "t", "--json", "--file", &file])
    }

    /// Writes the first version of a subject to `_schemas`, as another registry would.
    fn store(&self, subject: &str, id: u8, mut entry: Value) {
        let key = json!({"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1});
        entry["id"] = id.into();
        let record = json!({"key": key.to_string(), "value": entry.to_string()});
        self.local.feed(&["produce", "_schemas", "--json"], record.to_string().as_bytes());
    }
}

#[test]
fn a_schema_that_panics_loops_or_allocates_without_end_gets_422_and_ends_no_node() {
    let registry = Registry::up(&["--combined", "3"], &SMALL_LIMITS);
    registry.succeed("POST /subjects/a/versions", &avro("first"));
    let pids = registry.pids();
    for (round, (word, why)) in FAILURES.into_iter().enumerate() {
        let failing = registry.send("localhost", "POST /subjects/a/versions", &avro(word));
        let other = registry.succeed("POST /subjects/b/versions", &avro(&round.to_string()));
        assert_eq!(other["version"], round + 1);
        response(failing).assert_error(422, why);
        for request in ["POST /subjects/a", "POST /compatibility/subjects/a/versions"] {
            registry.call(request, &avro(word)).assert_error(422, why);
        }
    }
    let looping = registry.call("POST /subjects/a/versions", &avro("sabotage_loop"));
    looping.assert_error(422, "(schema.worker.max.cpu.ms)");
    assert_eq!(registry.succeed("GET /subjects/a/versions", &Value::Null), json!([1]));
    assert_eq!(registry.pids(), pids);
}

#[test]
fn a_record_that_ends_its_worker_is_refused_and_the_next_one_is_written() {
    let registry = Registry::up(&["--combined", "1"], &SMALL_LIMITS);
    registry.succeed("POST /subjects/t-value/versions", &avro("text"));
    registry.local.run(&["topics", "create", "t", "--config", VALIDATES]);
    let pids = registry.pids();
    for (word, why) in FAILURES {
        assert_fails(&registry.produce(1, word), &["INVALID_RECORD", "record 0 of a batch", why]);
        assert!(registry.produce(1, "good").status.success());
    }
    let written = registry.local.run(&["consume", "t", "--from-beginning", "--exit-at-end"]);
    assert_eq!(String::from_utf8_lossy(&written), "\"good\"\n".repeat(FAILURES.len()));
    assert_eq!(registry.pids(), pids);
}

#[test]
fn waiting_uses_up_no_limit_and_a_slow_batch_is_validated_to_its_end_in_turns() {
    const INVALID_RECORD: i16 = 87;
    let registry = Registry::up(&["--combined", "1"], &SMALL_LIMITS);
    registry.succeed("POST /subjects/t-value/versions", &avro("text"));
    registry.local.run(&["topics", "create", "t", "--config", VALIDATES]);
    assert!(registry.produce(1, "good").status.success());
    let mut connection = Connection::open(registry.local.first_broker()).expect("it listens");
    let (slow, good) = (framed(1, "sabotage_dawdle"), framed(1, "good"));
    // A worker gets 512 records at once, so the second turn begins with the last one.
    for (last, error) in [(&good[..], 0), (&good[..good.len() - 1], INVALID_RECORD)] {
        let values = [vec![&slow[..]; 512], vec![last]].concat();
        let produced = wire::produce(&mut connection, "t", 0, 1, batch(&values, Producer::NONE));
        assert_eq!(produced.expect("the broker answers").0, error);
    }
}

#[test]
fn a_stored_schema_that_ends_its_worker_closes_neither_the_registry_nor_its_subject() {
    let registry = Registry::up(&["--combined", "1"], &SMALL_LIMITS);
    registry.succeed("POST /subjects/a/versions", &avro("first"));
    registry.store("t-value", 2, avro("sabotage_panic"));
    registry.local.run(&["topics", "create", "t", "--config", VALIDATES]);
    registry.local.run(&["restart", "1"]);
    let pids = registry.pids();
    assert_eq!(registry.succeed("GET /subjects", &Value::Null), json!(["a", "t-value"]));
    assert_fails(&registry.produce(2, "good"), &["has the schema 2, which cannot be parsed"]);
    let register = "POST /subjects/t-value/versions";
    registry.call(register, &avro("next")).assert_error(422, "compared with version 1");
    registry.succeed("PUT /config/t-value", &json!({"compatibility": "NONE"}));
    assert_eq!(registry.succeed(register, &avro("next"))["version"], 2);
    assert_eq!(registry.pids(), pids);
}

#[test]
fn commands_print_an_error_for_a_schema_or_a_record_that_ends_their_worker() {
    // Without the variable the words mean nothing to the cluster.
    let registry = Registry::up(&["--combined", "1", "--topic", "t:1"], &[]);
    let run = |arguments: &[&str]| {
        registry.local.command(arguments).envs(SMALL_LIMITS).output().expect("kraft runs")
    };
    for (word, why) in FAILURES {
        let file = registry.file("bad.avsc", avro(word)["schema"].as_str().expect("a text"));
        assert_fails(&run(&["schemas", "check", &file, "--against", &file]), &["bad.avsc", why]);
        registry.succeed("POST /subjects/harmless/versions", &avro(word));
    }
    let checked = run(&["schemas", "register", "a", "bad.avsc"]);
    assert_fails(&checked, &["KRAFT_SCHEMA_WORKER_MAX_MEMORY_BYTES"]);

    let schema = registry.file("good.avsc", "\"string\"");
    let lines = registry.file("lines", "\"one\"\n\"sabotage_panic\"\n\"three\"\n");
    let produce = ["produce", "t", "--schema", &schema, "--file", &lines];
    assert_fails(&run(&produce), &["line 2 cannot be encoded", "crashed"]);
    registry.local.run(&produce);
    let read = run(&["consume", "t", "--from-beginning", "--exit-at-end", "--output", "json"]);
    let records = serde_json::Deserializer::from_slice(&read.stdout).into_iter::<Value>();
    let decoded = records.map(|record| record.expect("JSON")["value_decoded"].clone());
    assert_eq!(Value::from_iter(decoded), json!(["one", "one", null, "three"]));
}

#[test]
fn records_that_go_to_the_worker_together_keep_their_order_and_their_errors() {
    let registry = Registry::up(&["--combined", "1", "--topic", "t:1", "--topic", "v:1"], &[]);
    let (local, schema) = (&registry.local, registry.file("long.avsc", "\"long\""));
    let numbers = String::from_iter((0..1_200).map(|number| format!("{number}\n")));
    let lines = registry.file("lines", &format!("\n{numbers}bad\n1\n"));
    let produced = local.output(&["produce", "t", "--schema", &schema, "--file", &lines]);
    assert_fails(&produced, &["the value in line 1202 does not fit its schema"]);
    let read = |topic, options: &[&str]| {
        let consume = ["consume", topic, "--from-beginning", "--exit-at-end"];
        String::from_utf8(local.run(&[&consume, options].concat())).expect("text")
    };
    assert_eq!(read("t", &[]), numbers);

    local.run(&["topics", "alter", "v", "--set", VALIDATES]);
    let good = format!("{}\n", json!({"value_hex": "000000000102"})).repeat(1_200);
    let bad = json!({"value_hex": "0000000001ff"});
    let produce = |text: &str| {
        local.output(&["produce", "v", "--json", "--file", &registry.file("dump", text)])
    };
    assert!(produce(&good).status.success());
    assert_fails(&produce(&format!("{good}{bad}")), &["does not fit its schema 1"]);

    let generated = |topic, count| {
        local.run(&["topics", "create", topic, "--partitions", "1"]);
        let schemas = ["--schema", &schema, "--key-schema", &schema];
        local
            .run(&[&["produce", topic, "--seed", "1", "--generate", count][..], &schemas].concat());
        read(topic, &["--print-key"])
    };
    let (few, many) = (generated("few", "300"), generated("many", "600"));
    let lines = Vec::from_iter(many.lines());
    assert!(many.starts_with(&few) && lines.len() == 600 && lines[..256] != lines[256..512]);
}

#[test]
fn two_options_with_one_number_are_refused_unless_they_are_stored() {
    let registry = Registry::up(&["--combined", "1"], &[]);
    let text = |kind: &str, value: &str| {
        format!(
            "syntax = 'proto3'; import 'google/protobuf/descriptor.proto';
            extend google.protobuf.FieldOptions {{ string owner = 50001; {kind} pii = 50001; }}
            message Customer {{ string email = 1 [(pii) = {value}]; }}"
        )
    };
    let why = "owner and pii of google.protobuf.FieldOptions both have the number 50001";
    for text in [text("bool", "true"), text("string", "'yes'")] {
        registry.call("POST /subjects/a/versions", &protobuf(&text)).assert_error(422, why);
        let file = registry.file("customer.proto", &text);
        let checked = registry.local.output(&["schemas", "check", &file, "--against", &file]);
        assert_fails(&checked, &[why]);
    }
    // An earlier release has accepted the first, and the library panics at the second.
    registry.succeed("POST /subjects/a/versions", &avro("first"));
    registry.store("strings", 2, protobuf(&text("string", "'yes'")));
    registry.store("mixed", 3, protobuf(&text("bool", "true")));
    registry.succeed("GET /schemas/ids/2?format=serialized", &Value::Null);
    registry
        .call("GET /schemas/ids/3?format=serialized", &Value::Null)
        .assert_error(422, "crashed");
}

#[test]
fn limits_are_checked_before_the_work_that_would_exceed_the_memory() {
    let registry = Registry::up(&["--combined", "1"], &SMALL_LIMITS[2..]);
    let fields = String::from_iter((1..=20).map(|number| format!("string f{number} = {number};")));
    let messages = (0..3_000).map(|number| format!("message M{number} {{ {fields} }}\n"));
    let large = protobuf(&format!("syntax = 'proto3';\n{}", String::from_iter(messages)));
    registry.call("POST /subjects/a/versions", &large).assert_error(422, "50000 declarations");
    let many = json!({"schema": "\"int\"", "other": vec![json!({"a": 0}); 30_000]});
    registry.call("POST /subjects/a/versions", &many).assert_error(422, "50000 values");
}

#[test]
fn the_registry_of_a_local_cluster_does_not_answer_under_the_name_of_a_web_site() {
    let allowed = "schema.registry.allowed.hosts=registry.example.org";
    for shape in [&["--combined", "1"][..], &["--combined", "1", "--set", allowed]] {
        let registry = Registry::up(shape, &[]);
        registry.succeed("POST /subjects/a/versions", &avro("first"));
        let call = |host, request| response(registry.send(host, request, &Value::Null));
        for host in ["site.example:9081", "127.0.0.1.site.example", "localhost.example", "top."] {
            for request in ["GET /schemas", "DELETE /subjects/a"] {
                call(host, request).assert_error(421, "schema.registry.allowed.hosts");
            }
        }
        for host in [
            "10.0.0.1:1",
            "[::1]:1",
            "schema-registry:8081",
            "HOST.docker.internal:1",
            "localhost.",
            "localhost.localdomain",
        ] {
            assert_eq!(call(host, "GET /subjects").body, json!(["a"]), "{host}");
        }
        let status = call("Registry.example.org:1", "GET /subjects").status;
        assert_eq!(status, if shape.contains(&allowed) { 200 } else { 421 });
    }
}

#[cfg(target_os = "linux")]
mod processes {
    use std::process::Command;

    use kraft_tests::binary::binary;
    use rustix::process::{Pid, Signal, kill_process};

    use super::*;

    const PATIENT: [(&str, &str); 2] = [SABOTAGE, ("KRAFT_SCHEMA_WORKER_MAX_CPU_MS", "600000")];

    /// `None` if the process has ended.
    fn parent_of(pid: u64) -> Option<u64> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let mut fields = stat.rsplit_once(") ")?.1.split(' ');
        fields.next().filter(|state| *state != "Z")?;
        fields.next()?.parse().ok()
    }

    fn workers_of(node: u64) -> Vec<u64> {
        let entries = fs::read_dir("/proc").expect("this is Linux").flatten();
        let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        pids.filter(|pid| parent_of(*pid) == Some(node)).collect()
    }

    /// The process may have ended meanwhile.
    fn kill(pid: u64) {
        let _ = kill_process(Pid::from_raw(pid as i32).expect("a pid"), Signal::KILL);
    }

    #[test]
    fn reads_and_records_do_not_wait_for_stuck_workers_whose_end_is_not_the_fault_of_the_schema() {
        let registry = Registry::up(&["--combined", "1"], &PATIENT);
        let node = registry.pids()[0];
        registry.local.run(&["topics", "create", "t", "--config", VALIDATES]);
        registry.succeed("GET /subjects", &Value::Null);
        assert_eq!(workers_of(node), [0; 0], "a cluster without schemas has no worker");
        registry.succeed("POST /subjects/t-value/versions", &avro("first"));

        let stuck = [(); 2].map(|()| {
            registry.send("localhost", "POST /subjects/a/versions", &avro("sabotage_wait"))
        });
        eventually("both have a worker", || (workers_of(node).len() == 2).then_some(()));
        assert_eq!(registry.succeed("GET /subjects", &Value::Null), json!(["t-value"]));
        registry.succeed("GET /subjects/t-value/versions/latest", &Value::Null);
        registry.succeed("PUT /config", &json!({"compatibility": "FULL"}));
        assert!(registry.produce(1, "good").status.success());

        let waiting = stuck.map(|stream| std::thread::spawn(|| response(stream)));
        eventually("both are answered", || {
            workers_of(node).into_iter().for_each(kill);
            waiting.iter().all(|thread| thread.is_finished()).then_some(())
        });
        for thread in waiting {
            let response = thread.join().expect("a response");
            assert_eq!(response.status, 500, "{response:?}");
        }
        assert_eq!(registry.succeed("POST /subjects/a/versions", &avro("next"))["id"], 2);
    }

    #[test]
    fn a_node_starts_workers_after_its_program_is_deleted_and_they_end_with_it() {
        let folder = binary().parent().expect("a folder");
        let (copy, local) = (tempfile::tempdir_in(folder).expect("it is ours"), Local::empty());
        let program = copy.path().join("kraft");
        fs::hard_link(binary(), &program).expect("they are on one disk");
        let mut up = Command::new(&program);
        up.args(["up", "--detach", "--no-ui", "--no-restart", "--port", "0", "--combined", "1"]);
        let up = up.arg("--dir").arg(local.cluster_dir()).envs(PATIENT).output();
        assert!(up.expect("kraft runs").status.success());
        fs::remove_file(&program).expect("it is ours");

        let registry = Registry::of(local);
        let node = registry.pids()[0];
        let _looping =
            registry.send("localhost", "POST /subjects/a/versions", &avro("sabotage_loop"));
        eventually("it has a worker", || workers_of(node).pop());
        registry.succeed("POST /subjects/b/versions", &avro("first"));
        let workers = workers_of(node);
        assert_eq!(workers.len(), 2, "one loops, and one is idle");
        kill(node);
        eventually("both end", || {
            workers.iter().all(|pid| parent_of(*pid).is_none()).then_some(())
        });
    }
}
