//! What each model is about, and how it begins, in sentences for people who do not know its code.

const TABLE: &str = include_str!("about.txt");

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct About {
    pub subject: &'static str,
    pub first_state: &'static str,
}

/// The sentences for the model with this name. A test requires them of each listed model.
pub fn about(model: &str) -> Option<About> {
    let mut first_state = "";
    for line in TABLE.lines().filter(|line| !line.starts_with('#')) {
        let [name, subject, start] = Vec::from_iter(line.split(" | "))[..] else { continue };
        if start != "\"" {
            first_state = start;
        }
        if name == model {
            return Some(About { subject, first_state });
        }
    }
    None
}
