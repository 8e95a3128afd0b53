//! Advice names commands without the options that choose a cluster. Pasted as they are, they would go to another one.

use std::sync::OnceLock;

use kraft_text::visible;

static OPTIONS: OnceLock<String> = OnceLock::new();

/// Notes the options by which the command line has chosen its cluster, such as `--cluster prod`.
pub fn note_chosen_cluster(options: String) {
    OPTIONS.get_or_init(|| options);
}

/// Returns the reminder to repeat these options, if there are any and `advice` names a command without `--dir`.
pub fn cluster_reminder(advice: &str) -> Option<String> {
    let options =
        OPTIONS.get().filter(|_| advice.contains("kraft ") && !advice.contains("--dir"))?;
    Some(format!("note: commands for this cluster need {}", visible(options)))
}
