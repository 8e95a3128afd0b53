//! Answers `/config` and `/mode`, which read and change the settings and the mode of a scope.
//!
//! A subject without a setting of its own inherits that of its context, and then the global one. The
//! model keeps each setting as the text of its JSON.

use kraft_model::schemas::{Change, Registry, Settings, split_context};
use kraft_schemas::{Level, Policy};
use serde_json::{Map, Value as Json, json};

use super::call::Call;
use super::endpoint::Verb;
use super::error::Error;
use super::{Plan, Request, body, code, plan_change};
use crate::json::{mode_json, parse_mode, settings_members};

/// The compatibility level has this name in the topic, and in the response to a `GET`.
const STORED_LEVEL: &str = "compatibilityLevel";
/// It has this name in a `PUT`, and in the response to that.
const REQUESTED_LEVEL: &str = "compatibility";
const POLICY: &str = "compatibilityPolicy";
/// An error has so much of an unknown name.
const QUOTED_CHARACTERS: usize = 100;

/// A setting that is stored as the client has sent it.
struct Setting {
    name: &'static str,
    has_right_type: fn(&Json) -> bool,
}

const SETTINGS: [Setting; 6] = [
    Setting { name: "normalize", has_right_type: Json::is_boolean },
    Setting { name: "validateFields", has_right_type: Json::is_boolean },
    Setting { name: "defaultMetadata", has_right_type: Json::is_object },
    Setting { name: "overrideMetadata", has_right_type: Json::is_object },
    Setting { name: "defaultRuleSet", has_right_type: Json::is_object },
    Setting { name: "overrideRuleSet", has_right_type: Json::is_object },
];

/// The level that is in force for a scope.
pub(super) fn compatibility_level(registry: &Registry, scope: &str) -> Level {
    match registry.settings(scope).get(STORED_LEVEL) {
        Some(json) => json.trim_matches('"').parse().unwrap_or_default(),
        None => Level::default(),
    }
}

pub(super) fn compatibility_policy(registry: &Registry, scope: &str) -> Policy {
    let stored =
        registry.settings(scope).get(POLICY).and_then(|json| json.trim_matches('"').parse().ok());
    stored.unwrap_or_default()
}

/// Whether a boolean setting is in force for a scope.
pub(super) fn is_enabled(registry: &Registry, scope: &str, name: &str) -> bool {
    registry.settings(scope).get(name).is_some_and(|json| json == "true")
}

/// A `GET` and a `DELETE` respond with the settings as they were, and a `PUT` with those it has set.
pub(super) fn config(request: Request<'_>, scope: &str, verb: Verb) -> Result<Plan, Error> {
    let Request { registry, call, .. } = request;
    let has_own = registry.own_settings(scope).is_some();
    let change = |members| Change::Configure { scope: scope.to_owned(), members };
    match verb {
        Verb::Get if has_own || shows_inherited(call, scope) => {
            Ok(Plan::current(shown_settings(request, scope)))
        }
        Verb::Get => Err(Error::new(
            code::SUBJECT_COMPATIBILITY_NOT_CONFIGURED,
            format!("Subject '{scope}' does not have subject-level compatibility configured"),
        )),
        Verb::Delete if !has_own && is_subject(scope) => Err(Error::no_subject(scope)),
        Verb::Delete => {
            let before = shown_settings(request, scope);
            plan_change(registry, change(None), |_| before)
        }
        Verb::Put => {
            let mut body = body::parse_object(request.body)?;
            body.retain(|_, given| !given.is_null());
            let wanted = wanted_settings(&body)?;
            let mut echo = settings_members(&wanted);
            let level_in_force = compatibility_level(registry, scope).name();
            let level = echo.remove(STORED_LEVEL).unwrap_or_else(|| level_in_force.into());
            echo.insert(REQUESTED_LEVEL.to_owned(), level);
            plan_change(registry, change(Some(wanted)), |_| echo.into())
        }
    }
}

