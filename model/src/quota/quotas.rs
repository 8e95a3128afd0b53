//! All quotas of a cluster, and the one that applies to a client.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Entity, Name, QuotaKind, Rate};
use crate::limits::MAX_QUOTA_NAME;
use crate::shared_map::SharedMap;

/// The quotas of one entity.
pub type Rates = BTreeMap<QuotaKind, Rate>;

/// New quotas of one entity.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct QuotaChange {
    pub entity: Entity,
    /// `None` removes the quota.
    pub rates: Vec<(QuotaKind, Option<Rate>)>,
}

impl fmt::Display for QuotaChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rates = self.rates.iter().map(|(kind, rate)| match rate {
            Some(rate) => format!("{}={}", kind.name(), rate.get()),
            None => format!("no {}", kind.name()),
        });
        write!(f, "{}: {}", self.entity, rates.collect::<Vec<_>>().join(", "))
    }
}

/// A quota, applied to a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Limit {
    pub kind: QuotaKind,
    pub rate: Rate,
    /// The entity that has the quota.
    pub source: Entity,
    /// The clients that share the rate: `source` with the client's names in place of defaults.
    pub owner: Entity,
}

/// Copies share their common parts.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Quotas(SharedMap<Entity, Rates>);

impl Quotas {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The number of entities.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn contains(&self, entity: &Entity) -> bool {
        self.0.contains_key(entity)
    }

    pub fn get(&self, entity: &Entity, kind: QuotaKind) -> Option<Rate> {
        self.0.get(entity)?.get(&kind).copied()
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Entity, &Rates)> {
        self.0.iter()
    }

    /// `None` removes the quota.
    pub fn set(&mut self, entity: &Entity, kind: QuotaKind, rate: Option<Rate>) {
        let mut rates = self.0.remove(entity).unwrap_or_default();
        match rate {
            Some(rate) => rates.insert(kind, rate),
            None => rates.remove(&kind),
        };
        if !rates.is_empty() {
            self.0.insert(entity.clone(), rates);
        }
    }

    /// A47: the limits of a client, at most one of each kind.
    pub fn of_client(&self, user: &str, client_id: &str) -> Vec<Limit> {
        let (user, client_id) = (exact(user), exact(client_id));
        let mut limits = Vec::new();
        for of_user in [Some(&user), Some(&Name::Default), None] {
            for of_id in [Some(&client_id), Some(&Name::Default), None] {
                let source = Entity { user: of_user.cloned(), client_id: of_id.cloned(), ip: None };
                for (&kind, &rate) in self.0.get(&source).into_iter().flatten() {
                    if limits.iter().all(|limit: &Limit| limit.kind != kind) {
                        let user = of_user.map(|_| user.clone());
                        let client_id = of_id.map(|_| client_id.clone());
                        let owner = Entity { user, client_id, ip: None };
                        limits.push(Limit { kind, rate, source: source.clone(), owner });
                    }
                }
            }
        }
        limits
    }

    /// A47: the limit for new connections from an address.
    pub fn of_address(&self, address: &str) -> Option<Limit> {
        let entity = |name| Entity { ip: Some(name), ..Entity::default() };
        let (kind, owner) = (QuotaKind::Connection, entity(exact(address)));
        let mut sources = [owner.clone(), entity(Name::Default)].into_iter();
        let (rate, source) = sources.find_map(|source| Some((self.get(&source, kind)?, source)))?;
        Some(Limit { kind, rate, source, owner })
    }
}

/// Only the beginning of a very long name counts, because its bucket keeps it in memory.
fn exact(name: &str) -> Name {
    let beginning = name.char_indices().take_while(|(at, _)| *at <= MAX_QUOTA_NAME);
    Name::Exact(beginning.map(|(_, letter)| letter).collect())
}
