//! `kafka-configs` for users, clients and addresses: quotas and passwords.

use kraft_admin::requests::users::ITERATIONS;
use kraft_client::{Client, ScramMechanism, Secret};
use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::quota::{Entity, EntityFilter, EntityType, Name, QuotaChange, QuotaKind, Rate};
use kraft_output::{line, visible};

use super::{Changes, Kind, Part};
use crate::fault::{Fault, code, said};
use crate::java::{floating, hash, sort_by_hash};

fn entity_type(kind: Kind) -> EntityType {
    match kind {
        Kind::Users => EntityType::User,
        Kind::Clients => EntityType::ClientId,
        _ => EntityType::Ip,
    }
}

pub(super) async fn describe(client: &Client, parts: &[Part]) -> Result<(), Fault> {
    let name = |name: &String| Name::new(Some(name.as_str()).filter(|name| !name.is_empty()));
    let wanted = parts.iter().map(|(kind, given)| (entity_type(*kind), given.as_ref().map(name)));
    let filter = EntityFilter { parts: wanted.collect_by_insert(), is_strict: true };
    for (entity, rates) in client.quotas().await?.iter().filter(|(it, _)| filter.selects(it)) {
        let parts = entity.parts().map(|(of, name)| {
            let of = if of == EntityType::User { "user-principal" } else { of.name() };
            name.text().map_or_else(|| format!("the default {of}"), |name| format!("{of} '{name}'"))
        });
        let mut rates: Vec<_> = rates.iter().collect();
        // They pass through a map in the broker, and a smaller one in the client.
        sort_by_hash(&mut rates, 16, |(kind, _)| hash(kind.name()));
        sort_by_hash(&mut rates, 1, |(kind, _)| hash(kind.name()));
        let rates =
            rates.iter().map(|(kind, rate)| format!("{}={}", kind.name(), floating(rate.get())));
        let (parts, rates) =
            (parts.collect::<Vec<_>>().join(", "), rates.collect::<Vec<_>>().join(", "));
        line(&visible(&format!("Quota configs for {parts} are {rates}")))?;
    }
    let users = match parts {
        [(Kind::Users, name)] if name.as_deref() != Some("") => client.users(name.as_deref()).await,
        _ => return Ok(()),
    };
    let users = match users {
        Err(error) if code(&error) == Some(ErrorCode::ResourceNotFound) => Vec::new(),
        users => users?,
    };
    for user in users {
        let mechanisms =
            user.mechanisms.iter().map(|(name, count)| format!("{name}=iterations={count}"));
        let (name, mechanisms) = (visible(&user.name), mechanisms.collect::<Vec<_>>().join(", "));
        line(&format!("SCRAM credential configs for user-principal '{name}' are {mechanisms}"))?;
    }
    Ok(())
}

pub(super) async fn alter(client: &Client, parts: &[Part], changes: &Changes) -> Result<(), Fault> {
    let mut keys = changes.set.keys().chain(&changes.delete);
    match (parts, keys.any(|key| ScramMechanism::from_name(key).is_some())) {
        (_, false) => alter_quotas(client, parts, changes).await,
        ([(Kind::Users, Some(user))], _) if !user.is_empty() => {
            alter_password(client, user, changes).await
        }
        _ => said("only a user with a name has passwords"),
    }
}

async fn alter_quotas(client: &Client, parts: &[Part], changes: &Changes) -> Result<(), Fault> {
    let parts = parts.iter().map(|(kind, name)| {
        (entity_type(*kind).name(), name.as_deref().filter(|name| !name.is_empty()))
    });
    let (entity, mut rates) = (Entity::of(parts).map_err(Fault::Said)?, Vec::new());
    for (key, value) in &changes.set {
        let Ok(rate) = value.parse() else {
            return said(format!("{key} cannot be '{value}'; expected a number"));
        };
        rates.push((QuotaKind::from_name(key).map_err(Fault::Said)?, Some(Rate::new(rate))));
    }
    let old = client.quotas().await?;
    for key in &changes.delete {
        let kind = QuotaKind::from_name(key).map_err(Fault::Said)?;
        if old.get(&entity, kind).is_none() {
            return said(format!("Invalid config(s): {key}; {entity} has no such quota"));
        }
        rates.push((kind, None));
    }
    Ok(client.alter_quotas(&QuotaChange { entity, rates }).await?)
}

/// One request for each mechanism, because brokers refuse two changes of a user in one.
async fn alter_password(client: &Client, user: &str, changes: &Changes) -> Result<(), Fault> {
    let mechanism = |key: &String| {
        let mixed = || Fault::Said(format!("change '{key}' and passwords in separate commands"));
        ScramMechanism::from_name(key).ok_or_else(mixed)
    };
    let deleted = changes.delete.iter().map(mechanism).collect::<Result<Vec<_>, _>>()?;
    let set = changes.set.iter().map(|(key, options)| Ok((mechanism(key)?, password(options)?)));
    let set = set.collect::<Result<Vec<_>, Fault>>()?;
    for mechanism in deleted {
        client.remove_password(user, mechanism).await?;
    }
    for (mechanism, (password, iterations)) in set {
        client.set_password(user, mechanism, &password, iterations).await?;
    }
    Ok(())
}

/// The password and the iterations in `iterations=8192,password=SECRET`.
fn password(options: &str) -> Result<(Secret, i32), Fault> {
    // The password can contain commas.
    let (before, password) = options.split_once("password=").unwrap_or((options, ""));
    let iterations = match before.trim().trim_end_matches(',') {
        "" | "iterations=-1" => Some(ITERATIONS),
        option => option.strip_prefix("iterations=").and_then(|text| text.parse().ok()),
    };
    match iterations {
        Some(iterations) if !password.is_empty() => Ok((Secret::new(password), iterations)),
        _ => said("expected SCRAM-SHA-512=[password=SECRET] or [iterations=8192,password=SECRET]"),
    }
}
