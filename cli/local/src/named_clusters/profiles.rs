//! Reads and writes the files that name clusters.
//!
//! A profile, `clusters/NAME.properties`, is an ordinary file of a Kafka client. A line of `clusters.properties` gives a
//! name only its addresses: `staging=kafka-1.example:9092,kafka-2.example:9092`.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Once;
use std::time::SystemTime;
use std::{env, fs};

use kraft_admin::access::keys::{Properties, REGISTRY_KEY, SERVERS_KEY, merged};
use kraft_admin::access::{properties, resolved_value};
use kraft_admin::protection::{self, Level};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure, command, warn};

use crate::stored::{self, PRIVATE};
use kraft_text::HostPort;

const ADDRESSES: &str = "clusters.properties";
const PROFILES: &str = "clusters";
const ENDING: &str = ".properties";

pub struct Profile {
    pub file: PathBuf,
    /// Their placeholders are not replaced yet.
    pub properties: Properties,
    pub level: Level,
    /// The name has no file of its own, but only a line with addresses.
    pub is_line: bool,
}

impl Profile {
    pub fn load(name: &str) -> Result<Profile, Failure> {
        let file = home()?.join(ADDRESSES);
        let line = lines()?.remove(name).map(|brokers| (SERVERS_KEY.to_owned(), brokers));
        if let Some(file) = path_of(name).ok().filter(|own| own.symlink_metadata().is_ok()) {
            let properties = merged(Vec::from_iter(line), properties(&file)?);
            let level = Level::of(&properties, &file.display().to_string())?;
            return Ok(Profile { file, properties, level, is_line: false });
        }
        if let Some(line) = line {
            return Ok(Profile { file, properties: vec![line], level: Level::Open, is_line: true });
        }
        let known = Vec::from_iter(names()?);
        let known = if known.is_empty() { "no clusters".to_owned() } else { known.join(", ") };
        Err(Failure::usage(format!("there is no cluster with the name '{name}'"))
            .because(format!("{} has {known}", home()?.display()))
            .next(format!("add it: {}", command!("kraft clusters add {} -b HOST:PORT", name))))
    }
}

pub fn names() -> Result<BTreeSet<String>, Failure> {
    Ok(lines()?.into_keys().chain(names_of_files()).collect_by_insert())
}

pub(super) fn names_of_files() -> Vec<String> {
    let entries = home().ok().and_then(|home| home.join(PROFILES).read_dir().ok());
    let name =
        |entry: fs::DirEntry| Some(entry.file_name().to_str()?.strip_suffix(ENDING)?.to_owned());
    entries.into_iter().flatten().flatten().filter_map(name).filter(|name| is_plain(name)).collect()
}

/// Calls `protect` now, and again before a change of the cluster if a profile has changed since: a command may run for days.
pub fn follow_profiles(
    protect: impl Fn() -> Result<(), Failure> + Send + 'static,
) -> Result<(), Failure> {
    let mut seen = versions();
    protect()?;
    protection::before_each_change(move || {
        if std::mem::replace(&mut seen, versions()) != seen
            && let Err(failure) = protect()
        {
            protection::ban(&format!("a profile cannot be used: {}", failure.reason()));
        }
    });
    Ok(())
}

/// The time at which each profile was last written.
fn versions() -> BTreeMap<String, Option<SystemTime>> {
    let written = |name: &str| path_of(name).ok()?.metadata().ok()?.modified().ok();
    names_of_files().into_iter().map(|name| (name.clone(), written(&name))).collect_by_insert()
}

/// Applies the protection of each profile that has one of these brokers or registries, which commas separate.
pub fn protect_addresses(addresses: &str) -> Result<(), Failure> {
    let wanted = Vec::from_iter(addresses.split(',').map(comparable));
    for name in names_of_files() {
        let profile = Profile::load(&name)?;
        let lists = [SERVERS_KEY, REGISTRY_KEY].map(|key| resolved_value(&profile.properties, key));
        let mut known = lists.iter().flatten().flat_map(|list| list.split(','));
        if known.any(|address| wanted.contains(&comparable(address))) {
            protection::raise(profile.level, &format!("cluster '{name}'"));
        }
    }
    Ok(())
}

