//! The short options and the operands of a utility.

#[derive(Default)]
pub(super) struct Arguments<'a> {
    options: Vec<(char, &'a str)>,
    pub operands: Vec<&'a str>,
}

impl<'a> Arguments<'a> {
    /// The letters of the known options: `flags` have no value, and `valued` ones have one.
    pub(super) fn parse(words: &[&'a str], flags: &str, valued: &str) -> Option<Arguments<'a>> {
        let (mut parsed, mut words) = (Arguments::default(), words.iter());
        while let Some(word) = words.next() {
            let Some(letters) = word.strip_prefix('-') else {
                parsed.operands.push(word);
                continue;
            };
            let rest = letters.trim_start_matches(|it| flags.contains(it));
            parsed.options.extend(letters.strip_suffix(rest)?.chars().map(|it| (it, "")));
            match rest.chars().next() {
                None if !letters.is_empty() => {}
                Some('0'..='9') if valued == "n" => parsed.options.push(('n', rest)),
                Some(letter) if valued.contains(letter) => {
                    let value = if rest.len() > 1 { &rest[1..] } else { words.next()? };
                    parsed.options.push((letter, value));
                }
                _ => return None,
            }
        }
        Some(parsed)
    }

    pub(super) fn value(&self, letter: char) -> Option<&'a str> {
        self.values(letter).next()
    }

    pub(super) fn values(&self, letter: char) -> impl Iterator<Item = &'a str> {
        self.options.iter().filter(move |it| it.0 == letter).map(|it| it.1)
    }

    pub(super) fn has(&self, letter: char) -> bool {
        self.value(letter).is_some()
    }
}
