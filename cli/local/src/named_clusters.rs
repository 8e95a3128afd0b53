//! The user's names for clusters, in a file like `~/.config/kraft/clusters.properties`:
//!
//! ```text
//! staging=kafka-1.example:9092,kafka-2.example:9092
//! ```

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};

use kraft_admin::access::properties;
use kraft_output::Failure;

const FILE: &str = "kraft/clusters.properties";

/// Some brokers of the cluster with this name: `HOST:PORT,HOST:PORT`.
pub fn brokers(name: &str) -> Result<String, Failure> {
    let path = path()?;
    let mut clusters = clusters(&path)?;
    if let Some(brokers) = clusters.remove(name) {
        return Ok(brokers.trim().to_owned());
    }
    let known: Vec<String> = clusters.into_keys().collect();
    let known = if known.is_empty() { "no clusters".to_owned() } else { known.join(", ") };
    Err(Failure::usage(format!("there is no cluster with the name '{name}'"))
        .because(format!("{} has {known}", path.display()))
        .next(format!("add a line to it: {name}=HOST:PORT,HOST:PORT")))
}

/// All names, for the completion of shells.
pub fn names() -> Vec<String> {
    path().and_then(|path| clusters(&path)).unwrap_or_default().into_keys().collect()
}

fn path() -> Result<PathBuf, Failure> {
    let dir = |name| env::var_os(name).filter(|dir| !dir.is_empty()).map(PathBuf::from);
    let config = dir("XDG_CONFIG_HOME").or_else(|| dir("HOME").map(|home| home.join(".config")));
    let config = config.ok_or_else(|| {
        Failure::new("cannot find your named clusters").because("HOME is not set")
    })?;
    Ok(config.join(FILE))
}

/// The brokers by the name of their cluster. Of equal names the last counts.
fn clusters(path: &Path) -> Result<BTreeMap<String, String>, Failure> {
    if matches!(path.try_exists(), Ok(false)) {
        return Ok(BTreeMap::new());
    }
    let mut clusters = BTreeMap::from_iter(properties(path)?);
    // To Java a ruler is a key, too.
    clusters.retain(|name, brokers| !name.is_empty() && !brokers.is_empty());
    Ok(clusters)
}
