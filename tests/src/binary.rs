//! The program under test.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// The program that the variable `KRAFT` names, as for scripts and kits. Without it, this is the `kraft` of this build,
/// which is built once per test process if it is missing or old.
pub fn binary() -> &'static Path {
    static BINARY: OnceLock<PathBuf> = OnceLock::new();
    BINARY.get_or_init(|| {
        if let Some(path) = std::env::var_os("KRAFT") {
            return PathBuf::from(path);
        }
        built("kraft")
    })
}

/// The directory of `kraft-simulation`, to which `kraft sim` hands over. It is built like [`binary`].
pub fn simulation_dir() -> &'static Path {
    static PROGRAM: OnceLock<PathBuf> = OnceLock::new();
    PROGRAM.get_or_init(|| built("kraft-simulation")).parent().expect("target/<profile>")
}

fn built(program: &str) -> PathBuf {
    let own = std::env::current_exe().expect("a program knows its own path");
    let beside = own.parent().expect("target/<profile>, or deps in it for a test");
    let profile_dir = match beside.ends_with("deps") {
        true => beside.parent().expect("target/<profile>"),
        false => beside,
    };
    let profile = match profile_dir.file_name().and_then(|name| name.to_str()) {
        Some("debug") | None => "dev",
        Some(name) => name,
    };
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut build = Command::new(cargo);
    // Cargo gives a test the variables of its package. A build script that reads them, such as
    // that of `ring`, would run again here and in the next build of the workspace, and with it
    // the compiler for half of all crates.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_MANIFEST_") || text.starts_with("CARGO_PKG_") {
            build.env_remove(&name);
        }
    }
    let built = build
        .args([
            "build",
            "--quiet",
            // The features of the whole workspace, as in `cargo test --workspace`, so that
            // nothing is built twice.
            "--workspace",
            "--bin",
            program,
            "--profile",
            profile,
        ])
        .arg("--target-dir")
        .arg(profile_dir.parent().expect("target/<profile>"))
        .current_dir(root)
        .status()
        .expect("cargo runs");
    assert!(built.success(), "{program} does not build");
    profile_dir.join(program)
}

/// A random id in Kafka's format, from `kraft storage random-uuid`.
pub fn random_uuid() -> String {
    let output =
        Command::new(binary()).args(["storage", "random-uuid"]).output().expect("kraft runs");
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}
