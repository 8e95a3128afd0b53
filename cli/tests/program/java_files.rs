//! Properties and JAAS mean to kraft what they mean to Java and Kafka.
//!
//! `tests/files/compare.sh` records Java's results for generated inputs, or runs these tests on new ones.
//! `tests/interop/java_files.py` logs in with such files at running nodes.

use std::fs;
use std::io::Write;
use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use kraft_config::{NodeConfig, Sources, parse_properties, read_properties};
use kraft_model::Secret;
use kraft_sasl::oauth::{self, TokenError, unsigned};
use kraft_sasl::{Jaas, JaasFile, JavaOptions, OAUTH_MODULE, PLAIN_MODULE};
use serde_json::{Map, Value, json};

/// Gives each of Java's inputs of this kind to `read`, which returns `None` if it refuses one.
fn compare(kind: &str, read: impl Fn(&[u8]) -> Option<Value>) {
    let recorded = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/files/recorded.jsonl");
    let path = std::env::var("KRAFT_TEST_JAVA_CASES").unwrap_or(recorded.to_owned());
    let (mut accepted, mut refused) = (0, 0);
    for line in fs::read_to_string(path).expect("Java's results").lines() {
        let (of, input, javas): (String, String, Option<Value>) =
            serde_json::from_str(line).expect(line);
        let bytes: Vec<u8> = input.chars().map(|byte| byte as u8).collect();
        // Java takes bytes that are no text into its values, and kraft refuses them.
        let is_text = match kind {
            "properties" => !bytes.contains(&0),
            "file" => !bytes.contains(&0) && str::from_utf8(&bytes).is_ok(),
            _ => true,
        };
        if of == kind && is_text {
            assert_eq!(read(&bytes), javas, "{input:?}");
            *if javas.is_some() { &mut accepted } else { &mut refused } += 1;
        }
    }
    println!("{kind}: {accepted} read alike, {refused} refused by both");
    assert!(accepted >= 50 && refused >= 10, "too few cases");
}

fn described(jaas: &Jaas) -> Value {
    let options = jaas.options().map(|(name, _)| (name.to_owned(), json!(jaas.text(name))));
    json!([jaas.module, Map::from_iter(options)])
}

#[test]
fn generated_properties_are_read_as_java_reads_them() {
    compare("properties", |bytes| {
        let mut file = tempfile::NamedTempFile::new().expect("a temporary file");
        file.write_all(bytes).expect("it is writable");
        let text = read_properties(file.path()).expect("it is readable");
        Some(json!(parse_properties(&text).ok()?))
    });
}

#[test]
fn generated_values_of_jaas_are_read_as_kafka_reads_them() {
    compare("value", |bytes| {
        Jaas::parse_as_kafka(&String::from_utf8_lossy(bytes)).ok().as_ref().map(described)
    });
}

#[test]
fn generated_jaas_files_are_read_as_java_reads_them() {
    let options =
        |name: &str| (name == "KAFKA_OPTS").then(|| "-Dknown=value -Xmx1g -Dempty".to_owned());
    let java = JavaOptions::of_variables(options);
    compare("file", |bytes| {
        let file = JaasFile::parse(bytes, &java).ok()?;
        let modules =
            |name| file.section(name).map(|all| Vec::from_iter(all.iter().map(described)));
        let names = ["KafkaServer", "KafkaClient", "inside.KafkaServer", "*"];
        Some(Map::from_iter(names.map(|name| (name.to_owned(), json!(modules(name))))).into())
    });
}

const NODE: &str = "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:9093\n\
                    controller.listener.names=CONTROLLER\nlog.dirs=data\n\
                    listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n";

/// The configuration and its warnings, or the errors.
fn loaded(properties: impl AsRef<[u8]>) -> Result<(NodeConfig, String), String> {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(&file, properties).expect("it is writable");
    let sources = Sources { file: Some(file.path().into()), ..Sources::default() };
    let (config, warnings) = NodeConfig::load(&sources).map_err(|errors| errors.to_string())?;
    Ok((config, warnings.iter().map(|warning| format!("{}\n", warning.message)).collect()))
}

