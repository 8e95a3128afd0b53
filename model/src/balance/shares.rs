//! What each open broker should have. It is the same within a rack, and across racks as far as the spread allows: a
//! broker that is alone in one of three racks has a replica of every partition.

use std::collections::BTreeMap;

use super::planner::{Draft, Load, Planner, Standing};

/// For a broker of each rack.
pub(super) type Shares = Vec<f64>;

impl Planner<'_> {
    /// If nothing moves between racks.
    pub(super) fn means(&self, amount: impl Fn(&Load) -> f64) -> Shares {
        let sum = |rack: &[usize]| rack.iter().map(|&it| amount(&self.loads[it])).sum::<f64>();
        self.racks.iter().map(|rack| sum(rack) / rack.len().max(1) as f64).collect()
    }

    /// All racks are filled to one level, each between the least and the most that it can have.
    pub(super) fn shares(&self, weight: impl Fn(&Draft) -> f64) -> Shares {
        let mut by_factor = BTreeMap::<usize, f64>::new();
        for draft in &self.drafts {
            let open =
                draft.brokers.iter().filter(|&&it| self.loads[it].standing == Standing::Open);
            *by_factor.entry(open.count()).or_default() += weight(draft);
        }
        let sizes: Vec<usize> = self.racks.iter().map(Vec::len).collect();
        let (mut bounds, mut total) = (vec![(0.0, 0.0); sizes.len()], 0.0);
        for (factor, weight) in by_factor {
            let filled = |level: usize| sizes.iter().map(|&size| size.min(level)).sum::<usize>();
            let least = (0..=factor).rfind(|&level| filled(level) <= factor).unwrap_or(0);
            let most = least + usize::from(filled(least) < factor);
            for (&size, (low, high)) in sizes.iter().zip(&mut bounds) {
                *low += weight * size.min(least) as f64 / size.max(1) as f64;
                *high += weight * size.min(most) as f64 / size.max(1) as f64;
            }
            total += weight * factor as f64;
        }
        let at = |level: f64| bounds.iter().map(move |&(low, high)| level.clamp(low, high));
        let (mut below, mut above) = (0.0, total);
        for _ in 0..f64::MANTISSA_DIGITS {
            let level = f64::midpoint(below, above);
            match at(level).zip(&sizes).map(|(share, &size)| share * size as f64).sum::<f64>()
                < total
            {
                true => below = level,
                false => above = level,
            }
        }
        // A whole share must not be a little more or less.
        at(above).map(|share| (share * 4096.0).round() / 4096.0).collect()
    }
}