/// A response always has the level that is in force, even if the scope inherits it.
fn shown_settings(Request { registry, call, .. }: Request<'_>, scope: &str) -> Json {
    let mut members = if shows_inherited(call, scope) {
        settings_members(&registry.settings(scope))
    } else {
        registry.own_settings(scope).map(settings_members).unwrap_or_default()
    };
    members.insert(STORED_LEVEL.to_owned(), compatibility_level(registry, scope).name().into());
    members.into()
}

fn wanted_settings(body: &Map<String, Json>) -> Result<Settings, Error> {
    // Without the effect of a setting, a client would get other schemas or verdicts than it expects.
    let is_known = |name: &str| {
        [REQUESTED_LEVEL, POLICY].contains(&name)
            || SETTINGS.iter().any(|setting| setting.name == name)
    };
    if let Some((name, _)) =
        body.iter().find(|(name, given)| !is_known(name) && *given != "" && *given != false)
    {
        let name = String::from_iter(name.chars().take(QUOTED_CHARACTERS));
        let message = format!("kraft's registry does not support the setting '{name}'");
        return Err(Error::new(code::OPERATION_NOT_PERMITTED, message));
    }
    let mut settings = Settings::new();
    if let Some(given) = body.get(REQUESTED_LEVEL) {
        settings.insert(STORED_LEVEL.to_owned(), json!(parse_level(given)?.name()).to_string());
    }
    if let Some(given) = body.get(POLICY) {
        let policy = given.as_str().unwrap_or_default().parse::<Policy>().map_err(|why| {
            Error::new(
                code::INVALID_COMPATIBILITY_LEVEL,
                format!("Invalid compatibility policy {given}: {why}"),
            )
        })?;
        settings.insert(POLICY.to_owned(), json!(policy.name()).to_string());
    }
    for Setting { name, has_right_type } in SETTINGS {
        let Some(given) = body.get(name) else { continue };
        if !has_right_type(given) {
            let message = format!("The setting '{name}' cannot be {given}");
            return Err(Error::new(code::UNPROCESSABLE_BODY, message));
        }
        settings.insert(name.to_owned(), given.to_string());
    }
    Ok(settings)
}

fn parse_level(given: &Json) -> Result<Level, Error> {
    // `Level` also takes `full-transitive`, which the API must refuse. No name has a space.
    let name = given.as_str().unwrap_or_default().replace('-', " ");
    name.parse().map_err(|why| {
        let message = format!("Invalid compatibility level {given}: {why}");
        Error::new(code::INVALID_COMPATIBILITY_LEVEL, message)
    })
}

/// A `GET` and a `DELETE` respond with the mode that was in force, and a `PUT` with the new one.
pub(super) fn mode(request: Request<'_>, scope: &str, verb: Verb) -> Result<Plan, Error> {
    let Request { registry, call, .. } = request;
    let has_own = registry.own_mode(scope).is_some();
    let in_force = mode_json(registry.mode(scope));
    let change =
        |mode| Change::SetMode { scope: scope.to_owned(), mode, is_forced: call.flag("force") };
    match verb {
        Verb::Get if has_own || shows_inherited(call, scope) => Ok(Plan::current(in_force)),
        Verb::Get => Err(Error::new(
            code::SUBJECT_MODE_NOT_CONFIGURED,
            format!("Subject '{scope}' does not have subject-level mode configured"),
        )),
        Verb::Delete if !has_own && is_subject(scope) => Err(Error::no_subject(scope)),
        Verb::Delete => plan_change(registry, change(None), |_| in_force),
        Verb::Put => {
            let body = body::parse_object(request.body)?;
            let Some(mode) = body.get("mode").and_then(Json::as_str).and_then(parse_mode) else {
                let message = "Invalid mode: use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT";
                return Err(Error::new(code::INVALID_MODE, message));
            };
            plan_change(registry, change(Some(mode)), move |_| mode_json(mode))
        }
    }
}

/// Whether a scope answers with what is in force, and not only with its own. The default context, whose
/// scope is empty, always does.
fn shows_inherited(call: &Call, scope: &str) -> bool {
    scope.is_empty() || call.flag("defaultToGlobal")
}

/// Whether a scope is one subject, and not a whole context.
fn is_subject(scope: &str) -> bool {
    let (_, name) = split_context(scope);
    !name.is_empty()
}
