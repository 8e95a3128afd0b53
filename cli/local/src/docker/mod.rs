//! A stand-in for Docker, for `kraft run --docker-api`: Testcontainers' modules for Kafka find it by
//! `DOCKER_HOST`, and each of their containers is a process of `kraft node`. Experimental.
//!
//! ```text
//!   the tests ──▶ Docker's API at a socket (`api`) ──▶ `engine` ──▶ `container` ──▶ kraft node --from-environment
//!                                                                   its ports: `addresses`, its output: `log`
//! ```
//!
//! There are no images, networks or file systems: the nodes listen on free ports of this machine.

mod addresses;
mod api;
mod container;
mod engine;
mod log;
mod query;

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use kraft_admin::report::{Context, Failure};
use kraft_base::http;
use tokio::net::UnixListener;
use tokio::net::unix::SocketAddr;
use tokio::task::spawn_local;

use self::container::Program;
use self::engine::Engine;
use crate::cluster::Background;

/// Dropping it ends the nodes and deletes their data. If this process is killed, a supervisor deletes them.
pub struct StandIn {
    dir: PathBuf,
    engine: Rc<RefCell<Engine>>,
}

impl StandIn {
    /// Serves the API until the [`tokio::task::LocalSet`] of this task ends.
    pub fn start(program: &Path) -> Result<StandIn, Failure> {
        let supervisor = Background::temporary(program, false)?;
        let dir = supervisor.dir().to_owned();
        let failed = || format!("cannot serve Docker's API in '{}'", dir.display());
        let lifeline = supervisor.lifeline().doing(failed)?;
        let program = Program { path: program.to_owned(), lifeline };
        std::fs::create_dir(&dir).doing(failed)?;
        let engine = Rc::new(RefCell::new(Engine::new(program, &dir)));
        let stand_in = StandIn { dir: dir.clone(), engine: Rc::clone(&engine) };
        let listener = UnixListener::bind(stand_in.socket()).doing(failed)?;
        spawn_local(serve(listener, engine));
        Ok(stand_in)
    }

    fn socket(&self) -> PathBuf {
        self.dir.join("docker.sock")
    }

    /// The variables with which Testcontainers uses it, without containers of its own for cleaning up.
    pub fn variables(&self) -> [(&'static str, String); 3] {
        [
            ("DOCKER_HOST", format!("unix://{}", self.socket().display())),
            ("TESTCONTAINERS_RYUK_DISABLED", "true".to_owned()),
            ("TESTCONTAINERS_CHECKS_DISABLE", "true".to_owned()),
        ]
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        self.engine.borrow_mut().remove_all();
        // Files that cannot be deleted are left to the system's own cleaning of temporary files.
        let _ = std::fs::remove_dir_all(&self.dir);
    }
}

async fn serve(listener: UnixListener, engine: Rc<RefCell<Engine>>) {
    let answer = async move |request, _: &SocketAddr| {
        let Ok(answer) = api::answer(Rc::clone(&engine), request).await;
        answer
    };
    http::serve("Docker's API", None, async || listener.accept().await, answer).await;
}
