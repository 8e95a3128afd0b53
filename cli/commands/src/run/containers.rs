//! `kraft run --docker-api`: each cluster that the tests start gets the topics, the report and the chaos of the options.

use std::path::Path;
use std::sync::mpsc;
use std::thread;

use kraft_admin::block_on;
use kraft_docker::{ClusterOptions, DockerApi, NewCluster, Options, Purpose};
use kraft_output::{Failure, Gap};
use kraft_verdict::Report;

use super::{LAST_REQUESTS, RunArgs, both, conclude, execute, passed_on, to_run};
use crate::containers::{fill, serve_page};
use crate::report;
use kraft_local::chaos::{self, Chaos, Schedule};

type Observed = (Report, Option<Schedule>);

pub(super) async fn run(args: &RunArgs, program: &Path) -> Result<(), Failure> {
    args.new.check_for_containers()?;
    let (seed, own, (started, threads)) = (chaos::seed(args.seed), args.clone(), mpsc::channel());
    let on_cluster: Box<dyn Fn(NewCluster)> = Box::new(move |cluster| {
        let args = own.clone();
        drop(started.send(thread::spawn(move || accompany(cluster, &args, seed))));
    });
    let on_cluster = (args.is_reported() || args.new.has_content()).then_some(on_cluster);
    let docker = DockerApi::start(Options {
        program,
        purpose: Purpose::Command(&args.command),
        settings: &args.new.set,
        real_images: &args.real_image,
        clusters: ClusterOptions { on_cluster, dir: None, serve_page },
    })
    .await?;
    let mut command = to_run(&args.command)?;
    docker.offer_to(&mut command);
    let mut outcome = passed_on(execute(&mut command).await?);
    if !docker.has_stood_in() {
        let gap = Gap::new("stand-ins", "the command has started no container that kraft stands in for")
            .next("let it use DOCKER_HOST, which tc.host or docker.host in ~/.testcontainers.properties can override");
        outcome =
            both(outcome, args.verdict.waivers.require([gap], "nothing was tested with kraft"));
    } else if args.is_reported() {
        tokio::time::sleep(LAST_REQUESTS).await;
    }
    docker.remove_containers().await;
    let (mut report, mut schedule) = (Report::default(), Schedule::empty(seed));
    for (thread, nth) in threads.try_iter().zip(1..) {
        match thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
            Ok((found, faults)) => {
                report.add(found);
                faults
                    .into_iter()
                    .for_each(|faults| schedule.add(&format!("cluster {nth}"), faults));
            }
            Err(failure) => outcome = both(outcome, Err(failure)),
        }
    }
    if !args.is_reported() {
        return outcome;
    }
    let reported = conclude(args, &report, args.chaos.then_some(&schedule), outcome.is_err(), None);
    both(outcome, reported)
}

/// Runs as long as the cluster.
fn accompany(new: NewCluster, args: &RunArgs, seed: u64) -> Result<Observed, Failure> {
    let prepared = block_on(prepare(&new, args, seed));
    let NewCluster { dir, gate, life, .. } = new;
    drop(gate);
    // Nothing is ever sent.
    let _ = life.recv();
    let observed = prepared.and_then(|chaos| {
        let schedule = chaos.map(Chaos::end);
        // Tests often remove a container before they close its clients, which is no mistake of these.
        let report =
            kraft_local::cluster::has_report(&dir).then(|| args.verdict.report(&dir, false));
        Ok((report.transpose()?.unwrap_or_default(), schedule))
    });
    // This ends the observer. What cannot be deleted goes with the whole directory.
    let _ = std::fs::remove_dir_all(dir);
    observed
}

/// Does nothing for a cluster that is removed before it is ready.
async fn prepare(new: &NewCluster, args: &RunArgs, seed: u64) -> Result<Option<Chaos>, Failure> {
    let Some(cluster) = fill(new, &args.new).await? else { return Ok(None) };
    if args.is_reported() {
        report::start(&new.dir)?;
    }
    args.chaos.then(|| Chaos::start(&new.dir, &cluster, seed)).transpose()
}
