//! Replaces the strings, numbers and booleans in JSON, by the names that lead to them.

use crate::json::{BRANCH, Json};
use crate::problem::Problem;

#[derive(Clone, Copy, Debug)]
pub enum Leaf<'a> {
    Text(&'a str),
    /// Its digits.
    Number(&'a str),
    Bool,
}

/// Gets the names of the members from the root on, without the indexes of arrays. Returns the new JSON, if there is any.
pub type Replace<'a> = &'a dyn Fn(&[&str], Leaf<'_>) -> Option<String>;

/// Without spaces, unless nothing was replaced.
pub fn replace_leaves(text: &str, replace: Replace<'_>) -> Result<String, Problem> {
    Ok(replaced_leaves(text, replace)?.unwrap_or_else(|| text.to_owned()))
}

/// `None` if nothing was replaced.
pub fn replaced_leaves(text: &str, replace: Replace<'_>) -> Result<Option<String>, Problem> {
    let json = Json::parse(text)?;
    let new = visit(&json, &mut Vec::new(), replace)?;
    // Of a name that comes twice the parser has dropped the first value, which the text must not keep.
    let is_same = new == json && count_strings(text) == count_strings(&json.to_string());
    Ok((!is_same).then(|| new.to_string()))
}

fn count_strings(text: &str) -> usize {
    text.bytes().filter(|it| *it == b'"').count()
}

fn visit<'a>(
    json: &'a Json,
    path: &mut Vec<&'a str>,
    replace: Replace<'_>,
) -> Result<Json, Problem> {
    let leaf = match json {
        Json::Null => return Ok(Json::Null),
        Json::Bool(_) => Leaf::Bool,
        Json::Number(digits) => Leaf::Number(digits),
        Json::Text(text) => Leaf::Text(text),
        Json::Array(items) => {
            return items
                .iter()
                .map(|it| visit(it, path, replace))
                .collect::<Result<_, _>>()
                .map(Json::Array);
        }
        Json::Object(members) => {
            let each = |(name, value): &'a (String, Json)| {
                let depth = path.len();
                path.extend((!name.starts_with(BRANCH)).then_some(name.as_str()));
                let new = visit(value, path, replace);
                path.truncate(depth);
                Ok((name.clone(), new?))
            };
            return members.iter().map(each).collect::<Result<_, _>>().map(Json::Object);
        }
    };
    replace(path, leaf).map_or_else(|| Ok(json.clone()), |new| Json::parse(&new))
}
