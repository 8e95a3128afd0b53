//! This module finds the records of one partition that a share group has got more than once, and
//! those that it has given up at its delivery limit.

use std::ops::Range;

use kraft_base::tap::NamedPartition;
use kraft_model::share::{Acknowledgement, Verdict};

use crate::findings::{Culprit, Findings};
use crate::kinds::Kind;
use crate::ranges::Ranges;

/// Follows one share group through one partition.
#[derive(Default)]
pub(crate) struct ShareCursor {
    /// The client that has last got records.
    client: String,
    delivered_again: Ranges,
    /// These records have had the last delivery that the limit allows.
    in_last_delivery: Ranges,
    /// These were not accepted in their last delivery, and so never come again.
    exhausted: Ranges,
    /// These were accepted or rejected.
    settled: Ranges,
}

impl ShareCursor {
    pub(crate) fn acquired(
        &mut self,
        client: &str,
        offsets: &Range<i64>,
        delivery_count: i16,
        delivery_limit: i16,
    ) {
        client.clone_into(&mut self.client);
        if delivery_count > 1 {
            self.delivered_again.add(offsets.clone());
        }
        if delivery_count >= delivery_limit {
            self.in_last_delivery.add(offsets.clone());
        }
    }

    pub(crate) fn acknowledged(&mut self, acknowledgement: &Acknowledgement) {
        let offsets = acknowledgement.offsets.start.0..acknowledgement.offsets.end.0;
        match acknowledgement.verdict {
            Verdict::Release => self.exhausted.add_all(&self.in_last_delivery.within(offsets)),
            Verdict::Accept | Verdict::Reject | Verdict::Gap => self.settled.cover(offsets),
            Verdict::Renew => {}
        }
    }

    /// Nobody will acknowledge the records that are still in their last delivery.
    pub(crate) fn all_clients_ended(&mut self) {
        self.exhausted.add_all(&self.in_last_delivery.without(&self.settled));
    }

    pub(crate) fn judge(&self, place: &NamedPartition, group: &str, findings: &mut Findings) {
        let culprit = Culprit { client: &self.client, group };
        findings.add_records(Kind::DeliveryLimit, culprit, place, &self.exhausted);
        let again = self.delivered_again.without(&self.exhausted);
        findings.add_records(Kind::ReadAgain, culprit, place, &again);
    }
}
