//! `kraft trace replay`: replays a trace, and compares the digests.

use std::collections::BTreeMap;

use kraft_model::trace::{Recorded, Replay, ReplayedDepartures, ReplayedEntry, RunError};
use kraft_output::{self as output, Failure, OutputArgs, counted, grouped, table};
use serde::Serialize;

use super::fold::fold;
use super::load::load;
use super::timeline::{Timeline, TimelineEntry};
use super::{ReplayArgs, View};

/// The result of a replay.
#[derive(Serialize)]
struct Report {
    entries: u64,
    steps: u64,
    machines: usize,
    recordings: Vec<Recording>,
    divergence: Option<Divergence>,
    damage: Option<String>,
    departures: Vec<Departure>,
}

/// The steps of one kind that have left the proofs on purpose.
#[derive(Serialize)]
struct Departure {
    what: &'static str,
    steps: u64,
    /// The traces have all decisions of the controllers, and no reason for these steps.
    unexplained: bool,
}

/// One thread's recording of one run of a node.
#[derive(Clone, Serialize)]
struct Recording {
    node: i32,
    incarnation: String,
    thread: String,
    version: String,
    entries: u64,
    steps: u64,
    machines: usize,
    /// The size of an incomplete last entry, which is ignored.
    torn: Option<usize>,
    /// The reason for its end, if there is one in the trace.
    ended: Option<String>,
}

/// The first step with a different result.
#[derive(Serialize)]
struct Divergence {
    position: u64,
    node: i32,
    incarnation: String,
    entry: u64,
    machine: String,
    event: String,
    what: String,
    effects: Vec<String>,
    before: String,
    after: String,
}

pub(super) fn run(args: &ReplayArgs, output: OutputArgs) -> Result<(), Failure> {
    let recordings = load(&args.paths)?;
    if let Some(at) = args.at {
        return show_at(&recordings, at, args.show);
    }
    let report = replay(&recordings, args.until);
    output.answer(&report, text)?;
    let has_unexplained = report.departures.iter().any(|departure| departure.unexplained);
    if report.divergence.is_some() || report.damage.is_some() || has_unexplained {
        return Err(Failure::Violation);
    }
    Ok(())
}

fn replay(recordings: &[Recorded], until: Option<u64>) -> Report {
    let mut timeline = Timeline::new(recordings);
    let mut counts: BTreeMap<_, (u64, u64, usize)> = BTreeMap::new();
    let (mut divergence, mut damage, mut steps) = (None, None, 0);
    let mut departures = ReplayedDepartures::default();
    while until.is_none_or(|until| timeline.position() < until) {
        let entry = match timeline.next() {
            Some(Ok(entry)) => entry,
            Some(Err(error)) => {
                damage = Some(error.to_string());
                break;
            }
            None => break,
        };
        let replayed = &entry.entry;
        departures.note(replayed);
        let count = counts.entry((replayed.incarnation, replayed.thread.to_string())).or_default();
        count.0 += 1;
        match &replayed.what {
            ReplayedEntry::Began(_) => count.2 += 1,
            ReplayedEntry::Stepped { .. } | ReplayedEntry::LogFailed { .. } => {
                count.1 += 1;
                steps += 1;
            }
        }
        if entry.divergence().is_some() {
            divergence = Some(diverged(recordings, &entry));
            break;
        }
    }
    let recordings: Vec<Recording> = timeline
        .merged()
        .replays()
        .map(|replay| {
            let header = replay.header();
            let key = (header.incarnation, header.thread.clone());
            recording(replay, counts.get(&key).copied().unwrap_or_default())
        })
        .collect();
    let machines = recordings.iter().map(|it| it.machines).sum();
    let entries = timeline.position();
    let departures = list_departures(&departures);
    Report { entries, steps, machines, recordings, divergence, damage, departures }
}

fn list_departures(replayed: &ReplayedDepartures) -> Vec<Departure> {
    let unexplained = replayed.unexplained();
    let mut listed = Vec::new();
    for (&kind, &steps) in replayed.departures.counts() {
        listed.push(Departure {
            what: kind.describe(),
            steps,
            unexplained: unexplained == Some(kind),
        });
    }
    listed
}

fn recording(replay: &Replay, (entries, steps, machines): (u64, u64, usize)) -> Recording {
    let header = replay.header();
    Recording {
        node: header.node.0,
        incarnation: header.incarnation.to_string(),
        thread: header.thread.to_string(),
        version: header.version.clone(),
        entries,
        steps,
        machines,
        torn: replay.torn(),
        ended: replay.ended().map(str::to_owned),
    }
}

