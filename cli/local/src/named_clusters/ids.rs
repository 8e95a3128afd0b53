//! Recognises the cluster of a profile by its id, whichever address has led there.
//!
//! The id is learned when the profile is first used by its name, and is kept in `NAME.id`. The
//! profile itself is the user's file, and may be shared or generated, so kraft does not edit it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use kraft_admin::access::keys::{SERVERS_KEY, value_of};
use kraft_admin::access::{properties, resolved_value};
use kraft_admin::protection::{self, ID_KEY, Level, Sighting};
use kraft_model::ClusterId;
use kraft_output::{Context, Failure, command, warn};

use super::profiles::{Profile, comparable, names_of_files, path_of, save};

/// With this value of [`ID_KEY`], a profile protects only its addresses.
const NO_ID: &str = "none";

enum Identity {
    Unknown,
    Learned(String),
    /// The profile itself has the id.
    Stated(String),
    Ignored,
}

/// What is needed of a profile to recognise its cluster.
struct Known {
    name: String,
    file: PathBuf,
    /// The error says why the profile cannot be read.
    level: Result<Level, String>,
    servers: String,
    identity: Identity,
}

fn id_file(profile: &Path) -> PathBuf {
    profile.with_extension("id")
}

/// Returns the id of the profile's cluster, if it is stated or learned.
pub fn known_id(name: &str) -> Option<String> {
    Known::load(name)?.id().map(str::to_owned)
}

/// Returns the level and the name of the strictest profile that protects the cluster with this id.
pub fn protector_of(id: &str) -> Option<(Level, String)> {
    let all = names_of_files().into_iter().filter_map(|name| Known::load(&name));
    let own = all.filter(|known| known.has_id(id));
    let strictest = own.map(|known| (known.level.unwrap_or(Level::ReadOnly), known.name)).max();
    strictest.filter(|(level, _)| *level > Level::Open)
}

pub fn forget_id(profile: &Path) -> Result<(), Failure> {
    let file = id_file(profile);
    match fs::remove_file(&file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.doing(|| format!("cannot delete {}", file.display())),
    }
}

/// Applies the protection of each profile whose cluster answers. Only the profile that is `chosen`
/// by its name may change a cluster that others protect, and only its own.
pub fn protect_ids(chosen: Option<&str>) {
    let mut own = chosen.and_then(Known::load);
    let names = names_of_files().into_iter().filter(|name| Some(name.as_str()) != chosen);
    let all = names.filter_map(|name| Known::load(&name));
    let others = Vec::from_iter(all.filter(|known| known.level != Ok(Level::Open)));
    if own.is_none() && others.is_empty() {
        return;
    }
    let mut seen = BTreeSet::new();
    protection::watch(move |sighting| {
        // Each connection tells the same again.
        if !seen.insert((sighting.id.to_owned(), sighting.is_of_broker)) {
            return;
        }
        let protectors = Vec::from_iter(others.iter().filter(|known| known.recognises(sighting)));
        if !own.as_mut().is_some_and(|own| own.claims(sighting, !protectors.is_empty())) {
            protectors.iter().for_each(|known| known.protect(sighting));
        }
    });
}

impl Known {
    fn load(name: &str) -> Option<Known> {
        let file = path_of(name).ok().filter(|file| file.symlink_metadata().is_ok())?;
        let (level, own) = match Profile::load(name) {
            Ok(profile) => (Ok(profile.level), profile.properties),
            Err(failure) => (Err(failure.reason().to_owned()), Vec::new()),
        };
        let servers = resolved_value(&own, SERVERS_KEY).unwrap_or_default();
        let identity = match resolved_value(&own, ID_KEY) {
            Some(id) if id.eq_ignore_ascii_case(NO_ID) => Identity::Ignored,
            Some(id) => Identity::Stated(id),
            None => learned_id(&file, &servers).map_or(Identity::Unknown, Identity::Learned),
        };
        Some(Known { name: name.to_owned(), file, level, servers, identity })
    }

    fn id(&self) -> Option<&str> {
        match &self.identity {
            Identity::Learned(id) | Identity::Stated(id) => Some(id),
            Identity::Unknown | Identity::Ignored => None,
        }
    }

