//! The part of the story for the checksums of format level 10, the files of `kraft export`, and profiles.

use std::path::Path;
use std::process::Output;

use kraft_tests::local::Local;
use serde_json::Value;

use super::answers::includes;
use super::archive::tar;
use super::story::PASSWORD;
use crate::releases::program::{files, printed, read, run, words, write};
use crate::releases::registry::Registry;

const EXPORTS: [(&str, &str); 2] =
    [("export.yaml", "export"), ("export.json", "export --output json")];
const PROFILES: &str = "profiles.tar.gz";
/// This file in the archive has the release's answer to `kraft clusters list`.
const LISTED: &str = "listed.json";
/// The address of the cluster replaces this one in the profiles.
const RECORDED_SERVER: &str = "127.0.0.1:1";

/// Each node has stamped its directory with the program's newest level, whichever release has formatted it.
pub fn assert_is_stored(local: &Local) {
    let version = String::from_utf8(local.run(&["version"])).expect("text");
    let (_, newest) = version.split_once("format level ").expect("it names the level");
    let newest = String::from_iter(newest.chars().take_while(char::is_ascii_digit));
    for node in 1..=3 {
        let data = local.cluster_dir().join(format!("node-{node}/data"));
        let meta = read(&data.join("meta.properties"));
        assert!(
            meta.contains(&format!("kraft.format={newest}\n")) && meta.contains("kraft.crc32c="),
            "{meta}"
        );
        assert!(data.join("__cluster_metadata-0/commit-point").exists());
    }
}

/// Writes the exports of the story's cluster, and profiles of its user ann, into the release's
/// folder.
pub fn record(source: &Local, release: &Path) {
    for (name, command) in EXPORTS {
        write(&release.join(name), run(source, command));
    }
    let local = Local::empty();
    let java = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=\
         org.apache.kafka.common.security.scram.ScramLoginModule required \
         username=\"ann\" password=\"{PASSWORD}\";\n"
    );
    write(&local.dir.path().join("java.properties"), java);
    let login = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanisms=SCRAM-SHA-512 \
                 -X sasl.username=ann -X sasl.password=${env:ANNS_PASSWORD}";
    let (broker, registry) = (source.first_broker().to_string(), Registry::of(source).address);
    for profile in [
        "staging --command-config java.properties --confirm".to_owned(),
        format!("prod {login} --read-only"),
        format!("shop -X security.protocol=SSL --schema-registry https://{registry}"),
        // Only this one fits the broker's listener, and learns the id of the cluster.
        "known --confirm".to_owned(),
    ] {
        succeed(&local, &format!("clusters add {profile} -b {broker}"));
    }
    assert!(local.dir.path().join("config/kraft/clusters/known.id").exists());
    replace_server(&local, &broker, RECORDED_SERVER);
    write(&local.dir.path().join(LISTED), format!("{:#}", listed(&local)));
    let members = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "config", LISTED];
    tar(local.dir.path(), "-czf", &release.join(PROFILES), &members);
}

/// Each export still means exactly the cluster that it was made of.
pub fn assert_matches_exports(local: &Local, release: &Path) {
    for (name, _) in EXPORTS {
        let file = release.join(name);
        let everything = "topics,settings,acls,quotas";
        let check =
            local.output(&["apply", &file.to_string_lossy(), "--check", "--delete", everything]);
        assert!(check.status.success(), "{name}: {}", printed(&check));
    }
}

/// The profiles still have their logins and their protection.
pub fn use_profiles(release: &Path, login_server: &str) {
    let local = Local::empty();
    tar(local.dir.path(), "-xzf", &release.join(PROFILES), &[]);
    let recorded = serde_json::from_str(&read(&local.dir.path().join(LISTED))).expect("JSON");
    let found = listed(&local);
    assert!(includes(&found, &recorded), "the release: {recorded}\nthis build:  {found}");
    replace_server(&local, RECORDED_SERVER, login_server);
    for (profile, protection) in [("staging", "--yes"), ("prod", "read-only")] {
        let consume = "consume orders --from-beginning --max-messages 1";
        assert!(!succeed(&local, &format!("{consume} --cluster {profile}")).is_empty());
        let deletion = with_profiles(&local, &format!("topics delete orders --cluster {profile}"));
        let said = printed(&deletion);
        assert!(!deletion.status.success() && said.contains(protection), "{said}");
    }
}

fn replace_server(local: &Local, old: &str, new: &str) {
    for file in files(&local.dir.path().join("config")) {
        write(&file, read(&file).replace(old, new));
    }
}

/// The profiles, without the paths of their files.
fn listed(local: &Local) -> Value {
    let mut profiles: Vec<Value> =
        serde_json::from_slice(&succeed(local, "clusters list --output json")).expect("a list");
    for profile in &mut profiles {
        profile.as_object_mut().expect("a profile").remove("file");
    }
    profiles.into()
}

fn with_profiles(local: &Local, line: &str) -> Output {
    let mut command = local.command(&words(line));
    command.env("XDG_CONFIG_HOME", local.dir.path().join("config")).env("ANNS_PASSWORD", PASSWORD);
    command.output().expect("kraft runs")
}

#[track_caller]
fn succeed(local: &Local, line: &str) -> Vec<u8> {
    let output = with_profiles(local, line);
    assert!(output.status.success(), "kraft {line}: {}", printed(&output));
    output.stdout
}
