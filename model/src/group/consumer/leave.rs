//! Removes members.

use crate::Rules;

use super::draft::Draft;
use crate::group::active::Active;
use crate::group::service::{GroupService, Step};

impl GroupService {
    /// N15: members have left or sent nothing for too long, or did not give their partitions up in
    /// time (N10). If only classic members remain, the group changes its protocol (N23).
    pub(crate) fn remove_consumers<R: Rules>(
        &self,
        active: &mut Active,
        group: &str,
        members: &[String],
        step: &mut Step<'_, R>,
    ) {
        let mut draft = Draft::of(group, step.latest());
        for member in members {
            active.sessions.remove(group, member, step);
        }
        draft.remove(members, &self.topics, self.now, step.rules());
        if let Some(draft) = self.downgrade(active, draft, step) {
            step.append(draft.into_records());
        }
    }
}
