//! `kraft users`.

use std::collections::BTreeSet;
use std::io::{BufRead, IsTerminal, Read};
use std::path::{Path, PathBuf};

use kraft_admin::block_on;
use kraft_admin::requests::preconditions::check_cluster_change;
use kraft_admin::requests::users::{self, ITERATIONS, User};
use kraft_client::{Client, ScramMechanism, Secret};
use kraft_formats::input::FileLimit;
use kraft_local::cluster::{Cluster, NewClient, add_client};
use kraft_local::target::Effect;
use kraft_local::target::{Action, Target};
use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure, OutputArgs, command, quoted_path, table, visible, warn};
use serde::Serialize;
use serde_json::json;

/// List, add and remove users who log in by SCRAM, and make certificates for others
///
/// JSON: list: [{name, mechanisms: [{name, iterations}]}]; add: {name, mechanism, new, dry_run}; remove:
/// [{name, mechanism, done}]; certificate: {user, properties, conf}.
#[derive(Debug, clap::Args)]
pub struct UsersArgs {
    #[command(subcommand)]
    command: UsersCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum UsersCommand {
    /// List the users with their SCRAM mechanisms
    #[command(visible_alias = "ls")]
    List,
    /// Add a user, or change the password. It comes from a file or from standard input
    #[command(visible_alias = "passwd")]
    Add {
        /// The user's name
        name: String,
        /// The file with the password in its first line
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
        /// The SASL mechanism: SCRAM-SHA-256 or SCRAM-SHA-512
        #[arg(long, default_value = "SCRAM-SHA-512", value_parser = mechanism)]
        mechanism: ScramMechanism,
        /// Only check whether it is possible
        #[arg(long)]
        dry_run: bool,
    },
    /// Make a certificate for a client of the local cluster, which 'kraft up --secure' has started
    ///
    /// A certificate cannot be revoked, but its permissions can be removed: kraft acls remove --user CN=NAME
    Certificate {
        /// The user's name
        name: String,
        /// Only check whether it is possible
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove users. Their connections are closed
    Remove {
        /// The names of the users
        #[arg(required = true)]
        names: Vec<String>,
        /// Remove only the password for SCRAM-SHA-256 or SCRAM-SHA-512
        #[arg(long, value_parser = mechanism)]
        mechanism: Option<ScramMechanism>,
        /// Only show the passwords that would be removed
        #[arg(long)]
        dry_run: bool,
    },
}

/// What has become of one password.
#[derive(Serialize)]
struct Removal<'a> {
    name: &'a str,
    mechanism: &'static str,
    done: &'static str,
}

/// The instructions for using a new certificate.
fn next_steps(client: &NewClient) -> String {
    let NewClient { user, properties, conf } = client;
    format!(
        "a certificate for the user '{user}', who may do nothing yet: {}\n  \
         Java: --command-config {}\n  librdkafka: kcat -F {} -L",
        command!("kraft acls allow {} read --topic TOPIC", user),
        quoted_path(properties),
        quoted_path(conf)
    )
}

fn mechanism(text: &str) -> Result<ScramMechanism, String> {
    let found = ScramMechanism::from_name(&text.to_ascii_uppercase());
    found.ok_or_else(|| "expected SCRAM-SHA-256 or SCRAM-SHA-512".to_owned())
}

pub fn run(args: &UsersArgs) -> Result<(), Failure> {
    let client = || args.target.client();
    match &args.command {
        UsersCommand::List => {
            let users = block_on(users::list(&client()?, None))?;
            args.output.answer(&users, |users| user_table(users))
        }
        UsersCommand::Add { name, password_file, mechanism, dry_run } => {
            let client = client()?;
            let password = match password_file {
                Some(file) => read_password(file)?,
                None => ask_password()?,
            };
            block_on(args.add(&client, name, *mechanism, &password, *dry_run))
        }
        UsersCommand::Certificate { name, dry_run } => {
            if args.target.named_brokers().is_ok_and(|brokers| !brokers.is_empty()) {
                return Err(Failure::usage("only a local cluster issues certificates")
                    .next("name it with --dir"));
            }
            args.target.identify()?;
            args.target.before_change(Effect::Changes, "issue a certificate", *dry_run)?;
            let dir = &args.target.dir.dir;
            let made = add_client(dir, &Cluster::load(dir)?, name, *dry_run)?;
            args.output.answer(&made, |made| match dry_run {
                true => format!("a certificate for the user '{}' could be made", made.user),
                false => next_steps(made),
            })
        }
        UsersCommand::Remove { names, mechanism, dry_run } => block_on(args.remove(
            &client()?,
            names.iter().collect_by_insert(),
            *mechanism,
            *dry_run,
        )),
    }
}

impl UsersArgs {
    async fn add(
        &self,
        client: &Client,
        name: &str,
        mechanism: ScramMechanism,
        password: &Secret,
        is_dry_run: bool,
    ) -> Result<(), Failure> {
        let what = format!("set the password of '{name}'");
        if name.is_empty() {
            return Err(Failure::new(format!("cannot {what}")).because("the name is empty"));
        }
        warn_of_odd_name(name);
        check_cluster_change(client, &what, is_dry_run).await?;
        // The permission to set passwords may come without that to list them.
        let known = users::mechanisms(client, name).await.ok();
        let replaces = known.as_ref().map(|known| known.contains(&mechanism));
        self.target.before_change(Action::SetPassword { replaces }, &what, is_dry_run)?;
        if !is_dry_run {
            users::set(client, name, mechanism, password, ITERATIONS).await?;
        }
        let is_new = known.map(|known| known.is_empty());
        let answer = json!({"name": name, "mechanism": mechanism.name(), "new": is_new, "dry_run": is_dry_run});
        self.output.answer(&answer, |_| {
            let has = if is_dry_run { "would get" } else { "has" };
            let remark = if is_new == Some(true) { ", as a new user" } else { "" };
            format!("'{}' {has} a password for {mechanism}{remark}", visible(name))
        })
    }

