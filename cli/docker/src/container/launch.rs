//! The command and the variables with which a container's processes start.

use std::process::Command;

use kraft_platform::stand_in::{StandIn, VARIABLE_PREFIX};

use super::Container;
use super::image::DEFAULT_COMMAND;
use super::kind::Kind;
use super::spec::ExecSpec;

/// This variable tells the shell the name of its image.
pub(crate) const IMAGE: &str = "KRAFT_CONTAINER_IMAGE";
/// This variable tells the shell that it runs a health check.
pub(crate) const IS_HEALTH_CHECK: &str = "KRAFT_CONTAINER_HEALTH_CHECK";

/// The engine does the work of these two. Their processes only write a log, in which tests look for "Started!".
const RYUK_SCRIPT: &str = "echo 'kraft stands in for Ryuk. Started!'; sleep infinity";
const UI_SCRIPT: &str = "echo 'kraft serves its own live page in place of this UI'; sleep infinity";

impl Container {
    /// The words that its first process runs: the entry point, and then the command.
    pub(crate) fn command(&self) -> Vec<&str> {
        let image = match self.kind {
            Kind::Image(image) => image,
            Kind::Ryuk => return vec!["sh", "-c", RYUK_SCRIPT],
            Kind::Ui => return vec!["sh", "-c", UI_SCRIPT],
        };
        let mut words = self.spec.entrypoint.as_strs();
        if words.is_empty() {
            words.extend(image.entry_point());
        }
        // An entry point of `[""]` only removes that of the image.
        words.retain(|word| !word.is_empty());
        words.extend(self.spec.cmd.as_strs());
        if words.is_empty() { vec![DEFAULT_COMMAND] } else { words }
    }

    /// The command that runs `words` in kraft's shell, with only the container's variables. The
    /// variables and the directory of an `exec` replace those of the container.
    pub(super) fn shell(&self, words: &[&str], exec: Option<&ExecSpec>) -> Command {
        let mut variables = vec![
            ("HOSTNAME", self.host_name.as_str()),
            ("KAFKA_HOME", "/opt/kafka"),
            ("KRAFT_BOOTSTRAP_SERVER", "localhost:9092"),
        ];
        variables.extend(variables_of(&self.spec.env, &self.spec.working_dir));
        if let Some(exec) = exec {
            variables.extend(variables_of(&exec.env, &exec.working_dir));
        }
        for (name, value) in &self.launcher.variables {
            variables.push((name, value));
        }
        let mut shell = Command::new(&self.launcher.program);
        shell.args(["container-shell", &std::process::id().to_string(), "--"]).args(words);
        shell.env_clear().env(StandIn::VARIABLE, self.dir()).env(IMAGE, &self.spec.image);
        for (name, value) in variables {
            shell.env(format!("{VARIABLE_PREFIX}{name}"), value);
        }
        shell
    }
}

/// The names and the values in `Env`. kraft's shell has its working directory in `PWD`.
fn variables_of<'a>(env: &'a [String], working_dir: &'a str) -> Vec<(&'a str, &'a str)> {
    let mut variables = Vec::from_iter(env.iter().filter_map(|text| text.split_once('=')));
    if !working_dir.is_empty() {
        variables.push(("PWD", working_dir));
    }
    variables
}
