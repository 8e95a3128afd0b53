//! Users who log in by SCRAM.

use kraft_client::{Client, ScramMechanism, Secret};
use serde::Serialize;

use kraft_output::{Context, Failure};

/// Kafka's default.
pub const ITERATIONS: i32 = 4_096;

#[derive(Serialize)]
pub struct User {
    pub name: String,
    pub mechanisms: Vec<Mechanism>,
}

#[derive(Serialize)]
pub struct Mechanism {
    pub name: &'static str,
    pub iterations: i32,
}

/// All users, or the one with this name.
pub async fn list(client: &Client, name: Option<&str>) -> Result<Vec<User>, Failure> {
    let users = client.users(name).await.doing(|| "cannot list the users".to_owned())?;
    let user = |user: kraft_client::UserDescription| User {
        name: user.name,
        mechanisms: user
            .mechanisms
            .into_iter()
            .map(|(mechanism, iterations)| Mechanism { name: mechanism.name(), iterations })
            .collect(),
    };
    Ok(users.into_iter().map(user).collect())
}

pub async fn set(
    client: &Client,
    user: &str,
    mechanism: ScramMechanism,
    password: &Secret,
    iterations: i32,
) -> Result<(), Failure> {
    let set = client.set_password(user, mechanism, password, iterations).await;
    set.doing(|| format!("cannot set the password of '{user}'"))
}

/// Removes the user's password for this mechanism, or all passwords. Returns how many there were.
pub async fn remove(
    client: &Client,
    user: &str,
    mechanism: Option<ScramMechanism>,
) -> Result<usize, Failure> {
    let failed = || format!("cannot remove '{user}'");
    let mechanisms = match mechanism {
        Some(mechanism) => vec![mechanism],
        None => {
            let found = client.users(Some(user)).await.doing(failed)?;
            let mechanisms = found.into_iter().flat_map(|user| user.mechanisms);
            mechanisms.map(|(mechanism, _)| mechanism).collect()
        }
    };
    for &mechanism in &mechanisms {
        client.remove_password(user, mechanism).await.doing(failed)?;
    }
    Ok(mechanisms.len())
}
