//! Makes strings from a regular expression. Lookarounds are left out, so the caller checks each sample.

use std::collections::BTreeMap;

use fastrand::Rng;
use regex_syntax::hir::{Class, Hir, HirKind, Look, Repetition};

use crate::json_schema::dialects::in_strict_syntax;
use crate::samples::{LONGEST, word};

/// A repetition has up to so many more rounds than it must.
const USUAL_EXTRA: usize = 8;
/// `\1` to `\9` are parsed as the characters behind this one, which are for private use.
const BACKREFERENCES: u32 = 0x10_fff0;

pub(super) struct Sampler(Hir);

struct Sample<'a> {
    random: &'a mut Rng,
    text: String,
    /// The characters that repetitions may still add, if the sample aims at a length.
    spare: Option<usize>,
    groups: BTreeMap<u32, String>,
    steps: usize,
}

impl Sampler {
    pub(super) fn of(pattern: &str) -> Option<Sampler> {
        let regular = regular_part(&in_strict_syntax(pattern));
        regex_syntax::parse(&jsonschema_regex::to_standard_regex(&regular).ok()?).ok().map(Sampler)
    }

    /// Unless `length` is 0, the sample is about so long.
    pub(super) fn sample(&self, length: usize, random: &mut Rng) -> String {
        let spare = (length > 0).then(|| length.saturating_sub(least_length(&self.0)));
        let mut sample =
            Sample { random, text: String::new(), spare, groups: BTreeMap::new(), steps: 0 };
        sample.add(&self.0);
        // A pattern such as `^https://` or `@example$` is only one end of a value.
        let whole = self.0.properties();
        match (
            whole.look_set_prefix().contains(Look::Start),
            whole.look_set_suffix().contains(Look::End),
        ) {
            _ if length > 0 => sample.text,
            (true, false) => sample.text + &word(random),
            (false, true) => word(sample.random) + &sample.text,
            _ if whole.is_literal() => word(sample.random) + &sample.text + &word(random),
            _ => sample.text,
        }
    }
}

fn least_length(expression: &Hir) -> usize {
    expression.properties().minimum_len().unwrap_or(0)
}

impl Sample<'_> {
    fn add(&mut self, expression: &Hir) {
        self.steps += 1;
        match expression.kind() {
            HirKind::Empty | HirKind::Look(_) => {}
            HirKind::Literal(literal) => {
                for character in String::from_utf8_lossy(&literal.0).chars() {
                    match u32::from(character).checked_sub(BACKREFERENCES) {
                        Some(group) => {
                            self.text += self.groups.get(&group).map_or("", String::as_str)
                        }
                        None => self.text.push(character),
                    }
                }
            }
            HirKind::Class(class) => self.text.extend(character_of(class, self.random)),
            HirKind::Repetition(repetition) => self.repeat(repetition),
            HirKind::Capture(group) => {
                let start = self.text.len();
                self.add(&group.sub);
                self.groups.insert(group.index, self.text[start..].to_owned());
            }
            HirKind::Concat(parts) => parts.iter().for_each(|part| self.add(part)),
            HirKind::Alternation(alternatives) => {
                let chosen = self.random.usize(..alternatives.len());
                self.add(&alternatives[chosen]);
            }
        }
    }

    fn repeat(&mut self, Repetition { min, max, sub, .. }: &Repetition) {
        let possible = max.map_or(LONGEST, |max| (max - min) as usize);
        let round = least_length(sub).max(1);
        let extra = match &mut self.spare {
            Some(spare) => {
                let extra = possible.min(*spare / round);
                *spare -= extra * round;
                extra
            }
            None if matches!(sub.kind(), HirKind::Class(_)) => {
                self.random.usize(..=possible.min(USUAL_EXTRA))
            }
            None => self.random.usize(..=possible.min(2)),
        };
        for _ in 0..*min as usize + extra {
            if self.steps > 2 * LONGEST {
                return;
            }
            self.add(sub);
        }
    }
}

/// Letters and digits are preferred, and then the rest of printable ASCII. All engines agree on these.
fn character_of(class: &Class, random: &mut Rng) -> Option<char> {
    let class = match class {
        Class::Unicode(class) => class,
        Class::Bytes(class) => &class.to_unicode_class()?,
    };
    let ranges = class.iter().take_while(|range| range.start() <= '~');
    let mut printable =
        Vec::from_iter(ranges.flat_map(|range| range.start().max(' ')..=range.end().min('~')));
    if random.u8(..8) > 0 && printable.iter().any(char::is_ascii_alphanumeric) {
        printable.retain(char::is_ascii_alphanumeric);
    }
    random.choice(printable).or_else(|| {
        let range = random.choice(class.ranges())?;
        Some(random.char(range.start()..=range.end()))
    })
}

/// Removes the lookarounds of a pattern, and replaces its backreferences.
fn regular_part(pattern: &str) -> String {
    let mut regular = String::new();
    // Each open group has the length to which the text is cut at its end, if it is a lookaround.
    let mut groups = Vec::new();
    let mut is_in_class = false;
    let mut rest = pattern.chars();
    while let Some(character) = rest.next() {
        let start = regular.len();
        regular.push(character);
        match character {
            '\\' => match rest.next() {
                Some(digit @ '1'..='9') if !is_in_class => {
                    regular.truncate(start);
                    regular.extend(
                        digit.to_digit(10).and_then(|group| char::from_u32(BACKREFERENCES + group)),
                    );
                }
                escaped => regular.extend(escaped),
            },
            '[' | ']' => is_in_class = character == '[',
            '(' if !is_in_class => {
                let is_lookaround =
                    ["?=", "?!", "?<=", "?<!"].iter().any(|mark| rest.as_str().starts_with(mark));
                groups.push(is_lookaround.then_some(start));
            }
            ')' if !is_in_class => regular.truncate(groups.pop().flatten().unwrap_or(start + 1)),
            _ => {}
        }
    }
    regular
}
