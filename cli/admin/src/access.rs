//! The settings that a command needs to reach a cluster besides addresses: Kafka's properties for clients, and
//! certificates for the protocol between nodes.

pub mod keys;
mod placeholders;
mod tls;

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use kraft_client::{ClientOptions, Invalid, Login, Security};
use kraft_config::{NodeConfig, OwnLogin, PeerTls, parse_properties, read_properties};
use kraft_peer::{Credentials, Pass};
use kraft_sasl::oauth::unsigned;
use kraft_sasl::{Jaas, JaasFile, JavaOptions, Mechanism, PLAIN_MODULE, SCRAM_MODULE};

use kraft_output::{Context, Failure, warn};

use self::keys::{PROTOCOL_KEY, value_of};
pub use self::placeholders::{Providers, resolved, resolved_value};
pub use self::tls::with_javas_tls;

/// The variable in which Kafka's tools have the options of their JVM.
const OPTIONS: &str = "KAFKA_OPTS";

/// The default reaches clusters without encryption.
#[derive(Clone, Default)]
pub struct Access {
    security: Security,
    /// For controllers, with `kraft quorum` and its like.
    pub(crate) credentials: Option<Credentials>,
    /// For controllers without `peer.tls.*` whose listener has TLS or SASL.
    pub pass: Option<Pass>,
}

impl Access {
    /// Reads a file with the keys of Kafka's clients, and `peer.tls.*` as nodes have it.
    pub fn read(path: &Path) -> Result<Access, Failure> {
        Access::of(&properties(path)?, &path.display().to_string())
    }

    /// To controllers, with a node's own certificate.
    pub(crate) fn of_node(files: Option<&PeerTls>) -> Result<Access, Failure> {
        let credentials = files
            .map(Credentials::load)
            .transpose()
            .map_err(|why| Failure::usage("cannot use peer.tls.*").because(why))?;
        Ok(Access { credentials, ..Access::default() })
    }

    /// To controllers, with all that a node shows there.
    pub fn of_config(config: &NodeConfig) -> Result<Access, Failure> {
        let listener =
            config.controller_listeners.first().and_then(|it| config.peer_listeners.get(it));
        let pass = listener.map(Pass::of_node).transpose();
        let pass =
            pass.map_err(|why| Failure::usage("cannot log in at other controllers").because(why))?;
        Ok(Access { pass, ..Access::of_node(config.peer_tls.as_ref())? })
    }

    /// As [`Access::read`], for keys and values. Of equal keys the last counts. `source` names them in messages.
    pub fn of(properties: &[(String, String)], source: &str) -> Result<Access, Failure> {
        let failed = || Failure::usage(format!("cannot use {source}"));
        let protocol = value_of(properties, PROTOCOL_KEY).unwrap_or_default();
        let properties = match protocol.to_ascii_uppercase().ends_with("SSL") {
            true => with_javas_tls(properties, "").map_err(|why| failed().because(why))?,
            false => properties.to_vec(),
        };
        let value = |key: &str| {
            let (_, value) = properties.iter().rfind(|(known, _)| known == key)?;
            // Kafka's clients trim each value. librdkafka's password may begin with an escaped space.
            Some(if key == "sasl.password" { value.trim_end() } else { value.trim() }.to_owned())
        };
        let wrong = |invalid: Invalid| match way_out(&invalid, &properties) {
            Some(advice) => failed().because(invalid).next(advice),
            None => failed().because(invalid),
        };
        let file = |key| value(key).filter(|path| !path.is_empty()).map(Into::into);
        let files = match ["peer.tls.ca", "peer.tls.certificate", "peer.tls.key"].map(file) {
            [Some(ca), Some(certificate), Some(key)] => {
                Some(PeerTls { ca, certificate, key, is_optional: false })
            }
            _ => None,
        };
        let security = security(&value).map_err(wrong)?;
        Ok(Access {
            pass: pass(&security),
            security,
            credentials: files.as_ref().map(Credentials::load).transpose().map_err(wrong)?,
        })
    }

