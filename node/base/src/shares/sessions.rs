//! The share sessions of a broker, with their memory. Partitions learn of the end of each.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kraft_model::share::{CLOSE, Member, Seat, SessionRequest, Sessions};
use kraft_model::{ErrorCode, TopicPartition};

use super::demand::Sharer;
use super::leader::ShareLeader;
use crate::limits::WAITING_ITEM_BYTES;
use crate::limits::budget::{Budget, Taken};

/// Clones share the sessions.
#[derive(Clone)]
pub struct Shares {
    pub leader: Arc<dyn ShareLeader>,
    table: Arc<Mutex<Table>>,
}

#[derive(Default)]
struct Table {
    sessions: Sessions,
    present: BTreeMap<Member, Presence>,
}

/// Dropping it releases the member's records.
struct Presence {
    sharer: Arc<Sharer>,
    leader: Arc<dyn ShareLeader>,
    memory: Taken,
}

impl Drop for Presence {
    fn drop(&mut self) {
        self.sharer.has_left.store(true, Ordering::SeqCst);
        self.leader.leave(&self.sharer);
    }
}

/// The share session of an accepted request. That of its last request ends with this.
pub struct Seated {
    pub sharer: Arc<Sharer>,
    /// With their visits.
    pub partitions: Vec<(TopicPartition, u64)>,
    _last: Option<Presence>,
}

impl Shares {
    pub fn new(leader: impl ShareLeader + 'static) -> Shares {
        Shares { leader: Arc::new(leader), table: Arc::default() }
    }

    /// # Errors
    /// Those of [`Sessions::advance`]. A session also ends with SHARE_SESSION_LIMIT_REACHED if its partitions exceed the budget.
    pub fn advance(
        &self,
        request: SessionRequest<'_>,
        most: usize,
        budget: &Arc<Budget>,
    ) -> Result<Seated, ErrorCode> {
        let Table { sessions, present } = &mut *self.table();
        let Seat { member, partitions } = sessions.advance(request, most)?;
        let presence = present.entry(member).or_insert_with(|| Presence {
            sharer: Arc::new(Sharer {
                group: request.group.into(),
                member,
                has_left: false.into(),
            }),
            leader: Arc::clone(&self.leader),
            memory: budget.nothing(),
        });
        let sharer = Arc::clone(&presence.sharer);
        if !presence.memory.resize(2 * request.group.len() + partitions.len() * WAITING_ITEM_BYTES)
        {
            present.remove(&member);
            sessions.advance(SessionRequest { epoch: CLOSE, ..request }, most)?;
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        let last = if request.epoch == CLOSE { present.remove(&member) } else { None };
        Ok(Seated { sharer, partitions, _last: last })
    }

    pub fn disconnected(&self, connection: u64) {
        let Table { sessions, present } = &mut *self.table();
        for member in sessions.disconnected(connection) {
            present.remove(&member);
        }
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
