//! The routes below `/volumes`. A real engine answers for its own volumes, and kraft for those that only stand-ins have.

use serde_json::{Value, json};

use super::describe;
use crate::container::new_id;
use crate::engine::Engine;
use crate::filters::{Filters, Property};
use crate::http::{Answer, Query, Request, Response, Route, empty, peek_json, refusal, with_json};
use crate::json::{elements, labels_of, text};

/// The path of `route` is the part behind `/volumes`.
pub(super) async fn answer(engine: &Engine, route: Route<'_>, mut request: Request) -> Answer {
    let volumes = &engine.launcher.volumes;
    let query = Query::of(&request);
    let body = peek_json(request.body_mut()).await;
    if let ("DELETE", [name]) = (route.method, route.path)
        && let Some(user) = engine.user_of_volume(name)
    {
        return Ok(refusal(409, &format!("remove {name}: volume is in use - [{}]", user.id)));
    }
    let mut of_real_engine = None;
    if let Ok(real) = &engine.real {
        let response = real.forward(request).await?;
        match response.status().as_u16() {
            200..300 => of_real_engine = Some(response),
            404 => {}
            _ => return Ok(response),
        }
    }
    match (route.method, route.path, of_real_engine) {
        ("GET", [], real) => list(engine, &Filters::of(&query), real).await,
        ("DELETE", [name], _) if volumes.find(name).is_some() => {
            volumes.remove(name)?;
            empty(204)
        }
        ("POST", ["prune"], real) => {
            let deleted = prune(engine, Filters::of(&query))?;
            let own = json!({ "VolumesDeleted": deleted, "SpaceReclaimed": 0 });
            real.map_or_else(|| with_json(200, &own), Ok)
        }
        ("POST", ["create"], real) if real.is_none() || !text(&body["Name"]).is_empty() => {
            let name = match text(&body["Name"]) {
                "" => new_id(),
                given => given.to_owned(),
            };
            volumes.create(&name, &labels_of(&body))?;
            let created = volumes.find(&name).as_ref().map(describe::volume);
            real.map_or_else(|| with_json(201, &created.into()), Ok)
        }
        (_, _, Some(response)) => Ok(response),
        ("DELETE", [_], None) if query.is_set("force") => empty(204),
        (_, path, None) => {
            let name = path.join("/");
            match volumes.find(&name) {
                Some(volume) => with_json(200, &describe::volume(&volume)),
                None => Ok(refusal(404, &format!("get {name}: no such volume"))),
            }
        }
    }
}

async fn list(engine: &Engine, filters: &Filters, of_real_engine: Option<Response>) -> Answer {
    let mut listed = Vec::new();
    if let Some(mut response) = of_real_engine {
        listed = elements(&peek_json(response.body_mut()).await["Volumes"]).to_vec();
    }
    for volume in engine.launcher.volumes.list()? {
        let name = volume.name.as_str();
        let is_listed = listed.iter().any(|other: &Value| other["Name"] == name);
        let mut properties = vec![Property { filter: "driver", value: "local" }];
        if engine.user_of_volume(name).is_some() {
            properties.push(Property { filter: "dangling", value: "false" });
        } else if engine.real.is_err() {
            // With a real engine, one of its containers may use the volume.
            properties.push(Property { filter: "dangling", value: "true" });
        }
        if !is_listed && filters.select(name, name, &volume.labels, &properties) {
            listed.push(describe::volume(&volume));
        }
    }
    with_json(200, &json!({ "Volumes": listed }))
}

/// As in Docker, volumes with a name go only with the filter `all`.
fn prune(engine: &Engine, mut filters: Filters) -> std::io::Result<Vec<String>> {
    if filters.take_flag("all") { engine.remove_volumes(&filters) } else { Ok(Vec::new()) }
}
