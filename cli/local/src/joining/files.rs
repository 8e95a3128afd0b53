//! The files that `peer.tls.*` names. An authority is never replaced.

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use kraft_config::{NodeConfig, PeerTls};
use kraft_output::Failure;
use kraft_storage::read_if_there;
use kraft_tls::{Key, Secret};

use crate::stored;
pub(super) use crate::stored::PRIVATE;

/// The mode of a certificate.
pub(super) const PUBLIC: u32 = 0o644;

pub(super) fn of(config: &NodeConfig) -> Result<&PeerTls, Failure> {
    let is_distinct =
        |it: &&PeerTls| it.ca != it.key && ![&it.ca, &it.key].contains(&&it.certificate);
    config.peer_tls.as_ref().filter(is_distinct).ok_or_else(|| {
        Failure::usage("cannot manage the node's certificate")
            .because("the configuration does not name three files for it")
            .next("set peer.tls.ca, peer.tls.certificate and peer.tls.key, each to another file")
    })
}

pub(super) fn new_key() -> Result<Key, Failure> {
    Key::generate().map_err(|error| Failure::new("cannot make a key").because(error))
}

/// The key for the token with this id. Each token gets a new one, because an earlier key may have been stolen. A file
/// beside `peer.tls.key` keeps it, so that a command can be repeated with the same token.
pub(super) fn key_for_token(files: &PeerTls, token: u128) -> Result<Key, Failure> {
    let (path, heading) = (with_suffix(&files.key, ".joining"), format!("token {token:032x}\n"));
    let kept = read(&path)?.map(Secret::new);
    let pem = kept.as_ref().and_then(|kept| kept.expose().strip_prefix(heading.as_bytes()));
    if let Some(key) = pem.and_then(|pem| Key::from_pem(pem).ok()) {
        return Ok(key);
    }
    let key = new_key()?;
    let content = Secret::new([heading.as_bytes(), key.to_pem().expose()].concat());
    write(&path, content.expose(), PRIVATE)?;
    Ok(key)
}

/// Replaces the node's key and certificate. If this is interrupted, the command must be repeated.
pub(super) fn write_identity(files: &PeerTls, key: &Key, certificate: &str) -> Result<(), Failure> {
    write(&files.key, key.to_pem().expose(), PRIVATE)?;
    write(&files.certificate, certificate.as_bytes(), PUBLIC)
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// `None` if the file does not exist.
pub(super) fn read(path: &Path) -> Result<Option<Vec<u8>>, Failure> {
    read_if_there(path).map_err(|error| failed("read", path, &error))
}

/// Writes a whole file durably, or nothing.
pub(super) fn write(path: &Path, content: &[u8], mode: u32) -> Result<(), Failure> {
    let write = || {
        let dir = path.parent().unwrap_or(Path::new(""));
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        stored::write(path, content, mode)?;
        stored::keep_directory(&dir.join("."))
    };
    write().map_err(|error| failed("write", path, &error))
}

fn failed(action: &str, path: &Path, error: &io::Error) -> Failure {
    Failure::new(format!("cannot {action} {}", path.display()))
        .because(error)
        .next("run the command as the node's user, with peer.tls.* in a directory of that user")
}
