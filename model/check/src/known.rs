//! The cases in which the shipped rules violate an invariant beyond a model's bounds. `kraft check`
//! prints them beside its verdict, so that "holds" hides nothing that is known.

/// A counterexample that has to stay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KnownViolation {
    /// The rule in docs/internals/rules.md that describes it.
    pub rule: &'static str,
    pub invariant: &'static str,
    /// What must happen, as the end of "It fails if".
    pub case: &'static str,
    /// The models whose subject it belongs to.
    pub models: &'static [&'static str],
}

const ALL: &[KnownViolation] = &[KnownViolation {
    rule: "D9",
    invariant: "records are given up only if no replica has them and the topic allows it",
    case: "only a broker of release 61297757 or earlier has the later part of a hole",
    models: &["damage-repair", "damage-repair-compacted"],
}];

/// The known violations beyond the bounds of the model with this name.
pub fn known_violations(model: &str) -> impl Iterator<Item = &'static KnownViolation> {
    ALL.iter().filter(move |known| known.models.contains(&model))
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_known_violation_names_an_invariant_of_its_models() {
        let models = crate::models();
        for known in super::ALL {
            for name in known.models {
                let model = models.iter().find(|model| model.name == *name).expect(name);
                assert!(model.subject.invariants().contains(&known.invariant), "{name}: {known:?}");
            }
        }
    }
}
