//! All ACLs of a cluster, and the decision that follows from them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::shared_map::SharedMap;

use super::acl::ANY;
use super::{Acl, Entry, Operation, Pattern, PatternType, Permission, Principal, ResourceType};

/// A client, as ACLs see it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Client {
    pub principal: Principal,
    /// Its IP address.
    pub host: String,
}

/// The rules that apply beside the ACLs: the configuration of the node that decides.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct AccessPolicy {
    /// `super.users`
    pub super_users: Vec<Principal>,
    /// `allow.everyone.if.no.acl.found`
    pub allow_without_acl: bool,
}

/// The rule that allows or denies an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict<'a> {
    SuperUser,
    Acl(&'a Pattern, &'a Entry),
    /// The resource has no ACL, and such resources are open to all clients.
    Unprotected,
    NoMatch,
}

impl Verdict<'_> {
    pub fn is_allowed(self) -> bool {
        match self {
            Verdict::SuperUser | Verdict::Unprotected => true,
            Verdict::Acl(_, entry) => entry.permission == Permission::Allow,
            Verdict::NoMatch => false,
        }
    }
}

impl fmt::Display for Verdict<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Verdict::SuperUser => f.write_str("super.users"),
            Verdict::Acl(on, entry) => Acl { on: on.clone(), entry: entry.clone() }.fmt(f),
            Verdict::Unprotected => f.write_str("allow.everyone.if.no.acl.found"),
            Verdict::NoMatch => f.write_str("no matching ACL"),
        }
    }
}

/// Equal if they contain the same ACLs. Copies share their common parts.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Acls {
    entries: SharedMap<Pattern, Arc<BTreeSet<Entry>>>,
    /// The memory that they take.
    bytes: usize,
    /// How many patterns with a prefix of this length exist. A name has few prefixes of these lengths.
    prefixes: Arc<BTreeMap<(ResourceType, usize), usize>>,
}