    async fn remove(
        &self,
        client: &Client,
        names: BTreeSet<&String>,
        only: Option<ScramMechanism>,
        is_dry_run: bool,
    ) -> Result<(), Failure> {
        names.iter().for_each(|name| warn_of_odd_name(name));
        let quoted = Vec::from_iter(names.iter().map(|name| format!("user '{name}'")));
        let what = format!("remove {}", quoted.join(", "));
        check_cluster_change(client, &what, is_dry_run).await?;
        let passwords = users::passwords(client, names.into_iter(), only, &what).await?;
        self.target.before_change(Action::RemovePassword, &what, is_dry_run)?;
        let (mut removals, mut result) = (Vec::new(), Ok(()));
        for (name, mechanism) in passwords {
            let done = if is_dry_run {
                "would be removed"
            } else if result.is_err() {
                "not tried"
            } else {
                let removed = client.remove_password(name, mechanism).await;
                result = removed.doing(|| format!("cannot remove '{name}'"));
                if result.is_ok() { "removed" } else { "failed" }
            };
            removals.push(Removal { name, mechanism: mechanism.name(), done });
        }
        let line = |Removal { name, mechanism, done }: &Removal<'_>| {
            format!("'{}' with {mechanism}: {done}", visible(name))
        };
        result.and(
            self.output.answer(&removals, |all| Vec::from_iter(all.iter().map(line)).join("\n")),
        )
    }
}

/// Kafka takes any text as a name, so these are not refused.
fn warn_of_odd_name(name: &str) {
    let why = match name.split_once(':') {
        Some((kind, rest)) if kind.eq_ignore_ascii_case("user") => {
            format!("the user whom ACLs call so is '{rest}'")
        }
        _ if name.trim() != name => "it begins or ends with white space".to_owned(),
        _ if name.contains('*') => "it is no pattern".to_owned(),
        _ => return,
    };
    // Still true: the command takes the name as the user has written it.
    warn(format!("'{name}' is taken as the name, letter by letter; {why}"));
}

/// The first line of a file.
pub(crate) fn read_password(path: &Path) -> Result<Secret, Failure> {
    let failed = || format!("cannot read the password in '{}'", path.display());
    let text = Secret::new(FileLimit::SETTINGS.read_to_string(path).doing(failed)?);
    password(&text).map_err(|why| Failure::new(failed()).because(why))
}

fn ask_password() -> Result<Secret, Failure> {
    let input = std::io::stdin().lock();
    if input.is_terminal() {
        eprintln!("The new password (it is visible):");
    }
    let mut text = Vec::new();
    let failed = || "cannot read the password from standard input".to_owned();
    let mut input = input.take((FileLimit::SETTINGS.mebibytes << 20) + 1);
    input
        .read_until(b'\n', &mut text)
        .and_then(|read| FileLimit::SETTINGS.check(read as u64))
        .doing(failed)?;
    password(&Secret::new(text)).map_err(|why| Failure::new(failed()).because(why))
}

fn password(text: &Secret) -> Result<Secret, &'static str> {
    let first = text.expose().split(|&byte| byte == b'\n').next().unwrap_or_default();
    let first = first.strip_suffix(b"\r").unwrap_or(first);
    if first.is_empty() { Err("it is empty") } else { Ok(Secret::new(first)) }
}

fn user_table(users: &[User]) -> String {
    if users.is_empty() {
        return "no users".to_owned();
    }
    let mechanisms = |user: &User| {
        let names: Vec<_> = user.mechanisms.iter().map(|mechanism| mechanism.name).collect();
        names.join(" ")
    };
    table(
        &["user", "mechanisms"],
        users.iter().map(|user| vec![user.name.clone(), mechanisms(user)]),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_the_first_line() {
        let of = |text: &str| password(&Secret::new(text));
        assert_eq!(of("a b \r\nc"), Ok(Secret::new("a b ")));
        assert_eq!(of("word"), Ok(Secret::new("word")));
        assert!(of("\n").is_err() && of("").is_err());
    }
}
