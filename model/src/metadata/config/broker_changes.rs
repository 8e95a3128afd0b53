//! The changes of a running broker's keys that Kafka refuses, although the values are valid in a file.

use crate::ErrorCode;
use crate::metadata::Refusal;

/// Pools of threads, which one change can at most halve or double, with Kafka's sizes.
const POOLS: [(&str, i64); 10] = [
    ("background.threads", 10),
    ("log.cleaner.threads", 1),
    ("num.io.threads", 8),
    ("num.network.threads", 3),
    ("num.recovery.threads.per.data.dir", 2),
    ("num.replica.fetchers", 1),
    ("remote.log.manager.copier.thread.pool.size", 10),
    ("remote.log.manager.expiration.thread.pool.size", 10),
    ("remote.log.manager.follower.thread.pool.size", 2),
    ("remote.log.reader.threads", 10),
];

/// Checks a new number for a broker's key. `present` returns the number that is set for a key now.
///
/// # Errors
/// INVALID_REQUEST
pub fn check_broker_change(
    name: &str,
    value: i64,
    present: impl Fn(&str) -> Option<i64>,
) -> Result<(), Refusal> {
    let (least, most) = match name {
        "log.cleaner.dedupe.buffer.size" => ((1 << 20) + 1, i64::MAX),
        "max.connection.creation.rate" | "max.connections" | "max.connections.per.ip" => {
            (1, i64::MAX)
        }
        _ => match POOLS.iter().find(|pool| pool.0 == name) {
            Some(&(_, default)) => {
                let size = present(name).filter(|&size| size > 0).unwrap_or(default);
                ((size / 2).max(1), size * 2)
            }
            None if name.ends_with(".assignment.interval.ms") && name.starts_with("group.") => {
                (0, present(&name.replace(".assignment", ".max.assignment")).unwrap_or(15_000))
            }
            None => return Ok(()),
        },
    };
    let expected = match value {
        _ if value < least => format!("at least {least}"),
        _ if value > most => format!("at most {most}"),
        _ => return Ok(()),
    };
    let message =
        format!("{name} cannot be changed to {value} while the broker runs; expected {expected}");
    Err(Refusal::new(ErrorCode::InvalidRequest, message))
}

/// Checks a new value of a key without effect. `broker` is empty for the default of all brokers.
///
/// # Errors
/// INVALID_REQUEST
pub fn check_unused_change(broker: &str, name: &str, value: &str) -> Result<(), Refusal> {
    if let Some(why) = super::unused::refusal(name, value) {
        let message = format!("{name} would have no effect in kraft: {why}");
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    let Some(key) = super::alterable(name).filter(|_| name.starts_with("sasl.")) else {
        return Ok(());
    };
    let has_gap = !value.trim().is_empty() && value.split(',').any(|it| it.trim().is_empty());
    let message = if broker.is_empty() {
        format!("{name} cannot be changed for all brokers at once; name a broker's id")
    } else if key.kind.is_list() && has_gap {
        format!("{name} must not have an empty element")
    } else {
        return Ok(());
    };
    Err(Refusal::new(ErrorCode::InvalidRequest, message))
}
