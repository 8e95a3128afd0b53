//! SASL: the keys `sasl.*` of the listeners where clients log in, their JAAS file, and the node's own login.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kraft_base::secure::sasl::{SaslSettings, Tokens};
use kraft_model::Secret;
use kraft_model::access::{AccessPolicy, Principal};
use kraft_model::collect::{CollectByInsert, IndirectSort};
use kraft_model::metadata::config::elements;
use kraft_model::metadata::{Endpoint, ScramMechanism, SecurityProtocol};
use kraft_sasl::oauth::{self, TokenRules, unsigned};
use kraft_sasl::{Jaas, JaasFile, JavaOptions, Mechanism, PLAIN_MODULE};

use super::reader::{LackingLogin, Reader};

pub(super) const MECHANISMS: &str = "sasl.enabled.mechanisms";
const KERBEROS: &str = "GSSAPI";
const JAAS: &str = "sasl.jaas.config";
const FILE: &str = JaasFile::PROPERTY;
const AT_BROKERS: &str = "sasl.mechanism.inter.broker.protocol";
const AT_CONTROLLERS: &str = "sasl.mechanism.controller.protocol";
const KEYS: &str = "sasl.oauthbearer.jwks.endpoint.url";
const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
const HANDLER: &str = "sasl.server.callback.handler.class";
const SESSION: &str = "connections.max.reauth.ms";

/// How a node, or a tool, logs in at a node.
#[derive(Clone, Debug)]
pub enum OwnLogin {
    /// For OAUTHBEARER the password is the token.
    Given { mechanism: Mechanism, user: String, password: Secret },
    /// The options from which each login makes an unsigned token.
    Unsigned(Jaas),
}

pub(super) fn has_logins(protocol: SecurityProtocol) -> bool {
    matches!(protocol, SecurityProtocol::SaslPlaintext | SecurityProtocol::SaslSsl)
}

/// How clients log in at each listener with SASL_PLAINTEXT or SASL_SSL. Those of controllers accept only
/// nodes.
pub(super) fn of_listeners(
    reader: &mut Reader,
    bound: &[Endpoint],
    is_of_peers: impl Fn(&str) -> bool,
) -> BTreeMap<String, Arc<SaslSettings>> {
    let names = bound.iter().filter(|at| has_logins(at.protocol)).map(|at| &at.listener);
    // As in Kafka's `JaasContext`.
    if let Some(name) = names.clone().next().filter(|_| reader.is_given(JAAS)) {
        let own = format!("listener.name.{}.plain.{JAAS}", name.to_ascii_lowercase());
        let message = format!(
            "has no effect without the prefix of a listener and a mechanism, so nobody logs in by it: use a key such as {own}"
        );
        reader.warn(JAAS, message);
    }
    let names = names.filter(|name| !is_of_peers(name));
    names.map(|name| (name.clone(), Arc::new(settings(reader, name)))).collect_by_insert()
}

/// This node's login at that listener of other nodes: the one that Kafka would use, or else another one that it has.
///
/// # Errors
/// What to set.
pub(super) fn own_login(
    reader: &mut Reader,
    listener: &str,
    is_of_controllers: bool,
    settings: &SaslSettings,
    access: Option<&AccessPolicy>,
) -> Result<OwnLogin, String> {
    let key = if is_of_controllers { AT_CONTROLLERS } else { AT_BROKERS };
    let named = reader.text(key).and_then(|name| Mechanism::from_name(&name.to_ascii_uppercase()));
    let mut mechanisms = named.iter().chain(&settings.mechanisms).copied().peekable();
    let first = mechanisms.peek().map_or("plain".to_owned(), |it| it.name().to_ascii_lowercase());
    let (found, mistakes) = reader
        .tolerate(|reader| mechanisms.find_map(|mechanism| login_by(reader, listener, mechanism)));
    // An ordinary user must not become the one of the nodes.
    let may_be_node = |(user, _): &&(String, Secret)| {
        access.is_none_or(|it| it.super_users.contains(&Principal::user(user)))
    };
    let listed = settings.plain_users.iter().find(may_be_node).cloned();
    let mechanism = Mechanism::Plain;
    let listed = listed.map(|(user, password)| OwnLogin::Given { mechanism, user, password });
    found.or(listed).ok_or_else(|| match mistakes.first() {
        Some(mistake) => mistake.to_string(),
        None => format!(
            "set {key} to PLAIN or a kind of SCRAM, and username and password in the JAAS entry of that mechanism, \
             such as listener.name.{}.{first}.{JAAS}",
            listener.to_ascii_lowercase()
        ),
    })
}

