//! Finds the commit for `kraft version`. Only this crate knows it, so that a new commit compiles no other one again.
//! Also finds out what the linker can do for a smaller program.

use std::env::var;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// `git archive` replaces this by the commit (`.gitattributes`).
const ARCHIVED: &str = "$Format:%H$";
/// The digits by which releases are named.
const DIGITS: usize = 8;

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn checked_out() -> Option<String> {
    // A copy of the sources may lie in the repository of another project.
    git(&["rev-parse", "--show-prefix"]).filter(|folder| folder == "cli/")?;
    // One of these changes with the commit. For a missing file cargo would run this script at each build.
    for name in ["HEAD", "logs/HEAD", "reftable"] {
        let file = git(&["rev-parse", "--git-path", name]);
        if let Some(file) = file.filter(|file| Path::new(file).exists()) {
            println!("cargo::rerun-if-changed={file}");
        }
    }
    git(&["rev-parse", "HEAD"])
}

/// As a node does, this program ends in its panic hook, after the report.
const PROBE: &str = concat!(
    include_str!("src/panics.rs"),
    "fn main() {
    report_without_backtrace();
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| { report(panic); std::process::exit(0) }));
    std::thread::spawn(|| panic!()).join().unwrap()
}"
);

/// Whether a program that is linked with this argument runs here.
fn links_with(argument: &str, out: &Path) -> Option<bool> {
    let (source, program) = (out.join("probe.rs"), out.join("probe"));
    fs::write(&source, PROBE).ok()?;
    let mut rustc = Command::new(var("RUSTC").ok()?);
    rustc.args(var("CARGO_ENCODED_RUSTFLAGS").ok()?.split('\x1f').filter(|flag| !flag.is_empty()));
    rustc.args(var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    rustc.arg(format!("-Clink-arg={argument}")).arg(source).arg("-o").arg(&program);
    let succeeds = |command: &mut Command| {
        command.current_dir(out).output().is_ok_and(|it| it.status.success())
    };
    Some(succeeds(&mut rustc) && succeeds(Command::new(program).env("RUST_BACKTRACE", "1")))
}

/// Gives the linker this argument if the probe runs with it, and says whether it does.
fn add_if_it_works(argument: &str, out: &Path) -> bool {
    let works = links_with(argument, out) == Some(true);
    if works {
        println!("cargo::rustc-link-arg-bins={argument}");
    }
    works
}

/// A node runs almost nothing of these crates.
const CRATES_OF_COMMANDS: [&str; 15] = [
    "jsonschema*",
    "kraft_admin",
    "kraft_check",
    "kraft_commands",
    "kraft_crash",
    "kraft_docker",
    "kraft_durability",
    "kraft_local",
    "kraft_page",
    "kraft_schemas",
    "kraft_shell",
    "kraft_tools",
    "kraft_verdict",
    "prost*",
    "referencing",
];

/// The linker folds equal functions only within a section. Without this one, a node's functions would be replaced by their
/// copies all over the commands, and the node would map a tenth more memory.
fn script_that_sets_commands_apart() -> String {
    let inputs = CRATES_OF_COMMANDS.map(|name| format!("*/lib{name}-*.rlib:*(.text .text.*)"));
    format!("SECTIONS {{ .text.commands : {{ {} }} }} INSERT AFTER .text;\n", inputs.join(" "))
}

/// A release for this host, on Linux, becomes a fifth smaller. `cargo install --git` reads no `.cargo/config.toml`, and
/// not every linker and C library has these options, so each one is tried.
fn shrink() -> Option<()> {
    let is_release = var("PROFILE").ok()? == "release" && var("DEBUG").ok()? == "false";
    if !is_release || var("CARGO_CFG_TARGET_OS").ok()? != "linux" || var("TARGET") != var("HOST") {
        return None;
    }
    let out = PathBuf::from(var("OUT_DIR").ok()?);
    // A panic ends the process, and a backtrace would have no symbols, so the program needs no unwind tables. Without
    // them, a failing unit test of this crate aborts `cargo test --release`.
    let script = out.join("no-unwind-tables.ld");
    fs::write(&script, "SECTIONS { /DISCARD/ : { *(.eh_frame) } } INSERT AFTER .text;\n").ok()?;
    if add_if_it_works(&format!("-Wl,--no-eh-frame-hdr,-T,{}", script.display()), &out) {
        println!("cargo::rustc-cfg=without_unwind_tables");
    }
    // Crates have their own copies of generic functions.
    add_if_it_works("-Wl,--icf=all", &out);
    // They also have equal vtables and other constants, and each process fills in the addresses of all of these at its start.
    add_if_it_works("-Wl,--ignore-data-address-equality", &out);
    // With the unwinder inside the program, each start loads one library less.
    add_if_it_works("-Wl,--whole-archive,-lgcc_eh,--no-whole-archive", &out);
    let script = out.join("commands-apart.ld");
    fs::write(&script, script_that_sets_commands_apart()).ok()?;
    add_if_it_works(&format!("-Wl,-T,{}", script.display()), &out);
    add_if_it_works("-Wl,-z,pack-relative-relocs", &out);
    Some(())
}

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(without_unwind_tables)");
    let commit = if ARCHIVED.starts_with('$') { checked_out() } else { Some(ARCHIVED.to_owned()) };
    let commit = commit.as_deref().and_then(|commit| commit.get(..DIGITS));
    println!("cargo::rustc-env=BUILT_COMMIT={}", commit.unwrap_or("unknown"));
    shrink();
}
