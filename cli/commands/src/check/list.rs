//! `kraft check --list`, and the suggestions for wrong names.

use kraft_check::{Configuration, Expected, Mutation, Tier, about};
use kraft_model::metadata::config::{did_you_mean, nearest};
use kraft_output::{Failure, table};
use serde::Serialize;

#[derive(Clone, Debug, Serialize)]
pub(super) struct Listed {
    name: &'static str,
    kind: String,
    /// The model itself, or the one that searches for the bug.
    judge: &'static str,
    bounds: String,
    /// What the model is about, or the rule that the bug breaks.
    about: &'static str,
    invariants: Vec<&'static str>,
    /// `None` for a bug.
    #[serde(skip)]
    tier: Option<Tier>,
    #[serde(skip)]
    is_harmless: bool,
}

impl From<Configuration> for Listed {
    fn from(model: Configuration) -> Listed {
        Listed {
            name: model.name,
            kind: format!("model, {}", model.tier.name()),
            judge: model.name,
            bounds: (model.subject.bounds)(),
            about: about(model.name).unwrap_or_default().subject,
            invariants: model.subject.invariants(),
            tier: Some(model.tier),
            is_harmless: false,
        }
    }
}

impl From<Mutation> for Listed {
    fn from(mutation: Mutation) -> Listed {
        Listed {
            name: mutation.bug.name(),
            kind: match mutation.expected {
                Expected::Killed => "mutation, must be found".to_owned(),
                Expected::Survives => "mutation, violates nothing".to_owned(),
            },
            judge: mutation.model,
            bounds: (mutation.subject.bounds)(),
            about: mutation.bug.broken_rule(),
            invariants: mutation.subject.invariants(),
            tier: None,
            is_harmless: mutation.expected == Expected::Survives,
        }
    }
}

impl Listed {
    /// A name stands for itself, for the models whose names continue it, and for the bugs that these search for.
    fn is_meant_by(&self, name: &str) -> bool {
        let rest = self.judge.strip_prefix(name);
        self.name == name || rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
    }

    fn family(&self) -> &'static str {
        self.judge.split('-').next().unwrap_or_default()
    }
}

/// The models up to the tier and the bugs that these names mean, or all of them.
pub(super) fn chosen(names: &[String], tier: Tier) -> Result<Vec<Listed>, Failure> {
    let mut all = Vec::from_iter(kraft_check::models().into_iter().map(Listed::from));
    all.extend(kraft_check::mutations().into_iter().map(Listed::from));
    if let Some(wrong) = names.iter().find(|name| !all.iter().any(|one| one.is_meant_by(name))) {
        let known = all.iter().flat_map(|one| [one.name, one.family()]);
        return Err(unknown("model or bug", wrong, &Vec::from_iter(known)));
    }
    all.retain(|one| {
        one.tier <= Some(tier)
            && (names.is_empty() || names.iter().any(|name| one.is_meant_by(name)))
    });
    Ok(all)
}

/// The error for a name that is not among the `known` ones.
pub(super) fn unknown(what: &str, name: &str, known: &[&'static str]) -> Failure {
    let with = |part: &str| known.iter().copied().find(|other| other.contains(part));
    // The last word may be an abbreviation.
    let longer = || with(name).or_else(|| with(name.rsplit_once('-')?.0));
    let hint = did_you_mean(nearest(name, known.iter().copied()).or_else(longer));
    Failure::usage(format!("there is no {what} '{name}'{hint}"))
        .next("'kraft check --list' shows the families, and 'kraft check --list FAMILY' their models and bugs")
}

/// A line for each family.
pub(super) fn overview(all: &[Listed]) -> String {
    let mut rows: Vec<Vec<String>> = Vec::new();
    for first in all {
        let family = first.family();
        if rows.iter().any(|row| row[0] == family) {
            continue;
        }
        let members = all.iter().filter(|one| one.family() == family);
        let models = members.clone().filter(|one| one.tier.is_some()).count();
        let subject = about(family).map_or(first.about, |known| known.subject);
        rows.push(vec![
            family.to_owned(),
            models.to_string(),
            (members.count() - models).to_string(),
            subject.to_owned(),
        ]);
    }
    table(&["family", "models", "bugs", "for example"], rows)
        + "\n'kraft check --list FAMILY' shows its models and bugs, and '--list MODEL' also bounds and invariants.\n"
}

/// A line for each model and bug, and the details of those that are named exactly.
pub(super) fn details(all: &[Listed], names: &[String]) -> String {
    let (models, bugs): (Vec<_>, Vec<_>) = all.iter().partition(|one| one.tier.is_some());
    let row = |one: &&Listed| {
        let harmless = if one.is_harmless { " (The bug violates no invariant.)" } else { "" };
        let second = one.tier.map_or(one.judge, Tier::name);
        vec![one.name.to_owned(), second.to_owned(), format!("{}{harmless}", one.about)]
    };
    let tables = [
        (["model", "tier", "about"], &models),
        (["bug", "model", "the rule that it breaks"], &bugs),
    ];
    let used = tables.into_iter().filter(|(_, rows)| !rows.is_empty());
    let mut parts = Vec::from_iter(used.map(|(header, rows)| table(&header, rows.iter().map(row))));
    for Listed { name, bounds, invariants, .. } in models {
        if names.iter().any(|asked| asked == name) {
            parts.push(format!(
                "{name} has these bounds: {bounds}\nand these invariants:\n  {}\n",
                invariants.join("\n  ")
            ));
        }
    }
    if parts.is_empty() {
        return "these models are of a higher tier".to_owned();
    }
    parts.join("\n")
}
