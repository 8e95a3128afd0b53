//! Rules for the source code that the compiler cannot check.

use std::fs;
use std::path::{Path, PathBuf};

mod builds;
mod circles;
mod documents;
mod keys;
mod layers;
mod local;
mod messages;
mod plain;
mod rules;
mod shard;
mod shipped;

/// The root of the repository.
fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn read(file: &str) -> String {
    fs::read_to_string(root().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// All files with one of these extensions in a folder of the repository, by their relative paths.
fn files(folder: &str, extensions: &[&str]) -> Vec<(PathBuf, String)> {
    fn walk(dir: &Path, extensions: &[&str], found: &mut Vec<(PathBuf, String)>) {
        for entry in fs::read_dir(root().join(dir)).expect("a folder of the repository") {
            let name = entry.expect("a readable folder").file_name();
            let (path, name) = (dir.join(&name), name.to_string_lossy());
            let is_built = name.starts_with('.') || name == "target" || name == "states";
            if root().join(&path).is_dir() {
                if !is_built {
                    walk(&path, extensions, found);
                }
            } else if extensions.iter().any(|it| path.extension().is_some_and(|own| own == *it)) {
                let text = read(&path.to_string_lossy());
                found.push((path, text));
            }
        }
    }
    let mut found = Vec::new();
    walk(Path::new(folder), extensions, &mut found);
    assert!(!found.is_empty(), "{folder} has none of {extensions:?}");
    found
}

/// Every Rust file under a folder.
fn sources(folder: &str) -> Vec<(PathBuf, String)> {
    files(folder, &["rs"])
}

/// The folders of the workspace's crates.
fn members() -> Vec<String> {
    let manifest = read("Cargo.toml");
    let (_, members) = manifest.split_once("\nmembers = [").expect("a workspace");
    let (members, _) = members.split_once(']').expect("a list of crates");
    members.split('"').skip(1).step_by(2).map(str::to_owned).collect()
}

/// The sources of those crates whose folders are wanted.
fn sources_of(is_wanted: impl Fn(&str) -> bool) -> Vec<(PathBuf, String)> {
    let wanted = members().into_iter().filter(|folder| is_wanted(folder));
    wanted.flat_map(|folder| sources(&format!("{folder}/src"))).collect()
}

/// Whether a crate is a part of the node that users run.
fn is_node(folder: &str) -> bool {
    folder.starts_with("node") && folder != "node/simulation"
}

/// Only a run by hand builds these patches, so this test notices a change of the code around them.
#[test]
fn each_mended_defect_can_be_put_back() {
    let page = read("node/simulation/defects/README.md");
    for (path, patch) in files("node/simulation/defects", &["patch"]) {
        let name = path.file_stem().expect("a name").to_string_lossy();
        assert!(name == "0-switch" || page.contains(&format!("`{name}`")), "{name} has no row");
        for part in patch.split("\n--- a/").skip(1) {
            let source = read(part.lines().next().expect("the name of a file"));
            for hunk in part.split("\n@@").skip(1) {
                let old = hunk.lines().skip(1).filter_map(|line| line.strip_prefix([' ', '-']));
                let old = old.collect::<Vec<_>>().join("\n");
                assert!(
                    source.contains(&old),
                    "update {}: these lines are gone:\n{old}",
                    path.display()
                );
            }
        }
    }
}

#[test]
fn only_the_shipped_rules_exist_in_the_node() {
    for (path, text) in sources_of(|folder| is_node(folder) || folder == "cli/client") {
        for name in ["Mutated", "with_rules", "kraft_check::"] {
            assert!(!text.contains(name), "{} names {name}", path.display());
        }
    }
}

/// A lack of file descriptors is no disk failure. `fs.rs` waits until there is one.
#[test]
fn every_open_of_a_file_waits_for_a_descriptor() {
    let with_logs =
        sources_of(|it| ["storage", "broker", "controller"].iter().any(|end| it.ends_with(end)));
    for (path, text) in with_logs.into_iter().chain(sources("node/base/src/trace")) {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        for line in code.lines().filter(|_| !path.ends_with("tests.rs")) {
            let opens = line.contains("File::open(") || line.contains("File::create(");
            let waits = line.contains("within(");
            assert!(!opens || waits, "{}: {}", path.display(), line.trim());
        }
    }
}

/// The tests of crashes see only what goes through this module.
#[test]
fn logs_use_files_only_through_the_module_fs() {
    let sources = sources("node/storage/src").into_iter();
    let is_exempt = |path: &Path| {
        ["linux.rs", "file.rs", "tests.rs"].iter().any(|it| path.ends_with(it))
            || path.parent().is_some_and(|folder| folder.ends_with("tests"))
    };
    for (path, text) in sources.filter(|(path, _)| !is_exempt(path)) {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        let code: String = code.lines().filter(|line| !line.trim().starts_with("//")).collect();
        for name in ["std::fs", "rustix::fs", ".exists()", ".is_dir()"] {
            assert!(!code.contains(name), "{} uses {name}", path.display());
        }
    }
}

/// A simulation sees only what goes through this crate. It has no watchdog and no names of hosts.
/// A schema worker is a process of its own, which no simulation starts.
#[test]
fn nodes_and_clients_use_the_network_and_threads_only_through_the_platform() {
    let is_exempt = |path: &Path| {
        ["watchdog.rs", "isolation/src/serve.rs", "names.rs", "fake.rs", "tests.rs"]
            .iter()
            .any(|it| path.ends_with(it))
    };
    let sources = sources_of(|it| (is_node(it) && it != "node/platform") || it == "cli/client");
    for (path, text) in sources.iter().filter(|(path, _)| !is_exempt(path)) {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        let is_imported = code.contains("use kraft_platform::spawn_blocking;");
        let code = code.replace("kraft_platform::spawn_blocking", "");
        for name in ["TcpStream", "TcpListener", "thread::Builder", "thread::spawn"] {
            assert!(!code.contains(name), "{} uses {name}", path.display());
        }
        assert!(is_imported || !code.contains("spawn_blocking"), "{}", path.display());
    }
}

#[test]
fn one_module_uses_serde_cbor() {
    let named: Vec<PathBuf> = sources_of(|_| true)
        .into_iter()
        .filter(|(_, text)| text.contains("serde_cbor"))
        .map(|(path, _)| path)
        .collect();
    assert_eq!(named.len(), 1, "{named:?}");
    assert!(named[0].ends_with("peer/src/cbor.rs"), "{named:?}");
}

#[test]
fn the_machines_have_no_clock_no_files_no_sockets_and_no_threads() {
    for (path, text) in sources("model/src") {
        for name in ["std::time", "std::net", "std::fs", "std::thread", "tokio", "actix", "HashMap"]
        {
            assert!(!text.contains(name), "{} names {name}", path.display());
        }
    }
}

/// All types that implement `Machine`, and each kind of coordinator, with their folders.
fn machines() -> Vec<(String, String)> {
    let mut machines = Vec::new();
    for (path, text) in sources("model/src") {
        let folder = path.parent().expect("a folder").to_string_lossy();
        let implementing = text.lines().filter_map(|line| line.split_once(" Machine<L> for "));
        let coordinators = text.lines().filter(|line| line.contains(" = Coordinator<"));
        let coordinators = coordinators.filter_map(|line| line.split_once("pub type "));
        for (_, rest) in implementing.chain(coordinators) {
            let name = rest.split(['<', ' ']).next().unwrap_or_default();
            machines.push((name.to_owned(), folder.clone().into_owned()));
        }
    }
    assert!(machines.len() >= 5, "{machines:?}");
    machines
}

/// The signatures of all `pub fn` in the `impl` blocks of `name`.
fn public_methods(text: &str, name: &str) -> Vec<String> {
    let mut methods = Vec::new();
    for block in text.split("\nimpl").skip(1) {
        let block = block.split("\n}").next().unwrap_or_default();
        let subject = block.lines().next().unwrap_or_default();
        let of = subject.rsplit([' ', '>']).find(|word| word.starts_with(char::is_alphabetic));
        if of.is_some_and(|of| of.split('<').next() == Some(name)) && !subject.contains(" for ") {
            let signatures = block.split("\n    pub fn ").skip(1);
            methods
                .extend(signatures.map(|it| it.split('{').next().unwrap_or_default().to_owned()));
        }
    }
    methods
}

#[test]
fn a_machine_changes_only_in_its_step() {
    for (name, folder) in machines() {
        let mut changing = Vec::new();
        // `checked.rs` is for the checkers. The node does not have it: the fuzz targets are built without it.
        let is_shipped = |(path, _): &(PathBuf, String)| !path.ends_with("checked.rs");
        for (path, text) in sources(&folder).into_iter().filter(is_shipped) {
            for method in public_methods(&text, &name) {
                if method.contains("&mut self") {
                    changing.push(method.split(['(', '<']).next().unwrap_or_default().to_owned());
                }
            }
            let body = text.split(&format!("pub struct {name}")).nth(1);
            let body = body.filter(|rest| rest.starts_with([' ', '<']));
            let fields = body.and_then(|body| body.split("\n}").next()).unwrap_or_default();
            let is_open = fields.lines().any(|line| line.starts_with("    pub "));
            assert!(!is_open, "{name} has a public field, in {}", path.display());
        }
        let others: Vec<_> = changing.iter().filter(|method| *method != "step").collect();
        assert!(others.is_empty(), "{others:?} change {name} and can be called from outside");
    }
}

#[test]
fn the_shells_make_events_and_run_effects_and_step_machines_through_the_recorder_only() {
    let (machines, sources) = (machines(), sources_of(|it| is_node(it) && it != "node/storage"));
    // Both sides of the recorder are in this file.
    let recorder = Path::new("trace").join("mod.rs");
    let mut places = Vec::new();
    for (path, text) in &sources {
        // `recorder.step(track, machine, ...)`
        let calls = text.split("recorder.step(").skip(1);
        for call in calls.filter(|_| !path.ends_with(&recorder)) {
            let machine = call.split(',').nth(1).unwrap_or_default().trim();
            places.push((path, machine.rsplit(['.', ' ']).next().unwrap_or_default()));
        }
        if path.ends_with("tests.rs") {
            continue;
        }
        let shipped = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        // Only machines replay records into an image, and only checkers pack machines.
        for name in [".replay(", "PackedQuorum", ".packed()"] {
            assert!(!shipped.contains(name), "{} names {name}", path.display());
        }
    }
    for (path, text) in sources.iter().filter(|(path, _)| !path.ends_with(&recorder)) {
        let values = places.iter().map(|(_, value)| format!("{value}.step("));
        let types = machines.iter().map(|(name, _)| format!("{name}::step("));
        for direct in values.chain(types).chain(["Machine::step(".to_owned()]) {
            assert!(!text.contains(&direct), "{} steps a machine: {direct}", path.display());
        }
    }
    let mut made = 0;
    for (name, _) in &machines {
        let new = format!("{name}::new(");
        let count: usize = sources.iter().map(|(_, text)| text.matches(&new).count()).sum();
        assert!(count <= 1, "{name} is made once and never replaced");
        made += count;
    }
    // One place in the shell creates the coordinators of all kinds.
    let shell = read("model/src/shell/coordinator/mod.rs");
    assert_eq!(shell.matches("Coordinator::of(").count(), 1);
    made += sources.iter().map(|(_, text)| text.matches("\nimpl Kind for ").count()).sum::<usize>();
    // The schema registry has a shell of its own.
    made += sources.iter().map(|(_, text)| text.matches("Registrar::of(").count()).sum::<usize>();
    assert!(made >= 5, "{made} machines are made");
    assert_eq!(places.len(), made, "one place steps each machine: {places:?}");
}

/// Only `Call` asks the authorizer, so an API must not go around it.
#[test]
fn an_api_reaches_the_broker_only_through_its_call() {
    for (path, text) in sources("node/kafka/src/apis") {
        for name in ["Backend", "backend()", "Image", "Authorizer"] {
            assert!(!text.contains(name), "{} names {name}", path.display());
        }
    }
}
