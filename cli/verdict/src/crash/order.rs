//! `--ordered`: the results of one key keep the order of their input.

use std::collections::{BTreeMap, BTreeSet};

use kraft_text::counted;

use super::harm::{Harm, HarmKind, are, places};
use super::judge::Judge;
use super::record::Record;
use super::run::Run;

impl Judge {
    /// A repeated result may come late. The first copies of those with one key must keep their order.
    pub(super) fn disorder<'a>(&'a self, run: &'a Run) -> Option<Harm> {
        self.is_ordered.then_some(())?;
        let input_ids = Vec::from_iter(self.ids(&run.input));
        let has_unique_ids =
            BTreeSet::from_iter(input_ids.iter().map(|it| it.0)).len() == input_ids.len();
        let by_id = self.id.as_ref().filter(|_| has_unique_ids);
        let baseline = self
            .baseline
            .as_ref()
            .and_then(|it| it.all.as_ref())
            .filter(|_| run.scenario.has_usual_input());
        let models = by_id.map(|_| &run.input).or(baseline.map(|it| &it.results))?;
        let identity = |record: &'a Record| match by_id {
            Some(id) => id.of(record).map(|it| vec![("", it)]),
            None => baseline.map(|it| it.project(record)),
        };
        let ranked = models
            .iter()
            .enumerate()
            .rev()
            .filter_map(|(rank, it)| Some((identity(it)?, (rank, it))));
        let mut unseen = BTreeMap::new();
        ranked.for_each(|(identity, model)| _ = unseen.insert(identity, model));
        let (mut latest, mut late) = (BTreeMap::new(), Vec::new());
        for result in &run.output {
            let Some((rank, model)) = identity(result).and_then(|it| unseen.remove(&it)) else {
                continue;
            };
            let [from, to] = [model, result].map(|it| it.place.as_ref().map(|place| &place.0));
            let before = latest.entry((model.key(), from, to)).or_insert((rank, result));
            match rank < before.0 {
                true => late.push((result, before.1)),
                false => *before = (rank, result),
            }
        }
        let &(result, before) = late.first()?;
        let what = format!(
            "{} {} behind later ones with the same key",
            counted(late.len(), "result"),
            are(late.len())
        );
        let harm = Harm::new(HarmKind::ReorderedResults, what);
        Some(
            harm.of_results(&[before, result], format!("{result} behind {before}"))
                .of_input(self.input_of(run, result)),
        )
    }

    /// Only a partition has an order. An application may choose new keys, and those may have other partitions.
    pub(super) fn scattering(&self, run: &Run) -> Option<Harm> {
        self.is_ordered.then_some(())?;
        let keys = BTreeMap::from_iter(self.ids(&run.input).map(|(id, it)| (id, it.key())));
        let mut first = BTreeMap::new();
        let (one, other) = run.output.iter().find_map(|result| {
            let ((topic, index), _) = result.place.as_ref()?;
            let input_key = self.id.as_ref().and_then(|id| *keys.get(id.of(result)?)?);
            input_key.or(result.key())?;
            let (known, before) =
                *first.entry((topic, input_key, result.key())).or_insert((index, result));
            (known != index).then_some((before, result))
        })?;
        let what = format!(
            "results with the same key are in several partitions, which have no common order: {}",
            places(&[one, other])
        );
        Some(
            Harm::new(HarmKind::ScatteredKey, what)
                .of_results(&[one, other], format!("{one} and {other}")),
        )
    }
}