fn login_by(reader: &mut Reader, listener: &str, mechanism: Mechanism) -> Option<OwnLogin> {
    let mut modules = match reader.of_mechanism(listener, mechanism.name(), JAAS) {
        Some(text) => Vec::from_iter(own_module(reader, listener, mechanism, &text)),
        None => section(reader, listener),
    };
    if mechanism == Mechanism::OAuthBearer {
        let has_keys = of_tokens(reader, listener, KEYS).is_some();
        let unsigned = modules.iter().find(|it| !has_keys && unsigned::is_named(it));
        // Nodes ask no identity provider for a token. They show each other that they have the secret for one.
        let by_secret = |jaas: &Jaas| {
            let (user, password) = (jaas.text("clientId")?, jaas.option("clientSecret")?);
            let mechanism = Mechanism::Scram(ScramMechanism::Sha256);
            Some(OwnLogin::Given { mechanism, user: user.to_owned(), password: password.clone() })
        };
        return unsigned.cloned().map(OwnLogin::Unsigned).or(modules.iter().find_map(by_secret));
    }
    modules.indirect_sort_by_key(|jaas| jaas.module != mechanism.module());
    modules.iter().find_map(|jaas| {
        let (user, password) =
            (jaas.text("username")?.to_owned(), jaas.option("password")?.clone());
        Some(OwnLogin::Given { mechanism, user, password })
    })
}

pub(super) fn settings(reader: &mut Reader, listener: &str) -> SaslSettings {
    let mechanisms = mechanisms(reader, listener);
    let session = reader.of_listener(listener, SESSION).and_then(|text| text.parse().ok());
    let session = session.filter(|&millis| millis > 0).map(Duration::from_millis);
    let mut settings = SaslSettings { session, ..SaslSettings::default() };
    let mut of_file = None;
    for &mechanism in &mechanisms {
        if let Some(key) = foreign_login_check(reader, listener, mechanism) {
            let why = format!(
                "{key} checks the logins with {}, and kraft runs no Java classes",
                mechanism.name()
            );
            note_lack(reader, listener, mechanism.name(), &why);
            reader.conflict_at(listener, MECHANISMS, &why);
            continue;
        }
        // Kafka's precedence (`JaasContext`): the file is read only for a mechanism without a key of its own.
        let (key, modules) = match reader.of_mechanism(listener, mechanism.name(), JAAS) {
            Some(text) => (JAAS, Vec::from_iter(own_module(reader, listener, mechanism, &text))),
            None => (FILE, of_file.get_or_insert_with(|| section(reader, listener)).clone()),
        };
        match mechanism {
            Mechanism::Plain => settings.plain_users = modules.iter().flat_map(users).collect(),
            // Users of SCRAM are in the metadata. The module is for the node's own login.
            Mechanism::Scram(_) => {}
            // With keys only signed tokens count: Kafka's manual has an option `unsecured...` beside them, too.
            Mechanism::OAuthBearer => {
                let has_keys = of_tokens(reader, listener, KEYS).is_some();
                let are_signed = has_keys || names_validator(reader, listener);
                let tokens = match !are_signed && modules.iter().any(unsigned::is_named) {
                    true => unsigned_tokens(reader, listener, key, &modules),
                    false => tokens(reader, listener),
                };
                settings.tokens = tokens.map(Arc::new);
            }
        }
    }
    SaslSettings { mechanisms, ..settings }
}

