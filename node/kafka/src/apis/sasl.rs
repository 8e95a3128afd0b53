//! SaslHandshake and SaslAuthenticate: a client logs in (KIP-43, KIP-152, KIP-368).

use bytes::Bytes;
use kraft_model::ErrorCode;
use kraft_sasl::Mechanism;
use proto_kafka::messages::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};

use super::wire::string;
use super::{Api, Call, Versions};

/// One message for all causes, so that nobody can find out which users exist.
fn failure(mechanism: Option<Mechanism>) -> &'static str {
    match mechanism {
        Some(Mechanism::OAuthBearer) => {
            "Authentication failed: invalid_token; the broker's log has the reason"
        }
        _ => "Authentication failed: the user name or the password is wrong",
    }
}

impl Api for SaslHandshakeRequest {
    const SERVED: Versions = 0..=1;

    async fn answer(self, call: &Call) -> SaslHandshakeResponse {
        let answer = SaslHandshakeResponse::default();
        if !call.session().has_logins() {
            return answer.with_error_code(ErrorCode::IllegalSaslState.code());
        }
        let (error, names) = match call.session().begin(&self.mechanism) {
            Ok(names) => (super::wire::NONE, names),
            Err(names) => (ErrorCode::UnsupportedSaslMechanism.code(), names),
        };
        answer.with_error_code(error).with_mechanisms(names.into_iter().map(string).collect())
    }
}

impl Api for SaslAuthenticateRequest {
    const SERVED: Versions = 0..=2;

    async fn answer(self, call: &Call) -> SaslAuthenticateResponse {
        let answer = SaslAuthenticateResponse::default();
        if !call.session().has_logins() {
            let message = "This listener has no logins";
            return answer
                .with_error_code(ErrorCode::IllegalSaslState.code())
                .with_error_message(Some(string(message)));
        }
        match call.authenticate(&self.auth_bytes).await {
            Ok(answered) => {
                let session = i64::try_from(answered.session.as_millis()).unwrap_or(i64::MAX);
                answer
                    .with_auth_bytes(Bytes::from(answered.message))
                    .with_session_lifetime_ms(if call.version >= 1 { session } else { 0 })
            }
            Err(_) => answer
                .with_error_code(ErrorCode::SaslAuthenticationFailed.code())
                .with_error_message(Some(string(failure(call.session().mechanism())))),
        }
    }
}
