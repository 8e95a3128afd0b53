//! The bounds of a model as people read them. Models list each counter with its plural, and this corrects the lists.

/// A count may follow these words inside an item.
const BEFORE_COUNTS: [&str; 4] = ["after", "and", "in", "most"];

/// The noun of a count comes before any of these words.
const AFTER_NOUNS: [&str; 7] = ["to", "of", "and", "on", "with", "after", "that"];

/// Verbs that follow a plural, with their singulars.
const VERBS: [(&str, &str); 6] = [
    ("do", "does"),
    ("hang", "hangs"),
    ("leave", "leaves"),
    ("lose", "loses"),
    ("run", "runs"),
    ("time", "times"),
];

/// Leaves out what is absent, such as "0 fencings", and makes "1 records" singular.
pub(crate) fn in_plain_words(bounds: &str) -> String {
    let lists: Vec<String> = bounds.split("; ").map(plain_list).collect();
    lists.join("; ")
}

fn plain_list(list: &str) -> String {
    let items: Vec<String> =
        list.split(", ").filter(|item| !is_absent(item)).map(plain_item).collect();
    items.join(", ")
}

/// "0 to 64 ms apart" is a range.
fn is_absent(item: &str) -> bool {
    item.starts_with("0 ") && !item.starts_with("0 to ")
}

fn plain_item(item: &str) -> String {
    let mut words: Vec<String> = item.split(' ').map(str::to_owned).collect();
    for at in 0..words.len() {
        let is_count = at == 0 || BEFORE_COUNTS.contains(&words[at - 1].as_str());
        if is_count && words[at] == "1" {
            make_singular(&mut words[at + 1..]);
        }
    }
    words.join(" ")
}

/// `words` follow the count 1.
fn make_singular(words: &mut [String]) {
    let mut phrase = words.iter().take_while(|word| !AFTER_NOUNS.contains(&word.as_str()));
    let Some(noun) = phrase.position(|word| word.ends_with('s') && !word.ends_with("ss")) else {
        return;
    };
    let has_long_ending =
        ["ches", "shes", "sses"].iter().any(|ending| words[noun].ends_with(ending));
    words[noun].pop();
    if has_long_ending {
        words[noun].pop();
    }
    let Some(verb) = words[noun + 1..].iter_mut().find(|word| word.as_str() != "that") else {
        return;
    };
    if let Some((_, singular)) = VERBS.iter().find(|(plural, _)| *plural == verb.as_str()) {
        *verb = (*singular).to_owned();
    }
}
