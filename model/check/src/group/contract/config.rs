//! The configurations of the model. Each varies few things, so that it stays small.

use crate::{Configuration, Mutated, Tier, configuration};

use super::bounds::{Contract, Fault, NEW_T, PLAIN, Probes, Role, START, T, U, at, commit};
use super::invariants::{
    COMMITTED, HELD, OUTVOTED, OVERDUE, PAIR, REPLACED, STABLE, TOO_MANY, TWO_GROUPS, WRAPPED,
};
use super::spec::RETENTION;
use super::terms::{Client, Commit, Input, Metadata, Name, Offer, Plan, Sender, Time};

const LATER: Time = Time { ms: START.ms + RETENTION / 2, ..START };

const PATIENT: Offer =
    Offer { session_timeout: 30_000, rebalance_timeout: 40_000, host: "there", ..PLAIN };
const ELSEWHERE: Offer = Offer { metadata: Metadata::Topics(&["u"]), ..PATIENT };
const HASTY: Offer = Offer { rebalance_timeout: 0, ..PLAIN };

const fn with(metadata: Metadata) -> Offer {
    Offer { metadata, ..PLAIN }
}

const fn speaks(protocols: &'static [Name]) -> Offer {
    Offer { protocols, ..PLAIN }
}

/// It joins in one request, which saves states.
const fn old(client: Client, offers: &'static [Offer]) -> Role {
    Role { client, group: "g", is_static: false, is_old: true, offers }
}

const fn dynamic(client: Client, offers: &'static [Offer]) -> Role {
    Role { is_old: false, ..old(client, offers) }
}

const fn fixed(client: Client, offers: &'static [Offer]) -> Role {
    Role { is_static: true, ..dynamic(client, offers) }
}

/// Two dynamic members.
pub(super) const REQUESTS: Contract = Contract {
    name: "group-requests",
    rules: Mutated::SHIPPED,
    subject: "every request from every sender",
    roles: &[dynamic(0, &[PLAIN]), dynamic(1, &[PATIENT])],
    generations: (0, 2),
    max_sizes: (9, 9),
    lag: 0,
    faults: &[Fault::Leaves, Fault::Timeouts, Fault::Breaks, Fault::Failovers],
    connections: &[0],
    plans: &[Plan::Everybody],
    commits: &[],
    others: &[],
    probes: &[Probes::Senders, Probes::Contents],
    reaches: &[PAIR],
};

/// Nothing goes wrong, and a failover is only tried.
const CALM: Contract =
    Contract { faults: &[], probes: &[Probes::Failovers], reaches: &[STABLE], ..REQUESTS };

pub(super) const INSTANCES: Contract = Contract {
    name: "group-instances",
    subject: "every request from present and replaced processes",
    roles: &[fixed(0, &[HASTY]), old(1, &[PLAIN])],
    faults: &[Fault::Leaves, Fault::Failovers],
    probes: &[Probes::Senders],
    reaches: &[PAIR, REPLACED],
    ..REQUESTS
};

const ABSENCES: Contract = Contract {
    name: "group-absences",
    subject: "a static member that is absent from rebalances",
    faults: REQUESTS.faults,
    probes: &[],
    reaches: &[PAIR, REPLACED, OVERDUE],
    ..INSTANCES
};

const RESTARTS: Contract = Contract {
    name: "group-restarts",
    subject: "new processes with other protocols, topics and timeouts",
    roles: &[
        fixed(0, &[speaks(&["y", "x"]), speaks(&["x", "y"])]),
        Role { is_old: true, ..fixed(1, &[speaks(&["y", "x"]), ELSEWHERE]) },
    ],
    reaches: &[PAIR, REPLACED, OUTVOTED],
    ..CALM
};

const CHANGES: Contract = Contract {
    name: "group-changes",
    subject: "members that change their topics, timeouts and protocol type",
    roles: &[
        old(0, &[PLAIN, PATIENT, with(Metadata::Topics(&["u"]))]),
        old(1, &[PLAIN, Offer { protocol_type: "connect", ..PLAIN }]),
    ],
    faults: &[Fault::Leaves],
    plans: &[Plan::Everybody, Plan::Without(1)],
    reaches: &[PAIR],
    ..CALM
};