/// Returns an address or a URL without its scheme and its login, in one spelling.
pub(crate) fn comparable(address: &str) -> String {
    let address = address.split_once("://").map_or(address, |(_, rest)| rest);
    let address =
        address.rsplit('@').next().unwrap_or_default().trim().trim_end_matches('/').to_lowercase();
    match HostPort::split(&address) {
        ("" | "localhost", Some(port)) => format!("127.0.0.1:{port}"),
        _ => address,
    }
}

/// Returns whether a name is safe in a path and in a shell.
pub fn is_plain(name: &str) -> bool {
    name.starts_with(char::is_alphanumeric)
        && name.chars().all(|letter| letter.is_alphanumeric() || "._-".contains(letter))
}

/// Returns the place of the profile with this name, which need not exist.
pub fn path_of(name: &str) -> Result<PathBuf, Failure> {
    if !is_plain(name) {
        return Err(Failure::usage(format!("a profile cannot have the name '{name}'"))
            .next("begin with a letter or a digit, and use only these, '.', '_' and '-'"));
    }
    Ok(home()?.join(PROFILES).join(format!("{name}{ENDING}")))
}

/// Replaces the file at once. Only its owner can read it.
pub fn save(file: &Path, properties: &[(String, String)]) -> Result<(), Failure> {
    let line = |(key, value): &(String, String)| {
        let space = if value.starts_with(' ') { r"\" } else { "" };
        format!("{}={space}{}\n", escaped(key, r"\ =:#!"), escaped(value, r"\"))
    };
    let (dir, text) = (file.with_file_name(""), String::from_iter(properties.iter().map(line)));
    let write = || {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(&dir)?;
        stored::write(file, text.as_bytes(), PRIVATE)?;
        stored::keep_directory(&dir)
    };
    write().doing(|| format!("cannot write {}", file.display()))
}

fn escaped(text: &str, special: &str) -> String {
    let escape = |unit: u16| match char::from_u32(unit.into()) {
        Some(letter) if special.contains(letter) => format!(r"\{letter}"),
        Some(letter @ ' '..='~') => letter.to_string(),
        _ => format!(r"\u{unit:04x}"),
    };
    text.encode_utf16().map(escape).collect()
}

fn home() -> Result<PathBuf, Failure> {
    let dir = |name| env::var_os(name).filter(|dir| !dir.is_empty()).map(PathBuf::from);
    let config = dir("XDG_CONFIG_HOME").or_else(|| dir("HOME").map(|home| home.join(".config")));
    let config = config.ok_or_else(|| {
        Failure::new("cannot find your named clusters").because("HOME is not set")
    })?;
    Ok(config.join("kraft"))
}

/// Reads the brokers of each name in `clusters.properties`. Of equal names the last counts.
fn lines() -> Result<BTreeMap<String, String>, Failure> {
    static WARNING: Once = Once::new();
    let path = home()?.join(ADDRESSES);
    if matches!(path.try_exists(), Ok(false)) {
        return Ok(BTreeMap::new());
    }
    // To Java a ruler is a key, too.
    let all = properties(&path)?.into_iter().filter(|(name, _)| !name.is_empty());
    let (settings, mut clusters): (BTreeMap<_, _>, _) =
        all.partition(|(name, value)| is_setting(name, value));
    clusters.retain(|_, brokers| !brokers.is_empty());
    WARNING.call_once(|| {
        for key in settings.keys() {
            // Still true: brokers that need this key refuse the connection.
            warn(format!(
                "{key} has no effect in {}, which has only addresses; 'kraft clusters add NAME -X KEY=VALUE' writes a profile",
                path.display()
            ));
        }
    });
    Ok(clusters)
}

/// Tells `prod.security.protocol=SSL` from `prod.eu=HOST:PORT`.
fn is_setting(name: &str, value: &str) -> bool {
    let has_port =
        value.trim().rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    let is_key = [REGISTRY_KEY, ".password", ".user.info"].iter().any(|key| name.ends_with(key));
    is_key || (name.contains('.') && !has_port)
}
