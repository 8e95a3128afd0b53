//! Requests to the engine of `kraft up --docker-api`. Each is one line: its method, its path, and
//! maybe its body.

use std::os::unix::net::UnixStream;
use std::path::PathBuf;

use kraft_tests::http;
use kraft_tests::local::Local;
use serde_json::Value;

use crate::releases::program::{head_and_body, printed, words};

/// With this `DOCKER_HOST`, kraft passes nothing on to an engine of the machine.
pub const NO_REAL_ENGINE: &str = "unix:///nonexistent";

pub struct Engine {
    socket: PathBuf,
}

impl Engine {
    pub fn start(local: &Local) -> Engine {
        let mut up = local.command(&words("up --docker-api --detach --output json"));
        let output = up.env("DOCKER_HOST", NO_REAL_ENGINE).output().expect("kraft runs");
        assert!(output.status.success(), "{}", printed(&output));
        let started: Value = serde_json::from_slice(&output.stdout).expect("JSON");
        let socket = started["docker_host"].as_str().and_then(|url| url.strip_prefix("unix://"));
        Engine { socket: socket.expect("the engine has a socket").into() }
    }

    /// The body of the response to a request that must succeed.
    #[track_caller]
    pub fn call(&self, request: &str) -> String {
        let (head, body) = head_and_body(request);
        let mut stream = UnixStream::connect(&self.socket).expect("the engine listens");
        http::send(&mut stream, head, &["host: localhost"], body).expect("the engine reads");
        let http::Response { status, body } = http::receive(stream).expect("the engine answers");
        assert!(status < 300, "{request}: {status} {body}");
        body
    }
}
