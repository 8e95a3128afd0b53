//! A node's configuration, as the commands load it.

use std::path::Path;

use kraft_config::{ConfigErrors, Directories, NodeConfig, Sources, Warning};
use kraft_model::NodeId;
use kraft_output::Failure;

use crate::container;

/// The whole configuration that `kraft node` would start a node with.
pub fn configuration(file: &Path, set: &[String]) -> Result<NodeConfig, Failure> {
    loaded(&sources(file, set.to_owned())).map(|(config, _)| config)
}

fn sources(file: &Path, set: Vec<String>) -> Sources {
    match container::is_written_by_images(file) {
        true => {
            let mounted = container::mounted_configuration();
            Sources { in_container: true, ..Sources::of_process(mounted, set) }
        }
        false => Sources::of_process(Some(file.to_owned()), set),
    }
}

/// The configuration of these sources, and the warnings about it.
pub fn loaded(sources: &Sources) -> Result<(NodeConfig, Vec<Warning>), Failure> {
    NodeConfig::load(sources).map_err(cannot_be_used)
}

/// Checks keys and values for nodes whose listeners are not known yet.
pub fn check_settings(settings: &[(String, String)]) -> Result<(), Failure> {
    let pairs = settings
        .iter()
        .filter(|it| !it.0.contains("listener"))
        .map(|(key, value)| (key.as_str(), value.as_str()));
    NodeConfig::on_loopback(NodeId(1), Path::new("data"), &Vec::from_iter(pairs))
        .map(drop)
        .map_err(cannot_be_used)
}

/// The directories of a configuration. The rest of it may be invalid.
pub fn directories(file: &Path) -> Result<Directories, Failure> {
    Directories::load(&sources(file, Vec::new())).map_err(cannot_be_used)
}

fn cannot_be_used(errors: ConfigErrors) -> Failure {
    Failure::new("the configuration cannot be used").because(errors)
}