    /// The user and the password, if the client logs in.
    pub fn login(&self) -> Option<&Login> {
        self.security.login.as_deref()
    }

    /// Whether the client may have an identity, by a certificate or a login.
    pub fn is_secured(&self) -> bool {
        self.security.tls.is_some() || self.security.login.is_some()
    }

    /// The options of a client for these brokers.
    pub fn options(&self, bootstrap: Vec<String>) -> ClientOptions {
        ClientOptions { security: self.security.clone(), ..ClientOptions::new(bootstrap) }
    }
}

/// Says what to do instead of a login that kraft does not have.
fn way_out(invalid: &Invalid, properties: &[(String, String)]) -> Option<&'static str> {
    let mentions = |word| {
        properties.iter().any(|(key, value)| key.starts_with("sasl.") && value.contains(word))
    };
    Some(match invalid.key {
        key if !key.starts_with("sasl.") => return None,
        _ if mentions("AWS_MSK_IAM") || mentions("amazon.msk") => {
            "for AWS IAM, write a token to a file with one of Amazon's libraries \
             aws-msk-iam-sasl-signer, and pass -X sasl.mechanism=OAUTHBEARER \
             -X sasl.oauthbearer.token.endpoint.url=file:PATH"
        }
        _ if mentions("com.google.") => {
            "kraft cannot load Google's login handler: use sasl.mechanism=PLAIN, with a service \
             account as sasl.username and its access token as sasl.password"
        }
        _ if mentions("GSSAPI") || mentions("Krb5") => {
            "kraft has no login by Kerberos: use a listener for passwords or certificates, or \
             Kafka's own tools"
        }
        "sasl.oauthbearer.token.endpoint.url" => {
            "kraft fetches no tokens: write one to a file with your provider's tool, and pass \
             -X sasl.oauthbearer.token.endpoint.url=file:PATH"
        }
        _ if value_of(properties, "sasl.username").is_some()
            != value_of(properties, "sasl.password").is_some() =>
        {
            "set both sasl.username and sasl.password"
        }
        _ => return None,
    })
}

/// The client's TLS and login, if it has any, for the protocol between nodes.
fn pass(Security { tls, login }: &Security) -> Option<Pass> {
    let own = |Login { mechanism, user, password }: &Login| OwnLogin::Given {
        mechanism: *mechanism,
        user: user.clone(),
        password: password.clone(),
    };
    let pass = Pass { tls: tls.clone(), login: login.as_deref().map(own) };
    (tls.is_some() || login.is_some()).then_some(pass)
}

/// The keys and values in a file of properties, in order.
pub fn properties(path: &Path) -> Result<Vec<(String, String)>, Failure> {
    let failed = || format!("cannot use {}", path.display());
    let text = read_properties(path).doing(failed)?;
    if text.lines().any(loses_backslash) {
        // Still true: a wrong password makes the login fail.
        warn(format!(
            r"{}: unlike kcat, kraft reads \ in sasl.password as an escape; write \\ for a backslash",
            path.display()
        ));
    }
    parse_properties(&text)
        .map_err(|(line, why)| Failure::usage(failed()).because(format!("line {line}: {why}")))
}

/// Returns whether this line has librdkafka's password with a backslash that is hardly meant as an escape.
fn loses_backslash(line: &str) -> bool {
    let is_escape =
        |rest: &str| rest.is_empty() || rest.starts_with([' ', '=', ':', '#', '!', 'u']);
    line.starts_with("sasl.password") && !line.replace(r"\\", "").split('\\').skip(1).all(is_escape)
}

/// The value of a key, if it is set.
type Values<'a> = &'a dyn Fn(&str) -> Option<String>;

