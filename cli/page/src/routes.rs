//! The addresses of the page's server.
//!
//! ```text
//!   GET  /                      the page
//!   GET  /events                what its first view shows, as it changes
//!   GET  /topics/NAME           partitions with their sizes, and the configuration
//!   GET  /topics/NAME/messages  the newest, or those from ?offset= or ?time= on, maybe of one ?partition=;
//!                               ?shown=0:120,1:40 goes on behind these offsets of partitions
//!   GET  /topics/NAME/messages/PARTITION/OFFSET/value   its bytes, or with /key those of its key;
//!                               ?decoded has the JSON of one with a schema
//!   GET  /topics/NAME/fates     whether the transactions of the messages ?at=0:120,1:40 were aborted
//!   GET  /topics/NAME/live      new messages as they arrive
//!   POST /topics/NAME/messages  writes one
//!   POST /topics/NAME/search    those that contain some texts
//!   POST /topics/NAME           creates, configures, trims or deletes it
//!   GET  /groups, /groups/NAME  groups with their lags, or one with its members and lags
//!   POST /groups/NAME/offsets   resets them
//!   GET  /schemas               subjects with their formats, levels and versions; null without a registry
//!   GET  /schemas/SUBJECT       one of them, and with /VERSION its schema
//!   GET  /brokers               their disks, and the running moves
//!   GET  /report                what clients do wrong; null without --report
//!   GET  /metrics               of all nodes, for Prometheus
//!   GET  /history               the decisions of the controllers, each with what it changes; ?internal=false
//!   POST /nodes/ID/FAULT        kill, hold, pause, resume, restart
//!   POST /nodes/ID/network/HOW  works, cut, silent (for clients, too), or the milliseconds by which it is slower
//!   POST /heal                  ends all faults
//!   POST /load/start            and /load/stop
//! ```
//!
//! No GET changes the cluster. A read-only page refuses every POST but the search.

use std::time::Instant;

use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::{Method, Request, StatusCode};
use kraft_admin::requests::groups;
use kraft_local::cluster::{ask_report, has_report};
use kraft_output::{Context, Failure};
use kraft_text::percent::decode;
use serde::de::DeserializeOwned;
use tokio::task::{spawn_blocking, spawn_local};

use super::browse::{self, StartPosition};
use super::content::{Content, Refusal};
use super::decoder::Decoder;
use super::feed::{event, json};
use super::limits::BODY_BYTES;
use super::page::document;
use super::search::Search;
use super::site::{Fault, Local, Network};
use super::stage::Stage;
use super::{actions, brokers, fates, history, messages, metrics, subjects, topics};

type Answer = Result<Content, Refusal>;

pub(crate) async fn route(stage: &Stage, path: &str, request: Request<Incoming>) -> Answer {
    let path: Vec<String> = path.split('/').skip(1).map(decode).collect();
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    match (request.method(), &path[..]) {
        (&Method::GET, [""]) => Ok(Content::html(document(&stage.token, &stage.site))),
        (&Method::GET, ["events"]) => Ok(Content::Events(stage.feed.open(&stage.hello()))),
        (&Method::GET, ["topics", topic, what @ ("messages" | "live")]) => {
            let query = request.uri().query().unwrap_or_default();
            read(stage, topic, query, *what == "live").await
        }
        (&Method::GET, ["schemas", rest @ ..]) => schemas(stage, rest).await,
        (&Method::GET, other) => describe(stage, other, request.uri().query()).await,
        (_, ["topics", topic, "search"]) => {
            let search = body::<Search>(request).await?;
            let found = search.run(&stage.site.asking(), Decoder::of(&stage.site), topic).await;
            Ok(Content::json(&found.doing(|| format!("cannot search '{topic}'")).map_err(failed)?))
        }
        _ if stage.site.is_read_only => Err(read_only()),
        (_, ["topics" | "groups" | "load" | "nodes", ..])
            if stage.site.is_protected_elsewhere() =>
        {
            Err(protected())
        }
        (_, ["nodes", ..]) if stage.site.has_become_read_only() => Err(read_only()),
        (_, ["topics", topic]) => {
            done(actions::change_topic(&stage.site.asking(), topic, body(request).await?).await)
        }
        (_, ["groups", group, "offsets"]) => {
            done(actions::reset(&stage.site.asking(), group, body(request).await?).await)
        }
        (_, ["topics", topic, "messages"]) => write(stage, topic, request).await,
        (_, ["nodes", id, fault]) => inflict(stage, id, fault),
        (_, ["nodes", id, "network", how]) => set_network(stage, id, how).await,
        (_, ["heal"]) => change(stage, Local::heal).await,
        (_, ["load", wanted @ ("start" | "stop")]) if stage.site.local.is_some() => {
            stage.load.send_replace(*wanted == "start");
            Ok(Content::json(&true))
        }
        _ => Err(nothing_here()),
    }
}

