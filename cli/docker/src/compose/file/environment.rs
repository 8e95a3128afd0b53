//! Completes the variables of a service: those without a value, and those of its `env_file`.

use std::path::Path;

use kraft_formats::yaml::Mistake;
use kraft_output::Failure;
use kraft_text::encoding::{self, NotUtf8};

use super::allowance::too_large;
use super::discovery::{read, read_env_file, unusable};
use super::service::Service;
use super::variables::{Values, Variables};

/// Gives the values of the project's variables to those without one. An included file has its own.
pub(super) fn inherit_variables(
    service: &mut Service,
    variables: &Variables,
) -> Result<(), String> {
    for (name, value) in &mut service.environment {
        if value.is_none() {
            *value = variables.copy_of(name)?;
            service.bytes += value.as_ref().map_or(0, String::len);
        }
    }
    Ok(())
}

/// Adds the variables of the service's files, which replace none. It follows the merging of all
/// compose files.
pub(super) fn add_env_files(
    name: &str,
    service: &mut Service,
    variables: &Variables,
) -> Result<(), Failure> {
    if service.env_files.is_empty() {
        return Ok(());
    }
    let mut own = Values::new();
    for (name, value) in &service.environment {
        own.extend(value.clone().map(|value| (name.clone(), value)));
    }
    let variables = variables.or(&own).map_err(|why| too_large(name, why))?;
    let mut values = Values::new();
    for file in std::mem::take(&mut service.env_files) {
        let result = match file.is_raw {
            _ if !file.is_required && !file.path.exists() => Ok(()),
            true => read_raw(&file.path, &variables, &mut values),
            false => read_env_file(&file.path, &variables, &mut values),
        };
        match result {
            Err(failure) if variables.allowance.is_exceeded() => return Err(failure),
            Err(failure) => {
                let why = format!("its env_file '{}': {}", file.path.display(), failure.reason());
                service.obstacle = Some(why);
            }
            Ok(()) => {}
        }
    }
    for (name, value) in values {
        service.bytes += name.len() + value.len();
        service.environment.entry(name).or_insert(Some(value));
    }
    Ok(())
}

fn read_raw(file: &Path, variables: &Variables, values: &mut Values) -> Result<(), Failure> {
    let text = read(file, NotUtf8::Mark, &variables.allowance)?;
    for (line, number) in text.lines().map(str::trim_start).zip(1..) {
        if line.starts_with('#') {
            continue;
        }
        encoding::check(line)
            .map_err(|why| unusable(file, &Mistake { line: number, why: why.to_owned() }))?;
        values
            .extend(line.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned())));
    }
    Ok(())
}
