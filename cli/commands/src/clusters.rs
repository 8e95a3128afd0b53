//! `kraft clusters`.

use std::path::{self, PathBuf};

use kraft_admin::access::keys::{
    self, PROTOCOL_KEY, Properties, REGISTRY_KEY, SERVERS_KEY, merged, value_of,
};
use kraft_admin::access::resolved_value;
use kraft_admin::access::{Access, properties};
use kraft_admin::block_on;
use kraft_admin::protection::{CONFIRM_KEY, ID_KEY, Level, READ_ONLY_KEY};
use kraft_local::named_clusters::{self, Profile};
use kraft_local::target::{Choice, Target, addresses};
use kraft_output::{
    Context, Failure, OutputArgs, command, list, notice, or_dash, table, warn, without_secrets,
};
use kraft_sasl::oauth::file_path;
use serde::Serialize;

use crate::schemas::RegistryArgs;

const TOKEN_KEY: &str = "sasl.oauthbearer.token.endpoint.url";
/// People also add clusters that they cannot reach at present, and should not wait long for them.
const LEARNING_MS: u64 = 5_000;

/// Name your clusters, with their addresses, logins and protection
///
/// Other commands choose one with --cluster NAME or KRAFT_CLUSTER. Each is an ordinary file of a Kafka
/// client, ~/.config/kraft/clusters/NAME.properties.
#[derive(Debug, clap::Args)]
pub struct ClustersArgs {
    #[command(subcommand)]
    command: ClustersCommand,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum ClustersCommand {
    /// List the named clusters, without their secrets
    ///
    /// JSON: [{name, bootstrap: [HOST:PORT], protocol, mechanism, schema_registry: [URL], read_only, confirm, file,
    /// cluster_id}]
    #[command(visible_alias = "ls")]
    List,
    Add(AddArgs),
    /// Connect to a named cluster and to its schema registry, and log in
    ///
    /// JSON: {name, cluster_id, brokers, topics, subjects}
    Test {
        /// The cluster's name
        #[arg(value_name = "NAME")]
        cluster: String,
        /// The time after which the command fails, in milliseconds
        #[arg(long, value_name = "MS", default_value_t = 15_000)]
        timeout_ms: u64,
    },
    /// Delete a profile. The cluster itself is not changed
    ///
    /// JSON: {name, file, dry_run}
    #[command(visible_alias = "rm")]
    Remove {
        /// The cluster's name
        #[arg(value_name = "NAME")]
        cluster: String,
        /// Only say what would be deleted
        #[arg(long)]
        dry_run: bool,
    },
}

/// Write a profile, which only you can read
///
/// A placeholder keeps a secret out of it: -X 'sasl.password=${env:NAME}', or '${file:PATH}'.
/// With --read-only or --confirm it asks the cluster for its id, to protect it at any address.
///
/// JSON: {name, file, dry_run}
#[derive(Debug, clap::Args)]
struct AddArgs {
    /// The cluster's name
    name: String,
    /// Some brokers of the cluster [default: bootstrap.servers of --command-config]
    #[arg(long, short, value_name = "HOST:PORT")]
    bootstrap_server: Vec<String>,
    /// Copy the properties in this file of a Java client, of librdkafka or of kcat
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// One property, such as security.protocol=SASL_SSL; can be given several times
    #[arg(long, short = 'X', value_name = "KEY=VALUE")]
    command_property: Vec<String>,
    /// The cluster's schema registry
    #[arg(long, value_name = "URL")]
    schema_registry: Option<String>,
    /// Refuse every command that would change the cluster
    #[arg(long)]
    read_only: bool,
    /// Ask before a destructive change, unless the command has --yes
    #[arg(long, conflicts_with = "read_only")]
    confirm: bool,
    /// Replace the profile with this name
    #[arg(long)]
    replace: bool,
    /// Check the profile, but do not write it
    #[arg(long)]
    dry_run: bool,
}

#[derive(Serialize)]
struct Listed {
    name: String,
    bootstrap: Vec<String>,
    protocol: String,
    mechanism: Option<String>,
    schema_registry: Vec<String>,
    read_only: bool,
    confirm: bool,
    file: PathBuf,
    cluster_id: Option<String>,
}

#[derive(Serialize)]
struct Tested<'a> {
    name: &'a str,
    cluster_id: Option<String>,
    brokers: usize,
    topics: usize,
    subjects: Option<usize>,
}

#[derive(Serialize)]
struct Edited<'a> {
    name: &'a str,
    file: PathBuf,
    dry_run: bool,
}

