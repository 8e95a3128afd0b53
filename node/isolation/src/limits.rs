//! What one step of a worker may cost: parsing a schema, comparing two, or reading or writing one record.

use std::env;
use std::time::Duration;

use crate::error::Error;

const KEYS: Names =
    Names { time: "schema.worker.max.cpu.ms", memory: "schema.worker.max.memory.bytes" };
const VARIABLES: Names = Names {
    time: "KRAFT_SCHEMA_WORKER_MAX_CPU_MS",
    memory: "KRAFT_SCHEMA_WORKER_MAX_MEMORY_BYTES",
};
const COMMAND_TIME_MS: u64 = 8_000;
/// A command has one worker, and no broker beside it. So it may take what the four of a broker take together.
const COMMAND_MEMORY_BYTES: u64 = 1 << 30;

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The processor time. A busy machine does not use it up.
    pub(crate) time: Duration,
    /// The resident memory of the whole worker.
    pub(crate) memory_bytes: u64,
    pub(crate) names: Names,
}

/// The keys or variables by which a user changes the limits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Names {
    pub time: &'static str,
    pub memory: &'static str,
}

impl Limits {
    pub fn of_node(time: Duration, memory_bytes: u64) -> Limits {
        Limits { time, memory_bytes, names: KEYS }
    }

    /// A command reads the variables that set the keys of a node.
    pub(crate) fn of_command() -> Result<Limits, Error> {
        Ok(Limits {
            time: Duration::from_millis(variable(VARIABLES.time, COMMAND_TIME_MS)?),
            memory_bytes: variable(VARIABLES.memory, COMMAND_MEMORY_BYTES)?,
            names: VARIABLES,
        })
    }

    /// The worker's parent holds a result several times, and has no limit of its own.
    pub(crate) fn result_bytes(&self) -> u64 {
        (self.memory_bytes / 8).min(u32::MAX.into())
    }
}

/// These are the defaults of a command.
impl Default for Limits {
    fn default() -> Limits {
        let time = Duration::from_millis(COMMAND_TIME_MS);
        Limits { time, memory_bytes: COMMAND_MEMORY_BYTES, names: VARIABLES }
    }
}

fn variable(name: &str, default: u64) -> Result<u64, Error> {
    let Some(value) = env::var_os(name).filter(|value| !value.is_empty()) else {
        return Ok(default);
    };
    let number = value.to_str().and_then(|text| text.trim().parse().ok());
    number.filter(|number| *number > 0).ok_or_else(|| {
        Error::Unavailable(format!(
            "cannot be started: {name} is {value:?}, and no positive number"
        ))
    })
}