const VOTES: Contract = Contract {
    name: "group-votes",
    subject: "members that change their protocols",
    roles: &[
        old(0, &[speaks(&["x", "y"]), speaks(&["z", "y", "x"])]),
        old(1, &[speaks(&["y", "x"]), speaks(&["x"])]),
        old(2, &[speaks(&["y", "z", "x"])]),
    ],
    reaches: &[PAIR, OUTVOTED],
    ..CALM
};

const FULL: Contract = Contract {
    name: "group-full",
    subject: "room for 2 members, and for 1 after a failover",
    roles: &[old(0, &[PLAIN]), dynamic(1, &[PLAIN]), fixed(2, &[PLAIN])],
    max_sizes: (2, 1),
    faults: &[Fault::Timeouts, Fault::Failovers],
    probes: &[],
    reaches: &[PAIR, TOO_MANY],
    ..CALM
};

const LAST_GENERATION: Contract = Contract {
    name: "group-last-generation",
    subject: "generations that pass the highest number",
    roles: &[dynamic(0, &[PLAIN])],
    generations: (i32::MAX - 1, 1),
    probes: &[Probes::Senders],
    reaches: &[WRAPPED],
    ..REQUESTS
};

pub(super) const LATE_JOINS: Contract = Contract {
    name: "group-late-joins",
    subject: "joins on earlier and later connections",
    roles: &[old(0, &[PLAIN]), fixed(1, &[PLAIN])],
    connections: &[0, 1, 2],
    probes: &[],
    ..CALM
};

pub(super) const LATE_COMMITS: Contract = Contract {
    name: "group-late-commits",
    subject: "commits on earlier and later connections, of a topic that is created again",
    roles: &[old(0, &[PLAIN])],
    connections: &[0, 1, 2],
    commits: &[
        commit(&[at(T, 0, 1), at(T, 1, 1)]),
        commit(&[at(T, 0, 2)]),
        commit(&[at(NEW_T, 0, 0)]),
    ],
    probes: &[],
    reaches: &[COMMITTED],
    ..CALM
};

pub(super) const LAGGING: Contract = Contract {
    name: "group-lagging",
    subject: "responses that wait for the log",
    roles: &[fixed(0, &[PLAIN])],
    lag: 2,
    faults: &[Fault::Leaves, Fault::Failovers, Fault::ControlRecords],
    commits: &[commit(&[at(T, 0, 1)])],
    others: &[Input::DeleteGroup("g"), Input::Heartbeat(Sender::outside("g"))],
    probes: &[],
    reaches: &[HELD, COMMITTED],
    ..CALM
};

/// The offsets of a group whose member comes and goes, while time passes.
pub(super) const EXPIRY: Contract = Contract {
    name: "group-expiry",
    subject: "offsets of 2 topics at 2 times, with housekeeping and deletions",
    roles: &[dynamic(0, &[PLAIN, with(Metadata::Topics(&["u"]))])],
    faults: &[Fault::Leaves],
    commits: &[commit(&[at(T, 0, 1), at(U, 0, 2)])],
    others: &[
        Input::Commit(Sender::outside("g"), commit(&[at(T, 0, 1)])),
        Input::Clock(LATER),
        Input::Housekeeping(START),
        Input::DeleteGroup("g"),
    ],
    probes: &[Probes::Removals, Probes::Failovers],
    reaches: &[STABLE, COMMITTED],
    ..CALM
};

const RETAINED: Commit =
    Commit { version: 2, retention: Some(RETENTION - 1), ..commit(&[at(T, 1, 5)]) };

const DELETIONS: Contract = Contract {
    name: "group-deletions",
    subject: "offsets of 2 groups and of a topic that is created again, with own retention times",
    roles: &[],
    others: &[
        Input::Commit(Sender::outside("g"), commit(&[at(T, 0, 1), at(U, 0, 2)])),
        Input::Commit(Sender::outside("g"), commit(&[at(NEW_T, 0, 0), at(NEW_T, 1, 0)])),
        Input::Commit(Sender::outside("g"), RETAINED),
        Input::Commit(Sender::outside("h"), commit(&[at(T, 0, 7)])),
        Input::DeleteOffsets("g", &[("t", 0)]),
        Input::TopicsDeleted(&[T]),
        Input::Clock(LATER),
        Input::Clock(Time { is_confirmed: false, ..LATER }),
    ],
    reaches: &[COMMITTED],
    ..EXPIRY
};

