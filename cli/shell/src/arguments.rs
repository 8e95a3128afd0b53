//! Splits the arguments of a utility into short options and operands, as `getopt` does.

#[derive(Default)]
pub struct Arguments<'a> {
    options: Vec<ShortOption<'a>>,
    pub operands: Vec<&'a str>,
}

struct ShortOption<'a> {
    letter: char,
    /// This is empty for a flag.
    value: &'a str,
}

impl<'a> Arguments<'a> {
    /// `flags` are the letters of the options without a value, and `valued` those of the options with
    /// one. Returns `None` for any other option, and for a missing value.
    pub fn parse(words: &[&'a str], flags: &str, valued: &str) -> Option<Arguments<'a>> {
        let mut parsed = Arguments::default();
        let mut words = words.iter();
        while let Some(word) = words.next() {
            let Some(letters) = word.strip_prefix('-') else {
                parsed.operands.push(word);
                continue;
            };
            if letters == "-" {
                parsed.operands.extend(words);
                break;
            }
            if letters.is_empty() {
                return None;
            }
            // One word may have several flags, and then one option with a value: `-qim1`.
            let rest = letters.trim_start_matches(|letter| flags.contains(letter));
            for letter in letters.strip_suffix(rest)?.chars() {
                parsed.options.push(ShortOption { letter, value: "" });
            }
            let Some(letter) = rest.chars().next() else { continue };
            if letter.is_ascii_digit() && valued == "n" {
                // `head -2` means `head -n 2`.
                parsed.options.push(ShortOption { letter: 'n', value: rest });
            } else if valued.contains(letter) {
                let value = if rest.len() > 1 { &rest[1..] } else { words.next()? };
                parsed.options.push(ShortOption { letter, value });
            } else {
                return None;
            }
        }
        Some(parsed)
    }

    /// The first value of an option.
    pub fn value(&self, letter: char) -> Option<&'a str> {
        self.values(letter).next()
    }

    /// The values of an option that may be repeated.
    pub fn values(&self, letter: char) -> impl Iterator<Item = &'a str> {
        self.options.iter().filter(move |option| option.letter == letter).map(|option| option.value)
    }

    /// For `grep` and `sed`: the values of `-e`, or else the first operand; and the other operands.
    pub(crate) fn patterns_and_files(&self) -> Option<(Vec<&'a str>, &[&'a str])> {
        if self.has('e') {
            return Some((self.values('e').collect(), &self.operands));
        }
        let (pattern, files) = self.operands.split_first()?;
        Some((vec![pattern], files))
    }

    pub fn has(&self, letter: char) -> bool {
        self.value(letter).is_some()
    }
}
