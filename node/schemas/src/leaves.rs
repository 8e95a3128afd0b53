//! Replaces the strings, numbers and booleans in JSON, chosen by the names that lead to them.
//!
//! This is how the fields of a record are masked, whatever its format: the payload is decoded to
//! JSON, its leaves are replaced, and it is encoded again.

use crate::json::{BRANCH_PREFIX, Json, Member};
use crate::problem::Problem;

/// A value that has no parts, and is not null.
#[derive(Clone, Copy, Debug)]
pub enum Leaf<'a> {
    Text(&'a str),
    /// A number has the digits with which it was written.
    Number(&'a str),
    Bool,
}

/// A function that returns the JSON to put in the place of a leaf, or `None` to keep the leaf. It gets
/// the names of the members from the root on, without the indexes of arrays.
pub type Replace<'a> = &'a dyn Fn(&[&str], Leaf<'_>) -> Option<String>;

/// Returns the new JSON without spaces, or `text` as it is if nothing was replaced.
pub fn replace_leaves(text: &str, replace: Replace<'_>) -> Result<String, Problem> {
    Ok(replaced_leaves(text, replace)?.unwrap_or_else(|| text.to_owned()))
}

/// Returns the new JSON without spaces, or `None` if nothing was replaced.
pub fn replaced_leaves(text: &str, replace: Replace<'_>) -> Result<Option<String>, Problem> {
    let old = Json::parse(text)?;
    let new = replaced(&old, &mut Vec::new(), replace)?;
    if new == old && !has_repeated_name(text, &old) {
        return Ok(None);
    }
    Ok(Some(new.to_string()))
}

/// If a name comes twice, the parser drops its first value. `replace` has not seen that value, so the
/// text that has it must not be kept.
fn has_repeated_name(text: &str, parsed: &Json) -> bool {
    count_quotes(text) != count_quotes(&parsed.to_string())
}

fn count_quotes(text: &str) -> usize {
    text.bytes().filter(|byte| *byte == b'"').count()
}

fn replaced<'a>(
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
            let mut new_items = Vec::with_capacity(items.len());
            for item in items {
                new_items.push(replaced(item, path, replace)?);
            }
            return Ok(Json::Array(new_items));
        }
        Json::Object(members) => {
            let mut new_members = Vec::with_capacity(members.len());
            let depth = path.len();
            for Member { name, value } in members {
                // The branch of a union is no field that a user could name.
                if !name.starts_with(BRANCH_PREFIX) {
                    path.push(name);
                }
                new_members.push(Member::new(name, replaced(value, path, replace)?));
                path.truncate(depth);
            }
            return Ok(Json::Object(new_members));
        }
    };
    match replace(path, leaf) {
        Some(replacement) => Json::parse(&replacement),
        None => Ok(json.clone()),
    }
}
