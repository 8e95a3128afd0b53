//! The clients that a quota applies to, and the filters that select quotas.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::limits::MAX_QUOTA_NAME;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum EntityType {
    User,
    ClientId,
    Ip,
}

impl EntityType {
    const ALL: [EntityType; 3] = [EntityType::User, EntityType::ClientId, EntityType::Ip];

    /// The name in Kafka's requests.
    pub fn name(self) -> &'static str {
        match self {
            EntityType::User => "user",
            EntityType::ClientId => "client-id",
            EntityType::Ip => "ip",
        }
    }

    /// # Errors
    /// A message with the valid types.
    pub fn from_name(name: &str) -> Result<EntityType, String> {
        let found = EntityType::ALL.into_iter().find(|it| it.name() == name);
        found.ok_or_else(|| format!("Unknown entity type '{name}'; expected user, client-id or ip"))
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Name {
    /// Each user, client id or address without a quota of its own.
    Default,
    Exact(String),
}

impl Name {
    /// In Kafka's messages the default is null.
    pub fn new(text: Option<&str>) -> Name {
        text.map_or(Name::Default, |text| Name::Exact(text.to_owned()))
    }

    pub fn text(&self) -> Option<&str> {
        match self {
            Name::Default => None,
            Name::Exact(text) => Some(text),
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text().unwrap_or("<default>"))
    }
}

/// A user, a client id, a client id of a user, or an address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Entity {
    pub user: Option<Name>,
    pub client_id: Option<Name>,
    pub ip: Option<Name>,
}

impl Entity {
    /// The entity with these types and names, as Kafka's messages have them.
    ///
    /// # Errors
    /// If a type is unknown or repeated.
    pub fn of<'a>(
        parts: impl IntoIterator<Item = (&'a str, Option<&'a str>)>,
    ) -> Result<Entity, String> {
        let mut entity = Entity::default();
        for (of, name) in parts {
            let part = match EntityType::from_name(of)? {
                EntityType::User => &mut entity.user,
                EntityType::ClientId => &mut entity.client_id,
                EntityType::Ip => &mut entity.ip,
            };
            if part.replace(Name::new(name)).is_some() {
                return Err(format!("The entity has the type {of} twice"));
            }
        }
        Ok(entity)
    }

    pub fn parts(&self) -> impl Iterator<Item = (EntityType, &Name)> {
        let parts = EntityType::ALL.into_iter().zip([&self.user, &self.client_id, &self.ip]);
        parts.filter_map(|(of, name)| Some((of, name.as_ref()?)))
    }

    /// # Errors
    /// Why the entity cannot have quotas.
    pub fn check(&self) -> Result<(), String> {
        let count = self.parts().count();
        if count == 0 || (count > 1 && self.ip.is_some()) {
            return Err("A quota is for a user, a client-id, both of them, or an ip".to_owned());
        }
        let is_wrong = |name: &str| name.is_empty() || name.len() > MAX_QUOTA_NAME;
        match self.parts().find(|(_, name)| name.text().is_some_and(is_wrong)) {
            Some((of, _)) => {
                Err(format!("The {} must have 1 to {MAX_QUOTA_NAME} bytes", of.name()))
            }
            None => Ok(()),
        }
    }
}

impl fmt::Display for Entity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = self.parts().map(|(of, name)| format!("{} {name}", of.name()));
        f.write_str(&parts.collect::<Vec<_>>().join(", "))
    }
}

/// Selects entities. The default selects all.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EntityFilter {
    /// The parts that an entity must have. `None` matches any name, and the default.
    pub parts: BTreeMap<EntityType, Option<Name>>,
    /// The entity must have no other parts.
    pub is_strict: bool,
}

impl EntityFilter {
    pub fn selects(&self, entity: &Entity) -> bool {
        let is_wanted = |(of, name): &(EntityType, &Name)| {
            self.parts.get(of).is_some_and(|wanted| wanted.as_ref().is_none_or(|it| it == *name))
        };
        let matches = entity.parts().filter(is_wanted).count();
        matches == self.parts.len() && (!self.is_strict || matches == entity.parts().count())
    }
}
