//! The files that `peer.tls.*` names. Keys and authorities are never replaced.

use std::fs::{DirBuilder, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;

use kraft_node::config::{NodeConfig, PeerTls};
use kraft_node::storage::{read_if_there, sync_parent};
use kraft_tls::{Key, Secret};

use crate::report::Failure;

/// The modes of files.
pub const PRIVATE: u32 = 0o600;
pub const PUBLIC: u32 = 0o644;

pub fn of(config: &NodeConfig) -> Result<&PeerTls, Failure> {
    let is_distinct =
        |it: &&PeerTls| it.ca != it.key && ![&it.ca, &it.key].contains(&&it.certificate);
    config.peer_tls.as_ref().filter(is_distinct).ok_or_else(|| {
        Failure::usage("cannot manage the node's certificate")
            .because("the configuration does not name three files for it")
            .next("set peer.tls.ca, peer.tls.certificate and peer.tls.key, each to another file")
    })
}

/// The node's key. An existing one is used, so that a command can be repeated with the same token.
pub fn node_key(path: &Path) -> Result<Key, Failure> {
    if let Some(pem) = read(path)?.map(Secret::new) {
        return Key::from_pem(pem.expose()).map_err(|_| {
            Failure::new(format!("cannot use {}", path.display()))
                .because("it is no unencrypted key in PKCS#8")
                .next("remove the file, and repeat the command: it makes a new key")
        });
    }
    let key = Key::generate().map_err(|error| Failure::new("cannot make a key").because(error))?;
    write(path, key.to_pem().expose(), PRIVATE)?;
    Ok(key)
}

/// `None` if the file does not exist.
pub fn read(path: &Path) -> Result<Option<Vec<u8>>, Failure> {
    read_if_there(path).map_err(|error| failed("read", path, &error))
}

/// Writes a whole file durably, or nothing.
pub fn write(path: &Path, content: &[u8], mode: u32) -> Result<(), Failure> {
    let write = || {
        let dir = path.parent().unwrap_or(Path::new(""));
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        let mut beside = path.as_os_str().to_owned();
        beside.push(".tmp");
        // A file of an interrupted command may have another mode. Usually there is none.
        let _ = std::fs::remove_file(&beside);
        let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(&beside)?;
        file.write_all(content)?;
        file.sync_all()?;
        std::fs::rename(&beside, path)?;
        sync_parent(path)?;
        sync_parent(dir)
    };
    write().map_err(|error| failed("write", path, &error))
}

fn failed(action: &str, path: &Path, error: &io::Error) -> Failure {
    Failure::new(format!("cannot {action} {}", path.display()))
        .because(error)
        .next("run the command as the node's user, with peer.tls.* in a directory of that user")
}
