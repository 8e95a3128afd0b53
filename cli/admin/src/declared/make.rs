//! Makes the changes, and keeps account of each one, whenever that ends.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use kraft_client::{Client, ClientError};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Failure, counted, visible, warn};

use super::change::{Change, OVERLAPPING, Step};
use super::check::{advice_for, check};
use super::declaration::{Declaration, Part};
use super::difference::Difference;
use super::observe::Observed;
use crate::placement::Plan;
use crate::requests::acls;
use crate::system::System;

/// ACLs go together, because the first ones may take from the client its right to add the others.
const ACLS_PER_REQUEST: usize = 5_000;
/// A broker learns of a change a moment after the controller.
const METADATA_LAG: Duration = Duration::from_secs(2);
const FIRST_POLL: Duration = Duration::from_millis(25);
const LONGEST_POLL: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    NotMade,
    /// The user has not agreed to it.
    Declined,
    /// The request was sent and has no final answer, or only some of the moves are made.
    Unknown,
    Made,
}

/// One attempt to make the steps. It may be dropped at any moment, and its outcomes stay true.
pub struct Run<'a> {
    client: &'a Client,
    system: &'a System,
    wanted: &'a Declaration,
    deleted: &'a [Part],
    steps: Vec<(&'a Step, Cell<Outcome>)>,
    is_stopping: Cell<bool>,
}