/// The module in the `sasl.jaas.config` of a listener's mechanism.
fn own_module(
    reader: &mut Reader,
    listener: &str,
    mechanism: Mechanism,
    text: &str,
) -> Option<Jaas> {
    if let Some(warning) = Jaas::warning(text) {
        reader.warn(JAAS, format!("{listener}, {mechanism}: {warning}"));
    }
    let why = match Jaas::parse(text) {
        Ok(jaas) if jaas.module == mechanism.module() => return Some(jaas),
        Ok(_) => format!("expected the class {}", mechanism.module()),
        Err(wrong) => wrong.to_string(),
    };
    reader.conflict(JAAS, format!("{listener}, {mechanism}: {why}"));
    None
}

/// The modules in a listener's section of the JAAS file. None without such a file.
fn section(reader: &mut Reader, listener: &str) -> Vec<Jaas> {
    let Some(location) = reader.text(FILE) else { return Vec::new() };
    let java = JavaOptions::of_variables(|name| std::env::var(name).ok());
    let own = format!("{}.KafkaServer", listener.to_lowercase());
    let modules = kraft_platform::FileLimit::SETTINGS
        .read(JaasFile::path(&location))
        .map_err(|error| format!("cannot read the file: {error}"))
        .and_then(|bytes| JaasFile::parse(&bytes, &java))
        .and_then(|file| file.first_of(&[&own, "KafkaServer"]).map(<[_]>::to_vec));
    let modules = modules.unwrap_or_else(|why| {
        reader.conflict(FILE, format!("{listener}: {why}"));
        Vec::new()
    });
    for Jaas { module, .. } in &modules {
        if !Mechanism::ALL.iter().any(|mechanism| mechanism.module() == module) {
            reader.warn(
                FILE,
                format!("{listener}: kraft does not have {module}, so it has no effect"),
            );
        }
    }
    modules
}

/// With these tokens each client can be any user. `key` is the source of the modules.
fn unsigned_tokens(
    reader: &mut Reader,
    listener: &str,
    key: &'static str,
    modules: &[Jaas],
) -> Option<Tokens> {
    let rules = match modules {
        [module] => unsigned::Rules::of(module),
        _ => Err("for unsigned tokens the section must have one class; give the other mechanisms \
                  their own sasl.jaas.config"),
    };
    match rules {
        Ok(_) => reader.warn(key, format!(
            "{listener} accepts unsigned tokens, because of the options unsecured...: everyone can log in as any \
             user. Outside of tests set {KEYS}"
        )),
        Err(why) => reader.conflict(key, format!("{listener}: {why}")),
    }
    rules.ok().map(Tokens::unsigned)
}

/// The key that names another class than Kafka's own to check the logins with this mechanism. Without that class kraft would
/// admit others: such a configuration often has an option `unsecured...`, or a user, only so that Kafka starts.
fn foreign_login_check(
    reader: &Reader,
    listener: &str,
    mechanism: Mechanism,
) -> Option<&'static str> {
    let own = format!("listener.name.{}.", listener.to_ascii_lowercase());
    let prefixes = [&format!("{own}{}.", mechanism.name().to_ascii_lowercase()), &own, ""];
    let is_foreign = |key: &&str| {
        let class = prefixes.iter().find_map(|prefix| reader.unused.get(&format!("{prefix}{key}")));
        class.is_some_and(|class| !class.is_empty() && !class.starts_with("org.apache.kafka."))
    };
    let of_tokens =
        (mechanism == Mechanism::OAuthBearer).then_some("sasl.oauthbearer.jwt.validator.class");
    [HANDLER].into_iter().chain(of_tokens).find(is_foreign)
}

/// Whether Kafka's class for signed tokens is named. Kafka then accepts no others.
fn names_validator(reader: &Reader, listener: &str) -> bool {
    let own = format!("listener.name.{}.", listener.to_ascii_lowercase());
    let handler = |prefix: &str| reader.unused.get(&format!("{prefix}{HANDLER}"));
    let class = [&format!("{own}oauthbearer."), &own, ""].into_iter().find_map(handler);
    class.is_some_and(|class| class.ends_with(".OAuthBearerValidatorCallbackHandler"))
}

