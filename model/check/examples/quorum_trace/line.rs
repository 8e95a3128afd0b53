//! The line of the module for one entry of one node.

use std::fmt::Write as _;

use kraft_model::NodeId;
use kraft_model::raft::{
    self, Effect, Event, Message, SnapshotId, StoredState, Timer, VoterChange,
};
use kraft_model::trace::{BatchSummary, Input, LogState, Output, ReplayedEntry, Start};

use super::history::{History, Step};
use super::message::{id, message_record, snapshot};
use super::{boolean, set};

/// The line for an entry. `None` if the entry is of another machine.
pub fn of(history: &History, step: &Step) -> Result<Option<String>, String> {
    let Step { node, entry, what, .. } = step;
    let event_fields = match what {
        ReplayedEntry::Began(Start::Quorum(start)) => began(history, start, &step.log)?,
        ReplayedEntry::Stepped { divergence: Some(divergence), .. } => {
            return Err(format!("entry {entry} of node {node}: {divergence}"));
        }
        ReplayedEntry::Stepped {
            input: Input::Quorum(event), output: Output::Quorum(fx), ..
        } => stepped(history, *node, event, fx)?,
        _ => return Ok(None),
    };
    let state_after = state_after(history, step);
    Ok(Some(format!("[node |-> {node}, entry |-> {entry}, {event_fields}, {state_after}]")))
}

fn began(history: &History, start: &raft::Start, log: &LogState) -> Result<String, String> {
    let raft::Start { me, stored, .. } = start;
    let StoredState { epoch, leader, vote } = *stored;
    let message = format!(
        "[epoch |-> {epoch}, leader |-> {}, vote |-> {}, me |-> {}, voters |-> {}]",
        id(leader),
        vote.map_or_else(no_key, |vote| history.key(vote)),
        history.key(*me),
        history.first_voters(start, log)?,
    );
    Ok(happened("Began", "", 0, &message, "{}", "{}"))
}

/// `NoKey` in the specification: no vote.
fn no_key() -> String {
    "<<0, 0>>".to_owned()
}

fn happened(
    event: &str,
    timer: &str,
    peer: i32,
    message: &str,
    out: &str,
    answers: &str,
) -> String {
    format!(
        r#"event |-> "{event}", timer |-> "{timer}", peer |-> {peer}, message |-> {message}, out |-> {out}, answers |-> {answers}"#,
    )
}

fn stepped(
    history: &History,
    node: NodeId,
    event: &Event<BatchSummary>,
    effects: &[Effect<BatchSummary>],
) -> Result<String, String> {
    let (mut out, mut answers) = (Vec::new(), Vec::new());
    for effect in effects {
        match effect {
            Effect::Send { to, message, .. } => {
                out.push(message_record(history, node, *to, message)?)
            }
            Effect::ChangeVotersResponse { id, result } => {
                let error = result.err().map_or(String::new(), |error| format!("{error:?}"));
                answers.push(format!(r#"<<{id}, "{error}">>"#));
            }
            _ => {}
        }
    }
    out.sort();
    out.dedup();
    let covers = |id: SnapshotId| format!("[id |-> {}]", snapshot(id));
    let (name, timer, peer, message) = match event {
        Event::Started => ("Started", "", 0, None),
        Event::Timeout(timer) => ("Timeout", timer_name(*timer), 0, None),
        Event::Received { from, message } => {
            ("Received", "", from.0, Some(message_record(history, *from, node, message)?))
        }
        Event::ParkExpired { from, fetch } => {
            let fetch = message_record(history, *from, node, &Message::Fetch(*fetch))?;
            ("HoldExpired", "", from.0, Some(fetch))
        }
        Event::Flushed(_) => ("Flushed", "", 0, None),
        Event::Connected(peer) => ("Connected", "", peer.0, None),
        Event::Disconnected(peer) => ("Disconnected", "", peer.0, None),
        Event::PeerGone(peer) => ("PeerGone", "", peer.0, None),
        Event::NotAmongVoters { from, epoch, leader } => {
            let named = format!("[epoch |-> {epoch}, leader |-> {leader}]");
            ("NotAmongVoters", "", from.0, Some(named))
        }
        Event::Propose(_) => ("Propose", "", 0, None),
        Event::SnapshotWritten(id) => ("SnapshotWritten", "", 0, Some(covers(*id))),
        Event::SnapshotInstalled(id) => ("SnapshotInstalled", "", 0, Some(covers(*id))),
        Event::Resign => ("Resign", "", 0, None),
        Event::Unproved { from, .. } => ("Unproved", "", from.0, None),
        Event::ChangeVoters { id, change } => {
            let (name, key) = match change {
                VoterChange::Add(key) => ("AddVoter", key),
                VoterChange::Remove(key) => ("RemoveVoter", key),
                VoterChange::Update(key) => ("UpdateVoter", key),
            };
            (name, "", 0, Some(format!("[id |-> {id}, voter |-> {}]", history.key(*key))))
        }
    };
    let message = message.as_deref().unwrap_or("NoMessage");
    Ok(happened(name, timer, peer, message, &set(out), &set(answers)))
}

fn timer_name(timer: Timer) -> &'static str {
    match timer {
        Timer::Election(_) => "Election",
        Timer::Fetch => "Fetch",
        Timer::CheckQuorum => "CheckQuorum",
        Timer::Announce => "Announce",
        Timer::Retry => "Retry",
        Timer::VoterChange => "VoterChange",
    }
}

/// The part of a machine's state that the specification has too.
fn state_after(history: &History, Step { machine, log, .. }: &Step) -> String {
    let (voters, leads) = (machine.voters(), machine.is_leader());
    let end_of = |at: usize| machine.fetched_end(at).map_or(-1, |end| end.0);
    let others =
        voters.iter().enumerate().filter(|(_, voter)| leads && voter.id != machine.me().id);
    let ends = set(others.map(|(at, voter)| format!("<<{}, {}>>", voter.id, end_of(at))));
    let (granted, refused) = machine.tally();
    let named = |bits: u8| {
        let voters = voters.iter().enumerate().filter(|(at, _)| bits & 1 << at != 0);
        set(voters.map(|(_, voter)| voter.id))
    };
    let mut text = String::new();
    let _ = write!(
        text,
        r#"after |-> [epoch |-> {}, vote |-> {}, role |-> "{}", leader |-> {}, fetched |-> {}, "#,
        machine.epoch(),
        machine.vote().map_or_else(no_key, |vote| history.key(vote)),
        machine.role(),
        id(machine.leader()),
        boolean(machine.has_fetched()),
    );
    let _ = write!(
        text,
        "granted |-> {}, refused |-> {}, hw |-> {}, ends |-> {ends}, voters |-> {}, start |-> {}, \
         end |-> {}, flushed |-> {}, lastEpoch |-> {}]",
        named(granted),
        named(refused),
        machine.high_watermark(),
        history.keys(voters),
        log.start,
        log.end,
        log.flushed,
        log.last_epoch(),
    );
    text
}
