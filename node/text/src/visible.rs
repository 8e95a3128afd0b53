//! Makes control characters visible.

/// Text that others have chosen, such as the name of a group, in one line and without control
/// characters, which could change the terminal.
pub fn visible(text: &str) -> String {
    let mut visible = String::with_capacity(text.len());
    for letter in text.chars() {
        if letter.is_control() || turns_text(letter) {
            visible.extend(letter.escape_default())
        } else {
            visible.push(letter)
        }
    }
    visible
}

/// Unicode's embeddings, overrides and isolates, after which a terminal shows the rest of a row from right to left.
fn turns_text(letter: char) -> bool {
    matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Whole lines, of which only line breaks and tabs stay control characters. JSON stays valid, and keeps its meaning.
pub fn printable(text: &str) -> String {
    let mut printable = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '\n' | '\t' => printable.push(letter),
            // A string of JSON may contain these.
            _ if matches!(letter, '\u{7f}'..='\u{9f}') || turns_text(letter) => {
                printable += &format!("\\u{:04x}", u32::from(letter));
            }
            _ if letter.is_control() => printable.extend(letter.escape_default()),
            _ => printable.push(letter),
        }
    }
    printable
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_control_characters_are_escaped() {
        assert_eq!(visible("\u{202e}a"), "\\u{202e}a");
        assert_eq!(visible("a\u{1b}[2J\nb\u{9b} 'é'"), "a\\u{1b}[2J\\nb\\u{9b} 'é'");
        assert_eq!(printable("\"\u{202e}\u{9b}é\"\n"), "\"\\u202e\\u009bé\"\n");
    }
}