#[test]
fn a_node_reads_its_file_as_people_save_it() {
    let with = |before: &[u8], after: &[u8]| [before, NODE.as_bytes(), after].concat();
    for (file, rack) in [
        (with(b"# ge\xe4ndert\n", b"broker.rack=K\xf6ln"), "Köln"),
        (with(b"", "broker.rack=Köln".as_bytes()), "Köln"),
        (with("\u{feff}".as_bytes(), b"broker.rack\x0ca"), "a"),
        (format!("# one node\n{NODE}broker.rack=a").replace('\n', "\r").into(), "a"),
        (with(b"----------\n", b"==========\nbroker.rack=a\nbroker.rack: b \n"), "b"),
        (with(b"", br"broker.rack=\uD83D\uDE00"), "😀"),
    ] {
        let (config, _) = loaded(file).expect(rack);
        assert!(format!("{config:?}").contains(&format!("rack: Some({rack:?})")), "{rack}");
    }
    let marked = format!("\u{feff}{NODE}broker.rack=Köln");
    let utf16 = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
    let (config, _) = loaded(&utf16).expect("it has its mark");
    assert!(format!("{config:?}").contains("rack: Some(\"Köln\")"));
    let error = loaded(&utf16[2..]).expect_err("it has no mark");
    assert!(error.contains("line 1: it has a zero byte"), "{error}");
}

#[test]
fn the_names_of_clusters_are_properties() {
    let home = tempfile::tempdir().expect("a temporary directory");
    fs::create_dir(home.path().join("kraft")).expect("it is writable");
    let file = b"! ge\xe4ndert\rstaging=first\r=====\rstaging: la\\\r  st \rlive other\r";
    fs::write(home.path().join("kraft/clusters.properties"), file).expect("it is writable");
    let error = |name| {
        let mut kraft = Command::new(env!("CARGO_BIN_EXE_kraft"));
        kraft.args(["topics", "list", "--cluster", name]).env("XDG_CONFIG_HOME", home.path());
        String::from_utf8_lossy(&kraft.output().expect("kraft runs").stderr).into_owned()
    };
    // It has no port, so the error shows it.
    assert!(error("staging").contains("'last'"), "{}", error("staging"));
    assert!(error("absent").contains("has live, staging\n"), "{}", error("absent"));
}

/// A node with the listeners IN and OUT, this JAAS file, and more keys.
fn with_logins(mechanisms: &str, jaas: &str, more: &str) -> Result<(NodeConfig, String), String> {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    fs::write(&file, jaas).expect("it is writable");
    loaded(format!(
        "{NODE}listeners=IN://127.0.0.1:9091,OUT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
         listener.security.protocol.map=IN:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         inter.broker.listener.name=IN\nsasl.enabled.mechanisms={mechanisms}\n\
         java.security.auth.login.config=file:{}\n{more}",
        file.path().display()
    ))
}

fn own_key(listener: &str, options: &str) -> String {
    format!("listener.name.{listener}.plain.sasl.jaas.config={PLAIN_MODULE} required {options};\n")
}

#[test]
fn a_jaas_file_is_read_only_for_a_mechanism_without_a_key_of_its_own() {
    let (one, other) = (own_key("in", "user_a=a"), own_key("out", "user_b=a"));
    let error = with_logins("PLAIN", "broken", &one).expect_err("OUT needs the file");
    assert!(error.contains("OUT: line 1") && !error.contains("IN: "), "{error}");
    with_logins("PLAIN", "broken", &(one + &other)).expect("nobody needs the file");
}

#[test]
fn an_error_in_a_jaas_file_has_its_line_and_no_password() {
    for (file, expected) in [
        ("KafkaServer {\r\nC required\r\nuser_a=1tulip; };", "line 3: an option has no value"),
        ("KafkaServer {\nC required user_a=\"tulip;\n};", "line 2: a quote is not closed"),
        ("KafkaServer {\nC required user_a=\"${tulip}\";\n};", "line 2: a value has ${NAME}"),
        ("KafkaServer { C required user_a=tulip; }\n", "line 1: no semicolon follows the }"),
        ("KafkaClient { C required password=tulip; };", "no section in.KafkaServer or KafkaServer"),
    ] {
        let error = with_logins("PLAIN", file, "").expect_err(file);
        assert!(error.contains(expected) && !error.contains("tulip"), "{error}");
    }
}

#[test]
fn a_jaas_file_may_have_a_mark_and_latin_1_only_in_a_comment() {
    let parse = |bytes: &[u8]| JaasFile::parse(bytes, &JavaOptions::of_variables(|_| None));
    let file =
        parse(b"\xef\xbb\xbfA { // ge\xe4ndert\nC required user_a=b; };").expect("it is text");
    assert_eq!(file.section("A").expect("the mark is no letter")[0].text("user_a"), Some("b"));
    for wrong in [&b"A {\nC required user_a=\"\xe4\"; };"[..], b"A {\nC required user_\xe4=b; };"] {
        let error = parse(wrong).expect_err("it would be garbled");
        assert!(error.starts_with("line 2: it has bytes that are not UTF-8"), "{error}");
    }
}

