//! Expands `$NAME` and the forms of `${...}`.

use std::io;

use super::expansion::Piece;
use super::{Jump, Shell};
use crate::context::Context;
use crate::lack::unsupported;
use crate::pattern::Regex;
use crate::syntax::Parameter;

impl Shell {
    pub(super) fn expand_parameter(&mut self, parameter: &Parameter) -> io::Result<Vec<Piece>> {
        let Parameter { name, operator, operand, .. } = parameter;
        let sign_of_all = parameter.sign_of_all();
        let mut values = self.look_up(parameter)?;
        // With a colon, an empty value counts as none.
        let is_missing = values.is_empty() || operator.starts_with(':') && values == [""];
        match (operator.trim_start_matches(':'), is_missing) {
            ("-", true) | ("+", false) => {
                let mut pieces = self.pieces(operand)?;
                // `"${A:-}"` is an argument, although it is empty.
                pieces.push(Piece::Value(String::new()));
                return Ok(pieces);
            }
            ("=", true) => {
                values = vec![self.expand_to_text(operand)?];
                self.set_variable(name, &values[0])?;
            }
            ("?", true) => {
                let message = self.expand_to_text(operand)?;
                return Err(self.end_for_lack_of(&format!("{name}: {message}")));
            }
            ("-" | "+" | "=" | "?", _) => {}
            _ if values.is_empty() && sign_of_all.is_none() && self.options.refuses_unset => {
                return Err(self.end_for_lack_of(name));
            }
            _ if parameter.prefix == "#" => {
                let length = if sign_of_all.is_some() {
                    values.len()
                } else {
                    values.concat().chars().count()
                };
                values = vec![length.to_string()];
            }
            _ => {
                let mut bytes = 0;
                for value in &mut values {
                    *value = self.edit(value, parameter)?;
                    bytes += value.len();
                    self.context.check_size(bytes)?;
                }
            }
        }
        if sign_of_all != Some("@") {
            values = vec![values.join(self.separators().get(..1).unwrap_or_default())];
        }
        Ok(values
            .into_iter()
            .flat_map(|value| [Piece::Border, Piece::Value(value)])
            .skip(1)
            .collect())
    }

    fn end_for_lack_of(&mut self, variable: &str) -> io::Error {
        self.jump = Some(Jump::Exit);
        io::Error::other(format!("unbound variable {variable}"))
    }

    /// A variable that is not set has no values.
    fn look_up(&mut self, parameter: &Parameter) -> io::Result<Vec<String>> {
        let name = &parameter.name;
        let is_indirect = parameter.prefix == "!";
        let value = match (&parameter.index, parameter.sign_of_all()) {
            (None, Some(_)) => return Ok(self.arguments.clone()),
            (Some(_), Some(_)) => {
                let (keys, values) = self.array(name).entries.into_iter().unzip();
                return Ok(if is_indirect { keys } else { values });
            }
            (Some(index), None) => {
                let (array, index) = (self.array(name), self.expand_to_text(index)?);
                array.element(&self.key_in(&array, &index)?)
            }
            (None, None) => self.variable(name),
        };
        Ok(Vec::from_iter(if is_indirect {
            value.and_then(|name| self.variable(&name))
        } else {
            value
        }))
    }

    /// Applies an operator that changes a value, such as `%%`.
    fn edit(&mut self, value: &str, parameter: &Parameter) -> io::Result<String> {
        let Parameter { operator, operand, replacement, .. } = parameter;
        let regex = match *operator {
            "" => return Ok(value.to_owned()),
            "^^" => return Ok(value.to_uppercase()),
            ",," => return Ok(value.to_lowercase()),
            ":" => return self.substring(value, parameter),
            _ => self.expand_to_regex(operand, Regex::of_wildcards)?,
        };
        if operator.starts_with('/') {
            let most_matches = if *operator == "/" { 1 } else { usize::MAX };
            let replacement = self.expand_to_text(replacement)?;
            return replace(&self.context, value, &regex, &replacement, most_matches);
        }
        let matches = |part: &str| !self.context.is_overdue() && regex.is_match(part);
        let borders = (0..=value.len()).filter(|at| value.is_char_boundary(*at));
        let mut prefix_ends = borders.clone().filter(|end| matches(&value[..*end]));
        let mut suffix_starts = borders.filter(|start| matches(&value[*start..]));
        let kept = match *operator {
            "#" => &value[prefix_ends.next().unwrap_or(0)..],
            "##" => &value[prefix_ends.next_back().unwrap_or(0)..],
            "%" => &value[..suffix_starts.next_back().unwrap_or(value.len())],
            _ => &value[..suffix_starts.next().unwrap_or(value.len())],
        };
        self.context.check_deadline()?;
        Ok(kept.to_owned())
    }

    /// `${NAME:start}` or `${NAME:start:length}`
    fn substring(&mut self, value: &str, parameter: &Parameter) -> io::Result<String> {
        let range = self.expand_to_text(&parameter.operand)?;
        let whole = value.len().to_string();
        let (start, length) = range.split_once(':').unwrap_or((&range, &whole));
        match (
            self.calculate(start)?.try_into(),
            self.calculate(length)?.try_into(),
            parameter.sign_of_all(),
        ) {
            (Ok(start), Ok(length), None) => Ok(value.chars().skip(start).take(length).collect()),
            _ => Err(unsupported(&format!("'${{{}:{range}}}'", parameter.name))),
        }
    }
}

/// Replaces the longest matches of a pattern, from the left.
fn replace(
    context: &Context,
    mut rest: &str,
    pattern: &Regex,
    replacement: &str,
    mut most_matches: usize,
) -> io::Result<String> {
    let matches = |part: &str| !context.is_overdue() && pattern.is_match(part);
    let mut edited = String::new();
    while let Some(letter) = rest.chars().next()
        && most_matches > 0
    {
        let end = (1..=rest.len()).rfind(|end| rest.get(..*end).is_some_and(matches));
        context.check_deadline()?;
        context.check_size(edited.len())?;
        if end.is_some() {
            edited += replacement;
            most_matches -= 1;
        } else {
            edited.push(letter);
        }
        rest = &rest[end.unwrap_or(letter.len_utf8())..];
    }
    Ok(edited + rest)
}
