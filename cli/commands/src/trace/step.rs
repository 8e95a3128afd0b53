//! `kraft trace replay --step`: forwards and backwards through a trace.

use std::io::{self, BufRead, IsTerminal, Write};

use kraft_model::trace::Recorded;
use kraft_output::{self as output, Context, Failure};

use super::View;
use super::fold::fold;
use super::replay::{changes, damaged, show_view};
use super::show::indented;
use super::timeline::{Filter, Timeline, TimelineEntry};

const HELP: &str = "\
n [COUNT]   the next entry (of the chosen machine)
p           the one before
g N         entry N
s           the machine's state after the entry
d           what the entry changed of it
e           the event in full
f           its effects
m MACHINE   only this node's or machine's entries: 1, 1/quorum, 4/orders-0; without one: all
q           quit";

/// The number of entries between two saved states for stepping back.
const SAVE_INTERVAL: u64 = 4_096;

/// The position in the recordings.
struct Stepper<'a> {
    recordings: &'a [Recorded],
    timeline: Timeline,
    /// The replayed states at regular intervals, beginning with the first.
    saved_states: Vec<Timeline>,
    filter: Option<Filter>,
    here: Option<TimelineEntry>,
}

pub(super) fn run(recordings: &[Recorded]) -> Result<(), Failure> {
    let timeline = Timeline::new(recordings);
    let saved_states = vec![timeline.clone()];
    let mut stepper = Stepper { recordings, timeline, saved_states, filter: None, here: None };
    let is_terminal = io::stdin().is_terminal();
    if is_terminal {
        output::notice(&format!("{} recordings; 'h' lists the commands", recordings.len()));
    }
    let mut lines = io::stdin().lock().lines();
    loop {
        if is_terminal {
            let at = stepper.here.as_ref().map_or(0, |entry| entry.position);
            // If the prompt cannot be printed, the terminal is closed, and there is no further
            // input.
            let _ = write!(io::stdout(), "{at}> ").and_then(|()| io::stdout().flush());
        }
        let Some(line) = lines.next() else { return Ok(()) };
        let line = line.doing(|| "cannot read the commands".to_owned())?;
        let (command, rest) = line.trim().split_once(' ').unwrap_or((line.trim(), ""));
        if command == "q" {
            return Ok(());
        }
        stepper.run(command, rest.trim())?;
    }
}

impl Stepper<'_> {
    fn run(&mut self, command: &str, rest: &str) -> Result<(), Failure> {
        match command {
            "" | "n" => {
                let count = rest.parse().unwrap_or(1);
                for _ in 0..count {
                    if !self.forward()? {
                        return output::line("the end");
                    }
                }
                self.print()
            }
            "p" => {
                let here = self.here.as_ref().map_or(0, |entry| entry.position);
                self.backward(here)?;
                self.print()
            }
            "g" => match rest.parse() {
                Ok(position) => {
                    self.go_to(position)?;
                    self.print()
                }
                Err(_) => output::line("g N: to which entry?"),
            },
            "s" => self.show(View::State),
            "e" => self.show(View::Event),
            "f" => self.show(View::Effects),
            "d" => self.difference(),
            "m" if rest.is_empty() => {
                self.filter = None;
                output::line("all machines")
            }
            "m" => match Filter::parse(rest) {
                Ok(filter) => {
                    self.filter = Some(filter);
                    output::line(&format!("only {rest}"))
                }
                Err(problem) => output::line(&problem),
            },
            _ => output::line(HELP),
        }
    }

    fn print(&self) -> Result<(), Failure> {
        let Some(entry) = &self.here else { return output::line("the beginning") };
        output::line(&entry.line())?;
        if let Some(divergence) = entry.divergence() {
            output::line(&indented(&divergence))?;
        }
        Ok(())
    }

    fn show(&self, view: View) -> Result<(), Failure> {
        match &self.here {
            Some(entry) => show_view(entry, view),
            None => output::line("the beginning of the trace"),
        }
    }

    /// The next entry, whichever machine's; whether there is one.
    fn one(&mut self) -> Result<bool, Failure> {
        let last = self.saved_states.last().map_or(0, Timeline::position);
        if self.timeline.position() >= last + SAVE_INTERVAL {
            self.saved_states.push(self.timeline.clone());
        }
        let next = self.timeline.next().transpose().map_err(damaged)?;
        let is_there = next.is_some();
        self.here = next.or(self.here.take());
        Ok(is_there)
    }

    fn forward(&mut self) -> Result<bool, Failure> {
        while self.one()? {
            let (filter, here) = (&self.filter, &self.here);
            if filter.as_ref().zip(here.as_ref()).is_none_or(|(it, entry)| it.admits(entry)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn go_to(&mut self, position: u64) -> Result<(), Failure> {
        let saved =
            self.saved_states.iter().rfind(|timeline| timeline.position() < position.max(1));
        self.timeline = saved.unwrap_or(&self.saved_states[0]).clone();
        self.here = None;
        while self.timeline.position() < position && self.one()? {}
        Ok(())
    }

    /// The last entry before `position` that the filter admits, else the beginning; looked for from
    /// one landmark to the next.
    fn backward(&mut self, position: u64) -> Result<(), Failure> {
        let mut below = position;
        loop {
            let before = self.saved_states.iter().rfind(|timeline| timeline.position() + 1 < below);
            let Some(saved) = before else { return self.go_to(0) };
            let (mut timeline, mut found) = (saved.clone(), None);
            while timeline.position() + 1 < below {
                let Some(entry) = timeline.next().transpose().map_err(damaged)? else { break };
                if self.filter.as_ref().is_none_or(|filter| filter.admits(&entry)) {
                    found = Some(entry.position);
                }
            }
            match found {
                Some(at) => return self.go_to(at),
                None => below = saved.position() + 1,
            }
        }
    }

    fn difference(&self) -> Result<(), Failure> {
        let Some(entry) = &self.here else { return self.show(View::State) };
        let before = entry.before(self.recordings).map(|machine| fold(&machine.text()));
        let text = changes(&before.unwrap_or_default(), &fold(&entry.entry.after.text()));
        output::line(text.trim_end())
    }
}
