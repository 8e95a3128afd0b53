//! Log levels that operators change while a node runs, by the names of Kafka's loggers (KIP-412).

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kraft_model::collect::CollectByInsert;

pub const ROOT: &str = "root";

/// Kafka's levels, each with the filter of `tracing` that is nearest to it.
pub const LEVELS: [(&str, &str); 7] = [
    ("OFF", "off"),
    ("FATAL", "error"),
    ("ERROR", "error"),
    ("WARN", "warn"),
    ("INFO", "info"),
    ("DEBUG", "debug"),
    ("TRACE", "trace"),
];

/// Kafka's loggers, each with the modules that do the same work here. The logger of a class acts like that of its package.
const MODULES: &[(&str, &[&str])] = &[
    ("kafka", &["kraft"]),
    ("kafka.authorizer.logger", &["kraft_base::audit", "kraft_base::secure"]),
    ("kafka.cluster", &["kraft_broker::replication"]),
    ("kafka.controller", &["kraft_controller"]),
    ("kafka.coordinator", &["kraft_broker::coordinator"]),
    ("kafka.log", &["kraft_storage"]),
    ("kafka.network", &["kraft_protocol", "kraft_peer"]),
    ("kafka.request.logger", &["kraft_protocol"]),
    ("kafka.server", &["kraft_broker", "kraft_controller", "kraft_node"]),
    ("org.apache.kafka", &["kraft"]),
    ("org.apache.kafka.controller", &["kraft_controller"]),
    ("org.apache.kafka.coordinator", &["kraft_broker::coordinator"]),
    ("org.apache.kafka.raft", &["kraft_controller"]),
    ("org.apache.kafka.storage", &["kraft_storage"]),
    ("state.change.logger", &["kraft_broker::shard"]),
];

/// More loggers than a broker of Kafka has, and a longer name than any of them.
const MOST: usize = 1_000;
const LONGEST_NAME: usize = 200;

/// The levels of one node. Clones share them.
#[derive(Clone, Default)]
pub struct Loggers(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    levels: BTreeMap<String, &'static str>,
    apply: Option<Box<dyn Fn(Vec<String>) + Send>>,
}

impl fmt::Debug for Loggers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.state().levels.fmt(f)
    }
}

/// The name, and those of the packages around it.
fn lineage(name: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(name), |name| Some(name.rsplit_once('.')?.0))
}

fn modules(name: &str) -> Option<&'static [&'static str]> {
    lineage(name).find_map(|name| Some(MODULES.iter().find(|it| it.0 == name)?.1))
}

impl Loggers {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// After each change `apply` gets directives for a filter of `tracing`, of which later ones win. `filter` is the
    /// one with which the node starts.
    pub fn watch(&self, filter: &str, apply: impl Fn(Vec<String>) + Send + 'static) {
        let mut state = self.state();
        let level = |text: &str| LEVELS.iter().find(|it| it.0.eq_ignore_ascii_case(text.trim()));
        state.levels.extend(filter.rsplit(',').find_map(level).map(|it| (ROOT.to_owned(), it.0)));
        state.apply = Some(Box::new(apply));
    }

    /// Whether the logger can get a level.
    pub fn exists(&self, name: &str) -> bool {
        let levels = &self.state().levels;
        let has_room = name.len() <= LONGEST_NAME && levels.len() < MOST;
        name == ROOT || levels.contains_key(name) || (has_room && modules(name).is_some())
    }

    /// All loggers with the levels that are in force.
    pub fn levels(&self) -> BTreeMap<String, &'static str> {
        let levels = &self.state().levels;
        let level = |name| lineage(name).chain([ROOT]).find_map(|name| levels.get(name).copied());
        let names =
            MODULES.iter().map(|it| it.0).chain([ROOT]).chain(levels.keys().map(|it| &**it));
        names.map(|name| (name.to_owned(), level(name).unwrap_or("INFO"))).collect_by_insert()
    }

    /// Sets one of [`LEVELS`]. Without a level the logger has that of its package again.
    pub fn set(&self, name: &str, level: Option<&'static str>) {
        let mut state = self.state();
        match level {
            Some(level) => state.levels.insert(name.to_owned(), level),
            None => state.levels.remove(name),
        };
        let mut directives = Vec::new();
        for (name, level) in &state.levels {
            let filter = LEVELS.iter().find(|it| it.0 == *level).map_or("info", |it| it.1);
            match modules(name) {
                Some(modules) => {
                    directives.extend(modules.iter().map(|it| format!("{it}={filter}")))
                }
                None => directives.push(filter.to_owned()),
            }
        }
        if let Some(apply) = &state.apply {
            apply(directives);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_logger_of_a_class_sets_the_level_of_the_modules_for_its_package() {
        let (loggers, applied) = (Loggers::default(), Arc::new(Mutex::new(Vec::new())));
        let last = Arc::clone(&applied);
        loggers.watch("warn,kraft_peer=trace", move |all| *last.lock().expect("unused") = all);
        assert!(loggers.exists("kafka.log.UnifiedLog") && !loggers.exists("zookeeper"));
        loggers.set("kafka.log.UnifiedLog", Some("DEBUG"));
        assert_eq!(*applied.lock().expect("unused"), ["kraft_storage=debug", "warn"]);
        let levels = loggers.levels();
        assert_eq!((levels["kafka.log.UnifiedLog"], levels["kafka.log"]), ("DEBUG", "WARN"));
        loggers.set("kafka.log.UnifiedLog", None);
        assert_eq!(*applied.lock().expect("unused"), ["warn"]);
    }
}
