//! A member of a group of the classic protocol, with what it believes.

use kraft_model::ErrorCode;
use kraft_model::coordinator::RequestId;
use kraft_model::group::{Assignment, Caller, Join, Protocol, Request, Response, Sync};

use crate::names;

/// The address in the records and descriptions of members.
pub const HOST: &str = "localhost/127.0.0.1";

/// The versions of the requests of a client, from old to new.
#[derive(Clone, Copy, Debug)]
pub struct Versions {
    pub join: i16,
    pub sync: i16,
    pub heartbeat: i16,
    pub leave: i16,
    pub commit: i16,
}

pub const VERSIONS: [Versions; 4] = [
    Versions { join: 0, sync: 0, heartbeat: 0, leave: 0, commit: 2 },
    Versions { join: 3, sync: 2, heartbeat: 2, leave: 2, commit: 5 },
    Versions { join: 5, sync: 3, heartbeat: 3, leave: 3, commit: 7 },
    Versions { join: 9, sync: 5, heartbeat: 4, leave: 5, commit: 9 },
];

/// The next request of a client, if it follows the protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    Join,
    Sync,
    /// It has its partitions.
    Read,
}

#[derive(Clone, Debug)]
pub struct Client {
    /// See [`names`].
    pub number: u8,
    pub is_static: bool,
    /// How many processes this client has had.
    pub processes: usize,
    pub group: String,
    pub versions: Versions,
    pub protocols: Vec<Protocol>,
    pub member: String,
    pub generation: i32,
    pub protocol: String,
    /// The members to which it assigns partitions, if it is the leader.
    pub others: Vec<String>,
    pub next: Next,
    /// The request that has no response yet.
    pub waits_for: Option<RequestId>,
}

impl Client {
    pub fn caller(&self) -> Caller {
        Caller {
            group: self.group.clone(),
            member: self.member.clone(),
            instance: self.instance(self.versions.heartbeat >= 3),
            generation: self.generation,
        }
    }

    fn instance(&self, is_known: bool) -> Option<String> {
        (self.is_static && is_known).then(|| names::name(self.number))
    }

    pub fn join(&self) -> Request {
        let session_timeout = 6_000 + 1_100 * i32::from(self.number);
        let has_rebalance_timeout = self.versions.join >= 1;
        Request::Join(Join {
            connection: 0,
            accepted: 0,
            group: self.group.clone(),
            member: self.member.clone(),
            instance: self.instance(self.versions.join >= 5),
            client_id: names::name(self.number),
            client_host: HOST.to_owned(),
            session_timeout,
            rebalance_timeout: match has_rebalance_timeout {
                true => 20_000 + 700 * i32::from(self.number),
                false => session_timeout,
            },
            protocol_type: "consumer".to_owned(),
            protocols: self.protocols.clone(),
            knows_member_id_required: self.versions.join >= 4,
            knows_skip_assignment: self.versions.join >= 9,
        })
    }

    /// A leader assigns each member its own name.
    pub fn sync(&self) -> Request {
        let assign = |member: &String| Assignment {
            member: member.clone(),
            assignment: format!("{} {member}", self.generation).into_bytes(),
        };
        let is_named = self.versions.sync >= 5;
        Request::Sync(Sync {
            connection: 0,
            caller: Caller { instance: self.instance(self.versions.sync >= 3), ..self.caller() },
            protocol_type: is_named.then(|| "consumer".to_owned()),
            protocol: is_named.then(|| self.protocol.clone()),
            assignments: self.others.iter().map(assign).collect(),
        })
    }

    /// The client reads a response.
    pub fn receive(&mut self, response: &Response) {
        match response {
            Response::Join(Ok(joined)) => {
                self.member.clone_from(&joined.member);
                self.generation = joined.generation;
                self.protocol.clone_from(&joined.protocol);
                self.others = joined.members.iter().map(|it| it.member.clone()).collect();
                self.next = Next::Sync;
            }
            Response::Join(Err(error)) if error.code == ErrorCode::MemberIdRequired => {
                self.member.clone_from(&error.member);
            }
            Response::Join(Err(error)) => self.fail(error.code),
            Response::Sync(Ok(_)) => self.next = Next::Read,
            Response::Sync(Err(code)) | Response::Heartbeat(Err(code)) => self.fail(*code),
            _ => {}
        }
    }

    fn fail(&mut self, code: ErrorCode) {
        self.next = Next::Join;
        if matches!(code, ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId) {
            self.member.clear();
            self.generation = -1;
        }
    }
}
