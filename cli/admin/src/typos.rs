//! Finds the name that a misspelled one probably means.
//!
//! Brokers accept ACLs and quotas for any name. A user who may not list the names gets no warning.

use std::collections::{BTreeMap, BTreeSet};

use kraft_client::Client;
use kraft_output::warn;

/// Words with at most so many letters resemble each other by chance, as `eu` and `au` do.
const SHORT_WORD: usize = 3;
const SEPARATORS: [char; 3] = ['.', '-', '_'];

/// Names in which a search costs about as much as the searched name is long.
///
/// Two names that are one slip apart become equal when each loses at most one letter. So every name
/// is filed under all of its shortened forms, and only names with a common form are compared.
pub struct Known<'a> {
    /// They are sorted.
    names: Vec<&'a str>,
    /// Each pair has the hash of a form and the index of its name. They are sorted.
    by_form: Vec<(u32, u32)>,
    by_letters: BTreeMap<String, &'a str>,
}

impl<'a> Known<'a> {
    pub fn of(names: impl IntoIterator<Item = &'a str>) -> Known<'a> {
        let names = Vec::from_iter(BTreeSet::from_iter(names));
        let (mut by_form, mut by_letters) = (Vec::new(), BTreeMap::new());
        for (name, index) in names.iter().zip(0..) {
            by_form.extend(forms(name).into_iter().map(|form| (form, index)));
            by_letters.insert(without_style(name), *name);
        }
        by_form.sort_unstable();
        Known { names, by_form, by_letters }
    }

    /// Returns the known name that `name` probably means. A known name means no other one.
    pub(crate) fn meant_by(&self, name: &str) -> Option<&'a str> {
        if self.names.binary_search(&name).is_ok() {
            return None;
        }
        let is_slip = |other: &&str| is_one_slip(name, other) && !are_siblings(name, other);
        let slipped = self.candidates(name).into_iter().find(is_slip);
        slipped.or_else(|| self.by_letters.get(&without_style(name)).copied())
    }

    fn candidates(&self, name: &str) -> BTreeSet<&'a str> {
        let mut found = BTreeSet::new();
        for form in forms(name) {
            let first = self.by_form.partition_point(|(other, _)| *other < form);
            let equal = self.by_form[first..].iter().take_while(|(other, _)| *other == form);
            found.extend(equal.map(|(_, index)| self.names[*index as usize]));
        }
        found
    }

    /// `kind` is what the names are, such as "topic".
    pub fn warning(&self, kind: &str, name: &str) -> Option<String> {
        let meant = self.meant_by(name)?;
        Some(format!("'{name}' is no known {kind}; did you mean '{meant}'?"))
    }
}

/// Returns hashes of the name, and of the name without each of its letters.
fn forms(name: &str) -> Vec<u32> {
    // The hash is a sum over positions, so one form follows from the previous one in one step.
    let term = |position: usize, letter: char| {
        let mixed =
            ((position as u64) << 32 | u64::from(letter)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        ((mixed ^ mixed >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 32) as u32
    };
    let sum = |letters: &[char]| {
        let terms = letters.iter().enumerate().map(|(position, letter)| term(position, *letter));
        terms.fold(0, u32::wrapping_add)
    };
    let letters = Vec::from_iter(name.chars());
    let mut shortened = sum(letters.get(1..).unwrap_or_default());
    let mut forms = vec![sum(&letters), shortened];
    for (position, pair) in letters.windows(2).enumerate() {
        shortened = shortened.wrapping_sub(term(position, pair[1]));
        shortened = shortened.wrapping_add(term(position, pair[0]));
        forms.push(shortened);
    }
    forms.dedup();
    forms
}

/// Whether one letter is added, left out or replaced, or two neighbours are swapped.
fn is_one_slip(one: &str, other: &str) -> bool {
    let (mut one, mut other) = (one.chars(), other.chars());
    while one.clone().next().is_some_and(|letter| other.as_str().starts_with(letter)) {
        (_, _) = (one.next(), other.next());
    }
    while one.clone().next_back().is_some_and(|letter| other.as_str().ends_with(letter)) {
        (_, _) = (one.next_back(), other.next_back());
    }
    match (one.clone().count(), other.clone().count()) {
        (0, 1) | (1, 0) | (1, 1) => true,
        (2, 2) => one.rev().eq(other),
        _ => false,
    }
}

/// Names like `orders` and `orders2`, or `orders-a` and `orders-b`, differ on purpose.
fn are_siblings<'a>(one: &'a str, other: &'a str) -> bool {
    let letters = |name: &'a str| name.chars().filter(|letter| !letter.is_numeric());
    if letters(one).eq(letters(other)) {
        return true;
    }
    let sorted = |name: &'a str| {
        let mut letters = Vec::from_iter(name.chars());
        letters.sort_unstable();
        letters
    };
    if sorted(one) == sorted(other) {
        return false;
    }
    let words = |name: &'a str| name.split(SEPARATORS);
    let long_words = |name| String::from_iter(words(name).filter(|word| word.len() > SHORT_WORD));
    one.len() == other.len() && words(one).ne(words(other)) && long_words(one) == long_words(other)
}

