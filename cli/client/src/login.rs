//! How a client logs in by SASL: its keys, and its messages.

use kraft_model::Secret;
use kraft_sasl::{Jaas, Mechanism, oauth, plain, scram};
use kraft_tls::Invalid;
use uuid::Uuid;

/// The user of a client, and how it logs in.
#[derive(Clone, Debug)]
pub struct Login {
    pub mechanism: Mechanism,
    pub user: String,
    /// For OAUTHBEARER the token, which also names the user.
    pub password: Secret,
}

impl Login {
    /// Reads `sasl.mechanism` and `sasl.jaas.config`, or `sasl.username` and `sasl.password`, as librdkafka
    /// calls them. `value` returns the value of a key, if it is set.
    ///
    /// # Errors
    /// The first key that is missing or wrong.
    pub fn read(value: &dyn Fn(&'static str) -> Option<String>) -> Result<Login, Invalid> {
        const MECHANISM: &str = "sasl.mechanism";
        const JAAS: &str = "sasl.jaas.config";
        let known = Mechanism::ALL.map(Mechanism::name).join(", ");
        let name = value(MECHANISM).or_else(|| value("sasl.mechanisms")).unwrap_or_default();
        let mechanism = Mechanism::from_name(&name.trim().to_ascii_uppercase());
        let mechanism =
            mechanism.ok_or_else(|| Invalid::new(MECHANISM, format!("expected one of {known}")))?;
        if mechanism == Mechanism::OAuthBearer {
            return Ok(Login { mechanism, user: String::new(), password: token(value)? });
        }
        if let (Some(user), Some(password)) = (value("sasl.username"), value("sasl.password")) {
            return Ok(Login { mechanism, user, password: Secret::new(password) });
        }
        let wrong = |why: String| Invalid::new(JAAS, why);
        let text = value(JAAS).unwrap_or_default();
        let jaas = Jaas::parse(&text).map_err(|why| wrong(why.to_string()))?;
        if jaas.module != mechanism.module() {
            return Err(wrong(format!(
                "expected the class {} for {mechanism}",
                mechanism.module()
            )));
        }
        let option = |name| jaas.option(name).ok_or_else(|| wrong(format!("{name} is missing")));
        let user = String::from_utf8_lossy(option("username")?.expose()).into_owned();
        Ok(Login { mechanism, user, password: option("password")?.clone() })
    }

    /// The first message, and what the client expects afterwards.
    pub(crate) fn begin(&self) -> (Step, Secret) {
        match self.mechanism {
            Mechanism::Plain => (Step::Last, plain::message(&self.user, &self.password)),
            Mechanism::OAuthBearer => (Step::Verdict, oauth::message(&self.password)),
            Mechanism::Scram(mechanism) => {
                let nonce = Uuid::new_v4().simple().to_string();
                let password = self.password.clone();
                let (client, first) = scram::Client::begin(mechanism, &self.user, password, &nonce);
                (Step::Proof(client), Secret::new(first))
            }
        }
    }
}

/// The token in the file that Kafka's key names.
fn token(value: &dyn Fn(&'static str) -> Option<String>) -> Result<Secret, Invalid> {
    const URL: &str = "sasl.oauthbearer.token.endpoint.url";
    let (url, wrong) = (value(URL).unwrap_or_default(), |why: String| Invalid::new(URL, why));
    let path =
        oauth::file_path(&url).ok_or_else(|| wrong("expected file:PATH of a token".into()))?;
    let text = kraft_platform::FileLimit::SETTINGS
        .read(path)
        .map_err(|why| wrong(format!("cannot read '{path}': {why}")))?;
    Ok(Secret::new(Secret::new(text).expose().trim_ascii()))
}

/// The step that follows the broker's next answer.
pub(crate) enum Step {
    /// The client proves that it has the password.
    Proof(scram::Client),
    /// The broker proves that it has the user's keys.
    Verify(scram::Proven),
    /// The broker accepts a token with an empty answer.
    Verdict,
    Last,
}

impl Step {
    /// Handles an answer. Returns the next message, or `None` after a successful login.
    pub(crate) fn next(self, answer: &[u8]) -> Result<Option<(Step, Secret)>, scram::ScramError> {
        match self {
            Step::Proof(client) => {
                let (proven, message) = client.prove(answer)?;
                Ok(Some((Step::Verify(proven), Secret::new(message))))
            }
            Step::Verify(proven) => proven.verify(answer).map(|()| None),
            Step::Verdict if !answer.is_empty() => {
                Ok(Some((Step::Last, Secret::new(oauth::ACKNOWLEDGEMENT))))
            }
            Step::Verdict | Step::Last => Ok(None),
        }
    }
}
