//! The addresses of the page's server.
//!
//! ```text
//!   GET  /                      the page
//!   GET  /events?from=N         the changes of the cluster since an earlier answer, or else its state
//!   GET  /topics/NAME           partitions with their sizes, and the configuration
//!   GET  /topics/NAME/messages  a page from the end, an ?offset= or a ?time=, maybe ?backwards, maybe of one ?partition=;
//!                               it goes on ?from=0:120,1:40 these offsets of partitions, and not beyond ?down_to=
//!   GET  /topics/NAME/messages/PARTITION/OFFSET/PART   the bytes of the key, the value, or the header with this number;
//!                               ?decoded has the JSON of one with a schema
//!   GET  /topics/NAME/fates     whether the transactions of the messages ?at=0:120,1:40 were aborted
//!   POST /topics/NAME/messages  writes one
//!   POST /topics/NAME/search    those that contain some texts
//!   POST /topics/NAME           creates, grows, configures, trims or deletes it
//!   GET  /groups, /groups/NAME  groups with their lags, or one with its members and lags
//!   POST /groups/NAME/offsets   resets them, or says what that would set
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

use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::{Method, Request, StatusCode};
use kraft_admin::requests::groups;
use kraft_client::is_unknown_topic;
use kraft_local::cluster::{ask_report, has_report};
use kraft_output::{Context, Failure};
use kraft_text::percent::decode;
use serde::de::DeserializeOwned;
use tokio::task::spawn_blocking;

use super::browse::{self, Position, Wanted};
use super::content::{Content, JSON, Refusal};
use super::decoder::Decoder;
use super::limits::BODY_BYTES;
use super::messages::Part;
use super::page::document;
use super::query::Query;
use super::search::Search;
use super::site::{Fault, Local, Network};
use super::stage::Stage;
use super::{actions, brokers, fates, history, messages, metrics, subjects, topics, writing};

type Answer = Result<Content, Refusal>;

