//! What Testcontainers' own cleaner, Ryuk, would have removed from the real engine. kraft switches Ryuk off, and removes
//! that instead. In doubt a container stays: removing it would also delete its anonymous volumes.
//!
//! Ryuk removes what has the label of a session. The libraries leave that label out where a test asks for reuse or for no
//! cleaning up. That for .NET uses another label, which is the same for all containers while Ryuk is off. So these stay.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::Path;

use kraft_config::{parse_properties, read_properties};
use serde_json::Value;

use crate::http::text;
use crate::real::variable;

pub(crate) const DISABLED: &str = "TESTCONTAINERS_RYUK_DISABLED";

/// Labels of containers that are kept for reuse, and of Ryuk itself.
const LASTING: [&str; 3] =
    ["org.testcontainers.hash", "org.testcontainers.container-hash", "org.testcontainers.ryuk"];

pub(crate) struct Ryuk {
    /// The user has not switched it off.
    is_wanted: bool,
}

impl Ryuk {
    pub(crate) fn of_user(command: &[OsString]) -> Ryuk {
        let by_variable = variable(DISABLED).is_some_and(|value| may_be_true(&value));
        // The command may set the variable, as in `env NAME=true pytest`.
        let by_command = command.iter().any(|word| word.to_string_lossy().contains(DISABLED));
        let file = std::env::home_dir().map(|home| home.join(".testcontainers.properties"));
        let by_file = file.is_some_and(|file| may_disable(&file));
        Ryuk { is_wanted: !(by_variable || by_command || by_file) }
    }

    /// Whether it would remove a container or a network with these labels.
    pub(crate) fn would_remove(&self, labels: &Value) -> bool {
        let session = match text(&labels["org.testcontainers.lang"]) {
            "java" | "go" => "org.testcontainers.sessionId",
            "node" | "python" => "org.testcontainers.session-id",
            _ => return false,
        };
        self.is_wanted
            && labels["org.testcontainers"] == "true"
            && !text(&labels[session]).is_empty()
            && LASTING.iter().all(|label| labels[label].is_null())
    }
}

/// The libraries differ in what they take for true.
fn may_be_true(value: &str) -> bool {
    !["", "false", "0"].contains(&value.trim().to_lowercase().as_str())
}

fn may_disable(file: &Path) -> bool {
    match read_properties(file) {
        Err(error) => error.kind() != ErrorKind::NotFound,
        Ok(text) => parse_properties(&text).ok().is_none_or(|properties| {
            properties.iter().any(|(key, value)| key == "ryuk.disabled" && may_be_true(value))
        }),
    }
}
