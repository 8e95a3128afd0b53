//! Makes the engine's containers those of a plan. It starts none.

use kraft_output::{Context, Failure, notice, warn};
use serde_json::{Value, json};

use super::client::{Client, service_of};
use super::lifetime::Lifetime;
use super::plan::{Plan, Step};
use super::request::{self, HASH_LABEL};
use crate::container::image::Image;
use crate::overview::Overview;

/// When a container that exists is replaced by a new one.
#[derive(Clone, Copy)]
pub enum Recreation {
    Never,
    IfChanged,
    Always,
    /// The new containers also begin without the records of the former ones.
    WithoutRecords,
}

/// Creates the missing containers, and replaces those whose service has changed.
pub async fn create(
    client: &Client,
    plan: &Plan<'_>,
    recreation: Recreation,
    removes_orphans: bool,
) -> Result<(), Failure> {
    let mut missing = Vec::new();
    for step in &plan.steps {
        let spec = request::of(plan.project, step, &client.home.run_dir());
        missing.push((step, spec.doing(|| cannot_create(step))?));
    }
    for container in client.containers(&[]).await? {
        let service = service_of(&container);
        let successor = missing.iter().position(|(step, _)| step.container_name == container.name);
        let stays = match (successor, recreation) {
            (Some(_), Recreation::Never) => true,
            (Some(_), Recreation::Always | Recreation::WithoutRecords) => false,
            (Some(index), Recreation::IfChanged) => {
                let (_, spec) = &missing[index];
                spec.labels.get(HASH_LABEL) == container.labels.get(HASH_LABEL)
            }
            (None, _) if plan.project.defined.services.contains_key(service) => {
                plan.steps.iter().all(|step| step.service_name != service)
            }
            (None, _) if removes_orphans => false,
            (None, _) => {
                // Still true: as in Docker, the services of the file are started.
                warn(format!(
                    "service '{service}' is not in the file any more: --remove-orphans removes it"
                ));
                true
            }
        };
        if !stays {
            remove(client, &container).await?;
        } else if let Some(index) = successor {
            missing.remove(index);
        }
    }
    for (step, spec) in missing {
        if let Recreation::WithoutRecords = recreation {
            let path = format!(
                "/volumes/{}?force=1",
                Lifetime::Anonymous.volume_for(&step.container_name)
            );
            client.call("DELETE", &path, &Value::Null).await.doing(|| cannot_create(step))?;
        }
        let path = format!("/containers/create?name={}", step.container_name);
        client.call("POST", &path, &json!(spec)).await.doing(|| cannot_create(step))?;
    }
    Ok(())
}

fn cannot_create(step: &Step<'_>) -> String {
    format!(
        "cannot create the container '{}' of service '{}'",
        step.container_name, step.service_name
    )
}

async fn remove(client: &Client, container: &Overview) -> Result<(), Failure> {
    notice(&format!("the former container of service '{}' is removed", service_of(container)));
    let failed = || format!("cannot remove '{}'", container.name);
    // A broker gives its settings to ZooKeeper's stand-in only when it starts.
    if let (Some(Image::ZooKeeper), Some(controller)) =
        (Image::named(&container.image), &container.node)
    {
        for other in client.containers(&[]).await?.iter().filter(|other| other.id != container.id) {
            if other.node.as_ref().is_some_and(|node| node.cluster_dir == controller.cluster_dir) {
                notice(&format!("service '{}' stops with its ZooKeeper", service_of(other)));
                client
                    .call("POST", &format!("/containers/{}/stop?t=2", other.id), &Value::Null)
                    .await
                    .doing(failed)?;
            }
        }
    }
    client
        .call("DELETE", &format!("/containers/{}?force=1", container.id), &Value::Null)
        .await
        .doing(failed)?;
    Ok(())
}
