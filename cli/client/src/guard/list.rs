//! The one list of what destroys. Commands consult it before they ask, and connections before they
//! send. `docs/clusters.md` has it as a table.

use kraft_model::access::Permission;
use kraft_model::metadata::ElectionType;
use kraft_model::quota::QuotaChange;

/// What a command or a request is about to do to a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    Changes,
    /// It deletes records, offsets, permissions or users, or cannot be undone.
    Destroys,
}

impl Effect {
    pub fn destroys_if(destroys: bool) -> Effect {
        if destroys { Effect::Destroys } else { Effect::Changes }
    }

    /// Returns the worst effect of these actions.
    pub fn of<'a>(actions: impl IntoIterator<Item: Into<Action<'a>>>) -> Effect {
        Effect::destroys_if(actions.into_iter().any(|action| action.into().destroys()))
    }

    pub fn of_quotas(change: &QuotaChange) -> Effect {
        let action = |is_set| if is_set { Action::SetQuota } else { Action::RemoveQuota };
        Effect::of(change.rates.iter().map(|(_, rate)| action(rate.is_some())))
    }
}

impl From<Action<'_>> for Effect {
    fn from(action: Action<'_>) -> Effect {
        Effect::of([action])
    }
}

/// One change of a cluster, with as much of its content as decides its effect. A field is `None`
/// if the cluster does not tell, and the worst is assumed then.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action<'a> {
    CreateTopic,
    DeleteTopic,
    AddPartitions,
    DeleteRecords,
    /// The older records of each key go at once.
    Compact,
    /// A key of a topic, a broker or a group goes from one value to another.
    Configure {
        key: &'a str,
        from: Option<&'a str>,
        to: Option<&'a str>,
    },
    /// A partition goes from one number of replicas to another.
    Reassign {
        from: Option<usize>,
        to: usize,
    },
    CancelReassignment,
    Elect(ElectionType),
    Produce,
    /// A member joins a group, or commits.
    Consume,
    ResetOffsets,
    DeleteOffsets,
    DeleteGroup,
    /// Fencing a producer aborts its transaction, too.
    AbortTransaction,
    AddAcl(Permission),
    RemoveAcl,
    SetPassword {
        replaces: Option<bool>,
    },
    RemovePassword,
    SetQuota,
    RemoveQuota,
    AddVoter,
    RemoveVoter,
    RemoveBroker,
    /// Many levels cannot be taken back.
    SetFeature {
        is_new_level: bool,
    },
    RegisterSchema,
    DeleteSchema,
    /// A request that nobody has put on this list is guarded from the start.
    Unknown,
}

impl Action<'_> {
    pub fn destroys(self) -> bool {
        use Action::*;
        match self {
            CreateTopic | CancelReassignment | Produce | Consume => false,
            SetQuota | AddVoter | RegisterSchema => false,
            DeleteTopic | AddPartitions | DeleteRecords | Compact | AbortTransaction => true,
            ResetOffsets | DeleteOffsets | DeleteGroup => true,
            RemoveAcl | RemovePassword | RemoveQuota => true,
            RemoveVoter | RemoveBroker | DeleteSchema | Unknown => true,
            Configure { key, from, to } => may_delete_records(key, from, to),
            Reassign { from, to } => from.is_none_or(|from| to < from),
            Elect(kind) => kind == ElectionType::Unclean,
            AddAcl(permission) => permission == Permission::Deny,
            SetPassword { replaces } => replaces != Some(false),
            SetFeature { is_new_level } => is_new_level,
        }
    }
}

/// The keys of brokers have those of topics in their names: `log.retention.ms`.
fn may_delete_records(key: &str, from: Option<&str>, to: Option<&str>) -> bool {
    const UNLIMITED: i64 = -1;
    let (from, to) = (from.map(str::trim), to.map(str::trim));
    if to.is_some() && to == from {
        return false;
    }
    if key.contains("retention.") {
        let number = |value: Option<&str>| value?.parse::<i64>().ok();
        return match (number(from), number(to)) {
            (_, Some(UNLIMITED)) => false,
            (Some(from @ 0..), Some(to)) => to < from,
            _ => true,
        };
    }
    if key.contains("unclean.") || key == "remote.log.delete.on.disable" {
        return !to.is_some_and(|to| to.eq_ignore_ascii_case("false"));
    }
    key.contains("cleanup.policy")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_destroys_unless_it_is_known_to_keep_the_records() {
        for (key, from, to, destroys) in [
            ("retention.ms", Some("1000"), Some("999"), true),
            ("retention.ms", Some("1000"), Some("1000"), false),
            ("retention.ms", Some("1000"), Some("1001"), false),
            ("retention.ms", Some("-1"), Some("1001"), true),
            ("retention.ms", Some("1000"), None, true),
            ("retention.ms", None, None, true),
            ("log.retention.bytes", None, Some("1001"), true),
            ("log.retention.bytes", None, Some("-1"), false),
            ("local.retention.ms", Some("1000"), Some("-2"), true),
            ("cleanup.policy", Some("compact"), Some("delete"), true),
            ("cleanup.policy", Some("compact"), Some("compact"), false),
            ("unclean.leader.election.enable", Some("false"), Some("TRUE"), true),
            ("unclean.leader.election.enable", None, Some("false"), false),
            ("max.message.bytes", None, None, false),
        ] {
            let action = Action::Configure { key, from, to };
            assert_eq!(action.destroys(), destroys, "{action:?}");
        }
    }
}
