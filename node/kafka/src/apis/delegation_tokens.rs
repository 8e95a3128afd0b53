//! The APIs of delegation tokens (KIP-48), which answer like a Kafka without `delegation.token.secret.key`. Tools guess a
//! broker's release from the first API that it lacks.

use kraft_messages::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenRequest,
    DescribeDelegationTokenResponse, ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};
use kraft_model::ErrorCode;

use super::wire::string;
use super::{Api, Call, Versions};

/// The first version that names the user who has asked (KIP-373).
const REQUESTER_VERSION: i16 = 3;

fn refusal(call: &Call) -> i16 {
    match call.is_anonymous() {
        true => ErrorCode::DelegationTokenRequestNotAllowed.code(),
        false => ErrorCode::DelegationTokenAuthDisabled.code(),
    }
}

/// The times in such a response.
fn no_time(call: &Call) -> i64 {
    if call.is_anonymous() { -1 } else { 0 }
}

impl Api for CreateDelegationTokenRequest {
    const SERVED: Versions = 1..=3;
    const LEGACY_FROM: i16 = 0;

    async fn answer(self, call: &Call) -> CreateDelegationTokenResponse {
        let requester = (string("User"), string(call.user()));
        let owner = self.owner_principal_name.filter(|name| !name.is_empty());
        let owner = owner.map(|name| (self.owner_principal_type.unwrap_or_default(), name));
        let owner = owner.unwrap_or_else(|| requester.clone());
        let requester =
            if call.version >= REQUESTER_VERSION { requester } else { Default::default() };
        CreateDelegationTokenResponse::default()
            .with_error_code(refusal(call))
            .with_principal_type(owner.0)
            .with_principal_name(owner.1)
            .with_token_requester_principal_type(requester.0)
            .with_token_requester_principal_name(requester.1)
            .with_issue_timestamp_ms(no_time(call))
            .with_expiry_timestamp_ms(no_time(call))
            .with_max_timestamp_ms(no_time(call))
    }
}

impl Api for RenewDelegationTokenRequest {
    const SERVED: Versions = 1..=2;
    const LEGACY_FROM: i16 = 0;

    async fn answer(self, call: &Call) -> RenewDelegationTokenResponse {
        RenewDelegationTokenResponse::default()
            .with_error_code(refusal(call))
            .with_expiry_timestamp_ms(no_time(call))
    }
}

impl Api for ExpireDelegationTokenRequest {
    const SERVED: Versions = 1..=2;
    const LEGACY_FROM: i16 = 0;

    async fn answer(self, call: &Call) -> ExpireDelegationTokenResponse {
        ExpireDelegationTokenResponse::default()
            .with_error_code(refusal(call))
            .with_expiry_timestamp_ms(no_time(call))
    }
}

impl Api for DescribeDelegationTokenRequest {
    const SERVED: Versions = 1..=3;
    const LEGACY_FROM: i16 = 0;

    async fn answer(self, call: &Call) -> DescribeDelegationTokenResponse {
        DescribeDelegationTokenResponse::default().with_error_code(refusal(call))
    }
}
