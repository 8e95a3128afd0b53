//! How a trace records the registry's machine.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::record::{Key, Record, Value};
use super::registry::Registry;
use super::service::{Registrar, RegistryService};
use crate::coordinator::Fold;
use crate::traced::{ExtentLog, Replayable};
use crate::{Offset, Rules};

/// The machine is created without arguments.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start;

impl<R: Rules> Replayable<R> for Registrar<R> {
    type Start = Start;

    fn name(_: &Start) -> String {
        "schemas".to_owned()
    }

    fn begin(rules: R, _: Start, _: &mut ExtentLog) -> Registrar<R> {
        Registrar::of(RegistryService, rules)
    }
}

/// As the records that give it.
impl Serialize for Registry {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let highest =
            |it: &str| (Key::HighestId(it.to_owned()), Value::Number(self.highest_id(it)));
        let spelled = |(key, value): (Key, Value)| {
            let spellings = Vec::from_iter(self.spellings(&key).cloned().map(Some).chain([None]));
            let record = Record::new(key, value);
            spellings.into_iter().map(move |spelling| Record { spelling, ..record.clone() })
        };
        let records = self.contexts().map(highest).chain(self.entries()).flat_map(spelled);
        (self.end(), Vec::from_iter(records)).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Registry {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Registry, D::Error> {
        let (end, records) = <(Offset, Vec<Record>)>::deserialize(deserializer)?;
        let mut registry = Registry::default();
        for record in &records {
            let Ok(()) = registry.replay(end, record);
        }
        registry.skip_to(end);
        Ok(registry)
    }
}
