//! Docker's current context, by which programs such as Colima name their engine.

use std::path::{Path, PathBuf};

use kraft_platform::FileLimit;
use serde_json::Value;

use crate::http::text;

/// Its address, if that is a socket of this machine. Tests do not go to a remote engine unless `DOCKER_HOST` names it.
pub(crate) fn current_socket(variable: impl Fn(&str) -> Option<String>) -> Option<String> {
    let in_home = || variable("HOME").map(|home| home + "/.docker");
    let dir = PathBuf::from(variable("DOCKER_CONFIG").or_else(in_home)?);
    let configured =
        || Some(read(&dir.join("config.json"))?["currentContext"].as_str()?.to_owned());
    let name = variable("DOCKER_CONTEXT").or_else(configured)?;
    let folders = dir.join("contexts/meta").read_dir().ok()?.flatten();
    let mut contexts = folders.filter_map(|folder| read(&folder.path().join("meta.json")));
    let context = contexts.find(|context| context["Name"] == name)?;
    let address = text(&context["Endpoints"]["docker"]["Host"]);
    address.starts_with("unix://").then(|| address.to_owned())
}

fn read(file: &Path) -> Option<Value> {
    serde_json::from_str(&FileLimit::SETTINGS.read_to_string(file).ok()?).ok()
}
