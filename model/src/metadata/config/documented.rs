//! Tests that docs/configuration.md has the private table of node keys without effect.
//! `tests/tests/tidy/keys.rs` writes and tests its other tables.

use super::unused::{PROTECTING, UNUSED, Unused};

const PAGE: &str = include_str!("../../../../docs/configuration.md");

#[test]
fn the_page_has_the_keys_without_effect() {
    let name = |name: &&str| match name.ends_with('.') {
        true => format!("`{name}*`"),
        false => format!("`{name}`"),
    };
    let row = |unused: &Unused| {
        let names: Vec<String> = unused.names.iter().map(name).collect();
        format!("| {} | {} |\n", names.join(", "), unused.why)
    };
    for (keys, subject) in [(UNUSED, "unused"), (PROTECTING, "refused")] {
        let rows: String = keys.iter().map(row).collect();
        let table = format!("|---|---|\n{rows}<!-- end of {subject} nodes -->");
        assert!(PAGE.contains(&table), "docs/configuration.md should have:\n{table}");
    }
}
