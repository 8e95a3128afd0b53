//! Checks changes without making them, and then makes them.
//!
//! Kafka has no transaction for these. So the brokers validate each one first, and where the protocol has no such
//! request, they are asked for the client's permissions.

use futures_util::future::join_all;
use kraft_client::{AlterOp, Client, ClientError, NewTopic, ResourceKind};
use kraft_model::access::Acl;
use kraft_model::quota::QuotaChange;
use kraft_output::{Context, Failure, advice, counted, visible};

use super::moves::NewFactor;
use crate::placement::{Plan, Survey};
use crate::requests::preconditions::{check_plan_permissions, check_topic_deletion_enabled};
use crate::requests::{acls, configs, topics};

/// So many requests are on their way at once.
const OVERLAPPING: usize = 32;
/// ACLs go together, because the first ones may take from the client its right to add the others.
const ACLS_PER_REQUEST: usize = 5_000;
/// The controller searches all ACLs for each one that is removed.
const REMOVALS_PER_REQUEST: usize = 500;
const SHOWN_REFUSALS: usize = 10;

pub enum Change {
    CreateTopic(NewTopic),
    Settings { topic: String, changes: Vec<AlterOp>, follows_moves: bool },
    Quota(QuotaChange),
    Replicas(NewFactor),
    Partitions { topic: String, count: i32 },
    DeleteTopic(String),
    AddAcl(Acl),
    RemoveAcl(Acl),
}

pub struct Step {
    pub change: Change,
    /// What it is about, such as `topic orders: partitions 3 -> 6`.
    pub text: String,
    pub(super) place: String,
    /// The keys of its topic's settings, each with its own place.
    pub(super) settings: Vec<(String, String)>,
}

impl Change {
    /// What cannot be undone comes late, and what can take the client's permissions comes last.
    pub(super) fn turn(&self) -> u8 {
        match self {
            Change::CreateTopic(_)
            | Change::Settings { follows_moves: false, .. }
            | Change::Quota(_) => 0,
            Change::Replicas(_) => 1,
            Change::Partitions { .. } | Change::Settings { .. } => 2,
            Change::DeleteTopic(_) => 3,
            Change::AddAcl(_) => 4,
            Change::RemoveAcl(acl) if !acls::permits_changing_acls(acl) => 5,
            Change::RemoveAcl(_) => 6,
        }
    }

    /// `create`, `alter` or `delete`.
    pub fn action(&self) -> &'static str {
        match self {
            Change::CreateTopic(_) | Change::AddAcl(_) => "create",
            Change::DeleteTopic(_) | Change::RemoveAcl(_) => "delete",
            Change::Quota(change) if matches!(change.rates[..], [(_, None)]) => "delete",
            _ => "alter",
        }
    }

    pub fn may_destroy(&self) -> bool {
        match self {
            Change::Settings { changes, .. } => configs::may_delete_records(changes),
            Change::AddAcl(acl) => acl.entry.permission == kraft_model::access::Permission::Deny,
            Change::CreateTopic(_) | Change::Quota(_) => false,
            _ => true,
        }
    }

    /// Sends the changes that take one request each, or only their validation if there is one.
    async fn send(&self, client: &Client, is_dry_run: bool) -> Result<(), ClientError> {
        match (self, is_dry_run) {
            (Change::CreateTopic(topic), _) => client.create_topic(topic, is_dry_run).await,
            (Change::Settings { topic, changes, .. }, _) => {
                client.alter_configs(ResourceKind::Topic, topic, changes, is_dry_run).await
            }
            (Change::Quota(change), true) => client.validate_quotas(change).await,
            (Change::Quota(change), false) => client.alter_quotas(change).await,
            (Change::Partitions { topic, count }, true) => {
                client.validate_partitions(topic, *count).await
            }
            (Change::Partitions { topic, count }, false) => {
                client.create_partitions(topic, *count).await
            }
            (Change::DeleteTopic(topic), true) => topics::validate_deletion(client, topic).await,
            (Change::DeleteTopic(topic), false) => client.delete_topic(topic).await.map(drop),
            (Change::Replicas(_) | Change::AddAcl(_) | Change::RemoveAcl(_), _) => Ok(()),
        }
    }
}

impl Step {
    /// Says why it is refused. The line is that of a setting if the reason names one.
    fn refusal(&self, why: &str) -> String {
        let mut words = why.split([' ', ':', ';', ',']);
        let named = words.find_map(|word| self.settings.iter().find(|(key, _)| key == word));
        let place = named.map_or(&self.place, |(_, place)| place);
        let subject =
            self.text.split([',', ':']).next().filter(|subject| subject.starts_with("topic "));
        let parts = [place, subject.unwrap_or(&self.text), why];
        visible(&Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(": "))
    }
}

