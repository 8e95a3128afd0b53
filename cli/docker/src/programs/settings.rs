//! The settings with which a broker is about to start, and the defaults of its image.
//!
//! The node reads its settings itself. The shell looks at them only to see which are missing, and
//! where the broker's ZooKeeper is.

use std::collections::BTreeMap;
use std::{fs, io};

use kraft_config::{parse_properties, variable_of_key};
use kraft_local::container::mounted_configuration;
use kraft_shell::{Context, evaluate, unsupported};
use kraft_text::HostPort;

use crate::container::vendor::{DEFAULTS_DIR, Vendor};

/// The working directory of the images whose commands name `config/server.properties`.
const KAFKA_HOME: &str = "/opt/kafka";
const DATA_KEYS: [&str; 3] = ["log.dirs", "log.dir", "metadata.log.dir"];

/// What a broker gets besides its variables.
#[derive(Default)]
pub(super) struct Settings {
    /// The arguments for `kraft node`.
    pub arguments: Vec<String>,
    pub of_file: BTreeMap<String, String>,
    pub overrides: BTreeMap<String, String>,
}

impl Settings {
    /// Reads `[FILE] [--override KEY=VALUE]...`.
    pub(super) fn read(context: &Context, arguments: &[&str]) -> io::Result<Settings> {
        let mut settings = Settings::default();
        let mut file = mounted_configuration().map(|path| path.display().to_string());
        for argument in arguments.iter().filter(|argument| **argument != "--override") {
            let argument = argument.trim_start_matches("--override=");
            let in_home = format!("{KAFKA_HOME}/{argument}");
            let is_sample = ["config/server.properties", "kraft/server.properties"]
                .iter()
                .any(|end| argument.ends_with(end));
            if let Some((key, value)) = argument.split_once('=') {
                // `data` chooses the real place.
                if !DATA_KEYS.contains(&key.trim()) {
                    settings.arguments.push(format!("--set={argument}"));
                }
                settings.overrides.insert(key.to_owned(), value.to_owned());
            } else if argument.starts_with('-') {
                return Err(unsupported(&format!("'kafka-server-start {argument}'")));
            } else if context.path(&in_home).exists() {
                file = Some(in_home);
            } else if context.path(argument).exists() || !is_sample {
                file = Some(context.absolute(argument).display().to_string());
            }
        }
        if let Some(file) = file {
            settings.of_file = properties(context, &file);
            settings.arguments.push(format!("--config={file}"));
        }
        Ok(settings)
    }

    /// The value of a key from the source that counts, unless it is empty.
    pub(super) fn value(&self, context: &Context, key: &str) -> Option<String> {
        let of_variable = ["KRAFT_", "KAFKA_", "KAFKA_CFG_"]
            .iter()
            .find_map(|prefix| context.variables.get(&variable(prefix, key)));
        let value = self.overrides.get(key).or(of_variable).or(self.of_file.get(key))?.trim();
        (!value.is_empty()).then(|| value.to_owned())
    }

    pub(super) fn node_id(&self, context: &Context) -> Option<String> {
        self.value(context, "node.id").or_else(|| self.value(context, "broker.id"))
    }

    /// Sets a variable for each default of the image that the user has not replaced.
    pub(super) fn add_defaults(
        &self,
        context: &mut Context,
        vendor: Option<Vendor>,
    ) -> io::Result<()> {
        // This image makes no settings of variables.
        if vendor == Some(Vendor::Strimzi) {
            let is_passed_on =
                |name: &str| self.overrides.keys().any(|key| variable("KAFKA_", key) == name);
            context.variables.retain(|name, _| {
                !name.starts_with("KAFKA_") || name.ends_with("_OPTS") || is_passed_on(name)
            });
        }
        for name in context.list(DEFAULTS_DIR).unwrap_or_default() {
            let template = fs::read_to_string(context.path(DEFAULTS_DIR).join(name))?;
            let mut expanded = context.clone();
            evaluate(&mut expanded, &format!("DEFAULTS=\"{template}\""))?;
            for (key, value) in
                expanded.variable("DEFAULTS").lines().filter_map(|line| line.split_once('='))
            {
                let given = match key {
                    "node.id" | "broker.id" => self.node_id(context),
                    _ => self.value(context, key),
                };
                if given.is_none() && !value.is_empty() {
                    context.set(&variable("KAFKA_", key), value);
                }
            }
        }
        Ok(())
    }

    /// The advertised address of a listener without TLS or a login, preferably that between brokers.
    pub(super) fn open_address(&self, context: &Context) -> Option<String> {
        let value = |key| self.value(context, key);
        let port = value("advertised.port").or(value("port")).unwrap_or("9092".to_owned());
        let of_older_keys =
            value("advertised.host.name").map(|host| format!("PLAINTEXT://{host}:{port}"));
        let listeners = value("advertised.listeners").or(of_older_keys).or(value("listeners"));
        let listeners = listeners.unwrap_or(format!("PLAINTEXT://:{port}"));
        let protocols =
            value("listener.security.protocol.map").unwrap_or("PLAINTEXT:PLAINTEXT".to_owned());
        let is_open = |name| {
            protocols
                .split(',')
                .any(|pair| pair.trim().eq_ignore_ascii_case(&format!("{name}:PLAINTEXT")))
        };
        let between_brokers = value("inter.broker.listener.name").unwrap_or("PLAINTEXT".to_owned());
        let listeners =
            listeners.split(',').filter_map(|listener| listener.trim().split_once("://"));
        let (_, address) = listeners
            .filter(|(name, _)| is_open(*name))
            .min_by_key(|(name, _)| *name != between_brokers)?;
        let mut address: HostPort = address.parse().ok()?;
        if ["", "0.0.0.0"].contains(&address.host.as_str()) {
            address.host = context.container.host_name().to_owned();
        }
        Some(address.to_string())
    }
}

/// The name of the variable for a key, such as `KAFKA_NODE_ID`.
pub(super) fn variable(prefix: &str, key: &str) -> String {
    variable_of_key(key).replacen("KRAFT_", prefix, 1)
}

/// The properties in a file. It is for the server to report a file that is missing or wrong.
pub(super) fn properties(context: &Context, file: &str) -> BTreeMap<String, String> {
    let text = fs::read(context.path(file)).unwrap_or_default();
    BTreeMap::from_iter(parse_properties(&String::from_utf8_lossy(&text)).unwrap_or_default())
}
