//! Requests to the schema registry of a local cluster. Each is one line: its method, its path, and maybe its body.

use kraft_tests::local::Local;
use kraft_tests::{eventually, http};
use serde_json::{Value, json};

use crate::releases::program::head_and_body;

pub struct Registry {
    pub address: String,
}

impl Registry {
    pub fn of(local: &Local) -> Registry {
        let url = local.json(&["status"])["schema_registry"].take();
        let address = url.as_str().and_then(|url| url.strip_prefix("http://"));
        Registry { address: address.expect("the cluster has a registry").to_owned() }
    }

    /// Repeats the request while the registry is unavailable.
    #[track_caller]
    pub fn send(&self, request: &str) -> http::Response {
        let (head, body) = head_and_body(request);
        eventually(request, || {
            http::exchange(&self.address, head, body).ok().filter(|response| response.status < 500)
        })
    }

    /// The body of the response. Of a refusal only the code counts, because its message is for people.
    #[track_caller]
    pub fn answer(&self, request: &str) -> Value {
        let http::Response { status, body } = self.send(request);
        let body: Value = serde_json::from_str(&body).expect("the registry answers in JSON");
        if status < 300 { body } else { json!({"error_code": body["error_code"]}) }
    }

    /// The same for a request that must succeed.
    #[track_caller]
    pub fn call(&self, request: &str) -> Value {
        let answer = self.answer(request);
        assert!(answer["error_code"].is_null(), "{request}: {answer}");
        answer
    }

    /// Returns the id of the schema.
    #[track_caller]
    pub fn register(&self, subject: &str, body: &Value) -> i64 {
        let registered = self.call(&format!("POST /subjects/{subject}/versions {body}"));
        registered["id"].as_i64().expect("an id")
    }
}