impl<'a> Run<'a> {
    pub fn new(
        client: &'a Client,
        system: &'a System,
        wanted: &'a Declaration,
        deleted: &'a [Part],
        steps: &'a [Step],
    ) -> Run<'a> {
        let steps = steps.iter().map(|step| (step, Cell::new(Outcome::NotMade))).collect();
        Run { client, system, wanted, deleted, steps, is_stopping: Cell::new(false) }
    }

    pub fn outcomes(&self) -> Vec<(&'a Step, Outcome)> {
        self.steps.iter().map(|(step, outcome)| (*step, outcome.get())).collect()
    }

    /// Returns the steps without those that the user has declined.
    pub fn steps(&self) -> Vec<&'a Step> {
        self.accepted().into_iter().map(|(step, _)| step).collect()
    }

    fn accepted(&self) -> Vec<(&'a Step, &Cell<Outcome>)> {
        let steps = self.steps.iter().map(|(step, outcome)| (*step, outcome));
        steps.filter(|(_, outcome)| outcome.get() != Outcome::Declined).collect()
    }

    /// Leaves out the steps for which `agrees` returns false.
    pub fn choose(
        &self,
        agrees: &mut dyn FnMut(&Step) -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        for (step, outcome) in &self.steps {
            if !agrees(step)? {
                outcome.set(Outcome::Declined);
            }
        }
        Ok(())
    }

    /// Fails, with every reason, if the cluster would refuse any of the steps.
    pub async fn check(&self, is_throttled: bool) -> Result<(), Failure> {
        check(self.client, self.system, &self.steps(), is_throttled).await
    }

    /// Lets the requests that are on their way end, and begins no other one.
    pub fn stop(&self) {
        self.is_stopping.set(true);
    }

    /// Makes what adds and alters, and deletes when the cluster shows that. After a failure it
    /// begins no other step.
    pub async fn make(
        &self,
        move_replicas: impl AsyncFn(&Plan) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let steps = self.accepted();
        let (early, late) =
            steps.split_at(steps.partition_point(|(step, _)| !step.change.turn().is_late));
        self.make_all(early, &move_replicas).await?;
        if !early.is_empty() && !late.is_empty() {
            self.read_back().await?;
        }
        self.make_all(late, &move_replicas).await
    }

    async fn make_all(
        &self,
        steps: &[(&Step, &Cell<Outcome>)],
        move_replicas: &impl AsyncFn(&Plan) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        for turn in steps.chunk_by(|(one, _), (other, _)| one.change.turn() == other.change.turn())
        {
            let at_once = match turn[0].0.change {
                Change::Replicas(_) => 1,
                Change::AddAcl(_) => ACLS_PER_REQUEST,
                Change::RemoveAcl(_) => acls::REMOVALS_PER_REQUEST,
                _ => OVERLAPPING,
            };
            for some in turn.chunks(at_once) {
                self.unless_stopping()?;
                if let [(Step { change: Change::Replicas(new), .. }, outcome)] = some {
                    let plan = new.plan(self.client).await?;
                    self.unless_stopping()?;
                    outcome.set(Outcome::Unknown);
                    move_replicas(&plan).await?;
                    outcome.set(Outcome::Made);
                } else {
                    self.make_together(some).await?;
                }
            }
        }
        Ok(())
    }

    fn unless_stopping(&self) -> Result<(), Failure> {
        if self.is_stopping.get() {
            return Err(Failure::new("apply was interrupted")
                .next("run the command again: it goes on from here"));
        }
        Ok(())
    }

    /// Makes steps of one turn. Brokers may refuse some of them, and make the others.
    async fn make_together(&self, steps: &[(&Step, &Cell<Outcome>)]) -> Result<(), Failure> {
        let (mut added, mut removed) = (Vec::new(), Vec::new());
        for (step, outcome) in steps {
            outcome.set(Outcome::Unknown);
            match &step.change {
                Change::AddAcl(acl) => added.push(acl.clone()),
                Change::RemoveAcl(acl) => removed.push(acls::only(acl)),
                _ => {}
            }
        }
        let results = if !added.is_empty() {
            for_each(steps.len(), self.client.create_each_acl(&added).await)
        } else if !removed.is_empty() {
            for_each(steps.len(), self.client.delete_acls_by_each_filter(&removed).await)
        } else {
            let send = async |(step, outcome): &(&Step, &Cell<Outcome>)| {
                let result = step.change.send(self.client, false).await;
                outcome.set(outcome_of(&result));
                result
            };
            join_all(steps.iter().map(send)).await
        };
        let mut failed = Vec::new();
        for ((step, outcome), result) in steps.iter().zip(results) {
            outcome.set(outcome_of(&result));
            failed.extend(result.err().map(|error| (*step, error)));
        }
        let Some((step, error)) = failed.first() else { return Ok(()) };
        let mut what = format!("cannot {} {}", step.change.action(), step.text);
        if failed.len() > 1 {
            what += &format!(", nor make {}", counted(failed.len() - 1, "other change"));
        }
        let failure = Failure::of_client(what, error);
        Err(match (&step.change, advice_for(error)) {
            (Change::CreateTopic(_), Some(advice)) => failure.next(advice),
            _ => failure,
        })
    }

    /// Waits until the cluster shows what was added. If it stores that under another name, the
    /// deletions would take it away again.
    async fn read_back(&self) -> Result<(), Failure> {
        let is_early = |step: &Step| !step.change.turn().is_late;
        let failure = Failure::new("nothing is deleted");
        match self.missing_after(self.client.options().total_timeout, &is_early).await {
            Ok(None) => Ok(()),
            _ if self.is_stopping.get() => self.unless_stopping(),
            Ok(Some(text)) => Err(failure
                .because(visible(&format!("the cluster has accepted this, but does not show it: {text}")))
                .next("see with 'kraft export' what the cluster shows instead, and write that into the file")),
            Err(unread) => Err(failure
                .because(format!("the changes so far cannot be read back: {}", unread.reason()))
                .next("apply the file again")),
        }
    }

    /// Waits a moment until the broker shows all changes, so that the next command sees them.
    pub async fn settle(&self) {
        let made =
            self.steps().into_iter().map(|step| &step.text).collect_by_insert::<BTreeSet<&_>>();
        let is_made = |left: &Step| made.contains(&left.text);
        // The changes may have taken the permission to look.
        if let Ok(Some(text)) = self.missing_after(METADATA_LAG, &is_made).await {
            // Still true: the controller has stored the change, and nothing is deleted after this.
            warn(format!("the cluster has accepted this, but does not show it yet: {text}"));
        }
    }

    /// Returns the text of an awaited step that is still needed when the patience has ended.
    async fn missing_after(
        &self,
        patience: Duration,
        is_awaited: &dyn Fn(&Step) -> bool,
    ) -> Result<Option<String>, Failure> {
        let (began, mut pause) = (Instant::now(), FIRST_POLL);
        loop {
            let present = Observed::of(self.client, self.system, self.wanted, self.deleted).await?;
            let left = Difference::between(self.wanted, &present, self.deleted)?.steps;
            let Some(step) = left.into_iter().find(|step| is_awaited(step)) else {
                return Ok(None);
            };
            if began.elapsed() > patience || self.is_stopping.get() {
                return Ok(Some(step.text));
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(LONGEST_POLL);
        }
    }
}

/// The failure of a whole request is the result of each of its items.
fn for_each<T>(
    count: usize,
    results: Result<Vec<Result<T, ClientError>>, ClientError>,
) -> Vec<Result<(), ClientError>> {
    match results {
        Ok(results) => results.into_iter().map(|result| result.map(drop)).collect(),
        Err(error) => vec![Err(error); count],
    }
}

fn outcome_of(result: &Result<(), ClientError>) -> Outcome {
    match result {
        Ok(()) => Outcome::Made,
        Err(ClientError::Incomplete { .. } | ClientError::Decode { .. }) => Outcome::Unknown,
        Err(error) if error.is_retriable() => Outcome::Unknown,
        Err(_) => Outcome::NotMade,
    }
}
