//! R5: the versions that a live one needs. An import may refer to softly deleted versions, and then
//! needs their references too.

use std::collections::BTreeSet;

use super::record::{Place, Schema};
use super::registry::Registry;

impl Registry {
    /// The live versions that refer to this one, directly or through softly deleted versions.
    pub(super) fn dependants(&self, place: &Place) -> Vec<Place> {
        let referrers = |place: &Place| self.all_referrers(place).cloned().collect();
        let reached = self.through_deleted(referrers(place), referrers);
        reached.into_iter().filter(|place| self.live_version(place).is_some()).collect()
    }

    /// The versions to which this schema refers, directly or through softly deleted versions.
    pub(super) fn needed(&self, subject: &str, schema: &Schema) -> BTreeSet<Place> {
        let next = |place: &Place| {
            self.version(place).map(|found| targets(&place.0, &found.schema)).unwrap_or_default()
        };
        self.through_deleted(targets(subject, schema), next)
    }

    /// These places, and those to which `next` leads from each softly deleted version among them.
    fn through_deleted(
        &self,
        mut open: Vec<Place>,
        next: impl Fn(&Place) -> Vec<Place>,
    ) -> BTreeSet<Place> {
        let mut reached = BTreeSet::new();
        while let Some(place) = open.pop() {
            let is_deleted = self.version(&place).is_some_and(|version| version.is_deleted);
            if reached.insert(place.clone()) && is_deleted {
                open.extend(next(&place));
            }
        }
        reached
    }
}

fn targets(subject: &str, schema: &Schema) -> Vec<Place> {
    schema.references.iter().map(|reference| reference.place(subject)).collect()
}
