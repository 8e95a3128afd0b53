//! The directory of a cluster as an archive that opens at any path, with any ports.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use kraft_tests::cluster::free_ports;
use kraft_tests::local::Local;
use serde_json::Value;

use crate::releases::program::{append, files, has_extension, read, write};

const DIRECTORY: &str = "{directory}";
const HOST: &str = "127.0.0.1";
/// In a record batch: the end of its length, and its checksum, which covers all that follows.
const LENGTH_END: usize = 12;
const CRC: std::ops::Range<usize> = 17..21;

pub fn tar(dir: &Path, mode: &str, archive: &Path, more: &[&str]) {
    let status = Command::new("tar").arg(mode).arg(archive).args(more).current_dir(dir).status();
    assert!(status.expect("tar runs").success(), "tar {mode} {}", archive.display());
}

fn replace(file: &Path, old: &str, new: &str) {
    write(file, read(file).replace(old, new));
}

/// Packs the cluster and one more file, without the path, the boot and the processes of this machine. A killed cluster
/// therefore opens as after a reboot.
pub fn pack(local: &Local, more: &str, archive: &Path) {
    let dir = local.cluster_dir().canonicalize().expect("it exists");
    let path = dir.to_string_lossy();
    for file in files(&dir) {
        match file.file_name().and_then(|name| name.to_str()).expect("a name") {
            "node.log" | "supervisor.log" => fs::remove_file(&file).expect("it is ours"),
            "node.properties" => replace(&file, &path, DIRECTORY),
            _ => forget_boot(&file),
        }
    }
    for file in files(local.dir.path()) {
        let content = fs::read(&file).expect("it is readable");
        assert!(!String::from_utf8_lossy(&content).contains(&*path), "{file:?} has its path");
    }
    let members = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", ".kraft", more];
    tar(local.dir.path(), "-czf", archive, &members);
}