/// `Shop_Order_Events`, `shopOrderEvents` and `shop.order.events` give the same. `v1.2` and `v12` do not.
fn without_style(name: &str) -> String {
    let mut plain = String::new();
    for word in name.to_lowercase().split(SEPARATORS) {
        if plain.ends_with(char::is_numeric) && word.starts_with(char::is_numeric) {
            plain.push('.');
        }
        plain += word;
    }
    plain
}

pub fn warn_of<'a>(kind: &str, name: &str, known: impl Iterator<Item = &'a String>) {
    warn_of_each(kind, &[name], &Known::of(known.map(String::as_str)));
}

fn warn_of_each(kind: &str, names: &[&str], known: &Known<'_>) {
    for warning in names.iter().filter_map(|name| known.warning(kind, name)) {
        // Still true: the command takes the name as the user has written it.
        warn(warning);
    }
}

pub async fn warn_of_topics(client: &Client, names: &[String]) {
    if !names.is_empty()
        && let Ok(metadata) = client.metadata(None).await
    {
        let known = Known::of(metadata.topics.keys().map(String::as_str));
        warn_of_each("topic", &Vec::from_iter(names.iter().map(String::as_str)), &known);
    }
}

/// Brokers know only the users who log in by SCRAM.
pub async fn warn_of_users(client: &Client, names: &[&str]) {
    if !names.is_empty()
        && let Ok(users) = client.users(None).await
    {
        warn_of_each("user", names, &Known::of(users.iter().map(|user| user.name.as_str())));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_slip_of_one_letter_or_another_style_is_a_typing_error() {
        let known = Known::of(["orders", "border", "log-1", "a", "shop.order.events", "größe"]);
        let meant = |name| known.meant_by(name);
        let slips = ["ordres", "Orders", "orderss", "rders", "odrers", "ordexs", "ORDERS"];
        assert_eq!(slips.map(meant), [Some("orders"); 7]);
        assert_eq!(meant("log_1"), Some("log-1"));
        assert_eq!(meant("größ"), Some("größe"));
        assert_eq!(
            ["shop_order_events", "shopOrderEvents"].map(meant),
            [Some("shop.order.events"); 2]
        );
        assert_eq!(meant("lgo-1"), Some("log-1"));
        assert_eq!(Known::of(["a-1.12"]).meant_by("a-11.2"), None);
        assert_eq!(["border", "log-b", "orders2", "b", "offers", "rdersx"].map(meant), [None; 6]);
    }

    #[test]
    fn a_search_compares_no_more_names_when_more_are_known() {
        let name = |stage, number| format!("{stage}.billing.customer-events.{number:04}.v1");
        let names = Vec::from_iter((0..5_000).map(|number| name("prod", number)));
        let known = Known::of(names.iter().map(String::as_str));
        assert_eq!(known.candidates(&name("test", 1234)).len(), 0);
        // These differ from it in the place of one digit.
        assert!(known.candidates(&name("prod", 7654)).len() < 50);
        assert_eq!(known.meant_by(&name("prdo", 1234)), Some(names[1234].as_str()));
    }
}
