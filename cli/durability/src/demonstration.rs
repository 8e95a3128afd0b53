//! Plays a story on real processes. After each step it waits until the cluster looks as the model says: so a demonstration also
//! compares the model with the nodes.

use std::time::{Duration, Instant};

use kraft_check::durability::{
    Action, Expectation, FaultKind, RuleSet, Settings, Story, StoryStep,
};
use kraft_local::cluster::Accident;
use kraft_model::replica::Acks;
use kraft_output::Failure;

use crate::stage::{PATIENCE, Stage};

const POLL: Duration = Duration::from_millis(25);
/// No request shows what a follower has learned from its last response, such as the high watermark. It has this time for that.
const REST: Duration = Duration::from_millis(700);

#[derive(Debug)]
pub struct Demonstration {
    /// What the cluster has looked like after each step that was played.
    pub seen: Vec<String>,
    /// How the loss has shown, or why the story cannot be played.
    pub end: Result<String, String>,
}

/// Plays the story on a temporary cluster. `begins` gets the index of each step.
pub async fn demonstrate(
    settings: &Settings,
    story: &Story,
    begins: &dyn Fn(usize),
) -> Result<Demonstration, Failure> {
    if story.has_race {
        let why = "it needs a step between two messages of the brokers, which no command can hit";
        return Ok(Demonstration { seen: Vec::new(), end: Err(why.to_owned()) });
    }
    let mut player = Player { settings, stage: Stage::start(settings).await?, seen: Vec::new() };
    let end = player.play(story, begins).await.map_err(|failure| {
        let rules = match settings.rules {
            RuleSet::Kraft => "",
            _ => ". The story has the rules of Apache Kafka, and a local cluster those of kraft",
        };
        format!("{}{rules}", failure.reason())
    });
    player.stage.end()?;
    Ok(Demonstration { seen: player.seen, end })
}

struct Player<'a> {
    settings: &'a Settings,
    stage: Stage<'a>,
    seen: Vec<String>,
}

impl Player<'_> {
    async fn play(&mut self, story: &Story, begins: &dyn Fn(usize)) -> Result<String, Failure> {
        for (index, step) in story.steps.iter().enumerate() {
            begins(index);
            tokio::time::sleep(REST).await;
            let seen = self.take(step).await;
            let seen = seen.map_err(|failure| {
                Failure::new(format!("in step {}, {}", index + 1, failure.reason()))
            })?;
            self.seen.push(self.describe(&seen));
        }
        self.show_loss(story).await
    }

    async fn take(&mut self, step: &StoryStep) -> Result<Expectation, Failure> {
        let expected = &step.expectation;
        match (step.action, step.record) {
            (Action::Write(broker), Some(record)) => {
                let deadline = Instant::now() + PATIENCE;
                while !self.stage.believes_it_leads(broker).await {
                    if Instant::now() >= deadline {
                        return Err(Failure::new(format!(
                            "broker {broker} does not take itself for the leader"
                        )));
                    }
                    tokio::time::sleep(POLL).await;
                }
                self.stage.write(broker, record).await?;
            }
            // The controller must notice the brokers of a rack in the order of the model.
            (Action::Fault(kind, rack), _) => {
                for broker in &rack {
                    match kind {
                        FaultKind::CutOff => self.stage.cut_off(*broker, &rack),
                        FaultKind::Crash => self.stage.kill(*broker, None),
                        FaultKind::PowerFailure => {
                            self.stage.kill(*broker, Some(Accident::PowerFailure))
                        }
                        FaultKind::LostDisk => self.stage.kill(*broker, Some(Accident::LostDisk)),
                    }?;
                    self.wait_for(&format!("a fenced broker {broker}"), &|seen| {
                        seen.fenced.contains(broker)
                    })
                    .await?;
                }
            }
            (Action::CutFromReplicas(rack), _) => {
                rack.iter().try_for_each(|&broker| self.stage.cut_from_replicas(broker, &rack))?;
            }
            (Action::Stop(broker), _) => self.stage.stop(broker)?,
            (Action::Return(broker), _) => self.stage.bring_back(broker)?,
            _ => return Err(Failure::new("no command can do this")),
        }
        // Kafka without the ELR shows another ISR than kraft while there is no leader.
        let fits = |seen: &Expectation| {
            (seen.leader, &seen.fenced, &seen.logs)
                == (expected.leader, &expected.fenced, &expected.logs)
                && (seen.leader.is_none() || seen.isr == expected.isr)
        };
        self.wait_for(&self.describe(expected), &fits).await
    }

    /// Brings all brokers back, and looks for the record.
    async fn show_loss(&mut self, story: &Story) -> Result<String, Failure> {
        let (brokers, lost) = (self.settings.brokers(), story.lost);
        brokers.iter().try_for_each(|&broker| self.stage.bring_back(broker))?;
        // The only replica is not elected again after it has lost its disk (D1).
        let stays_offline =
            brokers.len() == 1 && story.severity.lost_disks > 0 && !self.settings.unclean;
        let is_whole = |seen: &Expectation| {
            seen.fenced.is_empty() && (stays_offline || seen.isr.len() == brokers.len())
        };
        let seen = self.wait_for("all brokers back in the ISR", &is_whole).await?;
        let read = if seen.leader.is_some() { Some(self.stage.consume().await?) } else { None };
        if seen.logs.iter().chain(&read).any(|records| records.contains(lost)) {
            return Err(Failure::new(format!(
                "record {lost} is back at the end: {}",
                self.describe(&seen)
            )));
        }
        let consumer = match read.as_deref() {
            None => "the partition has no leader".to_owned(),
            Some("") => "a consumer reads nothing".to_owned(),
            Some(records) => format!("a consumer reads only {records}"),
        };
        let verified = self.show_verdict().await?;
        Ok(format!(
            "With all brokers back, {consumer}, and no replica has record {lost}: it is gone. {verified}"
        ))
    }

    /// `--verify` must notice the loss if the record had `acks=all`, and only then.
    async fn show_verdict(&self) -> Result<String, Failure> {
        let report = self.stage.verify().await?;
        match (self.settings.acks, report.acknowledged.lost.first()) {
            (Acks::All, Some(loss)) => Ok(format!("--verify fails: {}.", loss.text())),
            (Acks::Leader | Acks::None, None) if report.is_clean() => {
                Ok("--verify passes, because it checks only records with acks=all.".to_owned())
            }
            _ => Err(Failure::new(format!("--verify has a wrong verdict: {}", report.text()))),
        }
    }

    async fn wait_for(
        &self,
        what: &str,
        fits: &dyn Fn(&Expectation) -> bool,
    ) -> Result<Expectation, Failure> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let seen = self.stage.look().await?;
            if fits(&seen) {
                return Ok(seen);
            }
            if Instant::now() >= deadline {
                let (seconds, seen) = (PATIENCE.as_secs(), self.describe(&seen));
                return Err(Failure::new(format!(
                    "the story needs {what}; after {seconds} s the cluster has {seen}"
                )));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// `leader 2, ISR [2, 3], fenced [1], logs 1:A 2:- 3:-`
    fn describe(&self, Expectation { leader, isr, fenced, logs }: &Expectation) -> String {
        let mut text =
            leader.map_or("no leader".to_owned(), |id| format!("leader {id}, ISR {isr:?}"));
        if !fenced.is_empty() {
            text += &format!(", fenced {fenced:?}");
        }
        text += ", logs";
        for (broker, log) in self.settings.brokers().iter().zip(logs) {
            text += &format!(" {broker}:{}", if log.is_empty() { "-" } else { log });
        }
        text
    }
}