/// Packs the whole directory in the same way, with the state of its engines for containers.
pub fn pack_state(local: &Local, archive: &Path) {
    let dir = local.dir.path().canonicalize().expect("it exists");
    let path = dir.to_string_lossy();
    move_state(&dir, &path, DIRECTORY);
    for file in leaves(&dir).iter().filter(|file| !file.is_symlink()) {
        if !file.is_file() || has_extension(file, "log") && file.starts_with(dir.join(".kraft")) {
            fs::remove_file(file).expect("a socket or a node's output is ours");
            continue;
        }
        forget_boot(file);
        let content = fs::read(file).expect("it is readable");
        assert!(!String::from_utf8_lossy(&content).contains(&*path), "{file:?} has its path");
    }
    tar(&dir, "-czf", archive, &["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "."]);
}

pub fn unpack_state(archive: &Path, local: &Local) {
    let dir = local.dir.path().canonicalize().expect("it exists");
    tar(&dir, "-xzf", archive, &[]);
    move_state(&dir, DIRECTORY, &dir.to_string_lossy());
}

/// Replaces a path in links and texts. Volumes and the ledger of acknowledged records stay as they are, so they must open at any path.
fn move_state(dir: &Path, old: &str, new: &str) {
    let is_data = |file: &Path| file.iter().any(|part| part == "volumes" || part == "acknowledged");
    for file in leaves(dir) {
        if let Ok(target) = fs::read_link(&file) {
            fs::remove_file(&file).expect("it is ours");
            symlink(target.to_string_lossy().replace(old, new), &file).expect("it is ours");
        } else if file.is_file() && !is_data(&file) {
            replace(&file, old, new);
        }
    }
}

/// All files, links and sockets below a directory. It follows no link.
fn leaves(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in dir.read_dir().expect("it is readable") {
        let path = entry.expect("it is readable").path();
        if path.is_dir() && !path.is_symlink() {
            found.extend(leaves(&path));
        } else {
            found.push(path);
        }
    }
    found
}

/// Changes a file if it names the boot or the processes of this machine.
fn forget_boot(file: &Path) {
    if file.ends_with("supervisor.json") || file.ends_with("node.json") {
        let mut state = serde_json::from_str(&read(file)).expect("JSON");
        forget_processes(&mut state);
        write(file, state.to_string());
    } else if file.ends_with(".kraft_session") {
        let text = read(file);
        let boot = text.split_whitespace().nth(1).expect("an epoch and a boot");
        replace(file, boot, "00000000-0000-0000-0000-000000000000");
    }
}

fn forget_processes(state: &mut Value) {
    match state {
        Value::Array(items) => items.iter_mut().for_each(forget_processes),
        Value::Object(fields) => {
            // No system has such a process.
            fields.entry("pid").and_modify(|pid| *pid = i32::MAX.into());
            fields.entry("log").and_modify(|log| *log = Value::Array(Vec::new()));
            fields.values_mut().for_each(forget_processes);
        }
        _ => {}
    }
}

/// Unpacks the cluster with free ports, and gives its brokers a listener for logins. Returns the address of one.
pub fn unpack(archive: &Path, local: &Local) -> String {
    tar(local.dir.path(), "-xzf", archive, &[]);
    let dir = local.cluster_dir();
    let mut cluster: Value = serde_json::from_str(&read(&dir.join("cluster.json"))).expect("JSON");
    let nodes = cluster["nodes"].as_array_mut().expect("nodes");
    let mut ports = BTreeMap::new();
    for node in nodes.iter_mut() {
        for (key, new) in ["broker_port", "controller_port"].into_iter().zip(free_ports(2)) {
            ports.insert(node[key].as_u64().expect("a port") as u16, new);
            node[key] = new.into();
        }
    }
    let logins = free_ports(nodes.len());
    for (node, login) in nodes.iter().zip(&logins) {
        let home = dir.join(format!("node-{}", node["id"]));
        let config = home.join("node.properties");
        // As after `mv`.
        replace(&config, DIRECTORY, &local.dir.path().join("before/.kraft").to_string_lossy());
        for (old, new) in &ports {
            replace(&config, &format!("{HOST}:{old}"), &format!("{HOST}:{new}"));
        }
        replace(&config, "\nlisteners=", &format!("\nlisteners=LOGIN://{HOST}:{login},"));
        replace(&config, "protocol.map=", "protocol.map=LOGIN:SASL_PLAINTEXT,");
        append(&config, "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512\n");
        // Otherwise the registry would ask for the logins of that listener.
        append(&config, "schema.registry.security.listener.name=PLAINTEXT\n");
        for file in files(&home.join("data/__cluster_metadata-0")) {
            if has_extension(&file, "log") || has_extension(&file, "checkpoint") {
                move_ports(&file, &ports);
            }
        }
    }
    write(&dir.join("cluster.json"), cluster.to_string());
    format!("{HOST}:{}", logins[0])
}

/// The metadata has the addresses of voters and brokers. In both kinds of record, the two bytes of a port
/// closely follow its host. This changes these bytes and the checksums, and uses none of kraft's readers.
fn move_ports(file: &Path, ports: &BTreeMap<u16, u16>) {
    let mut bytes = fs::read(file).expect("it is readable");
    let mut rest = &mut bytes[..];
    while !rest.is_empty() {
        let length = u32::from_be_bytes(rest[8..LENGTH_END].try_into().expect("four bytes"));
        let batch;
        (batch, rest) = rest.split_at_mut(LENGTH_END + length as usize);
        for host_end in HOST.len()..batch.len() {
            if batch[..host_end].ends_with(HOST.as_bytes()) {
                let found = (host_end..host_end + 8).find_map(|at| {
                    let port = u16::from_be_bytes(batch.get(at..at + 2)?.try_into().ok()?);
                    Some((at, ports.get(&port)?))
                });
                let (at, new) = found.expect("a port of the cluster follows the host");
                batch[at..at + 2].copy_from_slice(&new.to_be_bytes());
            }
        }
        let crc = crc32c::crc32c(&batch[CRC.end..]);
        batch[CRC].copy_from_slice(&crc.to_be_bytes());
    }
    write(file, bytes);
}
