//! The share sessions of a broker (S9 to S11).

use std::collections::BTreeMap;

use super::records::Member;
use crate::{Bug, ErrorCode, Rules, Shipped, TopicPartition};

/// Instead of the next epoch: the request opens the share session, or ends it.
pub const OPEN: i32 = 0;
pub const CLOSE: i32 = -1;

/// By group and member id.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Sessions<R = Shipped> {
    rules: R,
    open: BTreeMap<(String, String), Session>,
    /// The last number of a member.
    members: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Session {
    member: Member,
    /// That of the next request.
    epoch: i32,
    connection: u64,
    user: Option<String>,
    /// With the visit in which each was added.
    partitions: BTreeMap<TopicPartition, u64>,
    visits: u64,
}

/// What a ShareFetch or ShareAcknowledge says about its share session.
#[derive(Clone, Copy, Debug)]
pub struct SessionRequest<'a> {
    pub group: &'a str,
    pub member: &'a str,
    pub epoch: i32,
    pub connection: u64,
    /// `None` without a login.
    pub user: Option<&'a str>,
    pub added: &'a [TopicPartition],
    pub forgotten: &'a [TopicPartition],
}

/// The share session of an accepted request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Seat {
    pub member: Member,
    /// With their visits. S12: another one is first in each request.
    pub partitions: Vec<(TopicPartition, u64)>,
}

impl<R: Rules> Sessions<R> {
    pub fn with_rules(rules: R) -> Self {
        Sessions { rules, open: BTreeMap::new(), members: 0 }
    }

    /// After [`CLOSE`] the share partitions must learn that the member has left. `most` is the limit of all sessions.
    ///
    /// # Errors
    /// Nothing has changed then.
    pub fn advance(&mut self, request: SessionRequest<'_>, most: usize) -> Result<Seat, ErrorCode> {
        let key = (request.group.to_owned(), request.member.to_owned());
        if request.epoch == OPEN {
            self.open(key.clone(), request, most)?;
        }
        let session = self.open.get_mut(&key).ok_or(ErrorCode::ShareSessionNotFound)?;
        let member = session.member;
        if request.epoch == CLOSE {
            self.open.remove(&key);
            return Ok(Seat { member, partitions: Vec::new() });
        } else if request.epoch != session.epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        session.epoch = session.epoch.checked_add(1).unwrap_or(1);
        for &partition in request.added {
            session.partitions.entry(partition).or_insert_with(|| {
                session.visits += 1;
                session.visits
            });
        }
        for partition in request.forgotten {
            session.partitions.remove(partition);
        }
        let mut partitions = Vec::from_iter(session.partitions.clone());
        partitions.rotate_left(request.epoch as usize % session.partitions.len().max(1));
        Ok(Seat { member, partitions })
    }

    /// S10: a replacement keeps the member, and so its locks.
    fn open(
        &mut self,
        key: (String, String),
        SessionRequest { connection, user, .. }: SessionRequest<'_>,
        most: usize,
    ) -> Result<(), ErrorCode> {
        if let Some(session) = self.open.get_mut(&key) {
            (session.epoch, session.partitions) = (OPEN, BTreeMap::new());
            if !self.rules.injects(Bug::OldConnectionEndsSession) {
                session.connection = connection;
            }
            return Ok(());
        }
        // S11: the last quarter is not for a user who has all others.
        let own = self.open.values().filter(|it| it.user.as_deref() == user);
        if self.open.len() >= most || (user.is_some() && own.count() >= most - most / 4) {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        self.members += 1;
        let (member, user) = (Member(self.members), user.map(str::to_owned));
        let partitions = BTreeMap::new();
        self.open
            .insert(key, Session { member, epoch: OPEN, connection, user, partitions, visits: 0 });
        Ok(())
    }

    /// Ends the share sessions that this connection has opened. Returns the members that have left.
    pub fn disconnected(&mut self, connection: u64) -> Vec<Member> {
        let own = self.open.values().filter(|it| it.connection == connection);
        let gone = own.map(|it| it.member).collect();
        self.open.retain(|_, it| it.connection != connection);
        gone
    }
}
