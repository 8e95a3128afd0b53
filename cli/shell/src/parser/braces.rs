//! Makes the words for which one such as `a-{b,c}` or `{1..30}` stands.

use super::{Parsed, Parser};
use crate::limits::WORD_BYTES;
use crate::syntax::{Content, Word};

impl Parser {
    /// Appends these words. `length` is that of the word in the script, which each copy costs again.
    pub(super) fn expand_braces(
        &mut self,
        word: Word,
        length: usize,
        words: &mut Vec<Word>,
    ) -> Parsed<()> {
        for (index, part) in word.parts.iter().enumerate() {
            if let Some((before, rest)) = part.plain_text().split_once('{')
                && let Some((inside, behind)) = rest.split_once('}')
                && (inside.contains(',') || inside.contains(".."))
            {
                let cost = length + word.parts.len() * WORD_BYTES;
                let choices = choices(inside, self.spare_bytes / cost);
                let choices = choices.ok_or_else(|| self.error())?;
                self.spare_bytes -= choices.len() * cost;
                for choice in choices {
                    let mut chosen = word.clone();
                    chosen.parts[index].content =
                        Content::Text(format!("{before}{choice}{behind}"));
                    self.nested(|parser| parser.expand_braces(chosen, length, words))?;
                }
                return Ok(());
            }
        }
        words.push(word);
        Ok(())
    }
}

/// Returns `None` for a form that is not supported, and for more than `most` choices.
fn choices(inside: &str, most: usize) -> Option<Vec<String>> {
    if inside.contains(',') && !inside.contains('{') {
        let choices = Vec::from_iter(inside.split(',').map(str::to_owned));
        return (choices.len() <= most).then_some(choices);
    }
    let (first, last) = inside.split_once("..")?;
    let width = if first.starts_with('0') { u8::try_from(first.len()).ok()?.into() } else { 0 };
    let (first, last): (u32, u32) = (first.parse().ok()?, last.parse().ok()?);
    if first.abs_diff(last) as usize >= most {
        return None;
    }
    let mut numbers = Vec::from_iter(
        (first.min(last)..=first.max(last)).map(|number| format!("{number:0width$}")),
    );
    if first > last {
        numbers.reverse();
    }
    Some(numbers)
}
