//! `/config` and `/mode`.

use kraft_model::schemas::{Change, Mode, Registry, Settings, split_context};
use kraft_schemas::Level;
use serde_json::{Map, Value as Json, json};

use super::error::Error;
use super::proposal::read;
use super::route::{Call, Verb};
use super::{Answer, Plan, changing, ok};
use crate::codec::{members, mode_name, mode_named};

type HasType = fn(&Json) -> bool;

const LEVEL: &str = "compatibilityLevel";
/// The other members that are stored, each with the test of its type.
const MEMBERS: [(&str, HasType); 6] = [
    ("normalize", Json::is_boolean),
    ("validateFields", Json::is_boolean),
    ("defaultMetadata", Json::is_object),
    ("overrideMetadata", Json::is_object),
    ("defaultRuleSet", Json::is_object),
    ("overrideRuleSet", Json::is_object),
];
/// Without their effect a client would get other schemas or verdicts than it expects.
const UNSUPPORTED: [&str; 2] = ["alias", "compatibilityGroup"];

pub(super) fn level(registry: &Registry, scope: &str) -> Level {
    registry
        .settings(scope)
        .get(LEVEL)
        .and_then(|it| it.trim_matches('"').parse().ok())
        .unwrap_or_default()
}

/// Whether a scope without a setting of its own answers with the one in force.
fn inherits(call: &Call, scope: &str) -> bool {
    scope.is_empty() || call.flag("defaultToGlobal")
}

pub(super) fn config(
    registry: &Registry,
    call: &Call,
    scope: &str,
    verb: Verb,
    body: &[u8],
) -> Answer<Plan> {
    let (own, level) = (registry.own_settings(scope), level(registry, scope).name());
    let mut shown = members(&if inherits(call, scope) {
        registry.settings(scope)
    } else {
        own.cloned().unwrap_or_default()
    });
    shown.insert(LEVEL.to_owned(), level.into());
    let change = |members| Change::Configure { scope: scope.to_owned(), members };
    match verb {
        Verb::Get if own.is_some() || inherits(call, scope) => Ok(Plan::Current(ok(&shown.into()))),
        Verb::Get => Err(Error::new(
            40408,
            format!("Subject '{scope}' does not have subject-level compatibility configured"),
        )),
        Verb::Delete if own.is_none() && !split_context(scope).1.is_empty() => {
            Err(Error::no_subject(scope))
        }
        Verb::Delete => changing(registry, change(None), |_| shown.into()),
        Verb::Put => {
            let wanted = wanted(read(body)?)?;
            let mut echo = members(&wanted);
            let level = echo.remove(LEVEL).unwrap_or_else(|| level.into());
            echo.insert("compatibility".to_owned(), level);
            changing(registry, change(Some(wanted)), |_| echo.into())
        }
    }
}

fn wanted(mut body: Map<String, Json>) -> Answer<Settings> {
    body.retain(|_, it| !it.is_null());
    if let Some(name) = UNSUPPORTED.iter().find(|it| body.get(**it).is_some_and(|it| it != "")) {
        return Err(Error::new(
            42205,
            format!("kraft's registry does not support the setting '{name}'"),
        ));
    }
    let mut settings = Settings::new();
    if let Some(given) = body.get("compatibility") {
        let level = given.as_str().unwrap_or_default().replace('-', " ").parse::<Level>();
        let level = level.map_err(|why| {
            Error::new(42203, format!("Invalid compatibility level {given}: {why}"))
        })?;
        settings.insert(LEVEL.to_owned(), json!(level.name()).to_string());
    }
    for (name, is_valid) in MEMBERS {
        match body.get(name) {
            Some(value) if is_valid(value) => {
                drop(settings.insert(name.to_owned(), value.to_string()))
            }
            Some(value) => {
                return Err(Error::new(422, format!("The setting '{name}' cannot be {value}")));
            }
            None => {}
        }
    }
    Ok(settings)
}

pub(super) fn mode(
    registry: &Registry,
    call: &Call,
    scope: &str,
    verb: Verb,
    body: &[u8],
) -> Answer<Plan> {
    let (own, shown) = (registry.own_mode(scope), |mode: Mode| json!({"mode": mode_name(mode)}));
    let before = shown(registry.mode(scope));
    let change =
        |mode| Change::SetMode { scope: scope.to_owned(), mode, is_forced: call.flag("force") };
    match verb {
        Verb::Get if own.is_some() || inherits(call, scope) => Ok(Plan::Current(ok(&before))),
        Verb::Get => Err(Error::new(
            40409,
            format!("Subject '{scope}' does not have subject-level mode configured"),
        )),
        Verb::Delete if own.is_none() && !split_context(scope).1.is_empty() => {
            Err(Error::no_subject(scope))
        }
        Verb::Delete => changing(registry, change(None), |_| before),
        Verb::Put => {
            let mode = read::<Json>(body)?["mode"].as_str().and_then(mode_named);
            let mode = mode.ok_or_else(|| {
                Error::new(
                    42204,
                    "Invalid mode: use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT",
                )
            })?;
            changing(registry, change(Some(mode)), move |_| shown(mode))
        }
    }
}