impl Acls {
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// About the memory that they take.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn contains(&self, acl: &Acl) -> bool {
        self.entries.get(&acl.on).is_some_and(|entries| entries.contains(&acl.entry))
    }

    pub fn iter(&self) -> impl Iterator<Item = Acl> {
        let acls = |(on, entries): (&Pattern, &Arc<BTreeSet<Entry>>)| {
            let on = on.clone();
            let entries: Vec<Entry> = entries.iter().cloned().collect();
            entries.into_iter().map(move |entry| Acl { on: on.clone(), entry })
        };
        self.entries.iter().flat_map(acls)
    }

    pub fn insert(&mut self, acl: Acl) {
        let mut entries = self.entries.remove(&acl.on).unwrap_or_default();
        if entries.is_empty() && acl.on.pattern == PatternType::Prefixed {
            let length = (acl.on.resource, acl.on.name.len());
            *Arc::make_mut(&mut self.prefixes).entry(length).or_default() += 1;
        }
        let bytes = acl.bytes();
        if Arc::make_mut(&mut entries).insert(acl.entry) {
            self.bytes += bytes;
        }
        self.entries.insert(acl.on, entries);
    }

    pub fn remove(&mut self, acl: &Acl) {
        let Some(mut entries) = self.entries.remove(&acl.on) else { return };
        if Arc::make_mut(&mut entries).remove(&acl.entry) {
            self.bytes -= acl.bytes();
        }
        if !entries.is_empty() {
            self.entries.insert(acl.on.clone(), entries);
        } else if acl.on.pattern == PatternType::Prefixed {
            let length = (acl.on.resource, acl.on.name.len());
            let prefixes = Arc::make_mut(&mut self.prefixes);
            match prefixes.get_mut(&length) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(prefixes.remove(&length)),
            }
        }
    }

    /// A42: whether the client may perform the operation on the resource.
    pub fn allow(
        &self,
        policy: &AccessPolicy,
        client: &Client,
        operation: Operation,
        resource: ResourceType,
        name: &str,
    ) -> bool {
        self.decide(policy, client, operation, resource, name).is_allowed()
    }

    /// The same as [`Acls::allow`], with the reason.
    pub fn decide<'a>(
        &'a self,
        policy: &AccessPolicy,
        client: &Client,
        operation: Operation,
        resource: ResourceType,
        name: &'a str,
    ) -> Verdict<'a> {
        if policy.super_users.contains(&client.principal) {
            return Verdict::SuperUser;
        }
        let mut acls = self.about(resource, name).peekable();
        if acls.peek().is_none() && policy.allow_without_acl {
            return Verdict::Unprotected;
        }
        let mut verdict = Verdict::NoMatch;
        for (on, entry) in acls.filter(|(_, entry)| entry.is_about(client, operation)) {
            verdict = Verdict::Acl(on, entry);
            if entry.permission == Permission::Deny {
                break;
            }
        }
        verdict
    }

    /// A43: whether the client may perform the operation on at least one resource of the type, whether it exists or
    /// not.
    pub fn allow_any(
        &self,
        policy: &AccessPolicy,
        client: &Client,
        operation: Operation,
        resource: ResourceType,
    ) -> bool {
        // Kafka decides so as well: about a name that hardly any ACL names.
        if self.allow(policy, client, operation, resource, "hardcode") {
            return true;
        }
        let of_type = || self.entries.iter().filter(|(on, _)| on.resource == resource);
        let with = |permission| {
            of_type().flat_map(move |(on, entries)| {
                let is_hit = move |entry: &&Entry| {
                    entry.permission == permission && entry.is_exactly_about(client, operation)
                };
                entries.iter().filter(is_hit).map(move |_| on)
            })
        };
        let denied: Vec<&Pattern> = with(Permission::Deny).collect();
        let covers = |denied: &&Pattern, allowed: &Pattern| match denied.pattern {
            PatternType::Literal => denied.name == ANY || *denied == allowed,
            PatternType::Prefixed => allowed.name.starts_with(&denied.name),
        };
        let is_free = |allowed: &Pattern| !denied.iter().any(|denied| covers(denied, allowed));
        with(Permission::Allow).any(is_free)
    }

    /// The entries of all patterns that cover the name.
    fn about<'a>(
        &'a self,
        resource: ResourceType,
        name: &'a str,
    ) -> impl Iterator<Item = (&'a Pattern, &'a Entry)> {
        let literal = [Some(name), (name != ANY).then_some(ANY)].into_iter().flatten();
        let literal = literal.map(|name| (PatternType::Literal, name));
        let lengths = self.prefixes.range((resource, 0)..=(resource, name.len()));
        let prefixed = lengths.filter_map(|((_, length), _)| name.get(..*length));
        let prefixed = prefixed.map(|name| (PatternType::Prefixed, name));
        let pattern =
            move |(pattern, name): (_, &str)| Pattern { resource, pattern, name: name.to_owned() };
        let found =
            literal.chain(prefixed).map(pattern).filter_map(|on| self.entries.get_key_value(&on));
        found.flat_map(|(on, entries)| entries.iter().map(move |entry| (on, entry)))
    }
}

impl Entry {
    /// Whether the entry is about this client and operation. A client that may change a resource may describe it.
    fn is_about(&self, client: &Client, operation: Operation) -> bool {
        let implies = self.permission == Permission::Allow && self.operation.implies(operation);
        self.names(client) && (implies || self.covers(operation))
    }

    fn is_exactly_about(&self, client: &Client, operation: Operation) -> bool {
        self.names(client) && self.covers(operation)
    }

    fn covers(&self, operation: Operation) -> bool {
        self.operation == operation || self.operation == Operation::All
    }

    fn names(&self, client: &Client) -> bool {
        (self.principal == client.principal || self.principal.as_str() == "User:*")
            && (self.host == client.host || self.host == ANY)
    }
}
