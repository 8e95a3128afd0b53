//! The end of every check: held, broken, or not judged.
//!
//! A check collects what it has found wrong, and a [`Gap`] for each part of the user's question that it could not answer.
//! Only [`Waivers::judge`] makes a verdict of these, so no check can pass with a gap that the user has not waived.

use std::collections::BTreeSet;
use std::fmt::Display;

use kraft_text::visible;
use serde::Serialize;

use crate::failure::Failure;
use crate::printing::notice;

/// A part of a check, or of another command's work, that was not done.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Gap {
    /// What `--waive` takes. Gaps of one kind share it.
    pub name: &'static str,
    pub what: String,
    /// How to close the gap.
    pub next: Option<String>,
}

impl Gap {
    pub fn new(name: &'static str, what: impl Display) -> Gap {
        Gap { name, what: what.to_string(), next: None }
    }

    #[must_use]
    pub fn next(self, advice: impl Display) -> Gap {
        Gap { next: Some(advice.to_string()), ..self }
    }
}

/// `--waive`, for all commands that can leave a gap.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Waivers {
    /// Exit with 0 although this part could not be checked or done. The error of a run without this option has the names
    #[arg(long, value_name = "GAP", value_delimiter = ',')]
    pub waive: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Held,
    Broken,
    NotJudged,
}

#[derive(Clone, Debug, Serialize)]
#[must_use = "the exit code is that of `conclude`"]
pub struct Judgement {
    verdict: Verdict,
    gaps: Vec<Gap>,
    waived: Vec<Gap>,
}

impl Waivers {
    /// What is seen to be broken is broken, whatever else is unknown.
    pub fn judge(&self, is_broken: bool, gaps: impl IntoIterator<Item = Gap>) -> Judgement {
        let (waived, gaps): (Vec<Gap>, Vec<Gap>) =
            gaps.into_iter().partition(|gap| self.covers(gap.name));
        let verdict = match (is_broken, gaps.is_empty()) {
            (true, _) => Verdict::Broken,
            (false, true) => Verdict::Held,
            (false, false) => Verdict::NotJudged,
        };
        Judgement { verdict, gaps, waived }
    }

    /// Ends a command that checks nothing, but may have done only a part of its work.
    pub fn require(
        &self,
        gaps: impl IntoIterator<Item = Gap>,
        failed: &str,
    ) -> Result<(), Failure> {
        self.judge(false, gaps).conclude(failed)
    }

    pub fn covers(&self, gap: &str) -> bool {
        self.waive.iter().any(|name| name.trim() == gap)
    }
}

impl Judgement {
    pub fn verdict(&self) -> Verdict {
        self.verdict
    }

    /// The gaps that the user has not waived.
    pub fn gaps(&self) -> &[Gap] {
        &self.gaps
    }

    /// Names the gaps, and gives the exit code: 0, 3 or 1. `unknown` begins the report of the last: "cannot tell whether ...".
    pub fn conclude(self, unknown: &str) -> Result<(), Failure> {
        for gap in &self.waived {
            notice(&format!("waived {}: {}", gap.name, visible(&gap.what)));
        }
        match self.verdict {
            Verdict::Held => Ok(()),
            Verdict::Broken => {
                let name = |gap: &Gap| notice(&format!("not checked: {}", visible(&gap.what)));
                self.gaps.iter().for_each(name);
                Err(Failure::Violation)
            }
            Verdict::NotJudged => Err(self.report(unknown)),
        }
    }

    fn report(&self, unknown: &str) -> Failure {
        let reasons = Vec::from_iter(self.gaps.iter().map(|gap| visible(&gap.what)));
        let cures = BTreeSet::from_iter(self.gaps.iter().filter_map(|gap| gap.next.as_deref()));
        let names = Vec::from_iter(BTreeSet::from_iter(self.gaps.iter().map(|gap| gap.name)));
        let mut advice = Vec::from_iter(cures.into_iter().map(visible));
        advice.push(format!("to do without this, pass --waive {}", names.join(",")));
        Failure::new(unknown).because(reasons.join("\n        ")).next(advice.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_holds_only_without_a_violation_and_with_each_gap_waived() {
        let gaps = [Gap::new("disks", "no disks").next("ask"), Gap::new("quorum", "no\nquorum")];
        let judge = |is_broken, waived: &[&str]| {
            let waive = waived.iter().map(|name| (*name).to_owned()).collect();
            Waivers { waive }.judge(is_broken, gaps.clone())
        };
        assert!(judge(false, &["disks", "quorum"]).conclude("cannot tell").is_ok());
        assert_eq!(judge(false, &["disks", "quorom"]).verdict(), Verdict::NotJudged);
        for waived in [&[][..], &["disks", "quorum"]] {
            assert!(matches!(judge(true, waived).conclude(""), Err(Failure::Violation)));
        }
        let report = judge(false, &[]).conclude("cannot tell").expect_err("it has gaps");
        let expected = "error: cannot tell\n  why:  no disks\n        no\\nquorum\n  \
                        next: ask; to do without this, pass --waive disks,quorum";
        assert_eq!(report.to_string(), expected);
    }
}
