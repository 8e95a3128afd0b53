//! How long a suspected broker must work before it is trusted again (H5).

use std::collections::BTreeMap;

use crate::metadata::{Brokers, Image, Notice};
use crate::{Bug, NodeId, Rules};

use super::diagnosis::{Condition, Diagnosis};
use super::pulse::Ticks;

/// The probation after the first failure: one second. Each further one doubles it.
const FIRST: Ticks = 4;
/// With so many failures the probation is longest: 32 s.
const MOST_FAILURES: u32 = 6;
/// One failure is forgotten after each minute without another.
const FORGOTTEN_AFTER: Ticks = 240;

/// The brokers that have failed recently, as far as this controller has seen it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Probations(BTreeMap<NodeId, Probation>);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct Probation {
    failures: u32,
    /// The last failure is counted already.
    is_open: bool,
    /// For how long the broker has worked since it was last broken, or since a failure was forgotten.
    good_ticks: Ticks,
}

impl Probation {
    fn fail(&mut self) {
        if !self.is_open {
            self.failures = MOST_FAILURES.min(self.failures + 1);
        }
        self.is_open = true;
        self.good_ticks = 0;
    }

    /// Returns whether the probation is over.
    fn work(&mut self, rules: impl Rules) -> bool {
        self.good_ticks += 1;
        let doublings = match rules.injects(Bug::ProbationNeverGrows) {
            true => 0,
            false => self.failures.saturating_sub(1),
        };
        self.good_ticks >= FIRST << doublings
    }

    fn rest(&mut self) {
        self.good_ticks += 1;
        if self.good_ticks >= FORGOTTEN_AFTER {
            self.failures = self.failures.saturating_sub(1);
            self.good_ticks = 0;
        }
    }
}

impl Probations {
    /// This node is not the active controller, so it does not see whether the brokers work.
    pub(super) fn interrupt(&mut self) {
        self.0.clear();
    }

    /// The notices of one tick. They are repeated until the metadata shows their result, and while a suspect may have more to hand over.
    pub(super) fn decide<R: Rules>(
        &mut self,
        rules: R,
        image: &Image,
        diagnosis: &Diagnosis<'_, R>,
    ) -> Vec<Notice> {
        let (mut recovered, mut suspected) = (Vec::new(), Vec::new());
        for &broker in image.brokers.keys() {
            let probation = self.0.entry(broker).or_default();
            match (diagnosis.condition_of(broker), image.ailment_of(broker)) {
                (Condition::Broken(ailment), _) => {
                    probation.fail();
                    suspected.push(Notice::Suspect { broker, ailment });
                }
                (Condition::Unclear, Some(ailment)) => {
                    probation.fail();
                    if image.is_active(broker) {
                        suspected.push(Notice::Suspect { broker, ailment });
                    }
                }
                (condition, Some(_)) => {
                    if probation.work(rules) || condition == Condition::Exonerated {
                        probation.is_open = false;
                        recovered.push(Notice::Recovered { broker });
                    }
                }
                (_, None) => probation.rest(),
            }
        }
        self.0.retain(|broker, probation| {
            image.broker(*broker).is_some()
                && (probation.failures > 0 || image.ailment_of(*broker).is_some())
        });
        // A broker that has recovered may be the successor of one that is broken.
        [recovered, suspected].concat()
    }
}
