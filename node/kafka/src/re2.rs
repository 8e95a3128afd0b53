//! The grammar of RE2, in which Kafka reads the patterns of clients. A pattern is translated into the plain part of the
//! `regex` crate's grammar, which is wider in some places (`a**`, `(?x)`, `[a&&b]`) and narrower in others (`\Q`, `a{`).

use std::collections::HashSet;
use std::fmt::Write;

/// The largest count of a repetition.
const MOST_REPEATS: u32 = 1_000;

const NAMED_CLASSES: [&str; 14] = [
    "alnum", "alpha", "ascii", "blank", "cntrl", "digit", "graph", "lower", "print", "punct",
    "space", "upper", "word", "xdigit",
];

/// Why a pattern is invalid.
pub(crate) type Fault = &'static str;

/// The same expression in the grammar of the `regex` crate.
pub(crate) fn translate(pattern: &str) -> Result<String, Fault> {
    let mut reader = Reader { rest: pattern, out: String::new(), names: HashSet::new() };
    let (mut depth, mut last) = (0_usize, Last::Nothing);
    while !reader.rest.is_empty() {
        if reader.repetition()? {
            last = match last {
                Last::Operand => Last::Repetition,
                Last::Repetition => return Err("invalid nested repetition operator"),
                Last::Nothing => return Err("missing argument to repetition operator"),
            };
        } else if reader.eat("(") {
            depth += usize::from(reader.group()?);
            last = Last::Nothing;
        } else if reader.copy(")") {
            depth = depth.checked_sub(1).ok_or("unexpected )")?;
            last = Last::Operand;
        } else if reader.copy("|") {
            last = Last::Nothing;
        } else if !reader.eat(r"\Q\E") {
            reader.operand()?;
            last = Last::Operand;
        }
    }
    if depth == 0 { Ok(reader.out) } else { Err("missing closing )") }
}

enum Last {
    Nothing,
    Operand,
    Repetition,
}

struct Reader<'a> {
    rest: &'a str,
    out: String,
    /// Those of the groups so far.
    names: HashSet<&'a str>,
}

impl<'a> Reader<'a> {
    fn eat(&mut self, text: &str) -> bool {
        self.rest.strip_prefix(text).map(|rest| self.rest = rest).is_some()
    }

    fn copy(&mut self, text: &str) -> bool {
        self.eat(text).then(|| self.out += text).is_some()
    }

    fn next(&mut self) -> Option<char> {
        self.rest.chars().next().inspect(|first| self.rest = &self.rest[first.len_utf8()..])
    }

