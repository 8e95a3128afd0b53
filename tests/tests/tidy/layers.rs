//! The crates of the workspace depend on each other as ARCHITECTURE.md draws it.

use super::read;

/// From the bottom. A crate uses only those of lower layers.
const LAYERS: &[&[&str]] = &[
    &["kraft-text", "kraft-varint"],
    &["kraft-model", "kraft-platform", "kraft-messages", "kraft-kafka"],
    &["kraft-check", "kraft-records", "kraft-sasl", "kraft-shell", "kraft-tls"],
    &["kraft-storage", "kraft-client"],
    &["kraft-base", "kraft-output", "kraft-tests"],
    &["kraft-config", "kraft-schemas"],
    &["kraft-isolation", "kraft-formats"],
    &["kraft-peer", "kraft-protocol", "kraft-registry"],
    &["kraft-controller", "kraft-rare-apis", "kraft-fuzz"],
    &["kraft-broker", "kraft-admin"],
    &["kraft-node", "kraft-local", "kraft-transfer", "kraft-verdict"],
    &[
        "kraft-simulation",
        "kraft-crash",
        "kraft-docker",
        "kraft-durability",
        "kraft-page",
        "kraft-tools",
    ],
    &["kraft-commands"],
    &["kraft"],
];

/// Crates that only some of those above them may use.
const USERS: &[(&str, &[&str])] = &[
    ("kraft-check", &["kraft-commands", "kraft-durability", "kraft-simulation"]),
    ("kraft-protocol", &["kraft-node", "kraft-rare-apis", "kraft-simulation", "kraft-fuzz"]),
    ("kraft-broker", &["kraft-node"]),
    ("kraft-registry", &["kraft-node", "kraft-fuzz"]),
    ("kraft-shell", &["kraft-docker", "kraft-fuzz"]),
    ("kraft-tools", &["kraft"]),
    ("kraft-node", &["kraft", "kraft-simulation"]),
    (
        "kraft-client",
        &[
            "kraft-output",
            "kraft-admin",
            "kraft-local",
            "kraft-transfer",
            "kraft-crash",
            "kraft-docker",
            "kraft-durability",
            "kraft-page",
            "kraft-tools",
            "kraft-commands",
            "kraft-simulation",
            "kraft-tests",
        ],
    ),
];

fn layer(name: &str) -> usize {
    let found = LAYERS.iter().position(|layer| layer.contains(&name));
    found.unwrap_or_else(|| panic!("give {name} a layer here and in ARCHITECTURE.md"))
}

/// The dependencies in a `Cargo.lock` that are against the layers. It has them in one form, whatever their manifests
/// say, and also those for tests.
fn violations(lock: &str) -> Vec<String> {
    let mut found = Vec::new();
    for package in lock.split("[[package]]\n").skip(1) {
        let mut texts = package.split('"').skip(1).step_by(2);
        let Some(name) = texts.next().filter(|name| name.starts_with("kraft")) else { continue };
        let own = layer(name);
        let is_allowed = |used: &str| {
            let users = USERS.iter().find(|(only, _)| *only == used);
            layer(used) < own && users.is_none_or(|(_, users)| users.contains(&name))
        };
        let wrong = texts.filter(|used| used.starts_with("kraft") && !is_allowed(used));
        found.extend(wrong.map(|used| format!("{name} uses {used}")));
    }
    found
}

#[test]
fn no_crate_depends_on_one_above_or_beside_it() {
    let lock = read("Cargo.lock");
    assert!(lock.contains("[[package]]\nname = \"kraft-node\""), "the file has another form");
    assert_eq!(violations(&lock), [""; 0]);
}

#[test]
fn a_dependency_against_the_layers_is_found() {
    let lock = |name: &str, used: &str| {
        format!("[[package]]\nname = \"{name}\"\ndependencies = [\n \"{used}\",\n]\n")
    };
    assert!(violations(&lock("kraft-broker", "kraft-peer")).is_empty());
    for (name, used) in [
        ("kraft-base", "kraft-broker"),
        ("kraft-protocol", "kraft-peer"),
        ("kraft-broker", "kraft-protocol"),
        ("kraft-node", "kraft-client"),
    ] {
        assert_eq!(violations(&lock(name, used)), [format!("{name} uses {used}")]);
    }
}