/// Fails, with every reason, if the cluster would refuse any of the steps.
pub async fn check(client: &Client, steps: &[Step], is_throttled: bool) -> Result<(), Failure> {
    let unchecked = || "cannot check the changes, so none is made".to_owned();
    let (mut refusals, mut next) = (collisions(steps), None);
    for some in steps.chunks(OVERLAPPING) {
        let results = join_all(some.iter().map(|step| step.change.send(client, true))).await;
        for (step, result) in some.iter().zip(results) {
            match result {
                Err(error) if !error.is_retriable() => {
                    next = next.or(advice(&error).map(str::to_owned));
                    refusals.push(step.refusal(&error.to_string()));
                }
                result => result.doing(unchecked)?,
            }
        }
    }
    for (step, failure) in foreseen_refusals(client, steps, is_throttled).await? {
        next = next.or(failure.advice().map(str::to_owned));
        refusals.push(step.refusal(failure.reason()));
    }
    if refusals.is_empty() {
        return Ok(());
    }
    let what = format!(
        "the cluster would refuse {}, so nothing is changed",
        counted(refusals.len(), "change")
    );
    refusals.truncate(SHOWN_REFUSALS);
    let failure = Failure::new(what).because(refusals.join("\n        "));
    Err(match next {
        Some(advice) => failure.next(advice),
        None => failure,
    })
}

/// Checks what brokers cannot validate. What holds for all steps of a turn is checked at the first one.
async fn foreseen_refusals<'a>(
    client: &Client,
    steps: &'a [Step],
    is_throttled: bool,
) -> Result<Vec<(&'a Step, Failure)>, Failure> {
    let (mut refusals, mut survey, mut turn) = (Vec::new(), Survey::default(), None);
    for step in steps {
        let is_first = turn.replace(step.change.turn()) != Some(step.change.turn());
        let mut result = match &step.change {
            Change::Replicas(new) => {
                if is_first {
                    survey = Survey::of(client).await?;
                }
                match new.foresee(client, &mut survey).await {
                    Ok(plan) => {
                        check_plan_permissions(client, &plan, is_throttled, &step.text).await
                    }
                    Err(failure) => Err(failure),
                }
            }
            Change::DeleteTopic(_) if is_first => {
                check_topic_deletion_enabled(client, &step.text).await
            }
            Change::AddAcl(_) | Change::RemoveAcl(_) if is_first => {
                acls::validate_change(client, &step.text).await
            }
            _ => Ok(()),
        };
        if let Change::AddAcl(acl) = &step.change {
            result = result.and(acls::check_host(client, acl).await);
        }
        refusals.extend(result.err().map(|failure| (step, failure)));
    }
    Ok(refusals)
}

/// Brokers validate each new topic alone, and so would not see that two of them collide.
fn collisions(steps: &[Step]) -> Vec<String> {
    let mut names = topics::NewNames::default();
    let refusal = |step: &Step| match &step.change {
        Change::CreateTopic(topic) => names.add(&topic.name).err().map(|why| step.refusal(&why)),
        _ => None,
    };
    steps.iter().filter_map(refusal).collect()
}

/// Makes the steps, and appends to `made` whether each has succeeded. After a failure it begins no other one.
pub async fn make(
    client: &Client,
    steps: &[Step],
    made: &mut Vec<bool>,
    move_replicas: impl AsyncFn(&Plan) -> Result<(), Failure>,
) -> Result<(), Failure> {
    for turn in steps.chunk_by(|one, other| one.change.turn() == other.change.turn()) {
        let at_once = match turn[0].change {
            Change::Replicas(_) => 1,
            Change::AddAcl(_) => ACLS_PER_REQUEST,
            Change::RemoveAcl(_) => REMOVALS_PER_REQUEST,
            _ => OVERLAPPING,
        };
        for some in turn.chunks(at_once) {
            let (mut added, mut removed) = (Vec::new(), Vec::new());
            for step in some {
                match &step.change {
                    Change::Replicas(new) => move_replicas(&new.plan(client).await?).await?,
                    Change::RemoveAcl(acl) => removed.push(acls::only(acl)),
                    Change::AddAcl(acl) => added.push(acl.clone()),
                    _ => {}
                }
            }
            if !added.is_empty() {
                acls::add(client, &added, false).await?;
            }
            if !removed.is_empty() {
                client
                    .delete_acls_by_filters(&removed)
                    .await
                    .doing(|| "cannot remove the ACLs".to_owned())?;
            }
            let results = join_all(some.iter().map(|step| step.change.send(client, false))).await;
            made.extend(results.iter().map(Result::is_ok));
            for (step, result) in some.iter().zip(results) {
                result.doing(|| format!("cannot {} {}", step.change.action(), step.text))?;
            }
        }
    }
    Ok(())
}