/// As [`Security::read`], with the logins that only Kafka's Java clients have.
fn security(value: Values<'_>) -> Result<Security, Invalid> {
    let protocol = value(PROTOCOL_KEY).unwrap_or_default().to_ascii_uppercase();
    if let Some(transport) = protocol.strip_prefix("SASL_")
        && let Some(login) = javas_login(value)?
    {
        let without_login =
            |key| if key == PROTOCOL_KEY { Some(transport.to_owned()) } else { value(key) };
        return Ok(Security { login: Some(Arc::new(login)), ..Security::read(&without_login)? });
    }
    Security::read(&|key| value(key))
}

/// A login by the JAAS file in `KAFKA_OPTS`, or with an unsigned token. `None` leaves the login to [`Login::read`].
fn javas_login(value: Values<'_>) -> Result<Option<Login>, Invalid> {
    const JAAS: &str = "sasl.jaas.config";
    let name = value("sasl.mechanism").or_else(|| value("sasl.mechanisms")).unwrap_or_default();
    let Some(mechanism) = Mechanism::from_name(&name.to_ascii_uppercase()) else { return Ok(None) };
    let has_token = mechanism == Mechanism::OAuthBearer;
    if value(if has_token { "sasl.oauthbearer.token.endpoint.url" } else { "sasl.username" })
        .is_some()
    {
        return Ok(None);
    }
    let (key, modules) = match value(JAAS) {
        Some(text) => {
            if let Some(warning) = Jaas::warning(&text) {
                // Still true: a wrong password makes the login fail.
                warn(format!("{JAAS}: {warning}"));
            }
            let jaas = Jaas::parse(&text).map_err(|why| Invalid::new(JAAS, why.to_string()))?;
            (JAAS, Some(vec![jaas]).filter(|_| has_token))
        }
        None => (OPTIONS, client_section().map_err(|why| Invalid::new(OPTIONS, why))?),
    };
    let Some(modules) = modules else {
        if key != JAAS && !has_token && value("sasl.password").is_some() {
            return Err(Invalid::new("sasl.username", "is missing beside sasl.password: set both"));
        }
        let why = format!("is missing: set it, or {OPTIONS}=-D{}=FILE", JaasFile::PROPERTY);
        return if key == JAAS || has_token { Ok(None) } else { Err(Invalid::new(JAAS, why)) };
    };
    if has_token {
        let Some(module) = modules.iter().find(|it| unsigned::is_named(it)) else {
            return Ok(None);
        };
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        let password = unsigned::token(module, now).map_err(|why| Invalid::new(key, why))?;
        return Ok(Some(Login { mechanism, user: String::new(), password }));
    }
    // Java's clients take the first user, whichever of the two classes has it.
    let mut modules =
        modules.iter().filter(|it| [PLAIN_MODULE, SCRAM_MODULE].contains(&&*it.module));
    let found = modules.find_map(|it| Some((it.text("username")?, it.option("password")?)));
    let why = || format!("KafkaClient needs {} with username and password", mechanism.module());
    let (user, password) = found.ok_or_else(|| Invalid::new(key, why()))?;
    Ok(Some(Login { mechanism, user: user.to_owned(), password: password.clone() }))
}

/// The section `KafkaClient` of the JAAS file, if `KAFKA_OPTS` names one.
fn client_section() -> Result<Option<Vec<Jaas>>, String> {
    let java = JavaOptions::of_variables(|name| std::env::var(name).ok());
    let Some(path) = java.property(JaasFile::PROPERTY).map(JaasFile::path) else { return Ok(None) };
    let bytes = kraft_platform::FileLimit::SETTINGS
        .read(path)
        .map_err(|error| format!("cannot read {path}: {error}"))?;
    let file = JaasFile::parse(&bytes, &java);
    let modules = file.and_then(|file| file.first_of(&["KafkaClient"]).map(<[_]>::to_vec));
    modules.map(Some).map_err(|why| format!("{path}: {why}"))
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Access")
    }
}

/// It is no part of a cluster's description, which tests compare.
impl PartialEq for Access {
    fn eq(&self, _: &Access) -> bool {
        true
    }
}

impl Eq for Access {}
