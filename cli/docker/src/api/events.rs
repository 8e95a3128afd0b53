//! `GET /events`: the events of the stand-ins, among those of the real engine.

use std::future::ready;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::select;
use http_body_util::BodyExt;
use hyper::body::Bytes;
use kraft_formats::moment::now_ms;

use super::describe;
use crate::engine::Engine;
use crate::events::Event;
use crate::filters::{Filters, Property};
use crate::http::{Answer, Query, Request, no_body, response, streamed};

/// A response that ends in the past still needs a moment for its events.
const SHORTEST_RESPONSE: Duration = Duration::from_millis(100);

pub(super) async fn answer(engine: &Engine, request: Request) -> Answer {
    let query = Query::of(&request);
    let filters = Filters::of(&query);
    let (since_ms, until_ms) = (query.time_ms("since"), query.time_ms("until"));
    let wanted_times = since_ms.unwrap_or(0)..=until_ms.unwrap_or(u64::MAX);
    let duration = Duration::from_millis(wanted_times.end().saturating_sub(now_ms()));
    let is_wanted =
        move |event: &Event| ready(wanted_times.contains(&event.at_ms) && passes(event, &filters));
    let own = engine.launcher.events.follow(since_ms.or(until_ms).is_some()).filter(is_wanted);
    let own = own.map(|event| Bytes::from(format!("{}\n", describe::event(&event))));
    let own = own.take_until(tokio::time::sleep(duration.max(SHORTEST_RESPONSE)));

    let mut of_real_engine = no_body();
    if let Ok(real) = &engine.real {
        let response = real.forward(request).await?;
        if !response.status().is_success() {
            return Ok(response);
        }
        of_real_engine = response.into_body();
    }
    // Only whole lines go on, so that no event gets into the middle of another one.
    let mut unsent = Vec::new();
    let whole_lines = of_real_engine.into_data_stream().map(move |Ok(part)| {
        unsent.extend_from_slice(&part);
        let end = unsent.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        Bytes::from_iter(unsent.drain(..end))
    });
    Ok(response(200, "application/json", streamed(select(own, whole_lines))))
}

fn passes(event: &Event, filters: &Filters) -> bool {
    let action = &event.action;
    let properties = [
        Property { filter: "type", value: "container" },
        Property { filter: "image", value: &event.image },
        Property { filter: "event", value: action },
        // `health_status` also selects `health_status: healthy`.
        Property { filter: "event", value: action.split(':').next().unwrap_or_default() },
    ];
    filters.select(&event.container_id, &event.container_name, &event.attributes, &properties)
}
