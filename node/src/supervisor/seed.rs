//! Creates the topics and users that the variables of a container ask for.

use std::sync::Arc;

use kraft_base::controller_requests;
use kraft_config::{Seed, SeedUser};
use kraft_controller::client::ControllerClient;
use kraft_model::ErrorCode;
use kraft_model::metadata::{Image, NewTopic, ScramMechanism, UserChange};
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::warn;

use crate::routing::refused_topics::RefusedTopics;
use crate::routing::users::{self, PATIENCE};

/// Starts the work. The result is true once `serves` is, and clients can see what could be created at once.
pub(super) fn plant(
    seed: &Seed,
    controller: &ControllerClient,
    images: &watch::Receiver<Arc<Image>>,
    mut serves: watch::Receiver<bool>,
    refused: RefusedTopics,
) -> watch::Receiver<bool> {
    if seed.topics.is_empty() && seed.users.is_empty() {
        return serves;
    }
    let (Seed { mut topics, mut users }, controller) = (seed.clone(), controller.clone());
    let mut images = images.clone();
    let (planted, seen) = watch::channel(false);
    actix_rt::spawn(async move {
        if serves.wait_for(|serves| *serves).await.is_err() {
            return;
        }
        // Only a new cluster gets them: a user that was removed must not come back.
        if !images.borrow().users.is_empty() {
            users.clear();
        }
        loop {
            let image = images.borrow_and_update().clone();
            topics.retain(|topic| image.topic_named(&topic.name).is_none());
            let new_users = create_users(&controller, &mut users).await;
            let created =
                create_topics(&controller, &mut topics, &refused, !*planted.borrow()).await;
            let mut arrivals = images.clone();
            let arrived = arrivals.wait_for(|image| {
                created.iter().all(|name| image.topic_named(name).is_some())
                    && new_users.iter().all(|user| image.users.get(user).is_some())
            });
            // Clients must not wait for ever, whatever has happened to the records.
            let _ = timeout(PATIENCE, arrived).await;
            planted.send_replace(true);
            // The next attempt follows the next change, such as another broker.
            if topics.is_empty() && users.is_empty() || images.changed().await.is_err() {
                return;
            }
        }
    });
    seen
}

/// Returns those that were created. `users` is empty afterwards, unless no controller has answered.
async fn create_users(
    controller: &ControllerClient,
    users: &mut Vec<SeedUser>,
) -> Vec<(String, ScramMechanism)> {
    let mut created = Vec::new();
    // A request can name a user only once.
    while let Some(SeedUser { name, mechanism, password }) = users.last().cloned() {
        let credential = Some(users::credential(mechanism, &password));
        match users::change(controller, UserChange { user: name.clone(), mechanism, credential })
            .await
        {
            Some(Ok(())) => created.push((name, mechanism)),
            Some(Err(why)) => {
                warn!(user = ?name, "a user of the variables is not created: {}", why.message)
            }
            None => break,
        }
        users.pop();
    }
    created
}

/// Returns the names of those that exist now. Those that wait for more brokers or a controller stay in `topics`.
async fn create_topics(
    controller: &ControllerClient,
    topics: &mut Vec<NewTopic>,
    refused: &RefusedTopics,
    is_first_attempt: bool,
) -> Vec<String> {
    let mut created = Vec::new();
    if topics.is_empty() {
        return created;
    }
    let request = controller_requests::create_topics(topics.clone(), false);
    let Ok(results) = controller.call(request, PATIENCE).await else {
        return created;
    };
    for (name, result) in results {
        if let (Some(topic), Err(why)) = (topics.iter().find(|topic| topic.name == name), &result) {
            refused.note(topic.clone(), why.clone());
        }
        match result {
            Err(why) if why.code == ErrorCode::InvalidReplicationFactor => {
                if is_first_attempt {
                    warn!(topic = ?name, "KAFKA_CREATE_TOPICS: waits for more brokers: {}", why.message);
                }
                continue;
            }
            Err(why) if why.code != ErrorCode::TopicAlreadyExists => {
                warn!(topic = ?name, "KAFKA_CREATE_TOPICS: not created: {}", why.message);
            }
            _ => created.push(name.clone()),
        }
        topics.retain(|topic| topic.name != name);
    }
    created
}