fn nothing_here() -> Refusal {
    (StatusCode::NOT_FOUND, "there is nothing at this address".to_owned())
}

fn protected() -> Refusal {
    let failure = Failure::new("this page cannot change the cluster")
        .because("a read-only or confirming profile protects this cluster")
        .next("open the page with 'kraft ui', which obeys that profile");
    (StatusCode::FORBIDDEN, failure.to_string())
}

fn read_only() -> Refusal {
    let failure = Failure::new("this page cannot change the cluster")
        .because("'kraft ui' was started with --read-only, or for a read-only cluster")
        .next("start it without that option, with a profile that may change the cluster");
    (StatusCode::FORBIDDEN, failure.to_string())
}

fn failed(failure: Failure) -> Refusal {
    (StatusCode::CONFLICT, failure.to_string())
}

async fn describe(stage: &Stage, path: &[&str], query: Option<&str>) -> Answer {
    let local = || stage.site.local.as_ref().ok_or_else(nothing_here);
    let client = stage.site.asking();
    Ok(match path {
        ["topics", name] => Content::json(&topics::topic(&client, name).await.map_err(failed)?),
        ["topics", name, "fates"] => {
            let found = fates::fates(&client, name, places(query.unwrap_or_default(), "at")).await;
            Content::json(&found.doing(|| format!("cannot read '{name}'")).map_err(failed)?)
        }
        ["topics", name, "messages", partition, offset, part @ ("key" | "value")] => {
            let place = partition.parse().ok().zip(offset.parse().ok()).ok_or_else(nothing_here)?;
            let decoder = (query == Some("decoded")).then(|| Decoder::of(&stage.site));
            let found = messages::bytes(&client, decoder, name, place, *part == "key").await;
            let found = found.doing(|| format!("cannot read '{name}'")).map_err(failed)?;
            Content::Whole("application/octet-stream", Some(found.ok_or_else(nothing_here)?))
        }
        ["groups"] => Content::json(&super::groups::list(&client).await.map_err(failed)?),
        ["groups", name] => {
            let described = groups::describe(&client, &[(*name).to_owned()]).await;
            Content::json(&described.map_err(failed)?.first())
        }
        ["brokers"] => Content::json(&brokers::brokers(&client).await.map_err(failed)?),
        ["report"] if !has_report(&local()?.dir) => Content::json(&()),
        ["report"] => {
            let dir = local()?.dir.clone();
            let report = spawn_blocking(move || ask_report(&dir, false)).await;
            let report = report
                .unwrap_or_else(|error| Err(Failure::new(error.to_string())))
                .map_err(failed)?;
            Content::Whole("application/json", Some(report.into()))
        }
        ["metrics"] => Content::Whole(
            metrics::OPEN_METRICS,
            Some(metrics::of_nodes(local()?).await.map_err(failed)?.into()),
        ),
        ["history"] => Content::json(
            &history::steps(local()?, query != Some("internal=false")).await.map_err(failed)?,
        ),
        _ => return Err(nothing_here()),
    })
}

async fn schemas(stage: &Stage, path: &[&str]) -> Answer {
    let Some(registry) = stage.site.registry().map_err(failed)? else {
        return if path.is_empty() { Ok(Content::json(&())) } else { Err(nothing_here()) };
    };
    Ok(match path {
        [] => match stage.site.registry_in_use().await.map_err(failed)? {
            Some(registry) => Content::json(&subjects::list(&registry).await.map_err(failed)?),
            None => Content::json(&[(); 0]),
        },
        [name] => Content::json(&subjects::describe(&registry, name).await.map_err(failed)?),
        [name, version] => {
            let version = version.parse().map_err(|_| nothing_here())?;
            Content::json(&registry.entry(name, Some(version)).await.map_err(failed)?)
        }
        _ => return Err(nothing_here()),
    })
}