const READERS: Contract = Contract {
    name: "group-readers",
    subject: "offsets of members with different, unreadable and foreign subscriptions",
    roles: &[
        old(
            0,
            &[
                with(Metadata::Topics(&[])),
                with(Metadata::Topics(&["v", "t"])),
                Offer { protocol_type: "connect", ..PLAIN },
                with(Metadata::Garbled(&[0])),
                with(Metadata::Garbled(&[0, 0, 0])),
                with(Metadata::Garbled(&[0, 0, 255, 0, 0, 0])),
                with(Metadata::Garbled(&[0, 0, 0, 0, 0, 1, 0])),
                with(Metadata::Garbled(&[0, 0, 0, 0, 0, 1, 255, 0])),
                with(Metadata::Garbled(&[0, 0, 0, 0, 0, 1, 0, 1])),
                with(Metadata::Garbled(&[0, 0, 0, 0, 0, 1, 0, 1, 255])),
            ],
        ),
        old(1, &[with(Metadata::Topics(&["u"]))]),
    ],
    generations: (0, 1),
    faults: &[],
    others: &[Input::Commit(Sender::outside("g"), commit(&[at(T, 0, 1), at(U, 0, 2)]))],
    probes: &[Probes::Removals],
    reaches: &[PAIR, COMMITTED],
    ..EXPIRY
};

const NEIGHBOURS: Contract = Contract {
    name: "group-neighbours",
    subject: "2 groups of one coordinator",
    roles: &[old(0, &[PLAIN]), Role { group: "h", ..old(1, &[with(Metadata::Topics(&["u"]))]) }],
    commits: &[commit(&[at(T, 0, 1)])],
    others: &[],
    reaches: &[TWO_GROUPS, COMMITTED],
    ..EXPIRY
};

const LARGE: Contract = Contract {
    name: "group-large",
    subject: "subscriptions and assignments that do not fit a record",
    roles: &[
        fixed(0, &[PLAIN, with(Metadata::Large(600_000))]),
        old(1, &[with(Metadata::Large(400_000))]),
    ],
    generations: (0, 1),
    plans: &[Plan::Large(1_200_000)],
    probes: &[],
    ..CALM
};

const fn heavy(bytes: usize) -> Offer {
    Offer { protocols: &["x"; 64], ..with(Metadata::Large(bytes / 64)) }
}

const MEMORY: Contract = Contract {
    name: "group-memory",
    subject: "members that take more memory than their group or their coordinator has",
    roles: &[old(0, &[heavy(9_000_000)]), old(1, &[heavy(9_000_000)])],
    generations: (0, 1),
    plans: &[],
    others: &[Input::Join(Sender::outside("h"), heavy(60_000_000))],
    probes: &[],
    reaches: &[],
    ..CALM
};

const COUNTLESS: Contract = Contract {
    name: "group-countless",
    subject: "a subscription with more topics than the coordinator compares",
    roles: &[old(0, &[with(Metadata::Countless)])],
    generations: (0, 1),
    others: &[Input::DeleteOffsets("g", &[("t", 0)])],
    probes: &[],
    ..CALM
};

/// The configurations that must hold.
pub(crate) fn configurations() -> Vec<Configuration> {
    macro_rules! quick {
        ($($model:ident),*) => { vec![$(configuration!($model, Tier::Quick)),*] };
    }
    quick! {
        REQUESTS, INSTANCES, ABSENCES, RESTARTS, CHANGES, VOTES, FULL, LAST_GENERATION, LATE_JOINS,
        LATE_COMMITS, LAGGING, EXPIRY, DELETIONS, READERS, NEIGHBOURS, LARGE, MEMORY, COUNTLESS
    }
}
