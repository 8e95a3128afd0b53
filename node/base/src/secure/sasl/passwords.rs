//! The passwords against which a login is checked.

use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;

use kraft_model::Secret;
use kraft_model::metadata::{Image, ScramCredential, ScramMechanism};
use kraft_sasl::scram;
use tokio::sync::{Mutex, Semaphore};

/// At most so many passwords are checked at a time, so that the threads for the disk stay free.
static CHECKS: Semaphore = Semaphore::const_new(2);

/// The logins of one name wait in one of these queues first, so a user that logs in without end has one place among the
/// checks. Failed logins wait by their address.
static QUEUES: [Mutex<()>; 64] = [const { Mutex::const_new(()) }; 64];

fn queue_of(user: &str) -> &'static Mutex<()> {
    static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    &QUEUES[HASHER.hash_one(user) as usize % QUEUES.len()]
}

/// Users in the metadata, and for PLAIN also those in the configuration.
pub struct Passwords<'a> {
    pub image: &'a Image,
    pub plain_users: &'a [(String, Secret)],
}

impl Passwords<'_> {
    /// The user's credential. A user who does not exist has one, too, which no password fits.
    pub fn scram(&self, mechanism: ScramMechanism, user: &str) -> ScramCredential {
        match self.image.users.get(&(user.to_owned(), mechanism)) {
            Some(credential) => ScramCredential::clone(credential),
            None => scram::nobody(&self.image.salt_secret, mechanism, user),
        }
    }

    /// Whether the password is right. For a user of the metadata this takes some milliseconds of work, so
    /// it runs on another thread. A name without a user takes as long.
    pub(crate) async fn check_plain(&self, user: &str, password: Secret) -> bool {
        if let Some((_, expected)) = self.plain_users.iter().find(|(name, _)| name == user) {
            return password == *expected;
        }
        let has = |mechanism: &ScramMechanism| {
            self.image.users.contains_key(&(user.to_owned(), *mechanism))
        };
        let mechanism = ScramMechanism::ALL.into_iter().find(has);
        let mechanism = mechanism.unwrap_or(ScramMechanism::Sha256);
        let expected = self.scram(mechanism, user);
        // The semaphore is never closed. The permit ends with the work, even if nobody waits for that any more.
        let turn = (queue_of(user).lock().await, CHECKS.acquire().await.ok());
        let check = move || {
            let _turn = turn;
            let ScramCredential { salt, iterations, .. } = &expected;
            let salted = scram::salt_password(mechanism, &password, salt, *iterations);
            scram::credential(mechanism, &salted, salt.clone(), *iterations) == expected
        };
        kraft_platform::spawn_blocking(check).await.unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_login_waits_for_earlier_ones_of_its_name_and_not_for_others() {
        let passwords = Passwords { image: &Image::default(), plain_users: &[] };
        let check = |user| passwords.check_plain(user, Secret::new("wrong"));
        let mut names = (0..).map(|number| format!("user-{number}"));
        let other = names.find(|name| !std::ptr::eq(queue_of(name), queue_of("greedy")));
        let other = other.expect("there are several queues");
        let earlier = queue_of("greedy").lock().await;
        let mut waiting = Box::pin(check("greedy"));
        assert!(waiting.as_mut().now_or_never().is_none());
        for _ in 0..3 {
            assert!(!check(&other).await);
        }
        assert!(waiting.as_mut().now_or_never().is_none());
        drop(earlier);
        assert!(!waiting.await);
    }
}
