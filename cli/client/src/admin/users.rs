//! Users who log in by SCRAM: list them, set and remove their passwords.

use bytes::Bytes;
use kraft_model::Secret;
use kraft_model::metadata::ScramMechanism;
use kraft_sasl::scram::{self, SALT};
use proto_kafka::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use proto_kafka::messages::describe_user_scram_credentials_request::UserName;
use proto_kafka::messages::{
    AlterUserScramCredentialsRequest, ApiKey, DescribeUserScramCredentialsRequest,
};
use uuid::Uuid;

use crate::error::ClientError;
use crate::fields::{first, text};
use crate::retry::retrying;
use crate::routing::Client;

/// A user's passwords, without the passwords.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UserDescription {
    pub name: String,
    /// Each mechanism with the number of its iterations.
    pub mechanisms: Vec<(ScramMechanism, i32)>,
}

impl Client {
    /// All users, or the one with this name.
    pub async fn users(&self, name: Option<&str>) -> Result<Vec<UserDescription>, ClientError> {
        let named = |name| vec![UserName::default().with_name(text(name))];
        let request = DescribeUserScramCredentialsRequest::default().with_users(name.map(named));
        let timeout = self.options().request_timeout;
        let api = ApiKey::DescribeUserScramCredentials;
        retrying(self.options(), async || {
            let response = self.any().await?.call(&request, timeout).await?;
            ClientError::check(api, response.error_code, response.error_message.as_deref())?;
            let described = response.results.into_iter().map(|user| {
                ClientError::check(api, user.error_code, user.error_message.as_deref())?;
                let infos = user.credential_infos.iter().filter_map(|info| {
                    Some((ScramMechanism::from_number(info.mechanism)?, info.iterations))
                });
                let mechanisms = infos.collect();
                Ok(UserDescription { name: user.user.to_string(), mechanisms })
            });
            described.collect()
        })
        .await
    }

    /// Adds a user, or changes the password. The broker gets it in the form in which it is derived for
    /// SCRAM.
    pub async fn set_password(
        &self,
        user: &str,
        mechanism: ScramMechanism,
        password: &Secret,
        iterations: i32,
    ) -> Result<(), ClientError> {
        let salt: [u8; SALT] = Uuid::new_v4().into_bytes();
        let salted = scram::salt_password(mechanism, password, &salt, iterations);
        let upsertion = ScramCredentialUpsertion::default()
            .with_name(text(user))
            .with_mechanism(mechanism.number())
            .with_iterations(iterations)
            .with_salt(Bytes::copy_from_slice(&salt))
            .with_salted_password(Bytes::copy_from_slice(salted.expose()));
        let request = AlterUserScramCredentialsRequest::default().with_upsertions(vec![upsertion]);
        self.alter_user(&request).await
    }

    pub async fn remove_password(
        &self,
        user: &str,
        mechanism: ScramMechanism,
    ) -> Result<(), ClientError> {
        let deletion = ScramCredentialDeletion::default()
            .with_name(text(user))
            .with_mechanism(mechanism.number());
        let request = AlterUserScramCredentialsRequest::default().with_deletions(vec![deletion]);
        self.alter_user(&request).await
    }

    async fn alter_user(
        &self,
        request: &AlterUserScramCredentialsRequest,
    ) -> Result<(), ClientError> {
        let (timeout, api) = (self.options().request_timeout, ApiKey::AlterUserScramCredentials);
        retrying(self.options(), async || {
            let response = self.controller().await?.call(request, timeout).await?;
            let result = first(api, "the user", response.results)?;
            ClientError::check(api, result.error_code, result.error_message.as_deref())
        })
        .await
    }
}
