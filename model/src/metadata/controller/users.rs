//! Passwords of users (KIP-554).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::limits::{MAX_SALT, MAX_USER_NAME};
use crate::metadata::{AlterUsers, Image, Record, Refusal, Response, ScramCredential, UserChange};
use crate::{ErrorCode, Rules};

use super::scope::{ControllerResult, DecisionContext};
use super::topics::check_room;

/// Kafka's bounds: fewer make it easy to guess the password, more make a login slow.
const ITERATIONS: RangeInclusive<i32> = 4_096..=16_384;

impl<R: Rules> DecisionContext<R> {
    /// A request can have one change for each user.
    pub fn alter_users(&self, image: &Image, asked: &AlterUsers) -> ControllerResult {
        let mut users: BTreeMap<&str, Vec<&UserChange>> = BTreeMap::new();
        for change in &asked.changes {
            users.entry(&change.user).or_default().push(change);
        }
        let mut records = Vec::new();
        let results = users.into_iter().map(|(user, changes)| {
            // The batch also needs room for `Record::SaltSecret`.
            let result = check_room(records.len() + changes.len() + 1, self.rules)
                .and_then(|()| check_once(&changes))
                .and_then(|()| changes.iter().try_for_each(|change| check(image, change)));
            if result.is_ok() {
                records.extend(changes.into_iter().map(record));
            }
            (user.to_owned(), result)
        });
        let response = Response::AlterUsers(results.collect());
        let has_user = records.iter().any(|it| matches!(it, Record::UserScramCredential { .. }));
        if has_user && image.salt_secret.is_empty() {
            records.push(Record::SaltSecret { secret: asked.salt_secret.clone() });
        }
        ControllerResult { records, response }
    }
}

fn check_once(changes: &[&UserChange]) -> Result<(), Refusal> {
    match changes {
        [_] => Ok(()),
        _ => refuse(
            ErrorCode::DuplicateResource,
            "A user credential cannot be altered twice in the same request",
        ),
    }
}

fn check(
    image: &Image,
    UserChange { user, mechanism, credential }: &UserChange,
) -> Result<(), Refusal> {
    if user.is_empty() {
        return refuse(ErrorCode::UnacceptableCredential, "Username must not be empty");
    }
    match credential {
        Some(credential) => check_credential(user, credential),
        None if image.users.contains_key(&(user.clone(), *mechanism)) => Ok(()),
        None => refuse(
            ErrorCode::ResourceNotFound,
            "Attempt to delete a user credential that does not exist",
        ),
    }
}

fn check_credential(user: &str, credential: &ScramCredential) -> Result<(), Refusal> {
    let (fewest, most) = ITERATIONS.into_inner();
    let fault = if credential.iterations < fewest {
        "Too few iterations".to_owned()
    } else if credential.iterations > most {
        "Too many iterations".to_owned()
    } else if user.len() > MAX_USER_NAME {
        format!("Username has more than {MAX_USER_NAME} bytes")
    } else if credential.salt.len() > MAX_SALT {
        format!("The salt has more than {MAX_SALT} bytes")
    } else {
        return Ok(());
    };
    refuse(ErrorCode::UnacceptableCredential, fault)
}

fn refuse(code: ErrorCode, message: impl Into<String>) -> Result<(), Refusal> {
    Err(Refusal::new(code, message))
}

fn record(UserChange { user, mechanism, credential }: &UserChange) -> Record {
    let (user, mechanism) = (user.clone(), *mechanism);
    match credential.clone() {
        Some(credential) => Record::UserScramCredential { user, mechanism, credential },
        None => Record::RemoveUserScramCredential { user, mechanism },
    }
}
