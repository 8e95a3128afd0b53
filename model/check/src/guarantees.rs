//! What kraft guarantees, and what each guarantee rests on. `kraft check --guarantees` prints this list, and a test compares it with
//! docs/guarantees.md.

/// One promise to kraft's users.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Guarantee {
    pub statement: &'static str,
    pub basis: Basis,
    pub assumptions: &'static str,
    /// The function that makes the decision, and its file below `model/src`.
    pub function: &'static str,
    pub file: &'static str,
    /// The families of models whose invariants say it.
    pub families: &'static [&'static str],
}

/// How far a guarantee is shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Basis {
    /// By a theorem in `model/proofs`. The models check the code's steps against it.
    Proved,
    /// In each state of the models. These are the largest bounds of the quick tier; no single model has all of them.
    Bounded(&'static str),
}

impl Guarantee {
    pub fn is_checked_by(&self, model: &str) -> bool {
        model.split('-').next().is_some_and(|family| self.families.contains(&family))
    }
}

/// Checks the proofs, in a clone of the source.
pub const PROOFS_COMMAND: &str = ".ci/run proofs";

pub const GUARANTEES: &[Guarantee] = &[
    Guarantee {
        statement: "The quorum has one leader in an epoch, and committed metadata is never lost.",
        basis: Basis::Proved,
        assumptions: "a controller keeps what it has flushed, or notices the loss; no node lies; nobody restores or forces the quorum by hand",
        function: "advance_high_watermark",
        file: "raft/leader.rs",
        families: &["quorum"],
    },
    Guarantee {
        statement: "A record acknowledged with acks=all is on every replica that can be elected.",
        basis: Basis::Proved,
        assumptions: "a broker notices that it has lost data; only eligible replicas are elected; damaged records are repaired; retention, compaction or a user has not deleted the record",
        function: "next_high_watermark",
        file: "replica/leader.rs",
        families: &["replica", "cluster"],
    },
    Guarantee {
        statement: "A replica with all acknowledged records remains eligible as the leader.",
        basis: Basis::Proved,
        assumptions: "the same, and fewer than min.insync.replicas brokers lose data between two repairs",
        function: "update_elr",
        file: "metadata/partition/change.rs",
        families: &["controller", "cluster"],
    },
    Guarantee {
        statement: "A damaged or rolled-back log does not replace the intact ones.",
        basis: Basis::Bounded("3 brokers, 3 records, 1 damaged or lost log"),
        assumptions: "a replica with the records returns before the leader commits others, and before a reassignment removes it",
        function: "on_objection",
        file: "replica/recovery.rs",
        families: &["damage"],
    },
    Guarantee {
        statement: "An idempotent producer's records are stored once and in order.",
        basis: Basis::Bounded("3 brokers, 2 records, 3 leader epochs"),
        assumptions: "the producer has at most 5 batches in flight, and its first one in a partition is not overtaken; it repeats a batch before producer.id.expiration.ms have passed and 9,800 other producers have written there",
        function: "check_sequence",
        file: "replica/producer_checks.rs",
        families: &["replica", "transactions"],
    },
    Guarantee {
        statement: "A transaction has one outcome, and read_committed consumers see only committed ones.",
        basis: Basis::Bounded("2 producers of one transactional id, 3 transactions, 2 failovers"),
        assumptions: "in transaction version 1, no request arrives during the producer's next transaction; no user gives up a damaged marker; in a compacted topic, a consumer reaches the end within delete.retention.ms",
        function: "decide",
        file: "transaction/end.rs",
        families: &["transactions"],
    },
    Guarantee {
        statement: "A partition has one reader in a consumer group, and the group keeps its committed offsets.",
        basis: Basis::Bounded("3 members, 3 partitions, 1 failover"),
        assumptions: "members follow the protocol; one that was removed no longer counts as a reader; offsets go with their topic or group, and when unused for offsets.retention.minutes",
        function: "reconcile",
        file: "group/consumer/reconcile.rs",
        families: &["group", "consumers", "migration"],
    },
    Guarantee {
        statement: "A share group gives a record to one member at a time, and skips none.",
        basis: Basis::Bounded("2 members, 5 offsets, 1 election"),
        assumptions: "a member has a record only until its lock expires; a record counts as finished at its delivery limit, or when retention, compaction or a user deletes it",
        function: "acquire",
        file: "share/acquire.rs",
        families: &["share"],
    },
    Guarantee {
        statement: "Compaction keeps the newest value of each key.",
        basis: Basis::Bounded("3 replicas, 7 batches, 1 lost log"),
        assumptions: "a consumer reaches the end of the log within delete.retention.ms; retention or a user has not deleted the value",
        function: "fate",
        file: "cleaner/passes.rs",
        families: &["cleaner"],
    },
];

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn read(path: &str) -> String {
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).expect(path)
    }

    #[test]
    fn each_guarantee_has_its_function_and_its_models() {
        let models = crate::models();
        for Guarantee { function, file, families, .. } in GUARANTEES {
            let code = read(&format!("../src/{file}"));
            let is_defined = |next| code.contains(&format!("fn {function}{next}"));
            assert!(is_defined("(") || is_defined("<"), "{file} has no {function}");
            for family in *families {
                assert!(models.iter().any(|model| model.name.starts_with(family)), "{family}");
            }
        }
    }

    #[test]
    fn the_manual_lists_the_same_guarantees() {
        let page = read("../../docs/guarantees.md").replace(['`', '*'], "");
        let first_table = page.lines().skip_while(|line| !line.starts_with("|---")).skip(1);
        let rows = Vec::from_iter(first_table.take_while(|line| line.starts_with('|')));
        assert_eq!(rows.len(), GUARANTEES.len());
        for (row, it) in rows.iter().zip(GUARANTEES) {
            let basis = match it.basis {
                Basis::Proved => "proved",
                Basis::Bounded(bounds) => bounds,
            };
            let Guarantee { statement, assumptions, function, file, .. } = it;
            let code = format!("[{function}](../model/src/{file})");
            assert_eq!(*row, format!("| {statement} | {basis} | {assumptions} | {code} |"));
        }
    }
}