    /// Controllers know an id only as a number.
    fn has_id(&self, id: &str) -> bool {
        self.id().is_some_and(|own| ClusterId::named(own) == ClusterId::named(id))
    }

    /// Until the id is learned, an advertised address is the best evidence.
    fn recognises(&self, sighting: &Sighting<'_>) -> bool {
        match self.identity {
            Identity::Unknown => self.advertised(sighting).is_some(),
            _ => self.has_id(sighting.id),
        }
    }

    fn advertised<'a>(&self, sighting: &'a Sighting<'_>) -> Option<&'a String> {
        let own = Vec::from_iter(self.servers.split(',').map(comparable));
        sighting.brokers.iter().find(|broker| own.contains(&comparable(broker)))
    }

    fn protect(&self, sighting: &Sighting<'_>) {
        let (name, file, id) = (&self.name, self.file.display(), sighting.id);
        let evidence = match (&self.identity, self.advertised(sighting)) {
            (Identity::Unknown, Some(address)) => format!(
                "The cluster at this address has a broker at that profile's address {address}. If it is another \
                 cluster, let {:#} learn the id of the right one",
                command!("kraft clusters test {}", name)
            ),
            _ => format!(
                "The cluster at this address has that profile's cluster id, {id}. If it only shares the id, as many test \
                 clusters do, choose it by a profile of its own, or put {ID_KEY}={NO_ID} into {file}"
            ),
        };
        match &self.level {
            Ok(level) => {
                protection::raise_by(*level, &format!("cluster '{name}'"), Some(&evidence))
            }
            Err(why) => protection::ban(&format!(
                "this is cluster '{name}' by its id, {id}, and {file} cannot be used: {why}"
            )),
        }
    }

    /// Returns whether this is the cluster of the profile that the command has chosen.
    fn claims(&mut self, sighting: &Sighting<'_>, is_protected: bool) -> bool {
        let (name, file, id) = (&self.name, id_file(&self.file), sighting.id);
        let Some(expected) = self.id() else {
            if matches!(self.identity, Identity::Unknown) && sighting.is_of_broker {
                self.learn(id);
            }
            return true;
        };
        if self.has_id(id) || !sighting.is_of_broker {
            return self.has_id(id);
        }
        let change =
            format!("cluster '{name}' has the id {expected}, but {id} answers at its address");
        if matches!(self.identity, Identity::Stated(_)) {
            // Still true: each change is refused.
            warn(&change);
            protection::ban(&format!("{change}. Check the address, and {ID_KEY} in the profile"));
        } else if self.level == Ok(Level::Open) && !is_protected {
            // Clusters for development are created anew all the time.
            // Still true: the command works at the profile's address, and no profile protects that cluster.
            warn(format!("{change}; the new id is kept from now on"));
            self.learn(id);
        } else {
            // Still true: the protection of both profiles applies.
            warn(format!(
                "{change}. Check the address; if the cluster is new, delete {}",
                file.display()
            ));
        }
        false
    }

    /// Some imitations of Kafka have no id.
    fn learn(&mut self, id: &str) {
        if id.is_empty() {
            return;
        }
        self.identity = Identity::Learned(id.to_owned());
        let record = [(SERVERS_KEY, self.servers.as_str()), (ID_KEY, id)];
        let record = record.map(|(key, value)| (key.to_owned(), value.to_owned()));
        if let Err(failure) = save(&id_file(&self.file), &record)
            && self.level != Ok(Level::Open)
        {
            // Still true: this command knows the id, and the addresses stay protected.
            warn(format!(
                "cannot keep the id of cluster '{}' ({}); put {ID_KEY}={id} into {}",
                self.name,
                failure.reason(),
                self.file.display()
            ));
        }
    }
}

/// An id holds for the addresses at which it was learned, and while the present ones are unknown.
fn learned_id(profile: &Path, servers: &str) -> Option<String> {
    let record = properties(&id_file(profile)).ok()?;
    let is_current = servers.is_empty()
        || servers.contains("${")
        || value_of(&record, SERVERS_KEY) == Some(servers);
    value_of(&record, ID_KEY).filter(|_| is_current).map(str::to_owned)
}
