//! The header `Authorization`, checked like a login by SASL: `Basic` stands for the mechanisms with a password, and `Bearer`
//! for OAUTHBEARER.

use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyper::header::{AUTHORIZATION, HeaderValue, WWW_AUTHENTICATE};
use hyper::{HeaderMap, StatusCode};
use kraft_model::access::Principal;
use kraft_model::metadata::Image;
use kraft_sasl::Mechanism;
use tokio::sync::watch;

use super::routes::{Response, response};
use crate::audit::{Audit, Event, Subject};
use crate::secure::sasl::{Exchange, Logins, Passwords, Progress};

/// As the clients of a schema registry read it.
const REFUSAL: &str =
    r#"{"error_code":401,"message":"Unauthorized: log in with a right password or token"}"#;

/// Who may log in at a service: the same users as at a listener with these [`Logins`].
#[derive(Clone)]
pub struct Users {
    pub logins: Logins,
    /// The metadata has the passwords.
    pub images: watch::Receiver<Arc<Image>>,
    pub audit: Audit,
}

impl Users {
    /// `None` unless the request has a right password or token. A wrong one is logged, and refused late.
    pub async fn log_in(
        &self,
        service: &str,
        address: IpAddr,
        headers: &HeaderMap,
    ) -> Option<Principal> {
        // Many clients send their password only after a first refusal, which is no failure.
        let header = headers.get(AUTHORIZATION)?;
        match self.check(header).await {
            Ok((mechanism, principal)) => {
                let subject = Subject { principal: &principal, address, listener: service };
                self.audit.record(Event::Login, subject, || vec![("mechanism", mechanism.into())]);
                Some(principal)
            }
            Err(cause) => {
                tokio::time::sleep(self.logins.fail(service, address, &self.audit, &cause)).await;
                None
            }
        }
    }

    async fn check(&self, header: &HeaderValue) -> Result<(&'static str, Principal), String> {
        const FORM: &str =
            "the header Authorization has no scheme that fits sasl.enabled.mechanisms";
        let login = as_sasl(header).filter(|(scheme, ..)| self.schemes().any(|it| it == *scheme));
        let (scheme, exchange, message) = login.ok_or(FORM)?;
        let (image, settings) = (Arc::clone(&self.images.borrow()), &self.logins.settings);
        let passwords = Passwords { image: &image, plain_users: &settings.plain_users };
        match exchange.next(&message, passwords, settings.tokens.as_deref()).await {
            Ok((Progress::Accepted { user, .. }, _)) => Ok((scheme, Principal::user(&user))),
            Ok((Progress::Continued(_), _)) => Err(FORM.to_owned()),
            Err(cause) => Err(cause.to_string()),
        }
    }

    fn schemes(&self) -> impl Iterator<Item = &'static str> {
        let enabled = &self.logins.settings.mechanisms;
        let basic = enabled.iter().any(|it| *it != Mechanism::OAuthBearer).then_some("Basic");
        basic.into_iter().chain(enabled.contains(&Mechanism::OAuthBearer).then_some("Bearer"))
    }

    /// The same for all causes, so that a client does not learn whether a user exists.
    pub fn refusal(&self) -> Response {
        let mut response =
            response(StatusCode::UNAUTHORIZED, "application/json", vec![REFUSAL.into()]);
        for offer in
            self.schemes().flat_map(|it| format!("{it} realm=\"kraft\"").parse::<HeaderValue>())
        {
            response.headers_mut().append(WWW_AUTHENTICATE, offer);
        }
        response
    }
}

/// The name of the scheme, and the mechanism with its only message.
fn as_sasl(header: &HeaderValue) -> Option<(&'static str, Exchange, Vec<u8>)> {
    let (scheme, credentials) = header.to_str().ok()?.split_once(' ')?;
    let credentials = credentials.trim();
    if scheme.eq_ignore_ascii_case("Bearer") {
        let message = format!("n,,\x01auth=Bearer {credentials}\x01\x01");
        return Some(("Bearer", Exchange::Token, message.into_bytes()));
    }
    let pair =
        STANDARD.decode(credentials).ok().filter(|_| scheme.eq_ignore_ascii_case("Basic"))?;
    let colon = pair.iter().position(|&byte| byte == b':')?;
    Some(("Basic", Exchange::Plain, [&[0], &pair[..colon], &[0], &pair[colon + 1..]].concat()))
}