pub fn run(args: &ClustersArgs) -> Result<(), Failure> {
    let (edited, done) = match &args.command {
        ClustersCommand::List => return list_all(args.output),
        ClustersCommand::Test { cluster, timeout_ms } => {
            return block_on(test(cluster, *timeout_ms, args.output));
        }
        ClustersCommand::Add(new) => (add(new)?, "written"),
        ClustersCommand::Remove { cluster, dry_run } => (remove(cluster, *dry_run)?, "deleted"),
    };
    args.output.answer(&edited, |Edited { name, file, dry_run }| {
        format!(
            "cluster '{name}': {} {} {done}",
            file.display(),
            if *dry_run { "would be" } else { "is" }
        )
    })
}

/// A profile that cannot be read does not hide the others.
fn list_all(output: OutputArgs) -> Result<(), Failure> {
    let (mut all, mut result) = (Vec::new(), Ok(()));
    for name in named_clusters::names()? {
        match Profile::load(&name) {
            Ok(profile) => all.push(Listed::of(name, &profile)),
            Err(failure) => result = Err(failure.printed()),
        }
    }
    let header = ["name", "brokers", "protocol", "login", "registry", "protection"];
    output.answer(&all, |all| table(&header, all.iter().map(Listed::row)))?;
    result
}

impl Listed {
    fn of(name: String, profile: &Profile) -> Listed {
        let word = |key| Some(without_secrets(value_of(&profile.properties, key)?).to_uppercase());
        let addresses = |key| {
            let all = without_secrets(value_of(&profile.properties, key).unwrap_or_default());
            all.split_terminator(',').map(|address| without_login(address.trim())).collect()
        };
        Listed {
            cluster_id: named_clusters::known_id(&name),
            name,
            bootstrap: addresses(SERVERS_KEY),
            protocol: word(PROTOCOL_KEY).unwrap_or_else(|| "PLAINTEXT".to_owned()),
            mechanism: word("sasl.mechanism"),
            schema_registry: addresses(REGISTRY_KEY),
            read_only: profile.level == Level::ReadOnly,
            confirm: profile.level == Level::Confirm,
            file: profile.file.clone(),
        }
    }

    fn row(&self) -> Vec<String> {
        let protection =
            self.read_only.then_some("read-only").or(self.confirm.then_some("confirm"));
        vec![
            self.name.clone(),
            list(&self.bootstrap),
            self.protocol.clone(),
            or_dash(self.mechanism.as_ref()),
            list(&self.schema_registry),
            or_dash(protection),
        ]
    }
}

fn without_login(url: &str) -> String {
    let Some((front, host)) = url.rsplit_once('@') else { return url.to_owned() };
    front
        .split_once("://")
        .map_or_else(|| host.to_owned(), |(scheme, _)| format!("{scheme}://{host}"))
}

async fn test(name: &str, timeout_ms: u64, output: OutputArgs) -> Result<(), Failure> {
    let target = Target::of(Choice {
        cluster: Some(name.to_owned()),
        timeout_ms: Some(timeout_ms),
        ..Choice::default()
    });
    keys::warn_of_ignored(target.properties()?);
    let (client, failed) = (target.client()?, || format!("cannot reach cluster '{name}'"));
    let mut metadata = client.metadata(None).await.doing(failed)?;
    // Metadata lists a broker for a while after it is fenced.
    let registered = client.describe_cluster().await.doing(failed)?.brokers;
    for fenced in registered.iter().filter(|broker| broker.is_fenced) {
        // Still true: no client is sent to a fenced broker, and the table does not have it.
        warn(format!("broker {} is fenced, and is not tested", fenced.broker_id.0));
        metadata.brokers.remove(&fenced.broker_id.0);
    }
    // The addresses that brokers advertise may fail although the bootstrap server answers.
    for broker in metadata.brokers.values() {
        kraft_client::Connection::open(&broker.address(), client.options())
            .await
            .doing(|| format!("cannot reach the address that broker {} advertises", broker.id))?;
    }
    let subjects = match target.property(REGISTRY_KEY)? {
        Some(_) => {
            Some(RegistryArgs { schema_registry: None }.any(&target)?.subjects().await?.len())
        }
        None => None,
    };
    let (brokers, topics) =
        (metadata.brokers.len(), metadata.topics.values().filter(|topic| !topic.internal).count());
    output.answer(
        &Tested { name, cluster_id: metadata.cluster_id, brokers, topics, subjects },
        |tested| {
            let row = vec![
                name.to_owned(),
                or_dash(tested.cluster_id.as_ref()),
                brokers.to_string(),
                topics.to_string(),
                or_dash(subjects),
            ];
            table(&["name", "cluster id", "brokers", "topics", "subjects"], [row])
        },
    )
}

