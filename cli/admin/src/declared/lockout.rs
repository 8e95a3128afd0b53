//! Finds out whether changed ACLs would take from the caller its right to change ACLs.
//!
//! Brokers tell a client neither its principal nor whether it is a super user. So each principal
//! that the caller may be is tried, unless its rights differ from those that the brokers report.

use std::collections::BTreeSet;

use kraft_client::Security;
use kraft_model::access::{
    ANY, AccessPolicy, Acl, Acls, CLUSTER, Client, Operation, Principal, ResourceType,
};
use kraft_model::collect::CollectByInsert;

use super::change::{Change, Step};
use crate::system::Vendor;

#[derive(Default)]
pub(super) struct Caller {
    pub identity: Identity,
    /// The brokers grant it ClusterAction, as they do to every super user. `None`: they do not say.
    pub may_act_as_broker: Option<bool>,
}

#[derive(Default)]
pub(super) enum Identity {
    User(Principal),
    /// The brokers may shorten this subject of a certificate, by `ssl.principal.mapping.rules`.
    Subject(String),
    /// A token or an API key names the principal only to the brokers.
    #[default]
    Unknown,
}

impl Identity {
    pub(super) fn of(security: &Security, vendor: Vendor) -> Identity {
        let certificate = security.tls.as_ref().and_then(|tls| tls.certificate());
        match (&security.login, certificate) {
            (Some(login), _) if login.user.is_empty() || vendor == Vendor::ConfluentCloud => {
                Identity::Unknown
            }
            (Some(login), _) => Identity::User(Principal::user(&login.user)),
            (None, Some(certificate)) => Identity::Subject(certificate.subject),
            (None, None) => Identity::User(Principal::anonymous()),
        }
    }

    /// Returns the principals that the caller may be, among those that have ACLs on the cluster.
    fn candidates(&self, listed: BTreeSet<&Principal>) -> Vec<Principal> {
        match self {
            Identity::User(user) => vec![user.clone()],
            Identity::Subject(subject) => {
                let whole = Principal::user(subject);
                let subject = subject.to_lowercase();
                let is_part = |other: &&Principal| subject.contains(&other.name().to_lowercase());
                let parts = Vec::from_iter(listed.iter().copied().filter(is_part).cloned());
                if listed.contains(&whole) || parts.is_empty() { vec![whole] } else { parts }
            }
            Identity::Unknown => listed.into_iter().cloned().collect(),
        }
    }
}

/// Returns the reason to fear that the caller cannot change ACLs after the steps.
pub(super) fn lockout<'a>(
    caller: &Caller,
    present: impl Iterator<Item = &'a Acl>,
    steps: &[Step],
) -> Option<String> {
    let is_on_cluster = |acl: &&Acl| acl.on.resource == ResourceType::Cluster;
    let present = Vec::from_iter(present.filter(is_on_cluster));
    let mut before = Acls::default();
    present.iter().for_each(|acl| before.insert((*acl).clone()));
    let mut after = before.clone();
    for step in steps {
        match &step.change {
            Change::AddAcl(acl) if is_on_cluster(&acl) => after.insert(acl.clone()),
            Change::RemoveAcl(acl) if is_on_cluster(&acl) => after.remove(acl),
            _ => {}
        }
    }
    if before == after {
        return None;
    }
    let may = |acls: &Acls, client: &Client, operation| {
        acls.allow(&AccessPolicy::default(), client, operation, ResourceType::Cluster, CLUSTER)
    };
    // Whoever may not list the ACLs cannot apply a file that has some.
    let may_change = |acls: &Acls, client: &Client| {
        may(acls, client, Operation::Alter) && may(acls, client, Operation::Describe)
    };
    let is_locked_out = |client: &Client| {
        let acts_as_broker = may(&before, client, Operation::ClusterAction);
        may_change(&before, client)
            && !may_change(&after, client)
            && caller.may_act_as_broker.is_none_or(|reported| reported == acts_as_broker)
    };
    let hosts = before
        .iter()
        .chain(after.iter())
        .map(|acl| acl.entry.host)
        .collect_by_insert::<BTreeSet<_>>();
    let listed = present.iter().map(|acl| &acl.entry.principal).collect_by_insert();
    let hosts = &hosts;
    let mut clients = caller.identity.candidates(listed).into_iter().flat_map(|principal| {
        hosts.iter().map(move |host| Client { principal: principal.clone(), host: host.clone() })
    });
    let Client { principal, host } = clients.find(is_locked_out)?;
    let who = match caller.identity {
        Identity::Unknown => format!("you may be {principal}, who"),
        _ => format!("you are {principal}, and"),
    };
    let from = if host == ANY { String::new() } else { format!(" from {host}") };
    Some(format!("{who} would lose the right to change ACLs{from} (Alter on the cluster)"))
}
