//! How `supervisor.json` is written on a full disk, and when a command may believe it.
//!
//! The supervisor replaces the file as a whole. Without room for a new file it overwrites the old one, and locks it
//! meanwhile. If that fails too, it keeps the lock, which needs no room. So a file that is locked is out of date.

use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use kraft_output::{Context, Failure};
use rustix::fs::{FlockOperation, flock};

use super::files::{STATE, is_supervised, try_lock};
use super::process::ProcessId;
use super::state::SupervisorState;

/// A supervisor that starts, writes or ends at this moment is done within this time, also on a busy machine.
const PATIENCE: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(2);

/// The supervisor's side.
pub(super) struct StateWriter {
    dir: PathBuf,
    /// The locked file, while it is out of date.
    outdated: Option<File>,
}

impl StateWriter {
    pub(super) fn new(dir: &Path) -> StateWriter {
        StateWriter { dir: dir.to_owned(), outdated: None }
    }

    pub(super) fn save(&mut self, state: &SupervisorState) -> Result<(), Failure> {
        // The first failure says more than that of the second attempt.
        state.save(&self.dir).or_else(|failure| self.overwrite(state).map_err(|_| failure))?;
        self.outdated = None;
        Ok(())
    }

    fn overwrite(&mut self, state: &SupervisorState) -> io::Result<()> {
        let file = match &self.outdated {
            Some(file) => file,
            None => {
                let file = OpenOptions::new().write(true).open(self.dir.join(STATE))?;
                flock(&file, FlockOperation::LockExclusive)?;
                self.outdated.insert(file)
            }
        };
        let mut text = serde_json::to_vec(&state.shortened())?;
        let length = file.metadata()?.len();
        let old_length = usize::try_from(length).map_err(io::Error::other)?;
        // Spaces come first, because the old text stays valid if there is room for only some of them.
        file.write_all_at(&vec![b' '; text.len().saturating_sub(old_length)], length)?;
        text.resize(text.len().max(old_length), b' ');
        file.write_all_at(&text, 0)
    }
}

/// What a command needs of the file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Need {
    Nodes,
    Supervisor,
}

impl SupervisorState {
    /// Empty if nothing was ever supervised in `dir`, or if the file is a copy from a cluster that runs. It fails if it
    /// cannot tell which processes run.
    pub fn load(dir: &Path) -> Result<SupervisorState, Failure> {
        load(dir, Need::Nodes)
    }

    /// The same for one who needs only the supervisor and its ports. The nodes may be out of date.
    pub fn load_supervisor(dir: &Path) -> Result<SupervisorState, Failure> {
        load(dir, Need::Supervisor)
    }

    /// Fails if the cluster's processes would refuse signals. A command asks this before it leaves orders for them.
    pub fn check_permission(dir: &Path) -> Result<(), Failure> {
        load(dir, Need::Nodes)?.running().map_or(Ok(()), ProcessId::check_permission)
    }
}

fn load(dir: &Path, need: Need) -> Result<SupervisorState, Failure> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match look(dir, need)? {
            Look::Clear(state) => return Ok(state),
            Look::Unclear(failure) if Instant::now() >= deadline => return Err(failure),
            Look::Unclear(_) => std::thread::sleep(POLL),
        }
    }
}

enum Look {
    Clear(SupervisorState),
    /// It may be clear a moment later. Otherwise this is the error.
    Unclear(Failure),
}

fn look(dir: &Path, need: Need) -> Result<Look, Failure> {
    let path = dir.join(STATE);
    let failed = || format!("cannot read {}", path.display());
    let unclear = |why: String, next: String| {
        let what = format!("cannot tell which processes of the cluster in '{}' run", dir.display());
        Ok(Look::Unclear(Failure::new(what).because(why).next(next)))
    };
    let state = match read(&path).doing(failed)? {
        None => SupervisorState::default(),
        // A power failure has ended all processes, and has left the file without its content.
        Some(Text { bytes, is_outdated: false }) if bytes.iter().all(|byte| *byte == 0) => {
            SupervisorState::default()
        }
        Some(Text { bytes, is_outdated }) => match serde_json::from_slice(&bytes) {
            Ok(state) if !is_outdated || need == Need::Supervisor => state,
            Err(error) if !is_outdated => return Err(Failure::new(failed()).because(error)),
            _ => {
                let next = "make room if its disk is full, or end the cluster with 'kraft down'";
                return unclear(format!("its supervisor cannot write {STATE}"), next.to_owned());
            }
        },
    };
    let supervisor = state.running();
    if supervisor.is_some_and(ProcessId::is_this_process) {
        return Ok(Look::Clear(state));
    }
    match (is_supervised(dir)?, supervisor) {
        (true, Some(_)) => return Ok(Look::Clear(state)),
        (true, None) => {
            return unclear(
                format!("a supervisor has its lock, but {STATE} names none that runs here"),
                "run this where the cluster was started, or end its 'kraft supervise' with kill"
                    .to_owned(),
            );
        }
        (false, _) => {}
    }
    // Without the lock, nobody vouches for the pids.
    let nodes = state.nodes.iter().filter_map(|node| node.process);
    for process in state.supervisor.into_iter().chain(nodes) {
        if let Some(why) = process.doubt() {
            return unclear(
                format!("process {} exists, but {why}", process.pid),
                format!("end it if it is kraft's, and otherwise delete {}", path.display()),
            );
        }
    }
    // The file is a copy, or the supervisor ends at this moment.
    let is_copy = supervisor.is_some_and(ProcessId::is_alive);
    Ok(Look::Clear(if is_copy { SupervisorState::default() } else { state }))
}

struct Text {
    bytes: Vec<u8>,
    is_outdated: bool,
}

/// `None` if there is no such file.
fn read(path: &Path) -> io::Result<Option<Text>> {
    let mut file = match File::open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        file => file?,
    };
    let is_outdated = !try_lock(&file, FlockOperation::NonBlockingLockShared)?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    Ok(Some(Text { bytes, is_outdated }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::SupervisorLock;

    fn of_this_process(page: u16) -> SupervisorState {
        let supervisor = Some(ProcessId::of(std::process::id()));
        SupervisorState { supervisor, page: Some(page), ..SupervisorState::default() }
    }

    fn why_unclear(dir: &Path) -> String {
        match look(dir, Need::Nodes).expect("the files are readable") {
            Look::Clear(state) => panic!("it believes {state:?}"),
            Look::Unclear(failure) => failure.reason().to_owned(),
        }
    }

    #[test]
    fn state_that_was_never_written_is_empty() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let state = SupervisorState::load(dir.path()).expect("absence is fine");
        assert_eq!(state, SupervisorState::default());
    }

    #[test]
    fn a_supervisor_that_has_written_nothing_is_not_taken_for_none() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let _lock = SupervisorLock::take(dir.path()).expect("it is free");
        assert!(why_unclear(dir.path()).contains("a supervisor has its lock"));
    }

    #[test]
    fn a_file_that_may_be_out_of_date_shows_only_its_supervisor() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let mut writer = StateWriter::new(dir.path());
        writer.save(&of_this_process(10_000)).expect("there is room");
        // The lock stays, as after a write that has failed.
        writer.overwrite(&of_this_process(1)).expect("the file exists");
        assert!(why_unclear(dir.path()).contains("cannot write"));
        assert_eq!(SupervisorState::load_supervisor(dir.path()).ok(), Some(of_this_process(1)));
        writer.save(&of_this_process(2)).expect("there is room");
        assert_eq!(SupervisorState::load(dir.path()).ok(), Some(of_this_process(2)));
    }
}