fn parameter(query: &str, name: &str) -> Option<String> {
    query.split('&').find_map(|pair| Some(decode(pair.strip_prefix(name)?.strip_prefix('=')?)))
}

/// Partitions and offsets: `0:120,1:40`.
fn places<T: FromIterator<(i32, i64)>>(query: &str, name: &str) -> T {
    let place =
        |text: &str| text.split_once(':').and_then(|it| it.0.parse().ok().zip(it.1.parse().ok()));
    parameter(query, name).unwrap_or_default().split(',').filter_map(place).collect()
}

async fn read(stage: &Stage, topic: &str, query: &str, is_live: bool) -> Answer {
    let number = |name| parameter(query, name)?.parse::<i64>().ok();
    let partition = number("partition").and_then(|partition| partition.try_into().ok());
    if is_live {
        let (page, stream) = stage.feed.stream();
        let (site, topic) = (stage.site.clone(), topic.to_owned());
        spawn_local(async move {
            if let Err(error) = messages::follow(site, topic, partition, &page).await {
                // The page may be closed.
                let _ = page.send(event("problem", &json(&error.to_string()))).await;
            }
        });
        return Ok(Content::Events(stream));
    }
    let place = match (number("offset"), number("time")) {
        (Some(offset), _) => StartPosition::Offset(offset),
        (None, Some(at_ms)) => StartPosition::Time(at_ms),
        (None, None) => StartPosition::Newest,
    };
    let (client, decoder) = (stage.site.asking(), Decoder::of(&stage.site));
    let found =
        browse::read(&client, decoder, (topic, partition), place, &places(query, "shown")).await;
    let found = found.doing(|| format!("cannot read '{topic}'")).map_err(failed)?;
    Ok(Content::json(&found))
}

async fn body<T: DeserializeOwned>(request: Request<Incoming>) -> Result<T, Refusal> {
    let wrong = |why: String| (StatusCode::BAD_REQUEST, why);
    let body = Limited::new(request.into_body(), BODY_BYTES).collect().await;
    let body = body.map_err(|error| wrong(error.to_string()))?.to_bytes();
    serde_json::from_slice(&body).map_err(|error| wrong(error.to_string()))
}

fn done(result: Result<(), Failure>) -> Answer {
    result.map(|()| Content::json(&true)).map_err(failed)
}

async fn write(stage: &Stage, topic: &str, request: Request<Incoming>) -> Answer {
    let written = messages::write(&stage.site.asking(), topic, &body(request).await?).await;
    done(written.doing(|| format!("cannot write to '{topic}'")))
}

fn inflict(stage: &Stage, id: &str, fault: &str) -> Answer {
    let local = stage.site.local.as_ref().ok_or_else(nothing_here)?;
    let id = id.parse().map_err(|_| nothing_here())?;
    let fault = match fault {
        "kill" => Fault::Kill,
        "hold" => Fault::Hold,
        "pause" => Fault::Pause,
        "resume" => Fault::Resume,
        "restart" => Fault::Restart,
        _ => return Err(nothing_here()),
    };
    stage.incidents.note(id, Instant::now());
    local.inflict(fault, id).map_err(failed)?;
    Ok(Content::json(&true))
}

async fn set_network(stage: &Stage, id: &str, how: &str) -> Answer {
    let id = id.parse().map_err(|_| nothing_here())?;
    let network = match how {
        "works" => Network::Works,
        "cut" => Network::Cut { clients: false },
        "silent" => Network::Cut { clients: true },
        delay => Network::Slow(delay.parse().map_err(|_| nothing_here())?),
    };
    if let Network::Cut { .. } = network {
        stage.incidents.note(id, Instant::now());
    }
    change(stage, move |local| local.set_network(id, network)).await
}

/// Changes the local cluster on another thread, because that waits for its nodes.
async fn change(
    stage: &Stage,
    change: impl FnOnce(&Local) -> Result<(), Failure> + Send + 'static,
) -> Answer {
    let local = stage.site.local.clone().ok_or_else(nothing_here)?;
    let changed = spawn_blocking(move || change(&local)).await;
    changed.unwrap_or_else(|error| Err(Failure::new(error.to_string()))).map_err(failed)?;
    Ok(Content::json(&true))
}
