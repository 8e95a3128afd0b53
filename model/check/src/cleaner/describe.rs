//! The model's name, its bounds and its steps in words.

use std::fmt::Write as _;

use crate::Checked;
use crate::frame::rule_of;

use super::action::{ALL_KEYS, Action};
use super::config::CleanerModel;
use super::invariants::INVARIANTS;
use super::log::{Log, Slot};
use super::state::State;
use super::written::{Record, Write};

impl Checked for CleanerModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let CleanerModel { replicas, batches, ticks, .. } = self;
        let mut text = format!("replicas: {replicas}, batches: {batches}, ticks: {ticks}");
        let options = [
            (self.has_partial_cleanings, ", full maps and interruptions"),
            (self.policy.min_lag_ms > 0, ", a lag"),
            (self.expires, ", a producer expires"),
            (*replicas > 1, ", a log is lost"),
            (self.has_backups, " or an older copy"),
            (self.elects, ", an election"),
        ];
        text.extend(options.into_iter().filter(|(is_on, _)| *is_on).map(|(_, words)| words));
        text
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(*action, after);
        for (at, (old, new)) in before.replicas.iter().zip(&after.replicas).enumerate() {
            if old.log != new.log {
                let _ = write!(text, "\nreplica {at}: {}", contents(&new.log, after));
            }
        }
        text
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let replicas = state.replicas.iter().enumerate();
        replicas
            .filter(|(_, replica)| !replica.log.slots.is_empty())
            .map(|(at, replica)| format!("replica {at} has {}", contents(&replica.log, state)))
            .collect()
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn contents(log: &Log, state: &State) -> String {
    let left = |batch, slot: Slot| records(slot.records(batch).map(|(_, record)| record));
    let batches = log.batches(&state.written).map(|(batch, slot)| match batch.write {
        _ if slot.is_gap => "gap".to_owned(),
        _ if slot.left == 0 => "header".to_owned(),
        _ if slot.is_settled => format!("settled {}", left(batch, slot)),
        control if control.is_control() => format!("[{}]", written(control)),
        _ => left(batch, slot),
    });
    format!("{}; clean below {}", batches.collect::<Vec<_>>().join(" "), log.points.end())
}

fn records(all: impl Iterator<Item = Record>) -> String {
    let all = all.map(|record| match record {
        Record::Put(key) => format!("value of {key}"),
        Record::Delete(key) => format!("tombstone of {key}"),
        Record::Keyless => "record without a key".to_owned(),
    });
    format!("[{}]", all.collect::<Vec<_>>().join(", "))
}

fn written(write: Write) -> String {
    let batch = records(write.records().iter().copied());
    match write {
        Write::Plain(_) => batch,
        Write::Idempotent(producer, _) => format!("{batch} from idempotent producer {producer}"),
        Write::Transactional(producer, _) => {
            format!("{batch} in a transaction of producer {producer}")
        }
        Write::Commit(producer) => format!("a commit marker of producer {producer}"),
        Write::Abort(producer) => format!("an abort marker of producer {producer}"),
        Write::Fence(producer) => format!("an abort marker that fences producer {producer}"),
        Write::Control => "a control batch".to_owned(),
    }
}

fn sentence(action: Action, after: &State) -> String {
    match action {
        Action::Write(write) => format!("the leader appends {}", written(write)),
        Action::Clean { replica, batches, keys, interrupted } => {
            let how = match interrupted {
                Some(done) => format!(", and is interrupted at {}", after.end_of(done)),
                None if keys < ALL_KEYS => ", with room for one key".to_owned(),
                None => String::new(),
            };
            format!("replica {replica} cleans below {}{how}", after.end_of(batches))
        }
        Action::Tick => "delete.retention.ms pass".to_owned(),
        Action::Expire => "producer 0 expires".to_owned(),
        Action::Fetch(replica) => format!("replica {replica} fetches a batch"),
        Action::Report(replica) => format!("replica {replica} reports how far it is clean"),
        Action::Elect(replica) => format!("replica {replica} becomes the leader"),
        Action::ReplaceDisk => "the last replica restarts with an empty disk".to_owned(),
        Action::RestoreBackup(batches) => {
            format!(
                "the last replica restarts with a backup that ends at {}",
                after.end_of(batches)
            )
        }
        Action::AddAgain => "the last replica is removed, and added again".to_owned(),
    }
}
