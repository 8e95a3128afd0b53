//! `kraft users`.

use std::io::{BufRead, IsTerminal, Read};
use std::path::{Path, PathBuf};

use kraft_admin::block_on;
use kraft_admin::requests::users::{self, ITERATIONS, User};
use kraft_client::{ScramMechanism, Secret};
use kraft_formats::input::{Content, Decoded, FileLimit};
use kraft_local::cluster::{Cluster, NewClient, add_client};
use kraft_local::target::Target;
use kraft_output::{Context, Failure, OutputArgs, line, table, visible};

/// List, add and remove users who log in by SCRAM, and make certificates for others
///
/// JSON: list: [{name, mechanisms: [{name, iterations}]}]; certificate: {user, properties, conf}.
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
    #[command(alias = "ls")]
    List,
    /// Add a user, or change the password. It comes from a file or from standard input
    #[command(alias = "passwd")]
    Add {
        /// The user's name
        name: String,
        /// The file with the password in its first line
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
        /// The SASL mechanism: SCRAM-SHA-256 or SCRAM-SHA-512
        #[arg(long, default_value = "SCRAM-SHA-512", value_parser = mechanism)]
        mechanism: ScramMechanism,
    },
    /// Make a certificate for a client of the local cluster, which 'kraft up --secure' has started
    Certificate {
        /// The user's name
        name: String,
    },
    /// Remove a user. Its connections are closed
    Remove {
        /// The user's name
        name: String,
        /// Remove only the password for SCRAM-SHA-256 or SCRAM-SHA-512
        #[arg(long, value_parser = mechanism)]
        mechanism: Option<ScramMechanism>,
    },
}

/// The instructions for using a new certificate.
fn next_steps(client: &NewClient) -> String {
    let NewClient { user, properties, conf } = client;
    format!(
        "a certificate for the user '{user}', who may do nothing yet: kraft acls allow {user} read --topic TOPIC\n  \
         Java: --command-config {}\n  librdkafka: kcat -F {} -L",
        properties.display(),
        conf.display()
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
        UsersCommand::Add { name, password_file, mechanism } => {
            let client = client()?;
            let password = match password_file {
                Some(file) => read_password(file)?,
                None => ask_password()?,
            };
            block_on(users::set(&client, name, *mechanism, &password, ITERATIONS))?;
            line(&format!("'{}' has a password for {mechanism}", visible(name)))
        }
        UsersCommand::Certificate { name } => {
            let dir = &args.target.dir.dir;
            let made = add_client(dir, &Cluster::load(dir)?, name)?;
            args.output.answer(&made, next_steps)
        }
        UsersCommand::Remove { name, mechanism } => {
            block_on(users::remove(&client()?, name, *mechanism))?;
            line(&format!("'{}' is removed", visible(name)))
        }
    }
}

/// The first line of a file.
pub fn read_password(path: &Path) -> Result<Secret, Failure> {
    let failed = || format!("cannot read the password in '{}'", path.display());
    let decoded =
        FileLimit::SETTINGS.open(path).and_then(|it| Decoded::new(Box::new(it), Content::Bytes));
    let text = Secret::new(
        FileLimit::SETTINGS.read_from(&mut decoded.doing(failed)?.bytes).doing(failed)?,
    );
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