fn add(args: &AddArgs) -> Result<Edited<'_>, Failure> {
    let name = &args.name;
    let (file, failed) = (named_clusters::path_of(name)?, format!("cannot add cluster '{name}'"));
    if !args.replace && named_clusters::names()?.contains(name) {
        return Err(Failure::new(failed)
            .because("the name is in use")
            .next("pass --replace, or choose another name"));
    }
    let (all, source) = (args.properties()?, "the new profile");
    let Some(brokers) = value_of(&all, SERVERS_KEY) else {
        return Err(Failure::usage(failed).because("it has no brokers").next("pass -b HOST:PORT"));
    };
    // A secret need not be there yet.
    if !brokers.contains("${") {
        addresses(brokers, SERVERS_KEY)?;
    }
    if all.iter().any(|(_, value)| value.contains("${")) {
        notice(&format!(
            "the profile has placeholders: {:#} checks it",
            command!("kraft clusters test {}", name)
        ));
    } else {
        Access::of(&all, source)?;
    }
    let level = Level::of(&all, source)?;
    let is_unknown =
        resolved_value(&all, SERVERS_KEY).is_some_and(|brokers| brokers.contains("${"));
    if level > Level::Open && is_unknown && value_of(&all, ID_KEY).is_none() {
        return Err(Failure::usage(failed)
            .because("the placeholder in its address has no value, so the profile would protect no cluster")
            .next(format!("set that variable or write that file, or pass -X {ID_KEY}=ID")));
    }
    if Profile::load(name).is_ok_and(|old| old.level > level) {
        // Still true: --replace asks for a profile with only the new options.
        warn("the new profile does not have the --read-only or --confirm of the old one");
    }
    keys::warn_of_ignored(&all);
    if !args.dry_run {
        named_clusters::save(&file, &all)?;
        named_clusters::forget_id(&file)?;
        if level > Level::Open && value_of(&all, ID_KEY).is_none() {
            learn_id(name);
        }
    }
    Ok(Edited { name, file, dry_run: args.dry_run })
}

/// The first connection by a profile's name learns the id.
fn learn_id(name: &str) {
    let (cluster, timeout_ms) = (Some(name.to_owned()), Some(LEARNING_MS));
    if let Err(failure) = Target::of(Choice { cluster, timeout_ms, ..Choice::default() }).identify()
    {
        // Still true: its addresses are known, and protected.
        warn(format!(
            "the cluster's id is unknown, so only its addresses are protected: {}. \
             {:#} learns it, as does any command with its name",
            failure.reason(),
            command!("kraft clusters test {}", name)
        ));
    }
}

impl AddArgs {
    fn properties(&self) -> Result<Properties, Failure> {
        let of_flags = [
            (SERVERS_KEY, Some(self.bootstrap_server.join(",")).filter(|list| !list.is_empty())),
            (REGISTRY_KEY, self.schema_registry.clone()),
            (READ_ONLY_KEY, self.read_only.then(|| true.to_string())),
            (CONFIRM_KEY, self.confirm.then(|| true.to_string())),
        ];
        let sources = [
            self.command_config.as_deref().map(properties).transpose()?.unwrap_or_default(),
            keys::of_options(&self.command_property)?,
            of_flags
                .into_iter()
                .filter_map(|(key, value)| Some((key.to_owned(), value?)))
                .collect(),
        ];
        let mut all = sources.into_iter().fold(Vec::new(), merged);
        // A profile is used from any directory.
        let here = path::absolute(".").doing(|| "cannot use the working directory".to_owned())?;
        let absolute = |path: &str| here.join(path).display().to_string();
        for (key, value) in &mut all {
            if key.ends_with(".location")
                && !["", "probe"].contains(&value.trim())
                && !value.starts_with("${")
            {
                *value = absolute(value.trim());
            }
            if key == TOKEN_KEY
                && let Some(path) = file_path(value.trim()).filter(|path| !path.starts_with("${"))
            {
                *value = format!("file:{}", absolute(path));
            }
            for opening in ["${file:", "${directory:"] {
                if let Some((before, rest)) = value.split_once(opening) {
                    let paths = Vec::from_iter(rest.split(opening).map(absolute));
                    *value = format!("{before}{opening}{}", paths.join(opening));
                }
            }
        }
        Ok(all)
    }
}

fn remove(name: &str, dry_run: bool) -> Result<Edited<'_>, Failure> {
    let failed = || format!("cannot remove cluster '{name}'");
    let Some(file) =
        named_clusters::path_of(name).ok().filter(|file| file.symlink_metadata().is_ok())
    else {
        let place = Profile::load(name)?.file;
        return Err(Failure::new(failed())
            .because(format!("it is a line of {}", place.display()))
            .next("delete the line with an editor"));
    };
    if !dry_run {
        std::fs::remove_file(&file).doing(failed)?;
        named_clusters::forget_id(&file)?;
        if let Ok(line) = Profile::load(name) {
            // Still true: the profile that the user has named is removed.
            warn(format!("{} still has this name, without protection", line.file.display()));
        }
    }
    Ok(Edited { name, file, dry_run })
}
