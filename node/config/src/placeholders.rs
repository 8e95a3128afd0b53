//! Kafka's placeholders for secrets (KIP-297, KIP-421): `${env:NAME}`, `${file:PATH:KEY}` and `${directory:PATH:FILE}`.

use std::path::Path;

use kraft_model::metadata::config::elements;

use crate::error::ConfigError;
use crate::properties::{self, parse_properties};
use crate::source::Layer;

pub(super) const PROVIDERS_KEY: &str = "config.providers";
/// Shorter values, such as a node's id, would be found all over a message.
const SHORTEST_SECRET: usize = 4;

#[derive(Clone, Copy)]
enum Provider {
    Env,
    File,
    Directory,
}

/// Each of Kafka's providers has a usual name and a class.
const PROVIDERS: [(Provider, &str, &str); 3] = [
    (Provider::Env, "env", ".EnvVarConfigProvider"),
    (Provider::File, "file", ".FileConfigProvider"),
    (Provider::Directory, "directory", ".DirectoryConfigProvider"),
];

/// Which providers replace their placeholders.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Providers {
    /// Only those in `config.providers` do, as in Kafka.
    Declared,
    All,
}

/// Where the placeholders of one configuration get their values.
pub struct Placeholders<'a> {
    pub providers: Providers,
    /// The other keys of that configuration.
    pub setting: &'a dyn Fn(&str) -> Option<String>,
    pub variable: &'a dyn Fn(&str) -> Option<String>,
}

impl Placeholders<'_> {
    /// Replaces the placeholders in a value. Braces that name no provider stay, because they may be a part of a password.
    ///
    /// # Errors
    /// Why a placeholder has no value. Its text must never take the place of a password: that text is no secret.
    pub fn replace(&self, value: &str) -> Result<String, String> {
        self.replace_noting(value, &mut Vec::new())
    }

    fn replace_noting(&self, value: &str, secrets: &mut Vec<String>) -> Result<String, String> {
        let (mut done, mut rest) = (String::new(), value);
        while let Some((before, opened)) = rest.split_once("${")
            && let Some((inside, after)) = opened.split_once('}')
        {
            let secret = self.replacement(inside)?;
            secrets.extend(secret.clone());
            done.extend([before, &secret.unwrap_or_else(|| format!("${{{inside}}}"))]);
            rest = after;
        }
        Ok(done + rest)
    }

    fn replacement(&self, inside: &str) -> Result<Option<String>, String> {
        let Some((name, place)) = inside.split_once(':') else { return Ok(None) };
        let declared = (self.setting)(PROVIDERS_KEY).unwrap_or_default();
        let is_declared = elements(&declared).any(|known| known == name);
        let class = (self.setting)(&format!("{PROVIDERS_KEY}.{name}.class"));
        let found = PROVIDERS.iter().find(|(_, usual, ending)| {
            class.as_ref().map_or(*usual == name, |class| class.trim().ends_with(ending))
        });
        match found {
            Some((provider, ..)) if is_declared || self.providers == Providers::All => {
                self.look_up(*provider, place).map(Some)
            }
            Some(_) => Err(format!("{PROVIDERS_KEY} does not list '{name}': add it there")),
            None if is_declared || class.is_some() => Err(format!(
                "kraft cannot load the provider '{name}'; it has env, file and directory"
            )),
            None => Ok(None),
        }
    }

    fn look_up(&self, provider: Provider, place: &str) -> Result<String, String> {
        let read = |path: &Path| {
            properties::read(path).map_err(|why| format!("cannot read {}: {why}", path.display()))
        };
        let whole = |path: &Path| Ok(read(path)?.trim_end_matches(['\r', '\n']).to_owned());
        match (provider, place.split_once(':')) {
            (Provider::Env, _) => {
                let name = place.trim_start_matches(':');
                (self.variable)(name).ok_or_else(|| format!("the variable {name} is not set"))
            }
            (Provider::File, Some((path, key))) => {
                let all = parse_properties(&read(Path::new(path))?)
                    .map_err(|(line, why)| format!("{path}, line {line}: {why}"))?;
                let found = all.into_iter().rev().find(|(name, _)| name == key);
                found.map(|(_, value)| value).ok_or_else(|| format!("{path} has no key {key}"))
            }
            (_, Some((dir, file))) => whole(&Path::new(dir).join(file)),
            (_, None) => whole(Path::new(place)),
        }
    }
}

/// Replaces the placeholders of a node, and removes the classes of their providers. Returns what it has put in.
pub(super) fn resolve(
    given: &mut Layer,
    environment: &[(String, String)],
    errors: &mut Vec<ConfigError>,
) -> Vec<String> {
    let (written, mut secrets) = (given.clone(), Vec::new());
    let placeholders = Placeholders {
        providers: Providers::Declared,
        setting: &|key| written.get(key).map(|given| given.value.clone()),
        variable: &|name| {
            environment.iter().find(|(own, _)| own == name).map(|(_, value)| value.clone())
        },
    };
    given.retain(|key, given| match placeholders.replace_noting(&given.value, &mut secrets) {
        Ok(value) => {
            given.value = value;
            !(key.starts_with(PROVIDERS_KEY) && key.ends_with(".class"))
        }
        Err(why) => {
            errors.push(ConfigError::Placeholder {
                key: key.clone(),
                origin: given.origin.clone(),
                why,
            });
            false
        }
    });
    secrets
}

/// An error may quote a value.
pub(super) fn without(secrets: &[String], error: ConfigError) -> ConfigError {
    let text = error.to_string();
    let secrets =
        secrets.iter().map(|secret| secret.trim()).filter(|secret| secret.len() >= SHORTEST_SECRET);
    let hidden = secrets.fold(text.clone(), |text, secret| text.replace(secret, "***"));
    if hidden == text { error } else { ConfigError::Redacted(hidden) }
}
