//! The cluster for a command: `--bootstrap-server` or `--cluster`, their variables, or a local one.

#![allow(rustdoc::broken_intra_doc_links, reason = "comments are the text of --help")]

mod address;
mod dir;
mod rival;
mod variables;

use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use kraft_admin::access::keys::{self, PROTOCOL_KEY, Properties, SERVERS_KEY, merged, value_of};
use kraft_admin::access::{
    Access, Providers, properties, resolved, resolved_value, with_javas_tls,
};
use kraft_admin::protection::{self, Level, Sighting};
pub use kraft_admin::protection::{Action, Effect};
use kraft_admin::registry::Registry;
use kraft_client::{Client, ClientOptions, Delays};
use kraft_output::{Failure, note_chosen_cluster, notice, report_delay, visible};

pub use self::address::{addresses, broker_address, host_and_port};
use self::dir::DIR_VARIABLE;
pub use self::dir::Dir;
use self::rival::{Rival, metadata, on_thread};
use self::variables::variable;
pub use self::variables::{
    BOOTSTRAP_VARIABLES, NAME_VARIABLE, REMOTE_VARIABLES, SERVER_VARIABLE, warn_of_remote_variable,
};
use crate::cluster::{Cluster, is_cluster};
use crate::named_clusters::{Profile, comparable, protect_addresses, protect_ids};
use crate::quoting::quoted_path;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);
/// A broker that refuses connections for so long is probably not there.
const REFUSAL: Duration = Duration::from_secs(1);
/// Kafka's clients wait so long for a connection: `socket.connection.setup.timeout.ms`.
const CONNECTION_SETUP: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, clap::Args)]
pub struct Target {
    /// Some brokers of the cluster, HOST:PORT[,HOST:PORT]... [env: KRAFT_BOOTSTRAP_SERVER] [default:
    /// the cluster in --dir]
    #[arg(
        long,
        short = 'b',
        visible_alias = "bootstrap",
        global = true,
        value_name = "HOST:PORT",
        value_delimiter = ',',
        value_parser = broker_address
    )]
    pub bootstrap_server: Vec<String>,
    /// The cluster with this name in 'kraft clusters list' [env: KRAFT_CLUSTER]
    #[arg(long, global = true, value_name = "NAME", conflicts_with = "bootstrap_server")]
    cluster: Option<String>,
    /// A Kafka client properties file, with settings such as security.protocol=SSL and
    /// ssl.truststore.location. Its bootstrap.servers count if no other cluster is chosen or found
    #[arg(long, visible_aliases = ["producer.config", "consumer.config"], global = true, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// One property of Kafka's clients, which overrides the profile and --command-config; can be given several times
    #[arg(long, short = 'X', global = true, value_name = "KEY=VALUE")]
    command_property: Vec<String>,
    /// Confirm destructive changes, where a profile, 'kraft apply' or a doubt about the cluster would ask or refuse
    #[arg(long, global = true)]
    yes: bool,
    #[command(flatten)]
    pub dir: Dir,
    /// The time for each operation with its retries, in milliseconds [default: 30000]
    #[arg(long, global = true, value_name = "MS")]
    timeout_ms: Option<u64>,
    /// One of Kafka's tools has read these properties, and decides itself which of them it obeys.
    #[arg(skip)]
    of_tool: Option<Properties>,
    /// They are read once, because `command_config` may be a pipe.
    #[arg(skip)]
    settings: OnceLock<Settings>,
}

/// The options by which a command without those of [`Target`] has chosen a cluster.
#[derive(Default)]
pub struct Choice {
    pub brokers: Vec<String>,
    pub cluster: Option<String>,
    pub dir: Dir,
    pub timeout_ms: Option<u64>,
    pub properties: Properties,
    pub yes: bool,
}

/// What the options, the variables and the files say together.
#[derive(Clone, Debug)]
struct Settings {
    /// The local cluster has none here.
    brokers: Vec<String>,
    /// Only a profile that is chosen by its name may change brokers which another profile protects.
    has_brokers_of_profile: bool,
    properties: Properties,
    /// These are the properties of the command line alone, without those of the profile.
    given: Properties,
    /// Messages call the properties so.
    source: String,
}

impl Target {
    pub fn of(choice: Choice) -> Target {
        let Choice { brokers, cluster, dir, timeout_ms, properties, yes } = choice;
        Target {
            bootstrap_server: brokers,
            cluster,
            command_config: None,
            command_property: Vec::new(),
            yes,
            dir,
            timeout_ms,
            of_tool: Some(properties),
            settings: OnceLock::new(),
        }
    }