    /// The text before `end`, which is passed too.
    fn until(&mut self, end: &str) -> Option<&'a str> {
        self.rest.split_once(end).map(|(before, rest)| (before, self.rest = rest).0)
    }

    fn literal(&mut self, character: char) {
        let _ = write!(self.out, r"\x{{{:x}}}", u32::from(character));
    }

    /// Whether there is one. A brace that begins none is an ordinary character.
    fn repetition(&mut self) -> Result<bool, Fault> {
        if !(self.copy("*") || self.copy("+") || self.copy("?")) {
            let inner = self.rest.strip_prefix('{').unwrap_or_default();
            let end = inner.find(|it: char| !it.is_ascii_digit() && it != ',');
            let Some(counts) =
                end.filter(|&end| inner[end..].starts_with('}')).map(|end| &inner[..end])
            else {
                return Ok(false);
            };
            let (min, max) = counts.split_once(',').unwrap_or((counts, counts));
            let (Some(min), Some(max)) =
                (count(min), count(if max.is_empty() { min } else { max }))
            else {
                return Ok(false);
            };
            if min > max || max > MOST_REPEATS {
                return Err("invalid repeat count");
            }
            self.copy(&self.rest[..counts.len() + 2]);
        }
        self.copy("?");
        Ok(true)
    }

    /// What follows a parenthesis. Returns whether that opens a group, and does not only set flags.
    fn group(&mut self) -> Result<bool, Fault> {
        const UNSUPPORTED: Fault = "invalid or unsupported Perl syntax";
        if self.eat("?P<") || self.eat("?<") {
            let is_word =
                |name: &&str| name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
            let name = self.until(">").filter(|name| !name.is_empty()).filter(is_word);
            name.filter(|name| self.names.insert(name)).ok_or("invalid named capture")?;
        } else if self.eat("?") {
            let (flags, rest) = self.rest.split_at(self.rest.find([':', ')']).ok_or(UNSUPPORTED)?);
            let (on, off) = flags.split_once('-').unwrap_or((flags, ""));
            if flags.ends_with('-') || !on.chars().chain(off.chars()).all(|it| "imsU".contains(it))
            {
                return Err(UNSUPPORTED);
            }
            let opens = rest.starts_with(':');
            self.rest = &rest[1..];
            self.out += if opens { "(?:" } else { "" };
            for flag in "imsU".chars().filter(|&flag| flags.contains(flag)) {
                let _ = write!(self.out, "(?{}{flag})", if off.contains(flag) { "-" } else { "" });
            }
            return Ok(opens);
        }
        self.out += "(?:";
        Ok(true)
    }

    fn operand(&mut self) -> Result<(), Fault> {
        if self.copy("[") {
            return self.class();
        }
        if self.eat(r"\Q") {
            let quoted = self.until(r"\E").unwrap_or_else(|| std::mem::take(&mut self.rest));
            quoted.chars().for_each(|character| self.literal(character));
        } else if let Some(boundary) = [r"\b", r"\B"].into_iter().find(|it| self.eat(it)) {
            let _ = write!(self.out, "(?-u:{boundary})");
        } else if ![".", "^", "$", r"\A", r"\z"].iter().any(|it| self.copy(it))
            && !self.escaped_class()?
        {
            let character = self.character()?;
            self.literal(character);
        }
        Ok(())
    }

    /// What follows a bracket.
    fn class(&mut self) -> Result<(), Fault> {
        self.copy("^");
        loop {
            let named = self.rest.strip_prefix("[:").and_then(|rest| rest.split_once(":]"));
            if let Some((name, _)) = named {
                if !NAMED_CLASSES.contains(&name.strip_prefix('^').unwrap_or(name)) {
                    return Err("invalid character class range");
                }
                self.copy(&self.rest[..name.len() + 4]);
            } else if !self.escaped_class()? {
                let low = self.character()?;
                let high = if !self.rest.starts_with("-]") && self.eat("-") {
                    self.character()?
                } else {
                    low
                };
                if high < low {
                    return Err("invalid character class range");
                }
                self.literal(low);
                self.out.push('-');
                self.literal(high);
            }
            if self.copy("]") {
                return Ok(());
            }
        }
    }

    /// Whether there is one, such as `\d` or `\pL`.
    fn escaped_class(&mut self) -> Result<bool, Fault> {
        let Some(letter) = self.rest.strip_prefix('\\').and_then(|rest| rest.chars().next()) else {
            return Ok(false);
        };
        let members = match letter.to_ascii_lowercase() {
            'd' => "0-9",
            's' => r"\t\n\f\r\x20",
            'w' => "0-9A-Za-z_",
            'p' => "",
            _ => return Ok(false),
        };
        self.rest = &self.rest[2..];
        let mut is_negated = letter.is_ascii_uppercase();
        let members = if members.is_empty() {
            let name = if self.eat("{") {
                self.until("}").map(str::to_owned)
            } else {
                self.next().map(String::from)
            };
            let name = name.unwrap_or_default();
            is_negated ^= name.starts_with('^');
            let name = name.strip_prefix('^').unwrap_or(&name);
            if !name.starts_with(char::is_uppercase) || name.contains(['=', ':', ' ']) {
                return Err("invalid character class range");
            }
            // RE2 has only general categories and scripts. The library also knows properties such as `Alpha`.
            let classes = ["gc", "sc"].map(|kind| format!(r"\p{{{kind}={name}}}"));
            let known = classes.into_iter().find(|class| regex_syntax::parse(class).is_ok());
            known.ok_or("invalid character class range")?
        } else {
            members.to_owned()
        };
        let _ = write!(self.out, "[{}{members}]", if is_negated { "^" } else { "" });
        Ok(true)
    }

    /// One character, which may be escaped.
    fn character(&mut self) -> Result<char, Fault> {
        const INVALID: Fault = "invalid escape sequence";
        let first = self.next().ok_or("missing closing ]")?;
        if first != '\\' {
            return Ok(first);
        }
        let number = |digits: &str, radix| {
            let number =
                u32::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+'));
            number.and_then(char::from_u32).ok_or(INVALID)
        };
        // A single digit other than 0 would refer to a group.
        let octal = self.rest.bytes().take(3).take_while(|it| matches!(it, b'0'..=b'7')).count();
        if octal > 1 || self.rest.starts_with('0') {
            let digits;
            (digits, self.rest) = self.rest.split_at(octal);
            return number(digits, 8);
        }
        match self.next().ok_or("trailing backslash at end of expression")? {
            'x' if self.eat("{") => number(self.until("}").ok_or(INVALID)?, 16),
            'x' => {
                let digits;
                (digits, self.rest) = self.rest.split_at_checked(2).ok_or(INVALID)?;
                number(digits, 16)
            }
            'a' => Ok('\x07'),
            'f' => Ok('\x0c'),
            'n' => Ok('\n'),
            'r' => Ok('\r'),
            't' => Ok('\t'),
            'v' => Ok('\x0b'),
            other if other.is_ascii_alphanumeric() => Err(INVALID),
            other => Ok(other),
        }
    }
}

/// A number without a zero before it.
fn count(digits: &str) -> Option<u32> {
    let is_number =
        !digits.is_empty() && !digits.contains(',') && (digits == "0" || !digits.starts_with('0'));
    is_number.then(|| digits.parse().unwrap_or(u32::MAX))
}
