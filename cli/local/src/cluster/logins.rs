//! The first users of a cluster of `kraft up --secure`, who log in with passwords.
//!
//! Their profiles are written with the cluster's directory. Users and ACLs are metadata, so they are added
//! when the cluster first runs, by a client with the certificate of the super user.

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::{try_join_all, try_join4};
use kraft_admin::access::Access;
use kraft_admin::requests::users::{self, ITERATIONS};
use kraft_client::{Client, ClientError, ScramMechanism};
use kraft_model::access::{
    ANY, Acl, AclFilter, Entry, Operation, Pattern, PatternFilter, PatternType, Permission,
    Principal, ResourceType,
};
use kraft_output::{Context, Failure, quoted_path};
use uuid::Uuid;

use super::layout::Cluster;
use super::readiness::READY_LIMIT;
use super::secure::{self, ADMIN, APP, escaped, save};

const MECHANISM: ScramMechanism = ScramMechanism::Sha512;
/// This file exists until the users are added. A later start must not bring back a removed user.
const PENDING: &str = "users-pending";
const POLL: Duration = Duration::from_millis(5);

/// A user's profiles for Java and for librdkafka.
fn profiles(dir: &Path, user: &str) -> [PathBuf; 2] {
    ["properties", "conf"].map(|kind| secure::dir(dir).join(format!("{user}.{kind}")))
}

/// `None` for a cluster of a release without logins.
pub(super) fn of_admin(dir: &Path) -> Option<Access> {
    Access::read(&profiles(dir, ADMIN)[0]).ok()
}

/// Chooses the passwords, and writes them into the profiles.
pub(super) fn save_profiles(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    let bootstrap = cluster.login_bootstrap().join(",");
    if bootstrap.is_empty() {
        return Ok(());
    }
    let ca = secure::dir(dir).join("clients-ca.pem").display().to_string();
    let common = format!(
        "bootstrap.servers={bootstrap}\nsecurity.protocol=SASL_SSL\nsasl.mechanism={MECHANISM}\n"
    );
    for user in [ADMIN, APP] {
        let (password, [properties, conf]) = (Uuid::new_v4().simple(), profiles(dir, user));
        let javas = format!(
            "{common}ssl.truststore.type=PEM\nssl.truststore.location={ca}\n\
             sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
             username=\"{user}\" password=\"{password}\";\n"
        );
        save(&properties, escaped(&javas).as_bytes())?;
        let librdkafkas = format!(
            "{common}ssl.ca.location={ca}\nsasl.username={user}\nsasl.password={password}\n"
        );
        save(&conf, librdkafkas.as_bytes())?;
    }
    save(&secure::dir(dir).join(PENDING), b"")
}

/// Adds the users to a cluster that is ready, if that is still to do, and waits until all brokers know them.
pub async fn add_first_users(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    let pending = secure::dir(dir).join(PENDING);
    if !pending.exists() {
        return Ok(());
    }
    let failed = || format!("cannot add the users '{ADMIN}' and '{APP}'");
    let of_broker = |address| Client::new(cluster.access.options(vec![address]));
    let brokers: Vec<Client> = cluster.bootstrap().into_iter().map(of_broker).collect();
    let Some(client) = brokers.first() else { return Ok(()) };
    // The requests below share this connection.
    client.any().await.doing(failed)?;
    let allowed = async { client.create_acls(&acls_of_app()).await.doing(failed) };
    let known = async { try_join_all(brokers.iter().map(wait_until_known)).await.doing(failed) };
    let all = try_join4(allowed, add(client, dir, ADMIN), add(client, dir, APP), known);
    let late = |_| Failure::new(failed()).because("a broker does not receive them");
    tokio::time::timeout(READY_LIMIT, all).await.map_err(late)??;
    // Another command may have done the same meanwhile.
    let removed = std::fs::remove_file(&pending);
    if pending.exists() { removed.doing(failed) } else { Ok(()) }
}

async fn add(client: &Client, dir: &Path, user: &str) -> Result<(), Failure> {
    let [properties, _] = profiles(dir, user);
    let access = Access::read(&properties)?;
    let missing = || Failure::new(format!("{} has no password", properties.display()));
    let login = access.login().ok_or_else(missing)?;
    users::set(client, user, MECHANISM, &login.password, ITERATIONS).await
}

/// Everything except operations on the cluster.
fn acls_of_app() -> [Acl; 3] {
    [ResourceType::Topic, ResourceType::Group, ResourceType::TransactionalId].map(|resource| Acl {
        on: Pattern { resource, pattern: PatternType::Literal, name: ANY.to_owned() },
        entry: Entry {
            principal: Principal::user(APP),
            host: ANY.to_owned(),
            operation: Operation::All,
            permission: Permission::Allow,
        },
    })
}

async fn wait_until_known(broker: &Client) -> Result<(), ClientError> {
    let of_app = AclFilter {
        resource: None,
        pattern: PatternFilter::Any,
        name: None,
        principal: Some(Principal::user(APP).as_str().to_owned()),
        host: None,
        operation: None,
        permission: None,
    };
    loop {
        let users = broker.users(None).await?;
        let has = |name| users.iter().any(|user| user.name == name);
        if has(ADMIN) && has(APP) && !broker.acls(&of_app).await?.is_empty() {
            return Ok(());
        }
        tokio::time::sleep(POLL).await;
    }
}

/// The lines with which clients connect. Empty for a cluster that does not encrypt.
pub fn how_to_connect(dir: &Path, cluster: &Cluster) -> String {
    let lines = |who: &str, servers: Vec<String>, [properties, conf]: [PathBuf; 2]| {
        let Some(server) = servers.first().filter(|_| cluster.secure) else { return String::new() };
        format!(
            "\n{who}:\n  Java: --bootstrap-server {server} --command-config {}\n  librdkafka: kcat -F {} -L",
            quoted_path(&properties),
            quoted_path(&conf)
        )
    };
    let certificate = [secure::client_properties(dir), secure::librdkafka_conf(dir)];
    let with_password =
        format!("with a password, as '{APP}' (the files of '{ADMIN}' are beside these)");
    lines("with a certificate, as super user", cluster.bootstrap(), certificate)
        + &lines(&with_password, cluster.login_bootstrap(), profiles(dir, APP))
}
