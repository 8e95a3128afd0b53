//! How `kraft compose` reads its files. The expected values are those of Docker's compose 5.5.1.

use std::fs;

use kraft_tests::local::Local;
use serde_json::{Value, json};

/// The result of `kraft compose config`.
struct Config {
    /// It is null after a failure.
    services: Value,
    said: String,
}

fn config(files: &[(impl AsRef<str>, impl AsRef<str>)]) -> Config {
    let local = Local::empty();
    for (name, text) in files {
        fs::write(local.dir.path().join(name.as_ref()), text.as_ref()).expect("it is ours");
    }
    let output = local.output(&["compose", "config"]);
    let said = String::from_utf8(output.stderr).expect("text");
    assert!(matches!(output.status.code(), Some(0 | 1)), "{}: {said}", output.status);
    let mut config: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
    Config { services: config["services"].take(), said }
}

#[test]
fn a_command_is_split_as_by_dockers_compose() {
    for (command, words) in [
        (r#"sh -c "printf 'a=1\nb=2'""#, json!(["sh", "-c", "printf 'a=1\nb=2'"])),
        (r#"a\tb 'c\td' "e\rf" g\\n"#, json!(["a\tb", r"c\td", "erf", r"g\n"])),
        (r#"echo $$(a "b"; c) `d | e` f"#, json!(["echo", r#"$$(a "b"; c)"#, "`d | e`", "f"])),
    ] {
        let file = json!({"services": {"a": {"command": command}}}).to_string();
        assert_eq!(config(&[("compose.yaml", file)]).services["a"]["command"], words);
    }
}

#[test]
fn brackets_and_quotes_need_no_indentation() {
    let file = "services:\n  a:\n    entrypoint: [\n      sh, -c\n    ]
    command: \"'\n      ls\n    '\"\n";
    let service = &config(&[("compose.yaml", file)]).services["a"];
    assert_eq!(
        [&service["entrypoint"], &service["command"]],
        [&json!(["sh", "-c"]), &json!([" ls "])]
    );
}

#[test]
fn included_services_are_merged_and_can_be_extended() {
    let Config { services, said } = config(&[
        (
            "compose.yaml",
            "include: [first.yaml, second.yaml, first.yaml]
services:
  kafka: {extends: base, environment: [OWN=1], env_file: own.env}
  base: {hostname: base, working_dir: /base}
  changed: {extends: kafka}
  copy: {extends: only}",
        ),
        (
            "first.yaml",
            "services:
  kafka: {hostname: first, ports: !override [1], links: [only], env_file: first.env}
  only: {image: only}",
        ),
        ("second.yaml", "services: {kafka: {image: second, hostname: second, ports: [2]}}"),
        ("first.env", "A=first\nB=first"),
        ("own.env", "A=own"),
    ]);
    let kafka = &services["kafka"];
    let texts = ["image", "hostname", "working_dir"].map(|key| &kafka[key]);
    assert_eq!(texts, ["second", "first", "/base"], "{said}");
    assert_eq!(kafka["environment"], json!({"A": "own", "B": "first", "OWN": "1"}));
    assert_eq!(kafka["links"], json!(["only"]));
    assert_eq!(kafka["ports"].as_array().map(Vec::len), Some(2));
    assert_eq!((&services["changed"], &services["copy"]), (kafka, &services["only"]));
}

#[test]
fn no_key_is_dropped_in_silence() {
    // Each line that has a key for a warning ends with it.
    let file = "include:
  - {path: other.yaml, env_files: a} # env_files
services:
  kafka:
    x-own: {any: key}
    user: kafka
    username: kafka # username
    initial_topics: a # initial_topics
    memory: 1g # memory
    volumes_from: [other] # volumes_from
    labels: {any: key}
    logging: {options: {any: key}, environment: {A: 1}} # environment
    ports: [{target: 1, publish: 2, mode: host}] # publish
    volumes: [{type: tmpfs, target: /a, readonly: true}] # readonly
    env_file: [{path: absent, required: false, optional: true}] # optional
    depends_on: {other: {conditions: service_healthy}} # conditions
    networks: {default: {alias: [a]}} # alias
    secrets: [{source: word, path: /word}] # path
    extends: {service: other, from: other.yaml} # from
    deploy:
      restart_policy: {condition: any} # restart_policy
      resources: {limits: {cpus: 1, mem: 1g}} # mem
networks: {default: {ipam: {config: [{subnets: a}]}}} # subnets
volumes: {data: {externel: true}} # externel
secrets: {word: {file: word, content: a}} # content
configs: {text: {content: a, template_driver: golang}} # template_driver
";
    let said = config(&[("compose.yaml", file), ("other.yaml", "services: {other: {}}")]).said;
    let mut count = 0;
    for (number, line) in (1..).zip(file.lines()) {
        let Some((_, key)) = line.split_once(" # ") else { continue };
        let warning = format!("compose.yaml, line {number}: kraft leaves out the key '{key}'");
        assert!(said.contains(&warning), "{warning} is not in: {said}");
        count += 1;
    }
    assert_eq!(said.lines().count(), count, "{said}");
    assert!(said.contains("did you mean 'external'?"), "{said}");
}

fn lines(count: usize, line: impl Fn(usize) -> String) -> String {
    (0..count).map(|number| line(number) + "\n").collect()
}

#[track_caller]
fn assert_refused(files: &[(impl AsRef<str>, impl AsRef<str>)], cause: &str) {
    let Config { services, said } = config(files);
    assert!(services.is_null() && said.contains(cause) && said.contains("limit"), "{said}");
}

#[test]
fn variables_cannot_expand_without_a_limit() {
    let doubling = |count| {
        "V0=abcdefgh\n".to_owned() + &lines(count, |last| format!("V{}=$V{last}$V{last}", last + 1))
    };
    let in_env = |count, file: &str| [(".env", doubling(count)), ("compose.yaml", file.to_owned())];
    assert_refused(&in_env(36, "services: {}"), "the variable V");
    let repeated = format!("services: {{a: {{image: {}}}}}", "$V20".repeat(1_000));
    assert_refused(&in_env(20, &repeated), "line 1: with the variable V20");
    let inherited = lines(1_000, |number| format!("  s{number}: {{environment: [V20]}}"));
    assert_refused(&in_env(20, &format!("services:\n{inherited}")), "the variable V20");
    let replicated = "services: {a: {image: $V20, scale: 1000}}";
    assert_refused(&in_env(20, replicated), "its 'replicas'");
    let of_service = "services: {a: {env_file: a.env}}".to_owned();
    assert_refused(&[("a.env", doubling(36)), ("compose.yaml", of_service)], "a.env");
}

#[test]
fn files_and_services_cannot_multiply_without_a_limit() {
    let fourfold = |next: usize| format!("include: [{}]", format!("{next}.yaml,").repeat(4));
    let mut files = Vec::from_iter((1..18).map(|own| (format!("{own}.yaml"), fourfold(own + 1))));
    files.extend([
        ("compose.yaml".to_owned(), fourfold(1)),
        ("18.yaml".to_owned(), "{}".to_owned()),
    ]);
    assert_refused(&files, "expands to more than 128 MiB");

    let base = format!("services:\n  base: {{image: {}}}\n", "a".repeat(200_000));
    let heirs = lines(1_000, |number| format!("  s{number}: {{extends: base}}"));
    assert_refused(&[("compose.yaml", format!("{base}{heirs}"))], "with 'image'");
    let including = format!("include: [base.yaml]\nservices:\n{heirs}");
    assert_refused(&[("compose.yaml", including), ("base.yaml", base)], "with this service");

    let ranges = format!("services: {{a: {{ports: [{}]}}}}", "1-65535,".repeat(1_000));
    assert_refused(&[("compose.yaml", ranges)], "with these ports");
    let replicas = "services: {a: {deploy: {replicas: 4000000000}}}";
    assert_refused(&[("compose.yaml", replicas)], "'replicas'");
}

#[test]
fn a_wide_range_of_ports_hinders_only_a_stand_in() {
    let local = Local::empty();
    let file = "services:
  turn: {image: coturn/coturn, ports: ['49152-65535:49152-65535/udp']}
  kafka: {image: apache/kafka, ports: [1-2000]}";
    fs::write(local.dir.path().join("compose.yaml"), file).expect("the directory is ours");
    let (_, said) = local.failure(&["compose", "up", "--wait"]);
    assert!(said.contains("service 'kafka'") && said.contains("its 'ports'"), "{said}");
}
