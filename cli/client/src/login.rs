//! How a client logs in by SASL: its keys, and its messages.

use std::path::Path;

use kraft_model::Secret;
use kraft_sasl::{Jaas, Mechanism, oauth, plain, scram};
use kraft_tls::Invalid;
use uuid::Uuid;

const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";

/// The user of a client, and how it logs in.
#[derive(Clone, Debug)]
pub struct Login {
    pub mechanism: Mechanism,
    /// For OAUTHBEARER it is empty, or the `file:PATH` from which each login reads the token anew.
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
            let url = value(TOKEN_URL).unwrap_or_default();
            return Ok(Login { mechanism, password: token(&url)?, user: url });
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

    /// A command may outlive its token, so another program may renew the file. A pipe can be read
    /// only once, and a file that is being replaced may be empty: the first token counts then.
    fn latest_token(&self) -> Secret {
        let is_file = oauth::file_path(&self.user).is_some_and(|path| Path::new(path).is_file());
        let renewed = if is_file { token(&self.user).ok() } else { None };
        renewed.filter(|token| !token.expose().is_empty()).unwrap_or_else(|| self.password.clone())
    }

    /// The first message, and what the client expects afterwards.
    pub(crate) fn begin(&self) -> (Step, Secret) {
        match self.mechanism {
            Mechanism::Plain => (Step::Last, plain::message(&self.user, &self.password)),
            Mechanism::OAuthBearer => (Step::Verdict, oauth::message(&self.latest_token())),
            Mechanism::Scram(mechanism) => {
                let nonce = Uuid::new_v4().simple().to_string();
                let password = self.password.clone();
                let (client, first) = scram::Client::begin(mechanism, &self.user, password, &nonce);
                (Step::Proof(client), Secret::new(first))
            }
        }
    }
}

/// The token in the file at this URL.
fn token(url: &str) -> Result<Secret, Invalid> {
    let wrong = |why: String| Invalid::new(TOKEN_URL, why);
    let path =
        oauth::file_path(url).ok_or_else(|| wrong("expected file:PATH of a token".into()))?;
    let text = kraft_platform::FileLimit::SETTINGS
        .read_to_string(path)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_login_sends_the_token_that_is_in_the_file_unchanged() {
        let path = std::env::temp_dir().join(format!("kraft-token-{}", Uuid::new_v4()));
        let write = |text: &str| std::fs::write(&path, text).expect("the directory is writable");
        // Those of AWS IAM are signed URLs in Base64, and no JSON Web Tokens.
        write("aHR0cHM6Ly9rYWZrYS5ldS13ZXN0_-8\n");
        let login = Login::read(&|key| match key {
            "sasl.mechanism" => Some("OAUTHBEARER".to_owned()),
            TOKEN_URL => Some(format!("file:{}", path.display())),
            _ => None,
        });
        let login = login.expect("it is valid");
        let sent = || String::from_utf8_lossy(login.begin().1.expose()).into_owned();
        let first = "n,,\x01auth=Bearer aHR0cHM6Ly9rYWZrYS5ldS13ZXN0_-8\x01\x01";
        assert_eq!(sent(), first);
        write("renewed");
        assert_eq!(sent(), "n,,\x01auth=Bearer renewed\x01\x01");
        write("");
        assert_eq!(sent(), first);
        std::fs::remove_file(&path).expect("it exists");
        assert_eq!(sent(), first);
    }
}
