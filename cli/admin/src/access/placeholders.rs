//! Kafka's placeholders for secrets (KIP-297): `${env:NAME}`, `${file:PATH:KEY}` and `${directory:PATH:FILE}`.

use std::path::Path;

use kraft_config::{parse_properties, read_properties};
use kraft_output::{Failure, notice};

use super::keys::{Properties, value_of};

/// Each of Kafka's providers has a usual name and a class.
const PROVIDERS: [(&str, &str); 3] = [
    ("env", ".EnvVarConfigProvider"),
    ("file", ".FileConfigProvider"),
    ("directory", ".DirectoryConfigProvider"),
];

/// Which providers replace their placeholders.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Providers {
    /// Only those in `config.providers` do, as in Kafka.
    Declared,
    All,
}

/// Replaces the placeholders. A missing secret of the connection is an error, and any other gets a warning.
pub fn resolved(
    properties: &[(String, String)],
    providers: Providers,
) -> Result<Properties, Failure> {
    let mut all = Properties::new();
    for (key, value) in properties {
        let (value, left) = filled(value, properties, providers);
        for unresolved in &left {
            let why = match unresolved {
                Unresolved::Missing(why) if key.starts_with("sasl.") || key.starts_with("ssl.") => {
                    return Err(Failure::usage(format!("cannot replace the placeholder in {key}"))
                        .because(why));
                }
                Unresolved::Missing(why) => why,
                Unresolved::NoProvider => "it needs the form ${env:NAME}, and config.providers=env",
            };
            notice(&format!("warning: the placeholder in {key} is not replaced: {why}"));
        }
        all.push((key.clone(), value));
    }
    Ok(all)
}

/// Returns one value of a profile that the command does not use. A placeholder without a value stays.
pub fn resolved_value(properties: &[(String, String)], key: &str) -> Option<String> {
    let (value, _) = filled(value_of(properties, key)?, properties, Providers::All);
    Some(value)
}

/// Also returns the reason for each placeholder that stays.
fn filled(
    value: &str,
    properties: &[(String, String)],
    providers: Providers,
) -> (String, Vec<Unresolved>) {
    let (mut done, mut rest, mut left) = (String::new(), value, Vec::new());
    while let Some((before, opened)) = rest.split_once("${")
        && let Some((inside, after)) = opened.split_once('}')
    {
        let text = replacement(inside, properties, providers).unwrap_or_else(|unresolved| {
            left.push(unresolved);
            format!("${{{inside}}}")
        });
        done.extend([before, &text]);
        rest = after;
    }
    (done + rest, left)
}

enum Unresolved {
    /// The text may be a part of a password, so no message repeats it.
    NoProvider,
    Missing(String),
}

fn replacement(
    inside: &str,
    properties: &[(String, String)],
    providers: Providers,
) -> Result<String, Unresolved> {
    let (name, place) = inside.split_once(':').ok_or(Unresolved::NoProvider)?;
    let declared = value_of(properties, "config.providers").unwrap_or_default();
    let is_declared = declared.split(',').any(|known| known.trim() == name);
    let class = value_of(properties, &format!("config.providers.{name}.class"));
    let found = PROVIDERS
        .iter()
        .find(|(usual, ending)| class.map_or(*usual == name, |class| class.ends_with(ending)));
    match found {
        Some((kind, _)) if is_declared || providers == Providers::All => {
            look_up(kind, place).map_err(Unresolved::Missing)
        }
        None if is_declared => Err(Unresolved::Missing(format!(
            "kraft cannot load the provider '{name}'; it has env, file and directory"
        ))),
        _ => Err(Unresolved::NoProvider),
    }
}

fn look_up(kind: &str, place: &str) -> Result<String, String> {
    let read = |path: &Path| {
        read_properties(path).map_err(|why| format!("cannot read {}: {why}", path.display()))
    };
    let whole = |path: &Path| Ok(read(path)?.trim_end_matches(['\r', '\n']).to_owned());
    match (kind, place.split_once(':')) {
        ("env", _) => {
            let name = place.trim_start_matches(':');
            kraft_platform::stand_in::variable(name)
                .ok_or_else(|| format!("the variable {name} is not set"))
        }
        ("file", Some((path, key))) => {
            let all = parse_properties(&read(Path::new(path))?)
                .map_err(|(line, why)| format!("{path}, line {line}: {why}"))?;
            value_of(&all, key).map(str::to_owned).ok_or_else(|| format!("{path} has no key {key}"))
        }
        (_, Some((dir, file))) => whole(&Path::new(dir).join(file)),
        (_, None) => whole(Path::new(place)),
    }
}
