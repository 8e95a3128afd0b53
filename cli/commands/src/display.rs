//! The nodes of a cluster while `kraft up` runs.

use std::path::Path;

use kraft_local::cluster::{Cluster, Notice, SupervisorState};
use kraft_local::status::ClusterStatus;
use kraft_output::{self as output, line};

use super::status::node_table;

/// The output of `up`: on a terminal a table that is updated, otherwise a line for each event.
pub(crate) struct Display<'a> {
    cluster: &'a Cluster,
    dir: &'a Path,
    is_terminal: bool,
    /// Lines of the last table on the screen.
    lines: usize,
    state: Option<SupervisorState>,
    /// The last event, and the cluster's address once it is ready.
    event: String,
    address: Option<String>,
}

impl Display<'_> {
    pub(crate) fn new<'a>(cluster: &'a Cluster, dir: &'a Path) -> Display<'a> {
        let (is_terminal, event) = (output::stdout_is_terminal(), String::new());
        Display { cluster, dir, is_terminal, lines: 0, state: None, event, address: None }
    }

    pub(crate) fn show(&mut self, state: &SupervisorState, notice: &Notice) {
        self.event = notice.to_string();
        self.state = Some(state.clone());
        if self.is_terminal {
            self.refresh();
        } else {
            // The cluster continues if its output is closed.
            drop(line(&self.event));
        }
    }

    pub(crate) fn ready(&mut self, message: String) {
        if self.is_terminal {
            self.address = Some(message);
            self.refresh();
        } else {
            output::notice(&message);
        }
    }

    /// The next table goes below the text, instead of overwriting it.
    pub(crate) fn warn(&mut self, text: &str) {
        for line in text.lines() {
            output::notice(line);
            self.lines = 0;
        }
    }

    /// Writes the present table over the last one.
    pub(crate) fn refresh(&mut self) {
        // At the start, wait until every node has a process.
        let has_started =
            |state: &&SupervisorState| state.nodes.iter().all(|it| it.started_ms.is_some());
        let Some(state) = self.state.as_ref().filter(has_started) else { return };
        if !self.is_terminal {
            return;
        }
        let table =
            node_table(&ClusterStatus::from_state(self.dir, &self.cluster.latest(self.dir), state));
        let address = self.address.iter().map(|address| format!("{address}\n"));
        let text = format!("{table}\n{}{}", address.collect::<String>(), self.event);
        drop(output::overwrite(self.lines, &text));
        self.lines = text.lines().count();
    }
}