/// A key `sasl.oauthbearer.*` of a listener.
fn of_tokens(reader: &Reader, listener: &str, key: &'static str) -> Option<String> {
    let own = reader.of_mechanism(listener, Mechanism::OAuthBearer.name(), key);
    own.or_else(|| reader.of_listener(listener, key))
}

/// Without keys Kafka accepts unsigned tokens. kraft does so only if the JAAS configuration asks for them.
fn tokens(reader: &mut Reader, listener: &str) -> Option<Tokens> {
    let value = |key| of_tokens(reader, listener, key);
    let skew = value("sasl.oauthbearer.clock.skew.seconds").and_then(|text| text.parse().ok());
    let rules = TokenRules {
        audiences: elements(&value(AUDIENCE).unwrap_or_default()).map(str::to_owned).collect(),
        issuer: value(ISSUER),
        user_claim: value("sasl.oauthbearer.sub.claim.name").unwrap_or_default(),
        skew: Duration::from_secs(skew.unwrap_or_default()),
    };
    let Some(url) = value(KEYS) else {
        let why = format!(
            "{listener} accepts only signed tokens: set it to file:PATH. For tests with unsigned ones, add \
             unsecuredLoginStringClaim_sub=\"admin\" to the listener's OAuthBearerLoginModule"
        );
        reader.missing(KEYS, &why);
        note_lack(reader, listener, Mechanism::OAuthBearer.name(), &format!("{KEYS}: {why}"));
        return None;
    };
    let Some(file) = oauth::file_path(&url) else {
        let why = "kraft does not download keys: copy them to a file regularly, and set file:PATH";
        reader.conflict_at(listener, KEYS, why);
        note_lack(reader, listener, Mechanism::OAuthBearer.name(), &format!("{KEYS}: {why}"));
        return None;
    };
    if rules.audiences.is_empty() {
        reader.warn(AUDIENCE, format!("unset: {listener} refuses all tokens with the claim aud"));
    }
    if rules.issuer.is_none() {
        reader.warn(ISSUER, format!("unset: {listener} accepts each issuer that uses these keys"));
    }
    Some(Tokens::new(file.into(), rules))
}

/// Kafka's default is GSSAPI, which kraft does not have. So there is none.
fn mechanisms(reader: &mut Reader, listener: &str) -> Vec<Mechanism> {
    let known = Mechanism::ALL.map(Mechanism::name).join(", ");
    let Some(text) = reader.of_listener(listener, MECHANISMS) else {
        let why = format!("clients log in at {listener}: choose one or more of {known}");
        reader.missing(MECHANISMS, &why);
        let why = format!(
            "kraft does not support this default of Kafka: set {MECHANISMS} to one of {known}"
        );
        note_lack(reader, listener, KERBEROS, &why);
        return Vec::new();
    };
    let mut mechanisms = Vec::new();
    for name in elements(&text) {
        match Mechanism::from_name(&name.to_ascii_uppercase()) {
            Some(mechanism) => mechanisms.push(mechanism),
            None => {
                let why = format!("kraft does not have {name}; expected {known}");
                reader.conflict_at(listener, MECHANISMS, &why);
                // Kafka would not start with any other name, either.
                if name.eq_ignore_ascii_case(KERBEROS) {
                    note_lack(reader, listener, KERBEROS, &why);
                }
            }
        }
    }
    mechanisms
}

fn note_lack(reader: &mut Reader, listener: &str, mechanism: &'static str, why: &str) {
    let enabled = reader.of_listener(listener, MECHANISMS).unwrap_or_default();
    let (listener, why) = (listener.to_owned(), why.to_owned());
    reader.lacking_logins.push(LackingLogin { listener, mechanism, enabled, why });
}

/// The options `user_NAME="PASSWORD"` of a module for PLAIN.
fn users(jaas: &Jaas) -> Vec<(String, Secret)> {
    let user = |(name, password): (&str, &Secret)| {
        Some((name.strip_prefix("user_")?.to_owned(), password.clone()))
    };
    jaas.options().filter(|_| jaas.module == PLAIN_MODULE).filter_map(user).collect()
}
