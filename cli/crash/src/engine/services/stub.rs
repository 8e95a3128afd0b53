//! A stub stands in for an HTTP service that the application calls. It accepts every request, and
//! takes it for a result.
//!
//! It recognises a repeat as a good service would: by its `Idempotency-Key`, or as the same request
//! with an idempotent method. So a periodic health check is one result, however long a run takes.

use std::cell::{Cell, RefCell};
use std::collections::HashSet;
use std::rc::Rc;

use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Request, Response, StatusCode};
use kraft_base::http::{percent, serve};
use serde_json::value::RawValue;
use tokio::net::TcpListener;

use crate::engine::journal::Journal;
use crate::judge::{Partition, Position, Record, Traffic};

const LARGEST_BODY: usize = 64 << 20;

pub(super) struct Stub {
    /// Its results count as the records of a topic that has the name of its variable.
    partition: Partition,
    next_offset: Cell<i64>,
    /// The identities of the requests that count only once.
    seen: RefCell<HashSet<Vec<u8>>>,
    journal: Rc<Journal>,
    pub new_results: RefCell<Vec<Record>>,
}

impl Stub {
    pub(super) fn new(name: &str, journal: Rc<Journal>) -> Stub {
        let (next_offset, seen, new_results) = Default::default();
        Stub { partition: Partition::new(name, 0), next_offset, seen, journal, new_results }
    }

    pub(super) async fn serve(self: Rc<Self>, listener: TcpListener) {
        let accept = async || listener.accept().await;
        serve("a stub", None, accept, async move |request, _| self.respond(request).await).await;
    }

    async fn respond(&self, request: Request<Incoming>) -> Response<String> {
        let mut response = Response::new("{}".to_owned());
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        let (head, body) = request.into_parts();
        match Limited::new(body, LARGEST_BODY).collect().await {
            Ok(body) => self.take(&head, &body.to_bytes()),
            // If the body is not too large, it is incomplete, and nobody reads the response.
            Err(_) => *response.status_mut() = StatusCode::PAYLOAD_TOO_LARGE,
        }
        response
    }

    fn take(&self, head: &Parts, mut body: &[u8]) {
        let key = head.headers.get("idempotency-key");
        let content = key.map_or(body, HeaderValue::as_bytes);
        let counts_once = key.is_some() || head.method.is_idempotent();
        // A key is used up for all orders, even if each has its number in the path.
        let mut target = head.uri.to_string();
        if key.is_some() {
            let segments = head.uri.path().split_inclusive('/');
            target = segments.filter(|segment| !segment.contains(char::is_numeric)).collect();
        }
        let identity = [format!("{} {target} ", head.method).as_bytes(), content].concat();
        if counts_once && !self.seen.borrow_mut().insert(identity) {
            return;
        }
        let mut parameters = parameters_in(head.uri.query().unwrap_or_default());
        let media_type = head.headers.get(CONTENT_TYPE).map_or(&[][..], HeaderValue::as_bytes);
        // curl and urllib call any body a form.
        if media_type.starts_with(b"application/x-www-form-urlencoded")
            && body.contains(&b'=')
            && !body.starts_with(b"{")
            && !body.starts_with(b"[")
        {
            parameters.extend(parameters_in(&String::from_utf8_lossy(std::mem::take(&mut body))));
        }
        let path = percent::decode(head.uri.path());
        for item in items_in(body) {
            let offset = self.next_offset.replace(self.next_offset.get() + 1);
            let position = Position { partition: self.partition.clone(), offset };
            self.journal.note(Traffic::Stubbed(position.clone()));
            let result = Record::of_call(position, head.method.as_str(), &path, &parameters, item);
            self.new_results.borrow_mut().push(result);
        }
    }
}

fn parameters_in(query: &str) -> Vec<(String, String)> {
    form_urlencoded::parse(query.as_bytes()).into_owned().collect()
}

/// Splits a batch, whose size depends on timing: an array of JSON, or a value in each line.
fn items_in(body: &[u8]) -> Vec<&[u8]> {
    let one_by_one = || serde_json::Deserializer::from_slice(body).into_iter().collect();
    match serde_json::from_slice::<Vec<&RawValue>>(body).or_else(|_| one_by_one()) {
        Ok(items) if !body.is_empty() => {
            items.into_iter().map(|item| item.get().as_bytes()).collect()
        }
        _ => vec![body],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_item_of_a_batch_is_a_result() {
        for (body, results) in
            [("[{}, {}]", 2), ("{}\n{}\n{}\n", 3), ("{\n}", 1), ("a b", 1), ("", 1), ("[]", 0)]
        {
            assert_eq!(items_in(body.as_bytes()).len(), results, "{body}");
        }
    }
}