    /// Each command calls this after its checks and before its first change, also in a dry run.
    /// `what` completes the sentence "cannot ...": "delete topic 'orders'".
    pub fn before_change(
        &self,
        effect: impl Into<Effect>,
        what: &str,
        is_dry_run: bool,
    ) -> Result<(), Failure> {
        self.settings()?;
        protection::before_change(effect.into(), what, is_dry_run)
    }

    /// Applies the protection of the cluster's id now, which otherwise the first connection does.
    pub fn identify(&self) -> Result<(), Failure> {
        if !self.named_brokers()?.is_empty() {
            if protection::is_watched() {
                let options = self.reach(self.own_access()?)?;
                on_thread(async || metadata(options).await)?;
            }
        } else if let Some(cluster) = Cluster::load_if_any(&self.dir.dir)? {
            let (id, brokers) = (&cluster.cluster_id, cluster.bootstrap());
            protection::sight(&Sighting { id, brokers, is_of_broker: false });
        }
        Ok(())
    }

    /// Every way to a cluster begins here, so the cluster is protected before it is reached.
    fn settings(&self) -> Result<&Settings, Failure> {
        if let Some(settings) = self.settings.get() {
            return Ok(settings);
        }
        let settings = self.read_settings()?;
        if self.of_tool.is_none() {
            keys::warn_of_ignored(&settings.properties);
            self.choosing_options().into_iter().for_each(note_chosen_cluster);
        }
        if self.yes {
            protection::consent();
        }
        let brokers = settings.brokers.join(",");
        if !brokers.is_empty() && !settings.has_brokers_of_profile {
            protect_addresses(&brokers)?;
        }
        protect_ids(self.name().filter(|_| settings.has_brokers_of_profile).as_deref());
        match self.name() {
            Some(name) if self.cluster.is_none() => {
                protection::announce(&format!("cluster '{name}' at {brokers}, by {NAME_VARIABLE}"))
            }
            None if self.variable(SERVER_VARIABLE).is_some() => {
                protection::announce(&format!("cluster at {brokers}, by {SERVER_VARIABLE}"));
            }
            _ => {}
        }
        let settings = self.settings.get_or_init(|| settings);
        self.doubt_variable(settings);
        Ok(settings)
    }

    /// A variable beats a file on the command line, but must not take a deletion to other brokers.
    fn doubt_variable(&self, settings: &Settings) {
        let is_local = settings.brokers.is_empty();
        let variable = match self.cluster {
            Some(_) => None,
            None => (REMOTE_VARIABLES.into_iter().chain(is_local.then_some(DIR_VARIABLE)))
                .find(|name| self.variable(name).is_some()),
        };
        let servers = resolved_value(&settings.given, SERVERS_KEY);
        let Some((variable, servers)) = variable.zip(servers) else { return };
        let file = self.command_config.as_deref().map(quoted_path);
        let rival = Rival { variable, servers, file: file.unwrap_or(SERVERS_KEY.to_owned()) };
        if rival.is_among(settings.brokers.clone()) {
            return;
        }
        let (target, given) = (self.clone(), settings.given.clone());
        protection::doubt(move || {
            // The login of the variable's profile is not sent to the file's brokers.
            let of_file = || {
                let access = Access::of(&resolved(&given, Providers::All)?, &rival.file)?;
                let options = access.options(addresses(&rival.servers, SERVERS_KEY)?);
                Ok(ClientOptions { connect_timeout: CONNECTION_SETUP, ..options })
            };
            match target.own_access().and_then(|access| target.reach(access)) {
                Ok(chosen) => rival.conflict(chosen, of_file()),
                Err(failure) => Some(format!("{variable} is set, and {}", failure.reason())),
            }
        });
    }

    /// Returns the options that have chosen a remote cluster. The values of `-X` are left out, because they may be secrets.
    fn choosing_options(&self) -> Option<String> {
        let brokers = self.bootstrap_server.join(",");
        let mut options = Vec::new();
        options.extend(self.cluster.as_ref().map(|name| format!("--cluster {name}")));
        options.extend((!brokers.is_empty()).then(|| format!("-b {brokers}")));
        options.extend(
            self.command_config
                .as_deref()
                .map(|file| format!("--command-config {}", quoted_path(file))),
        );
        options.extend((!self.command_property.is_empty()).then(|| "-X ...".to_owned()));
        (!options.is_empty()).then(|| options.join(" "))
    }