#[test]
fn a_value_that_only_kraft_accepts_keeps_working_with_a_warning() {
    let jaas = Jaas::parse("C required user_a@b=12/3;").expect("it is accepted");
    assert_eq!(jaas.text("user_a@b"), Some("12/3"));
    let keys = own_key("in", "user_a@b=12/3") + &own_key("out", "/* as Kafka */ user_a=b");
    let (_, warnings) = with_logins("PLAIN", "", &keys).expect("it is accepted");
    assert_eq!(warnings.matches("Apache Kafka would refuse it").count(), 1, "{warnings}");
}

#[test]
fn unsigned_tokens_count_only_where_the_configuration_asks_for_them() {
    let load = |options: &str, more| {
        with_logins(
            "OAUTHBEARER",
            &format!("KafkaServer {{ {OAUTH_MODULE} required {options}; }};"),
            more,
        )
    };
    let asks = "unsecuredLoginStringClaim_sub=admin";
    let (_, warnings) = load(asks, "").expect("it is valid");
    assert!(warnings.contains("OUT accepts unsigned tokens"), "{warnings}");

    assert!(load("", "").expect_err("no option").contains("only signed tokens"));
    let (_, warnings) =
        load(asks, "sasl.oauthbearer.jwks.endpoint.url=file:keys").expect("it is valid");
    assert!(!warnings.contains("unsigned"), "keys take precedence: {warnings}");
    let handler = "listener.name.out.oauthbearer.sasl.server.callback.handler.class=my.Validator";
    assert!(
        load(asks, handler).expect_err("a class checks them").contains("OUT: sasl.server.callback")
    );
    let error = load("unsecuredValidatorAllowableClockSkewMs=\"-1\"", "").expect_err("negative");
    assert!(error.contains("ClockSkewMs must be"), "{error}");
}

#[test]
fn an_unsigned_token_is_checked_by_kafkas_rules() {
    use TokenError::{Early, Expired, NotUnsigned, Scope, Times, UnsignedUser};
    let check = |options: &str, algorithm: &str, claims: Value, signature: &str| {
        let jaas = Jaas::parse(&format!("C required {options};")).expect("it is valid");
        let [header, claims] =
            [json!({"alg": algorithm}), claims].map(|it| URL_SAFE_NO_PAD.encode(it.to_string()));
        let message = oauth::message(&Secret::new(format!("{header}.{claims}.{signature}")));
        let rules = unsigned::Rules::of(&jaas).expect("they are valid");
        rules.verify(message.expose(), 100_000.0).map(|bearer| bearer.user)
    };
    let (skew, scope) = (
        "unsecuredValidatorAllowableClockSkewMs=\"1000\"",
        "unsecuredValidatorRequiredScope=\"a b\"",
    );
    for (options, claims, refusal) in [
        ("", json!({"sub": "ann", "exp": 101}), None),
        ("", json!({"sub": "ann", "exp": 100}), Some(Expired)),
        ("", json!({"sub": "ann", "exp": "101"}), Some(Times)),
        ("", json!({"sub": "ann"}), Some(Times)),
        ("", json!({"sub": " ", "exp": 101}), Some(UnsignedUser)),
        ("", json!({"sub": "ann", "iat": 101, "exp": 102}), Some(Early)),
        (skew, json!({"sub": "ann", "iat": 101, "exp": 102}), None),
        (skew, json!({"sub": "ann", "exp": 100}), None),
        (skew, json!({"sub": "ann", "iat": 101, "exp": 101}), Some(Expired)),
        (scope, json!({"sub": "ann", "exp": 101, "scope": ["b", "c", "a"]}), None),
        (scope, json!({"sub": "ann", "exp": 101, "scope": "a b"}), Some(Scope)),
        (
            "unsecuredValidatorPrincipalClaimName=by",
            json!({"sub": "x", "by": "ann", "exp": 101}),
            None,
        ),
    ] {
        let expected = refusal.map_or(Ok("ann".to_owned()), Err);
        assert_eq!(check(options, "none", claims.clone(), ""), expected, "{options} {claims}");
    }
    for (algorithm, signature) in [("RS256", ""), ("none", "AAAA")] {
        assert_eq!(
            check("", algorithm, json!({"sub": "ann", "exp": 101}), signature),
            Err(NotUnsigned)
        );
    }
}
