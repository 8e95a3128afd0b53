//! A `kraft run --docker-api`, and requests to it.

use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::wait::PATIENCE;
use serde_json::{Value, json};

pub struct Docker {
    pub local: Local,
    pub run: Child,
    pub socket: PathBuf,
}

impl Docker {
    pub fn start(options: &[&str], real: Option<&Docker>) -> Docker {
        let local = Local::empty();
        let real = real.map_or(local.cluster_dir().join("absent.sock"), |it| it.socket.clone());
        Docker::start_in(local, options, |command| {
            command.env("DOCKER_HOST", format!("unix://{}", real.display()));
        })
    }

    /// The directory of `local` is the user's home. `adjust` must name a real engine, and may add arguments of the script.
    pub fn start_in(local: Local, options: &[&str], adjust: impl FnOnce(&mut Command)) -> Docker {
        let mut command = local.command(&["run", "--docker-api"]);
        command.args(options).args(["--", "sh", "-c", "echo $DOCKER_HOST; cat"]);
        for name in
            ["TESTCONTAINERS_RYUK_DISABLED", "DOCKER_HOST", "DOCKER_CONFIG", "DOCKER_CONTEXT"]
        {
            command.env_remove(name);
        }
        adjust(command.env("HOME", local.dir.path()));
        let mut run = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("kraft starts");
        let mut host = String::new();
        BufReader::new(run.stdout.as_mut().expect("a pipe")).read_line(&mut host).expect("text");
        Docker { local, run, socket: host.trim().strip_prefix("unix://").expect("a socket").into() }
    }

    fn exchange(&self, request: &str, headers: &str, body: &Value) -> (u16, Vec<u8>) {
        let (mut stream, mut response, body) =
            (UnixStream::connect(&self.socket).expect("it listens"), Vec::new(), body.to_string());
        stream.set_read_timeout(Some(PATIENCE)).expect("it is not zero");
        // With HTTP/1.0 a response has no chunks.
        let version = if headers.is_empty() { "1.0" } else { "1.1" };
        let request = format!(
            "{request} HTTP/{version}\r\n{headers}Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        stream
            .write_all(request.as_bytes())
            .and_then(|()| stream.read_to_end(&mut response))
            .expect("it responds");
        let head = response.windows(4).position(|it| it == b"\r\n\r\n").expect("a head");
        (
            String::from_utf8_lossy(&response[9..12]).parse().expect("a status"),
            response.split_off(head + 4),
        )
    }

    /// Sends the head of a request, and returns the connection behind the head of the response.
    pub fn open(&self, request: &str) -> UnixStream {
        let mut stream = UnixStream::connect(&self.socket).expect("it listens");
        stream.set_read_timeout(Some(PATIENCE)).expect("it is not zero");
        write!(stream, "{request}\r\n\r\n").expect("it reads");
        let (mut head, mut byte) = (Vec::new(), [0]);
        while !head.ends_with(b"\r\n\r\n") {
            stream.read_exact(&mut byte).expect("it responds");
            head.extend(byte);
        }
        stream
    }

    pub fn send(&self, request: &str, body: &Value) -> (u16, Value) {
        let (status, body) = self.exchange(request, "", body);
        (status, serde_json::from_slice(&body).unwrap_or_default())
    }

    pub fn ask(&self, request: &str) -> Value {
        let (status, body) = self.send(request, &json!({}));
        assert!(status < 300, "{request}: {status} {body}");
        body
    }

    pub fn launch(&self, name: &str, container: &Value) {
        let (status, body) = self.send(&format!("POST /containers/create?name={name}"), container);
        assert_eq!(status, 201, "{body}");
        self.ask(&format!("POST /containers/{name}/start"));
    }

    pub fn log(&self, name: &str) -> String {
        unframed(
            &self
                .exchange(&format!("GET /containers/{name}/logs?stdout=1&stderr=1"), "", &json!({}))
                .1,
            &[STDOUT, STDERR],
        )
    }

    pub fn wait_for_log(&self, name: &str, line: &str) {
        eventually(line, || {
            assert_eq!(
                self.ask(&format!("GET /containers/{name}/json"))["State"]["Running"],
                true,
                "{}",
                self.log(name)
            );
            self.log(name).contains(line).then_some(())
        });
    }

    /// The output of a script that must succeed.
    pub fn exec(&self, name: &str, script: &str) -> String {
        let exec =
            json!({ "Cmd": ["sh", "-ec", script], "AttachStdout": true, "AttachStderr": true });
        let created = self.send(&format!("POST /containers/{name}/exec"), &exec).1;
        let id = created["Id"].as_str().expect("an id");
        let (status, output) = self.exchange(
            &format!("POST /exec/{id}/start"),
            "Connection: Upgrade\r\nUpgrade: tcp\r\n",
            &json!({}),
        );
        assert_eq!(
            (status, self.ask(&format!("GET /exec/{id}/json"))["ExitCode"].as_i64()),
            (101, Some(0)),
            "{script}\n{}",
            unframed(&output, &[STDOUT, STDERR])
        );
        unframed(&output, &[STDOUT])
    }

    pub fn address(&self, name: &str, port: u16) -> String {
        let ports = &self.ask(&format!("GET /containers/{name}/json"))["NetworkSettings"]["Ports"];
        format!(
            "localhost:{}",
            ports[format!("{port}/tcp")][0]["HostPort"].as_str().expect("it is published")
        )
    }

    /// Its exit code, and what it has said.
    pub fn end(self) -> (Option<i32>, String) {
        let output = self.run.wait_with_output().expect("it ends");
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    }
}

const STDOUT: u8 = 1;
const STDERR: u8 = 2;

fn unframed(mut frames: &[u8], streams: &[u8]) -> String {
    let mut text = Vec::new();
    while let [stream, 0, 0, 0, a, b, c, d, rest @ ..] = frames {
        let (line, rest) = rest.split_at(u32::from_be_bytes([*a, *b, *c, *d]) as usize);
        if streams.contains(stream) {
            text.extend(line);
        }
        frames = rest;
    }
    String::from_utf8(text).expect("text")
}
