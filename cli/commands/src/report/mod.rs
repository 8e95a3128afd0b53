//! `kraft report`: what the brokers of a local cluster have seen its clients do wrong.

mod forms;
mod observer;
mod verified;

use std::path::{Path, PathBuf};

use clap::builder::{PossibleValuesParser, TypedValueParser};
use kraft_local::cluster::ask_report;
use kraft_local::target::Dir;
use kraft_local::verify::ALLOW_LOSS;
use kraft_output::{Context, Failure, Gap, OutputArgs, Waivers};
use kraft_verdict::{Kind, Level, Report};

pub(crate) use forms::{finding, text};
use kraft_local::chaos::Schedule;
pub(crate) use observer::start;
pub use observer::{ObserveArgs, observe};
pub(crate) use verified::Verified;

use crate::junit::Body;

/// Show what clients have done wrong, in a cluster that was started with --report
///
/// JSON: {findings: [{kind, level, client, group, count, what, evidence, cure}], clients: [{client,
/// groups, produced, fetched}], recoveries: [{fault, client, ms}]}. The levels are happened, at-risk
/// and note.
#[derive(Debug, clap::Args)]
pub struct ReportArgs {
    #[command(flatten)]
    verdict: VerdictArgs,
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    output: OutputArgs,
}

/// What to do with a report; the same for `kraft run`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct VerdictArgs {
    /// End with exit code 3 if the report has a finding, other than a note
    #[arg(long)]
    pub strict: bool,
    #[command(flatten)]
    pub waivers: Waivers,
    /// Treat findings of this kind, such as no-idempotence, as notes, which --strict accepts. With
    /// acknowledged-loss, --verify accepts lost records. Can be given several times
    #[arg(long, value_name = "KIND", value_delimiter = ',', value_parser = allowed(), hide_possible_values = true)]
    allow: Vec<Allowed>,
    /// Write the report as JSON
    #[arg(long, value_name = "FILE")]
    report_json: Option<PathBuf>,
    /// Write the report as JUnit XML
    #[arg(long, value_name = "FILE")]
    report_junit: Option<PathBuf>,
}

pub(crate) fn kind() -> impl TypedValueParser<Value = Kind> {
    PossibleValuesParser::new(Kind::ALL.iter().map(|kind| kind.name()))
        .try_map(|name| serde_json::from_value(name.into()))
}

/// A value of `--allow`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Allowed {
    Finding(Kind),
    AcknowledgedLoss,
}

pub(crate) fn allowed() -> impl TypedValueParser<Value = Allowed> {
    let names = Kind::ALL.iter().map(|kind| kind.name()).chain([ALLOW_LOSS]);
    PossibleValuesParser::new(names).map(|name| {
        let kind = Kind::ALL.iter().find(|kind| kind.name() == name);
        kind.map_or(Allowed::AcknowledgedLoss, |&kind| Allowed::Finding(kind))
    })
}

impl VerdictArgs {
    pub(crate) fn allows_loss(&self) -> bool {
        self.allow.contains(&Allowed::AcknowledgedLoss)
    }

    /// Whether an option needs the report.
    pub(crate) fn is_given(&self) -> bool {
        self.strict
            || self.allow.iter().any(|allowed| *allowed != Allowed::AcknowledgedLoss)
            || self.report_json.is_some()
            || self.report_junit.is_some()
    }

    /// `has_ended`: no client runs any more.
    pub(crate) fn report(&self, dir: &Path, has_ended: bool) -> Result<Report, Failure> {
        let read = serde_json::from_slice::<Report>(&ask_report(dir, has_ended)?);
        let mut report = read.map_err(|why| {
            Failure::new("cannot read the report")
                .because(why)
                .next("use the kraft that has started the cluster")
        })?;
        report
            .findings
            .iter_mut()
            .filter(|it| self.allow.contains(&Allowed::Finding(it.kind)))
            .for_each(|it| it.level = Level::Note);
        report.findings.sort_by_key(|it| it.level);
        Ok(report)
    }

    /// Writes the files, and judges.
    pub(crate) fn conclude(
        &self,
        report: &Report,
        chaos: Option<&Schedule>,
        gaps: Vec<Gap>,
        verify_case: Option<Body>,
    ) -> Result<(), Failure> {
        let judgement = self.waivers.judge(self.strict && accuses(report), gaps);
        let mut json = serde_json::json!(report);
        if let Some(schedule) = chaos {
            json["chaos"] = serde_json::json!(schedule);
        }
        if let Some(gap) = judgement.gaps().first() {
            json["error"] = gap.what.as_str().into();
        }
        let json = format!("{json:#}\n");
        let junit = forms::junit(report, &judgement, verify_case);
        for (path, text) in [(&self.report_json, json), (&self.report_junit, junit)] {
            path.iter().try_for_each(|path| write_file(path, &text))?;
        }
        judgement.conclude("nothing was tested")
    }
}

/// Creates its directory, too.
pub(crate) fn write_file(path: &Path, text: &str) -> Result<(), Failure> {
    let made = path.parent().map_or(Ok(()), std::fs::create_dir_all);
    made.and_then(|()| std::fs::write(path, text))
        .doing(|| format!("cannot write '{}'", path.display()))
}

/// A report without a client has no finding, which shows nothing.
pub(crate) fn without_clients(report: &Report) -> Option<Gap> {
    report.clients.is_empty().then(|| Gap::new("clients", "no client has produced or fetched"))
}

pub(crate) fn accuses(report: &Report) -> bool {
    report.findings.iter().any(|it| it.level != Level::Note)
}

pub fn run(args: &ReportArgs) -> Result<(), Failure> {
    args.dir.running()?;
    let report = args.verdict.report(&args.dir.dir, false)?;
    let chaos = Schedule::load(&args.dir.dir);
    let faults =
        chaos.as_ref().map(|it| format!("\n{}", it.text(accuses(&report)))).unwrap_or_default();
    let printed = args.output.answer(&report, |report| text(report) + &faults);
    let gaps = Vec::from_iter(without_clients(&report).filter(|_| args.verdict.strict));
    args.verdict.conclude(&report, chaos.as_ref(), gaps, None).and(printed)
}
