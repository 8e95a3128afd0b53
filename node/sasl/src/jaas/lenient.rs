//! Values of `sasl.jaas.config` that Kafka refuses and kraft accepts: a word ends only at a space, a quote, `=` or
//! `;`, and quotes may span lines. There are no comments, and a backslash only protects the next letter.

use std::iter::Peekable;
use std::str::Chars;

use super::{Jaas, is_flag};

pub(super) fn parse(text: &str) -> Option<Jaas> {
    let mut words = Words(text.chars().peekable());
    let mut jaas = Jaas { module: words.name()?, options: Vec::new() };
    words.name().filter(|flag| is_flag(flag))?;
    while words.take(";").is_none() {
        let name = words.name()?;
        words.take("=")?;
        jaas.set(name, words.value()?);
    }
    words.0.all(char::is_whitespace).then_some(jaas)
}

struct Words<'a>(Peekable<Chars<'a>>);

impl Words<'_> {
    fn skip_space(&mut self) {
        while self.0.next_if(|letter| letter.is_whitespace()).is_some() {}
    }

    fn take(&mut self, signs: &str) -> Option<char> {
        self.skip_space();
        self.0.next_if(|&sign| signs.contains(sign))
    }

    fn name(&mut self) -> Option<String> {
        self.skip_space();
        let is_letter = |&it: &char| !it.is_whitespace() && !"=;\"'".contains(it);
        let name: String = std::iter::from_fn(|| self.0.next_if(is_letter)).collect();
        Some(name).filter(|name| !name.is_empty())
    }

    fn value(&mut self) -> Option<String> {
        let Some(quote) = self.take("\"'") else { return self.name() };
        let mut value = String::new();
        loop {
            match self.0.next()? {
                '\\' => value.push(self.0.next()?),
                letter if letter == quote => return Some(value),
                letter => value.push(letter),
            }
        }
    }
}
