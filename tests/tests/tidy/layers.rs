//! The crates of the workspace depend on each other as ARCHITECTURE.md draws it.

use super::{members, read};

/// From the bottom. A crate uses only those of lower layers.
const LAYERS: &[&[&str]] = &[
    &["kraft-model", "kraft-platform", "kraft-kafka"],
    &["kraft-check", "kraft-records", "kraft-sasl", "kraft-tls"],
    &["kraft-storage", "kraft-client"],
    &["kraft-base", "kraft-tests"],
    &["kraft-config"],
    &["kraft-peer", "kraft-protocol"],
    &["kraft-controller", "kraft-fuzz"],
    &["kraft-broker", "kraft-admin"],
    &["kraft-node", "kraft-local"],
    &["kraft-simulation", "kraft-page", "kraft-tools"],
    &["kraft-commands"],
    &["kraft"],
];

/// Crates that only some of those above them may use.
const USERS: &[(&str, &[&str])] = &[
    ("kraft-check", &["kraft-commands", "kraft-simulation"]),
    ("kraft-protocol", &["kraft-node", "kraft-fuzz"]),
    ("kraft-broker", &["kraft-node"]),
    ("kraft-node", &["kraft", "kraft-simulation"]),
    (
        "kraft-client",
        &[
            "kraft-admin",
            "kraft-local",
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

/// The dependencies in a manifest that are against the layers. Those for tests count, too.
fn violations(manifest: &str) -> Vec<String> {
    let name = manifest.split("\nname = \"").nth(1).and_then(|rest| rest.split('"').next());
    let name = name.expect("a package has a name");
    let own = layer(name);
    let keys = manifest.lines().filter_map(|line| line.split([' ', '.']).next());
    let is_allowed = |used: &str| {
        let users = USERS.iter().find(|(only, _)| *only == used);
        layer(used) < own && users.is_none_or(|(_, users)| users.contains(&name))
    };
    let wrong = keys.filter(|key| key.starts_with("kraft") && !is_allowed(key));
    wrong.map(|used| format!("{name} uses {used}")).collect()
}

#[test]
fn no_crate_depends_on_one_above_or_beside_it() {
    let manifests = members().into_iter().map(|folder| read(&format!("{folder}/Cargo.toml")));
    let found: Vec<_> = manifests.flat_map(|manifest| violations(&manifest)).collect();
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn a_dependency_against_the_layers_is_found() {
    let manifest = |name: &str, used: &str| {
        format!("[package]\nname = \"{name}\"\n[dependencies]\n{used}.workspace = true\n")
    };
    assert!(violations(&manifest("kraft-broker", "kraft-peer")).is_empty());
    for (name, used) in [
        ("kraft-base", "kraft-broker"),
        ("kraft-protocol", "kraft-peer"),
        ("kraft-broker", "kraft-protocol"),
        ("kraft-node", "kraft-client"),
    ] {
        assert_eq!(violations(&manifest(name, used)), [format!("{name} uses {used}")]);
    }
}
