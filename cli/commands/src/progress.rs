//! Progress bars: on standard error, only if it is a terminal, only after a second.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

const QUIET: Duration = Duration::from_secs(1);
/// Work that takes longer gets a line for each step in a log.
const QUIET_IN_LOGS: Duration = Duration::from_secs(20);

/// A bar that draws nothing for its first second, so that quick commands do not flicker.
#[derive(Debug)]
pub(crate) struct Progress {
    bar: ProgressBar,
    shows_at: Option<Instant>,
}

impl Progress {
    /// Counts up to `total`, or without end.
    pub(crate) fn counting(what: &'static str, total: Option<u64>) -> Progress {
        let template = match total {
            Some(_) => "{msg} {wide_bar} {human_pos}/{human_len} {per_sec} {eta}",
            None => "{msg} {spinner} {human_pos} {per_sec}",
        };
        let progress = Progress::new(template, total);
        progress.bar.set_message(what);
        progress
    }

    pub(crate) fn of_bytes(total: u64) -> Progress {
        Progress::new(
            "{msg} {wide_bar} {decimal_bytes}/{decimal_total_bytes} {decimal_bytes_per_sec}, {eta} left",
            Some(total),
        )
    }

    /// For few steps that take seconds each. It shows at once, and its clock runs between them.
    pub(crate) fn of_steps() -> Progress {
        Progress::new("{msg} {wide_bar} {pos}/{len} {elapsed}", Some(0))
    }

    /// A stage with so many steps begins.
    pub(crate) fn begin(&self, what: &'static str, steps: usize) {
        self.bar.update(|state| {
            state.set_pos(0);
            state.set_len(steps as u64);
        });
        self.bar.set_message(what);
        if self.shows_at.is_some() {
            self.bar.set_draw_target(ProgressDrawTarget::stderr());
            self.bar.enable_steady_tick(QUIET);
        }
    }

    pub(crate) fn step(&self) {
        self.bar.inc(1);
        if self.shows_at.is_none() && self.bar.elapsed() > QUIET_IN_LOGS {
            let steps = self.bar.length().unwrap_or_default();
            kraft_output::notice(&format!(
                "{}: {} of {steps}",
                self.bar.message(),
                self.bar.position()
            ));
        }
    }

    fn new(template: &str, total: Option<u64>) -> Progress {
        let bar = ProgressBar::with_draw_target(total, ProgressDrawTarget::hidden());
        if let Ok(style) = ProgressStyle::with_template(template) {
            bar.set_style(style);
        }
        let terminal = std::io::stderr().is_terminal();
        Progress { bar, shows_at: terminal.then(|| Instant::now() + QUIET) }
    }

    pub(crate) fn set(&mut self, position: u64) {
        if self.shows_at.is_some_and(|shows_at| shows_at <= Instant::now()) {
            self.shows_at = None;
            self.bar.set_draw_target(ProgressDrawTarget::stderr());
        }
        self.bar.set_position(position);
    }

    pub(crate) fn say(&self, message: String) {
        self.bar.set_message(message);
    }

    pub(crate) fn finish(self) {
        self.bar.finish_and_clear();
    }
}
