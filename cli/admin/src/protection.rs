//! Keeps a command from changing a read-only cluster, and from destroying without consent.
//!
//! A command works on one cluster, so the protection belongs to the process. [`before_change`] is the polite check, which
//! may ask. [`check`] sees each changing request to a broker, a controller or a registry, and can only refuse.
//! Both take the effect from one list, [`Action`].

use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};

use kraft_client::guard::{self, Watch};
pub use kraft_client::guard::{Action, Effect};
use kraft_client::{Broker, ClusterMetadata};
use kraft_output::{Context, Failure, notice, visible};
use rustix::process::getpgrp;
use rustix::termios::tcgetpgrp;

pub const READ_ONLY_KEY: &str = "kraft.read.only";
pub const CONFIRM_KEY: &str = "kraft.confirm";
pub const ID_KEY: &str = "kraft.cluster.id";

/// The later a level is listed, the stricter it is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Level {
    Open,
    Confirm,
    ReadOnly,
}

impl Level {
    /// A misspelled key or value is an error, because it would leave the cluster open.
    pub fn of(properties: &[(String, String)], source: &str) -> Result<Level, Failure> {
        let mut level = Level::Open;
        for (key, value) in properties {
            let letters = key.to_lowercase().replace(|letter: char| !letter.is_alphabetic(), "");
            let is_meant = ["kraftread", "kraftconfirm", "readonly"]
                .iter()
                .any(|start| letters.starts_with(start))
                || letters == "confirm";
            match (key.as_str(), value.trim().to_lowercase().as_str()) {
                (READ_ONLY_KEY, "true") => level = Level::ReadOnly,
                (CONFIRM_KEY, "true") => level = level.max(Level::Confirm),
                (READ_ONLY_KEY | CONFIRM_KEY, "false") => {}
                _ if is_meant => {
                    return Err(Failure::usage(format!("cannot use {source}"))
                        .because(format!("'{key}={value}' is not understood"))
                        .next(format!("set {READ_ONLY_KEY} or {CONFIRM_KEY} to true or false")));
                }
                _ => {}
            }
        }
        Ok(level)
    }
}

struct State {
    level: Level,
    /// The cluster as messages call it: "cluster 'prod'".
    cluster: String,
    /// If the user has not named that cluster, this says why it counts, and how to get out of it.
    evidence: Option<String>,
    /// This is the reason for which nothing may be changed, whatever the level.
    ban: Option<String>,
    /// This line is printed before the first change.
    announcement: Option<String>,
    /// The user has passed `--yes`, or has answered the question.
    has_consent: bool,
    has_refused: bool,
}

/// What a broker, a controller, a registry or a directory has told of its cluster.
pub struct Sighting<'a> {
    pub id: &'a str,
    /// The addresses that its brokers advertise.
    pub brokers: Vec<String>,
    /// A broker has told it, and was reached by the command's bootstrap servers.
    pub is_of_broker: bool,
}

type Watcher = Box<dyn FnMut(&Sighting<'_>) + Send>;

type Rereader = Box<dyn FnMut() + Send>;

const UNPROTECTED: State = State {
    level: Level::Open,
    cluster: String::new(),
    evidence: None,
    ban: None,
    announcement: None,
    has_consent: false,
    has_refused: false,
};

fn state() -> MutexGuard<'static, State> {
    static STATE: Mutex<State> = Mutex::new(UNPROTECTED);
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// It has its own lock, because it raises the level.
fn watcher() -> MutexGuard<'static, Option<Watcher>> {
    static WATCHER: Mutex<Option<Watcher>> = Mutex::new(None);
    WATCHER.lock().unwrap_or_else(PoisonError::into_inner)
}

fn rereader() -> MutexGuard<'static, Option<Rereader>> {
    static REREADER: Mutex<Option<Rereader>> = Mutex::new(None);
    REREADER.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the state for a change after which the clients have to consult it.
fn guarded_state() -> MutexGuard<'static, State> {
    guard::install(check);
    guard::install_watch(Watch { allows, wants_cluster: is_watched, on_cluster: sight_brokers });
    state()
}

/// Raises the level. It never lowers it.
pub fn raise(level: Level, cluster: &str) {
    raise_by(level, cluster, None);
}

/// Does the same for a cluster that was recognised. A refusal ends with the `evidence`.
pub fn raise_by(level: Level, cluster: &str, evidence: Option<&str>) {
    if level > Level::Open {
        let mut state = guarded_state();
        if level > state.level {
            (state.level, state.cluster) = (level, visible(cluster));
            state.evidence = evidence.map(visible);
        }
    }
}

/// Refuses every change with this reason.
pub fn ban(reason: &str) {
    guarded_state().ban = Some(visible(reason));
}

/// Has `reread` called before each verdict, so that a profile which is written later counts, too.
pub fn before_each_change(reread: impl FnMut() + Send + 'static) {
    drop(guarded_state());
    *rereader() = Some(Box::new(reread));
}

fn reread() {
    if let Some(reread) = rereader().as_mut() {
        reread();
    }
}

