//! One change of a cluster, and its place in the order of all.

use kraft_client::{AlterOp, Client, ClientError, NewTopic, ResourceKind};
use kraft_model::access::Acl;
use kraft_model::quota::QuotaChange;
use kraft_output::visible;

use super::declaration::Place;
use super::moves::NewFactor;
use crate::protection::{Action, Effect};
use crate::requests::{acls, topics};

/// So many requests are on their way at once.
pub(super) const OVERLAPPING: usize = 32;

#[derive(Debug)]
pub enum Change {
    CreateTopic(NewTopic),
    Settings { topic: String, changes: Vec<AlterOp>, follows_moves: bool, effect: Effect },
    Quota(QuotaChange),
    Replicas(NewFactor),
    Partitions { topic: String, count: i32 },
    DeleteTopic(String),
    AddAcl(Acl),
    RemoveAcl(Acl),
}

#[derive(Debug)]
pub struct Step {
    pub change: Change,
    /// What it is about, such as `topic orders: partitions 3 -> 6`.
    pub text: String,
    pub(super) place: Place,
    /// The keys of its topic's settings, each with its own place.
    pub(super) settings: Vec<(String, Place)>,
}

/// Steps are made in the order of their turns. What cannot be undone comes late in each of the two
/// halves, and what can take the client's permissions comes last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Turn {
    /// The step waits until the cluster shows all steps that do not.
    pub is_late: bool,
    number: u8,
}

impl Change {
    pub(super) fn turn(&self) -> Turn {
        let number = match self {
            Change::CreateTopic(_)
            | Change::Settings { follows_moves: false, .. }
            | Change::Quota(_) => 0,
            Change::Replicas(_) => 1,
            Change::Partitions { .. } | Change::Settings { .. } => 2,
            Change::DeleteTopic(_) => 3,
            Change::AddAcl(_) => 4,
            Change::RemoveAcl(acl) if !acls::permits_changing_acls(acl) => 5,
            Change::RemoveAcl(_) => 6,
        };
        let follows_reset = matches!(self, Change::Replicas(new) if has_reset(&new.settings));
        Turn { is_late: self.is_deletion() || follows_reset, number }
    }

    /// Whether it takes away something that the files lack. Only `--delete` makes such changes.
    pub(crate) fn is_deletion(&self) -> bool {
        self.action() == "delete"
            || matches!(self, Change::Settings { changes, .. } if has_reset(changes))
    }

    /// Returns the topic that it creates, alters or deletes.
    pub fn topic(&self) -> Option<&str> {
        match self {
            Change::CreateTopic(NewTopic { name: topic, .. })
            | Change::Settings { topic, .. }
            | Change::Replicas(NewFactor { topic, .. })
            | Change::Partitions { topic, .. }
            | Change::DeleteTopic(topic) => Some(topic),
            Change::Quota(_) | Change::AddAcl(_) | Change::RemoveAcl(_) => None,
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
        let effect = match self {
            Change::CreateTopic(_) => Action::CreateTopic.into(),
            Change::Settings { effect, .. } => *effect,
            Change::Quota(change) => Effect::of_quotas(change),
            Change::Replicas(new) => {
                Action::Reassign { from: Some(new.from), to: new.factor }.into()
            }
            Change::Partitions { .. } => Action::AddPartitions.into(),
            Change::DeleteTopic(_) => Action::DeleteTopic.into(),
            Change::AddAcl(acl) => Action::AddAcl(acl.entry.permission).into(),
            Change::RemoveAcl(_) => Action::RemoveAcl.into(),
        };
        effect == Effect::Destroys
    }

    /// Sends the changes that take one request each, or only their validation if there is one.
    pub(super) async fn send(&self, client: &Client, is_dry_run: bool) -> Result<(), ClientError> {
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

fn has_reset(changes: &[AlterOp]) -> bool {
    changes.iter().any(|change| matches!(change, AlterOp::Delete(_)))
}

impl Step {
    /// Says why it is refused. The line is that of a setting if the reason names one.
    pub(super) fn refusal(&self, why: &str) -> String {
        let mut words = why.split([' ', ':', ';', ',']);
        let named = words.find_map(|word| self.settings.iter().find(|(key, _)| key == word));
        let place = named.map_or(&self.place, |(_, place)| place).to_string();
        let subject =
            self.text.split([',', ':']).next().filter(|subject| subject.starts_with("topic "));
        let parts = [&place, subject.unwrap_or(&self.text), why];
        visible(&Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(": "))
    }
}