fn diverged(recordings: &[Recorded], entry: &TimelineEntry) -> Divergence {
    let replayed = &entry.entry;
    Divergence {
        position: entry.position,
        node: replayed.node.0,
        incarnation: replayed.incarnation.to_string(),
        entry: replayed.entry,
        machine: replayed.name.to_string(),
        event: entry.event(),
        what: entry.divergence().unwrap_or_default(),
        effects: entry.effects(),
        before: entry.before(recordings).map(|machine| fold(&machine.text())).unwrap_or_default(),
        after: fold(&replayed.after.text()),
    }
}

fn text(report: &Report) -> String {
    let rows = report.recordings.iter().map(|it| {
        let end = match (&it.torn, &it.ended) {
            (Some(bytes), _) => format!("ignored an incomplete last entry of {bytes} bytes"),
            (None, Some(why)) => why.clone(),
            (None, None) => "open".to_owned(),
        };
        vec![
            it.node.to_string(),
            it.thread.clone(),
            it.incarnation.clone(),
            grouped(it.entries),
            it.machines.to_string(),
            end,
        ]
    });
    let mut text = table(&["node", "thread", "run", "entries", "machines", "end"], rows);
    let (steps, machines) = (grouped(report.steps), report.machines);
    match (&report.divergence, &report.damage) {
        (None, None) => {
            text += &format!("{steps} steps of {machines} machines: all digests are equal\n");
        }
        (Some(found), _) => text += &divergence_text(found),
        (None, Some(damage)) => {
            text += &format!("DAMAGED after {steps} steps: {damage}\n");
        }
    }
    for Departure { what, steps, unexplained } in &report.departures {
        let steps = counted(*steps as usize, "step");
        if *unexplained {
            text += &format!(
                "UNEXPLAINED: {steps} left the proof without a loss or an order: {what}\n"
            );
        } else {
            text += &format!("{steps} left the proof on purpose: {what}\n");
        }
    }
    text
}

fn divergence_text(found: &Divergence) -> String {
    let Divergence { position, node, machine, entry, incarnation, .. } = found;
    let mut text = format!(
        "DIVERGES at {position}: {node}/{machine} (entry {entry} of run {incarnation})\n  event: {}\n  {}\n",
        found.event, found.what
    );
    found.effects.iter().for_each(|effect| text += &format!("  effect now: {effect}\n"));
    text += "  state before, with the changes of this replay:\n";
    text + &changes(&found.before, &found.after)
}

/// The state before the step, with the changed lines.
pub(super) fn changes(before: &str, after: &str) -> String {
    let (old, new): (Vec<_>, Vec<_>) = (before.lines().collect(), after.lines().collect());
    let same = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
    let rest = (old.len() - same).min(new.len() - same);
    let tail = (0..rest).take_while(|n| old[old.len() - 1 - n] == new[new.len() - 1 - n]).count();
    let mut text = String::new();
    let mut put = |mark: char, lines: &[&str]| {
        lines.iter().for_each(|line| text += &format!("  {mark} {line}\n"));
    };
    put(' ', &old[..same]);
    put('-', &old[same..old.len() - tail]);
    put('+', &new[same..new.len() - tail]);
    put(' ', &old[old.len() - tail..]);
    text
}

fn show_at(recordings: &[Recorded], at: u64, view: View) -> Result<(), Failure> {
    let mut timeline = Timeline::new(recordings);
    let reached = timeline.by_ref().find(|entry| match entry {
        Ok(entry) => entry.position == at,
        Err(_) => true,
    });
    let entry = reached.ok_or_else(|| {
        let entries = timeline.position();
        Failure::usage(format!("there is no entry {at}")).because(format!("there are {entries}"))
    })?;
    let entry = entry.map_err(damaged)?;
    show_view(&entry, view)
}

pub(super) fn damaged(error: RunError) -> Failure {
    Failure::new("cannot replay the trace").because(error)
}

pub(super) fn show_view(entry: &TimelineEntry, view: View) -> Result<(), Failure> {
    match view {
        View::State => output::line(&fold(&entry.entry.after.text())),
        View::Event => output::line(&fold(&entry.event_in_full())),
        View::Effects => entry.effects().iter().try_for_each(|effect| output::line(effect)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_lines_are_marked_between_the_others() {
        let changed = changes("a\nb\nc\nd", "a\nx\ny\nd");
        assert_eq!(changed, "    a\n  - b\n  - c\n  + x\n  + y\n    d\n");
        assert_eq!(changes("a", "a"), "    a\n");
    }
}