/// Has the command find out whom it talks to, before each connection sends anything else.
pub fn watch(on_sighting: impl FnMut(&Sighting<'_>) + Send + 'static) {
    drop(guarded_state());
    *watcher() = Some(Box::new(on_sighting));
}

/// Returns whether the protection depends on the cluster's id.
pub fn is_watched() -> bool {
    reread();
    watcher().is_some()
}

pub fn sight(sighting: &Sighting<'_>) {
    if let Some(on_sighting) = watcher().as_mut() {
        on_sighting(sighting);
    }
}

fn sight_brokers(metadata: &ClusterMetadata) {
    sight(&Sighting {
        id: metadata.cluster_id.as_deref().unwrap_or_default(),
        brokers: metadata.brokers.values().map(Broker::address).collect(),
        is_of_broker: true,
    });
}

/// Ends the protection, for a command that goes on with a temporary cluster of its own.
pub fn lift() {
    *rereader() = None;
    *watcher() = None;
    *state() = UNPROTECTED;
}

/// Has this line printed before the first change.
pub fn announce(line: &str) {
    guarded_state().announcement = Some(visible(line));
}

/// Takes `--yes` as the answer to each question.
pub fn consent() {
    state().has_consent = true;
}

/// Returns whether the user has passed `--yes`, or has agreed at a terminal.
pub fn has_consent() -> bool {
    state().has_consent
}

/// The process's terminal, wherever its input and output go.
fn terminal() -> io::Result<File> {
    File::options().read(true).write(true).open("/dev/tty")
}

/// Returns whether somebody can answer [`ask`]. A job in the background would be stopped by its question.
pub fn can_ask() -> bool {
    terminal().is_ok_and(|terminal| tcgetpgrp(terminal) == Ok(getpgrp()))
}

/// Asks at the terminal, and returns the answer in lower case.
pub fn ask(question: &str) -> Result<String, Failure> {
    let mut answer = String::new();
    let read = terminal().and_then(|mut terminal| {
        write!(terminal, "{} ", visible(question))?;
        // A terminal gives one line for each read, so the buffer takes no later answer.
        BufReader::new(terminal).read_line(&mut answer)
    });
    match read.doing(|| "cannot read the answer".to_owned())? {
        0 => {
            Err(Failure::new("nothing is changed").because("the input has ended without an answer"))
        }
        _ => Ok(answer.trim().to_lowercase()),
    }
}

/// Returns the level that is left after the user's consent.
pub fn level() -> Level {
    reread();
    state().level_left()
}

/// Returns whether [`check`] is sure to let this effect pass.
pub fn allows(effect: Effect) -> bool {
    match level() {
        Level::Open => true,
        Level::Confirm => effect == Effect::Changes,
        Level::ReadOnly => false,
    }
}

/// Returns whether [`check`] has refused a request.
pub fn has_refused() -> bool {
    state().has_refused
}

/// Returns the state for a verdict on a change.
fn state_for_change() -> MutexGuard<'static, State> {
    reread();
    let mut known = state();
    if let Some(line) = known.announcement.take() {
        notice(&line);
    }
    known
}

impl State {
    fn level_left(&self) -> Level {
        match self.level {
            _ if self.ban.is_some() => Level::ReadOnly,
            Level::ReadOnly => Level::ReadOnly,
            _ if self.has_consent => Level::Open,
            level => level,
        }
    }

    fn refusal(&self, effect: Effect) -> Option<String> {
        let cluster = &self.cluster;
        let evidence = self.evidence.as_ref().map(|text| format!(". {text}")).unwrap_or_default();
        Some(match self.level_left() {
            _ if self.ban.is_some() => return self.ban.clone(),
            Level::ReadOnly => format!("{cluster} is read-only ({READ_ONLY_KEY}){evidence}"),
            Level::Confirm if effect == Effect::Destroys => {
                format!("{cluster} needs --yes for this ({CONFIRM_KEY}){evidence}")
            }
            Level::Confirm | Level::Open => return None,
        })
    }
}

/// Names the cluster, and refuses or asks. `what` completes the sentence "cannot ...".
///
/// A dry run passes, and [`check`] sees to it that it changes nothing.
pub fn before_change(effect: Effect, what: &str, is_dry_run: bool) -> Result<(), Failure> {
    let mut state = state_for_change();
    let Some(why) = state.refusal(effect) else { return Ok(()) };
    let is_read_only = state.level_left() == Level::ReadOnly;
    if is_dry_run {
        if is_read_only {
            notice(&format!("note: only a dry run is possible, because {why}"));
        }
        return Ok(());
    }
    let failure = Failure::new(format!("cannot {what}")).because(why);
    if is_read_only {
        return Err(failure.next("choose a profile that may change it: 'kraft clusters list'"));
    }
    if !can_ask() {
        return Err(failure.next("pass --yes, or run the command at a terminal, where it asks"));
    }
    if !["y", "yes"].contains(&ask(&format!("{}: {what}? [y/N]", state.cluster))?.as_str()) {
        return Err(failure.because("the answer was not 'yes'"));
    }
    state.has_consent = true;
    Ok(())
}

/// The error says why a request with this effect may not be sent.
pub fn check(effect: Effect) -> Result<(), String> {
    let mut state = state_for_change();
    let refusal = state.refusal(effect);
    state.has_refused |= refusal.is_some();
    refusal.map_or(Ok(()), Err)
}

/// Does the same as [`check`] for a request that no Kafka client sends. `failed` begins the report.
pub fn check_action(action: Action<'_>, failed: &str) -> Result<(), Failure> {
    check(action.into()).map_err(|why| Failure::new(failed).because(why))
}