pub(crate) async fn route(stage: &Stage, path: &str, request: Request<Incoming>) -> Answer {
    // A browser would resolve the names `.` and `..`, so the page puts a `;` behind them.
    let path =
        Vec::from_iter(path.split('/').skip(1).map(|name| decode(name.trim_end_matches(';'))));
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    let uri = request.uri().clone();
    let query = Query(uri.query().unwrap_or_default());
    match (request.method(), &path[..]) {
        (&Method::GET, [""]) => Ok(Content::html(document(&stage.token, &stage.site))),
        (&Method::GET, ["events"]) => {
            // The numbers of another server mean nothing here.
            let is_own = query.text("server").is_some_and(|server| server == stage.server);
            let from = query.number("from")?.filter(|_| is_own);
            Ok(Content(JSON, stage.feed.events(from, &stage.hello()).into()))
        }
        (&Method::GET, ["topics", topic, "messages"]) => read(stage, topic, query).await,
        (&Method::GET, ["schemas", rest @ ..]) => schemas(stage, rest).await,
        (&Method::GET, other) => describe(stage, other, query).await,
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
            actions::change_topic(&stage.site.asking(), topic, body(request).await?)
                .await
                .map_err(failed)?;
            Ok(Content::json(&true))
        }
        (_, ["groups", group, "offsets"]) => {
            let set = actions::reset(&stage.site.asking(), group, body(request).await?).await;
            Ok(Content::json(&set.map_err(failed)?))
        }
        (_, ["topics", topic, "messages"]) => {
            let written = writing::write(&stage.site, topic, body(request).await?).await;
            Ok(Content::json(&written.map_err(failed)?))
        }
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

async fn describe(stage: &Stage, path: &[&str], query: Query<'_>) -> Answer {
    let local = || stage.site.local.as_ref().ok_or_else(nothing_here);
    let client = stage.reader();
    Ok(match path {
        ["topics", name] => Content::json(&topics::topic(&client, name).await.map_err(failed)?),
        ["topics", name, "fates"] => {
            let found = fates::fates(&client, name, query.places("at")).await;
            Content::json(&found.doing(|| format!("cannot read '{name}'")).map_err(failed)?)
        }
        ["topics", name, "messages", partition, offset, part] => {
            let (partition, offset) =
                partition.parse().ok().zip(offset.parse().ok()).ok_or_else(nothing_here)?;
            let part = match *part {
                "key" => Part::Key,
                "value" => Part::Value,
                place => Part::Header(place.parse().map_err(|_| nothing_here())?),
            };
            let (decoder, is_decoded) = (Decoder::of(&stage.site), query.text("decoded").is_some());
            let found =
                messages::bytes(&client, decoder, (name, partition, offset), part, is_decoded)
                    .await;
            let found = found.doing(|| format!("cannot read '{name}'")).map_err(failed)?;
            Content("application/octet-stream", found.ok_or_else(nothing_here)?)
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
            Content(JSON, report.into())
        }
        ["metrics"] => Content(
            metrics::OPEN_METRICS,
            metrics::of_nodes(local()?).await.map_err(failed)?.into(),
        ),
        ["history"] => Content::json(
            &history::steps(local()?, query.text("internal").as_deref() != Some("false"))
                .await
                .map_err(failed)?,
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

async fn read(stage: &Stage, topic: &str, query: Query<'_>) -> Answer {
    let wanted = Wanted {
        partition: query.number("partition")?,
        position: match (query.number("offset")?, query.number("time")?) {
            (Some(offset), _) => Position::Offset(offset),
            (None, Some(at_ms)) => Position::Time(at_ms),
            (None, None) => Position::End,
        },
        from: query.places("from"),
        is_backwards: query.text("backwards").is_some(),
        down_to: query.places("down_to"),
    };
    let page = browse::read(&stage.reader(), Decoder::of(&stage.site), topic, &wanted).await;
    let status = if page.as_ref().is_err_and(is_unknown_topic) {
        StatusCode::NOT_FOUND
    } else {
        StatusCode::CONFLICT
    };
    let page = page.doing(|| format!("cannot read '{topic}'"));
    Ok(Content::json(&page.map_err(|failure| (status, failure.to_string()))?))
}

async fn body<T: DeserializeOwned>(request: Request<Incoming>) -> Result<T, Refusal> {
    let wrong = |why: String| (StatusCode::BAD_REQUEST, why);
    let body = Limited::new(request.into_body(), BODY_BYTES).collect().await;
    let body = body.map_err(|error| {
        wrong(format!("the page takes at most {} MiB: {error}", BODY_BYTES >> 20))
    })?;
    serde_json::from_slice(&body.to_bytes()).map_err(|error| wrong(error.to_string()))
}

fn inflict(stage: &Stage, id: &str, fault: &str) -> Answer {
    let local = stage.site.local.as_ref().ok_or_else(nothing_here)?;
    let id = id.parse().map_err(|_| nothing_here())?;
    let (fault, cause) = match fault {
        "kill" => (Fault::Kill, "the kill"),
        "hold" => (Fault::Hold, "the kill"),
        "pause" => (Fault::Pause, "the pause"),
        "resume" => (Fault::Resume, "the pause has ended"),
        "restart" => (Fault::Restart, "the restart"),
        _ => return Err(nothing_here()),
    };
    stage.incidents.begin(id, cause);
    local.inflict(fault, id).map_err(failed)?;
    Ok(Content::json(&true))
}

async fn set_network(stage: &Stage, id: &str, how: &str) -> Answer {
    let id = id.parse().map_err(|_| nothing_here())?;
    let network = match how {
        "works" => Network::Works,
        "cut" => Network::Cut { clients: false },
        "silent" => Network::Cut { clients: true },
        "mute" => Network::Mute,
        "disk" => Network::SlowDisk(2_000),
        delay => Network::Slow(delay.parse().map_err(|_| nothing_here())?),
    };
    if let Network::Cut { .. } | Network::Mute = network {
        stage.incidents.begin(id, "the cut");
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