    /// The file overrides the profile, and `-X` overrides both. None of them lowers the protection of another.
    fn read_settings(&self) -> Result<Settings, Failure> {
        let (mut all, mut sources, mut providers) =
            (Properties::new(), Vec::new(), Providers::Declared);
        let (mut of_profile, mut has_brokers_of_profile) = (Properties::new(), false);
        if let Some(name) = self.name() {
            let profile = Profile::load(&name)?;
            protection::raise(profile.level, &format!("cluster '{name}'"));
            let brokers = value_of(&profile.properties, SERVERS_KEY).ok_or_else(|| {
                Failure::usage(format!("cannot use {}", profile.file.display()))
                    .because(format!("{SERVERS_KEY} is missing"))
            })?;
            of_profile.push((SERVERS_KEY.to_owned(), brokers.to_owned()));
            if !profile.is_line {
                has_brokers_of_profile = !self.has_brokers_as_property();
                sources.push(profile.file.display().to_string());
                (all, providers) = (profile.properties, Providers::All);
            }
        }
        let (source, of_file) = match &self.command_config {
            Some(path) => (path.display().to_string(), properties(path)?),
            None => (
                "the properties of the client".to_owned(),
                self.of_tool.clone().unwrap_or_default(),
            ),
        };
        let of_options = keys::of_options(&self.command_property)?;
        if !of_options.is_empty() {
            providers = Providers::All;
        }
        let given = merged(merged(Vec::new(), of_file.clone()), of_options.clone());
        for (source, given) in [(source, of_file), ("-X".to_owned(), of_options)] {
            if !given.is_empty() {
                protection::raise(Level::of(&given, &source)?, &format!("the cluster of {source}"));
                sources.push(source);
                all = merged(all, given);
            }
        }
        let properties = resolved(&all, providers)?;
        let brokers = self.choose_brokers(&properties, &resolved(&of_profile, providers)?)?;
        let source = sources.join(" with ");
        Ok(Settings { brokers, has_brokers_of_profile, properties, given, source })
    }

    fn choose_brokers(
        &self,
        all: &Properties,
        of_profile: &Properties,
    ) -> Result<Vec<String>, Failure> {
        let listed = |properties, place: &str| {
            value_of(properties, SERVERS_KEY).map_or(Ok(Vec::new()), |list| addresses(list, place))
        };
        match (self.name(), self.variable(SERVER_VARIABLE)) {
            (None, _) if !self.bootstrap_server.is_empty() => Ok(self.bootstrap_server.clone()),
            _ if self.has_brokers_as_property() => listed(all, SERVERS_KEY),
            (Some(name), _) => listed(of_profile, &format!("'{name}'")),
            (None, Some(brokers)) => addresses(&brokers, SERVER_VARIABLE),
            (None, None) if self.dir.is_named() || is_cluster(&self.dir.dir) => Ok(Vec::new()),
            (None, None) => listed(all, SERVERS_KEY),
        }
    }

    fn has_brokers_as_property(&self) -> bool {
        keys::of_options(&self.command_property)
            .is_ok_and(|given| value_of(&given, SERVERS_KEY).is_some())
    }

    pub fn timeout(&self) -> Duration {
        self.timeout_ms.map_or(DEFAULT_TIMEOUT, Duration::from_millis)
    }

    #[must_use]
    pub fn with_timeout(self, timeout_ms: u64) -> Target {
        Target { timeout_ms: Some(timeout_ms), ..self }
    }

    /// The brokers that the command line or the environment names; none: the local cluster.
    pub fn named_brokers(&self) -> Result<Vec<String>, Failure> {
        Ok(self.settings()?.brokers.clone())
    }

    /// Returns the properties of the profile, of `--command-config` and of `-X`, with their secrets.
    pub fn properties(&self) -> Result<&[(String, String)], Failure> {
        Ok(&self.settings()?.properties)
    }

    pub fn property(&self, key: &str) -> Result<Option<&str>, Failure> {
        Ok(value_of(self.properties()?, key))
    }

    /// Warns if `key` has another value than those which describe what the command does.
    pub fn warn_unless(&self, key: &str, in_effect: &[&str], advice: &str) -> Result<(), Failure> {
        if let Some(value) = self.property(key)?.filter(|value| !in_effect.contains(value)) {
            notice(&visible(&format!("warning: {key}={value} has no effect; {advice}")));
        }
        Ok(())
    }

    fn duration(&self, key: &str) -> Result<Option<Duration>, Failure> {
        let Some(value) = self.property(key)? else { return Ok(None) };
        let ms = value.parse().map_err(|_| {
            Failure::usage(visible(&format!("{key}={value} is not a number of milliseconds")))
                .next("a client property has no unit: write 90000 for 1m30s")
        })?;
        Ok(Some(Duration::from_millis(ms)))
    }

    /// The cluster's name, if it is chosen by that.
    pub fn name(&self) -> Option<String> {
        let given =
            self.variable(NAME_VARIABLE).filter(|_| self.variable(SERVER_VARIABLE).is_none());
        self.cluster.clone().or(given)
    }

