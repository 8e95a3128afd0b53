//! DescribeUserScramCredentials and AlterUserScramCredentials: who can log in by SCRAM (KIP-554).
//!
//! A client sends a salted password, which is as good as the password. This broker derives the keys for
//! the metadata from it. It does not leave this file.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::{Refusal, ScramCredential, ScramMechanism, UserChange};
use kraft_model::{ErrorCode, Secret};
use kraft_sasl::scram;
use proto_kafka::messages::alter_user_scram_credentials_request::{
    ScramCredentialDeletion, ScramCredentialUpsertion,
};
use proto_kafka::messages::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use proto_kafka::messages::describe_user_scram_credentials_response::{
    CredentialInfo, DescribeUserScramCredentialsResult,
};
use proto_kafka::messages::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
};

use super::wire::{outcome, refused, string};
use super::{Api, Call, Operation, Versions};

/// The memory for a user in a response, in addition to the name.
const USER_BYTES: usize = 250;

impl Api for DescribeUserScramCredentialsRequest {
    const SERVED: Versions = 0..=0;

    fn answer_bytes(&self, call: &Call) -> usize {
        let is_for_all = self.users.as_ref().is_none_or(Vec::is_empty);
        if is_for_all { call.cluster().user_count() * USER_BYTES } else { 0 }
    }

    async fn answer(self, call: &Call) -> DescribeUserScramCredentialsResponse {
        let answer = DescribeUserScramCredentialsResponse::default();
        let granted = match call.authorize_cluster(Operation::Describe) {
            Ok(granted) => granted,
            Err(denied) => {
                let each = |_| {
                    DescribeUserScramCredentialsResult::default().with_error_code(denied.code())
                };
                let results = self.users.iter().flatten().map(each).collect();
                return answer.with_error_code(denied.code()).with_results(results);
            }
        };
        let cluster = call.cluster();
        // Without names the request is for all users.
        let named = self.users.filter(|users| !users.is_empty());
        let results = match &named {
            Some(users) => {
                let mut seen = BTreeMap::<&str, usize>::new();
                users.iter().for_each(|user| *seen.entry(&user.name).or_default() += 1);
                let described = |(user, times)| match times {
                    1 => described(user, cluster.credentials(granted, user)),
                    _ => not_described(user, repeated(user)),
                };
                seen.into_iter().map(described).collect()
            }
            None => {
                let users: BTreeSet<&str> = cluster.users(granted).collect_by_insert();
                users
                    .iter()
                    .map(|user| described(user, cluster.credentials(granted, user)))
                    .collect()
            }
        };
        answer.with_results(results)
    }
}

fn described<'a>(
    user: &str,
    credentials: impl Iterator<Item = (ScramMechanism, &'a ScramCredential)>,
) -> DescribeUserScramCredentialsResult {
    let info = |(mechanism, credential): (ScramMechanism, &ScramCredential)| {
        CredentialInfo::default()
            .with_mechanism(mechanism.number())
            .with_iterations(credential.iterations)
    };
    let infos: Vec<_> = credentials.map(info).collect();
    if infos.is_empty() {
        let message = format!("Attempt to describe a user credential that does not exist: {user}");
        return not_described(user, Refusal::new(ErrorCode::ResourceNotFound, message));
    }
    DescribeUserScramCredentialsResult::default()
        .with_user(string(user))
        .with_credential_infos(infos)
}

fn not_described(user: &str, refusal: Refusal) -> DescribeUserScramCredentialsResult {
    let (error, message) = refused(&refusal);
    DescribeUserScramCredentialsResult::default()
        .with_user(string(user))
        .with_error_code(error)
        .with_error_message(message)
}

fn repeated(user: &str) -> Refusal {
    let message = format!(
        "Cannot describe SCRAM credentials for the same user twice in a single request: {user}"
    );
    Refusal::new(ErrorCode::DuplicateResource, message)
}

impl Api for AlterUserScramCredentialsRequest {
    const SERVED: Versions = 0..=0;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> AlterUserScramCredentialsResponse {
        let removed = self.deletions.iter().map(|it| (&*it.name, removal(it)));
        let set = self.upsertions.iter().map(|it| (&*it.name, upsertion(it)));
        // Of a user with one invalid change no other one is made.
        let mut users = BTreeMap::<&str, Result<Vec<UserChange>, Refusal>>::new();
        for (user, change) in removed.chain(set) {
            let changes = users.entry(user).or_insert_with(|| Ok(Vec::new()));
            match (change, changes) {
                (Ok(change), Ok(changes)) => changes.push(change),
                (Err(refusal), changes) => *changes = Err(refusal),
                (Ok(_), Err(_)) => {}
            }
        }
        let results = match call.authorize_cluster(Operation::Alter) {
            Err(denied) => {
                users.into_keys().map(|user| result(user, &Err(denied.into()))).collect()
            }
            Ok(granted) => {
                let invalid =
                    users.iter().filter_map(|(user, it)| Some((user, it.as_ref().err()?)));
                let mut results: Vec<_> =
                    invalid.map(|(user, why)| result(user, &Err(why.clone()))).collect();
                let valid: Vec<_> = users.values().flatten().flatten().cloned().collect();
                let names: BTreeSet<_> =
                    valid.iter().map(|change| change.user.clone()).collect_by_insert();
                match call.alter_users(granted.with(valid)).await {
                    Ok(altered) => {
                        results.extend(altered.iter().map(|(user, it)| result(user, it)))
                    }
                    Err(why) => {
                        results.extend(names.iter().map(|user| result(user, &Err(why.clone()))));
                    }
                }
                results
            }
        };
        AlterUserScramCredentialsResponse::default().with_results(results)
    }
}

fn result(user: &str, result: &Result<(), Refusal>) -> AlterUserScramCredentialsResult {
    let (error, message) = outcome(result);
    AlterUserScramCredentialsResult::default()
        .with_user(string(user))
        .with_error_code(error)
        .with_error_message(message)
}

fn removal(asked: &ScramCredentialDeletion) -> Result<UserChange, Refusal> {
    let (user, mechanism) = (asked.name.to_string(), mechanism(asked.mechanism)?);
    Ok(UserChange { user, mechanism, credential: None })
}

fn upsertion(asked: &ScramCredentialUpsertion) -> Result<UserChange, Refusal> {
    let (user, mechanism) = (asked.name.to_string(), mechanism(asked.mechanism)?);
    if asked.salted_password.is_empty() {
        return Err(Refusal::new(
            ErrorCode::UnacceptableCredential,
            "The salted password is empty",
        ));
    }
    let (salted, salt) = (Secret::new(&*asked.salted_password), asked.salt.to_vec());
    let credential = Some(scram::credential(mechanism, &salted, salt, asked.iterations));
    Ok(UserChange { user, mechanism, credential })
}

fn mechanism(number: i8) -> Result<ScramMechanism, Refusal> {
    ScramMechanism::from_number(number)
        .ok_or_else(|| Refusal::new(ErrorCode::UnsupportedSaslMechanism, "Unknown SCRAM mechanism"))
}
