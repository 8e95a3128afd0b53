//! `kraft status --properties`: all that a client needs to connect.

use std::collections::BTreeMap;
use std::path::Path;

use kraft_admin::access::properties;
use kraft_local::cluster::Cluster;
use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure};

type Properties = BTreeMap<String, String>;

/// The two families of clients name their keys for TLS and SASL differently.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Dialect {
    Java,
    Librdkafka,
}

impl Dialect {
    /// Without `user`, the client of a secure cluster has the super user's certificate.
    pub(super) fn properties(
        self,
        dir: &Path,
        cluster: &Cluster,
        user: Option<&str>,
    ) -> Result<Properties, Failure> {
        let mut properties = match (cluster.secure, user) {
            (true, _) => self.read(&dir.join("secure"), user)?,
            (false, None) => Properties::new(),
            (false, Some(user)) => {
                return Err(Failure::new(format!("there are no properties for '{user}'"))
                    .because("this cluster has no logins")
                    .next("start it with --secure, or with a kit's option 'secure'"));
            }
        };
        // Brokers may have been added or removed since the file was written.
        let brokers = match properties.contains_key("sasl.mechanism") {
            true => cluster.login_bootstrap(),
            false => cluster.bootstrap(),
        };
        properties.insert("bootstrap.servers".to_owned(), brokers.join(","));
        Ok(properties)
    }

    fn read(self, secure: &Path, user: Option<&str>) -> Result<Properties, Failure> {
        let file = secure.join(match self {
            Dialect::Java => format!("{}.properties", user.unwrap_or("client")),
            Dialect::Librdkafka => format!("{}.conf", user.unwrap_or("librdkafka")),
        });
        if let Some(user) = user.filter(|_| !file.exists()) {
            return Err(Failure::new(format!("there are no properties for '{user}'"))
                .because(format!("{} does not exist", file.display()))
                .next("use 'app' or 'admin'"));
        }
        match self {
            Dialect::Java => properties(&file).map(Properties::from_iter),
            Dialect::Librdkafka => {
                let failed = || format!("cannot read {}", file.display());
                let text = std::fs::read_to_string(&file).doing(failed)?;
                let pairs = text.lines().filter_map(|line| line.split_once('='));
                Ok(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect_by_insert())
            }
        }
    }

    /// As a file for such a client.
    pub(super) fn text(self, properties: &Properties) -> String {
        let lines = Vec::from_iter(properties.iter().map(|(key, value)| format!("{key}={value}")));
        match self {
            Dialect::Java => lines.join("\n").replace('\\', r"\\"),
            Dialect::Librdkafka => lines.join("\n"),
        }
    }
}