    /// A variable counts only if the command line names no cluster.
    fn variable(&self, name: &str) -> Option<String> {
        let counts = self.bootstrap_server.is_empty()
            && !self.dir.is_named()
            && !self.has_brokers_as_property();
        variable(name).filter(|_| counts)
    }

    /// Returns the user's own TLS and login. Without them, a local cluster is reached with its own certificates.
    pub fn own_access(&self) -> Result<Option<Access>, Failure> {
        let Settings { properties, source, .. } = self.settings()?;
        let is_given = self.command_config.is_some()
            || [PROTOCOL_KEY, "peer.tls.key"].iter().any(|key| value_of(properties, key).is_some());
        is_given.then(|| Access::of(properties, source)).transpose()
    }

    pub fn access(&self) -> Result<Access, Failure> {
        self.access_or(Access::default())
    }

    /// Returns the user's own TLS and login, or else `default`.
    pub fn access_or(&self, default: Access) -> Result<Access, Failure> {
        Ok(self.own_access()?.unwrap_or(default))
    }

    pub fn client(&self) -> Result<Client, Failure> {
        self.options(self.own_access()?).map(Client::new)
    }

    /// Without `access`: none for named brokers, and its own for a local cluster.
    pub fn options(&self, access: Option<Access>) -> Result<ClientOptions, Failure> {
        let options = self.reach(access)?;
        let of_file = self
            .property(SERVERS_KEY)?
            .filter(|_| self.bootstrap_server.is_empty() && !self.dir.is_named());
        let is_used =
            |address| options.bootstrap.iter().any(|used| comparable(used) == comparable(address));
        if of_file.is_some_and(|all| !all.split(',').any(is_used)) {
            notice(&format!(
                "warning: {SERVERS_KEY} is not used, but {}; -b chooses other brokers",
                options.bootstrap.join(",")
            ));
        }
        Ok(options)
    }

    fn reach(&self, access: Option<Access>) -> Result<ClientOptions, Failure> {
        let named = self.named_brokers()?;
        let (options, refusal) = match named.is_empty() {
            // Its supervisor starts nodes again that have ended.
            true => {
                let cluster = self.dir.cluster_with_brokers()?;
                let options = match &access {
                    Some(access) => cluster.options_with(access),
                    None => cluster.client_options(),
                };
                (self.dir.avoiding_cuts(&cluster, options), DEFAULT_TIMEOUT)
            }
            false => {
                let options = access.unwrap_or_default().options(named);
                (ClientOptions { connect_timeout: CONNECTION_SETUP, ..options }, REFUSAL)
            }
        };
        let total = self
            .duration("default.api.timeout.ms")?
            .filter(|_| self.timeout_ms.is_none())
            .unwrap_or(self.timeout());
        let setup = self.duration("socket.connection.setup.timeout.ms")?;
        let request = self.duration("request.timeout.ms")?;
        Ok(ClientOptions {
            client_id: self.property("client.id")?.unwrap_or(&options.client_id).to_owned(),
            connect_timeout: setup.unwrap_or(options.connect_timeout).min(total),
            request_timeout: request.unwrap_or(options.request_timeout).min(total),
            total_timeout: total,
            refusal_timeout: self.timeout_ms.map_or(refusal, Duration::from_millis),
            delays: Delays::reported_by(report_delay),
            ..options
        })
    }

    /// Returns the registry at these URLs, with the login and the TLS in the properties.
    pub fn registry_at(&self, urls: &str) -> Result<Registry, Failure> {
        let properties = self.with_tls("schema.registry.")?;
        if self.name().is_none() || self.property(keys::REGISTRY_KEY)? != Some(urls) {
            protect_addresses(urls)?;
        }
        Registry::at(urls, &properties, self.timeout())
    }

    /// That of the local cluster, unless other brokers are named.
    pub fn local_registry(&self) -> Result<Option<Registry>, Failure> {
        if !self.named_brokers()?.is_empty() {
            return Ok(None);
        }
        let Some(cluster) = Cluster::load_if_any(&self.dir.dir)? else { return Ok(None) };
        self.dir.check_that_it_runs()?;
        self.registry_of(&cluster)
    }

    /// Returns the registry of the local cluster, with the user's own login if there is one.
    pub fn registry_of(&self, cluster: &Cluster) -> Result<Option<Registry>, Failure> {
        let is_own = cluster.secure && self.own_access()?.is_some();
        let own = is_own.then(|| self.with_tls("")).transpose()?;
        cluster.registry(&self.dir.dir, own.as_deref(), self.timeout())
    }

    fn with_tls(&self, prefix: &str) -> Result<Properties, Failure> {
        let Settings { properties, source, .. } = self.settings()?;
        with_javas_tls(properties, prefix)
            .map_err(|why| Failure::usage(format!("cannot use {source}")).because(why))
    }
}
