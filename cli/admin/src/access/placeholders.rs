//! The placeholders in a client's properties.

use kraft_config::Placeholders;
pub use kraft_config::Providers;
use kraft_output::Failure;
use kraft_platform::stand_in;

use super::keys::{Properties, has_effect, value_of};

/// Replaces the placeholders of the keys that kraft uses.
pub fn resolved(
    properties: &[(String, String)],
    providers: Providers,
) -> Result<Properties, Failure> {
    let resolve = |(key, value): &(String, String)| match replaced(value, properties, providers) {
        Ok(value) => Ok((key.clone(), value)),
        Err(_) if !has_effect(key) => Ok((key.clone(), value.clone())),
        Err(why) => {
            Err(Failure::usage(format!("cannot replace the placeholder in {key}")).because(why))
        }
    };
    properties.iter().map(resolve).collect()
}

/// Returns one value of a profile that the command does not use. A placeholder without a value stays.
pub fn resolved_value(properties: &[(String, String)], key: &str) -> Option<String> {
    let value = value_of(properties, key)?;
    Some(replaced(value, properties, Providers::All).unwrap_or_else(|_| value.to_owned()))
}

fn replaced(
    value: &str,
    properties: &[(String, String)],
    providers: Providers,
) -> Result<String, String> {
    let setting = |key: &str| value_of(properties, key).map(str::to_owned);
    Placeholders { providers, setting: &setting, variable: &stand_in::variable }.replace(value)
}
