//! Decides what Testcontainers' own cleaner, Ryuk, would have removed from the real engine.
//!
//! `kraft run` switches Ryuk off, and removes that itself. In doubt a container stays, because removing
//! it would also delete its anonymous volumes.
//!
//! Ryuk removes what has the label of a session. The libraries leave that label out where a test asks
//! for reuse or for no cleaning up. The library for .NET uses another label, which is the same for
//! all containers while Ryuk is off. So its containers stay.

use std::ffi::OsString;

use super::discovery::{testcontainers_properties, variable};
use crate::json::Labels;

/// The variable that switches Ryuk off.
pub(crate) const DISABLED: &str = "TESTCONTAINERS_RYUK_DISABLED";

/// The labels of containers that are kept for reuse, and of Ryuk itself.
const LASTING_LABELS: [&str; 3] =
    ["org.testcontainers.hash", "org.testcontainers.container-hash", "org.testcontainers.ryuk"];

pub(crate) struct Ryuk {
    /// Whether it would run without kraft, because the user has not switched it off.
    is_wanted: bool,
}

impl Ryuk {
    /// A lasting engine switches nothing off, so tests that want Ryuk start its stand-in.
    pub(crate) const LEFT_TO_TESTS: Ryuk = Ryuk { is_wanted: false };

    /// Reads the user's settings. `command` is that of the tests.
    pub(crate) fn of_user(command: &[OsString]) -> Ryuk {
        let by_variable = variable(DISABLED).is_some_and(|value| may_be_true(&value));
        // The command may set the variable, as in `env NAME=true pytest`.
        let by_command = command.iter().any(|word| word.to_string_lossy().contains(DISABLED));
        // A file that cannot be read might switch it off.
        let by_file = testcontainers_properties().is_none_or(|properties| {
            properties.get("ryuk.disabled").is_some_and(|value| may_be_true(value))
        });
        Ryuk { is_wanted: !(by_variable || by_command || by_file) }
    }

    /// Whether it would remove a container or a network with these labels.
    pub(crate) fn would_remove(&self, labels: &Labels) -> bool {
        let label = |key: &str| labels.get(key).map_or("", String::as_str);
        let session_label = match label("org.testcontainers.lang") {
            "java" | "go" => "org.testcontainers.sessionId",
            "node" | "python" => "org.testcontainers.session-id",
            _ => return false,
        };
        self.is_wanted
            && label("org.testcontainers") == "true"
            && !label(session_label).is_empty()
            && LASTING_LABELS.iter().all(|key| !labels.contains_key(*key))
    }
}

/// The libraries differ in what they take for true, so all that is not clearly false counts.
fn may_be_true(value: &str) -> bool {
    !matches!(value.trim().to_lowercase().as_str(), "" | "false" | "0")
}
