//! Runs simulated clusters.

mod bug_search;
mod clusters;
mod shrink;
mod swarm;
mod totals;

use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Instant;

use clap::Parser;
use kraft_model::Bug;
use kraft_simulation::Setup;
use serde_json::json;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;

use clusters::{arguments, on_threads, property, start};
use swarm::Swarm;
use totals::Totals;

/// With that of the C library, a tenth of the time goes into allocations.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Simulates whole clusters of shipped nodes, with faults of processes, computers, disks and links.
#[derive(Parser)]
struct Args {
    /// Only this cluster. KRAFT_LOG=info prints what its nodes log.
    #[arg(long)]
    seed: Option<u64>,
    /// Print the simplest run that fails like this one. This simulates hundreds of clusters.
    #[arg(long, requires = "seed")]
    shrink: bool,
    /// Print the result as JSON, for 'kraft sim': {seed, counts: {NAME: COUNT}, failure: {property, how}}.
    #[arg(long, requires = "seed", conflicts_with = "shrink")]
    json: bool,
    /// Other random numbers in the same cluster.
    #[arg(long, requires = "seed", default_value_t = 0)]
    variant: u64,
    /// At most so many faults.
    #[arg(long, requires = "seed")]
    faults: Option<usize>,
    /// End the faults and the writes of a cluster after so many steps of its state machines.
    #[arg(long)]
    steps: Option<u64>,
    /// After the faults, leave some nodes broken, and demand that the others serve.
    #[arg(long, conflicts_with = "steps")]
    healthy_core: bool,
    /// Leave out these clients and kinds of faults, or single faults: "fault 3".
    #[arg(long, requires = "seed", value_delimiter = ',')]
    without: Vec<String>,
    /// The number of clusters.
    #[arg(long, default_value_t = 20)]
    seeds: u64,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    from: u64,
    #[command(flatten)]
    swarm: Swarm,
    /// Put a known bug into the state machines (model/src/rules.rs lists them). With several names, comma-separated,
    /// or "all": one after the other, each until a cluster fails because of it.
    #[arg(long)]
    bug: Option<String>,
    /// Write the results of several bugs to this file, for model/check/results/tables.py.
    #[arg(long, requires = "bug")]
    report: Option<std::path::PathBuf>,
}

impl Args {
    fn setup(&self, seed: u64) -> Setup {
        let without = self.without.iter().cloned().collect();
        Setup {
            seed,
            variant: self.variant,
            faults: self.faults,
            steps: self.steps,
            has_healthy_core: self.healthy_core,
            without,
        }
    }
}

fn bug(name: &str) -> Option<Bug> {
    Bug::ALL.iter().copied().find(|bug| bug.name() == name)
}

/// The virtual time in front of each line of the log.
struct Simulated;

impl FormatTime for Simulated {
    fn format_time(&self, out: &mut Writer<'_>) -> std::fmt::Result {
        write!(out, "{:9.3} s", kraft_simulation::clock::elapsed().as_secs_f64())
    }
}

fn main() -> ExitCode {
    let args = Args::parse();
    if !cfg!(debug_assertions) {
        eprintln!("a release build does not check the state machines: run this without --release");
        return ExitCode::FAILURE;
    }
    let names: Vec<&str> = args.bug.iter().flat_map(|names| names.split(',')).collect();
    let bugs: Option<Vec<Bug>> = match names[..] {
        ["all"] => Some(Bug::ALL.to_vec()),
        _ => names.into_iter().map(bug).collect(),
    };
    let Some(bugs) = bugs else {
        let known: Vec<_> = Bug::ALL.iter().map(|bug| bug.name()).collect();
        eprintln!("--bug names no known bug; they are: {}", known.join(", "));
        return ExitCode::FAILURE;
    };
    let is_part = |part: &str| {
        let number = part.strip_prefix("fault ").map(str::parse::<u32>);
        number.is_some_and(|number| number.is_ok()) || kraft_simulation::parts().contains(&part)
    };
    if let Some(part) = args.without.iter().find(|part| !is_part(part)) {
        eprintln!("a run has no part '{part}', only: {}", kraft_simulation::parts().join(", "));
        return ExitCode::FAILURE;
    }
    match (args.seed.map(|seed| args.setup(seed)), &bugs[..]) {
        (Some(setup), [] | [_]) if args.shrink => {
            shrink::run(setup, bugs.first().copied(), args.swarm.jobs())
        }
        (Some(setup), [] | [_]) => one(setup, bugs.first().copied(), args.json),
        (None, [] | [_]) if args.report.is_none() => many(&args, bugs.first().copied()),
        _ => bug_search::run(
            &bugs,
            args.from..args.from.saturating_add(args.seeds),
            args.steps,
            args.report.as_deref(),
        ),
    }
}

fn one(setup: Setup, bug: Option<Bug>, as_json: bool) -> ExitCode {
    let filter = std::env::var("KRAFT_LOG").unwrap_or_else(|_| "off".to_owned());
    tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(filter))
        .with_timer(Simulated)
        .with_writer(std::io::stderr)
        .init();
    bug.into_iter().for_each(kraft_model::inject);
    let seed = setup.seed;
    let (counts, result) = kraft_simulation::run_and_count(setup);
    match &result {
        _ if as_json => {
            let how = result.as_ref().err().map(ToString::to_string);
            let failure = how.map(|how| json!({ "property": property(&how), "how": how }));
            println!("{}", json!({ "seed": seed, "counts": counts, "failure": failure }));
        }
        Ok(()) => println!("{}", totals::list(&counts)),
        Err(failure) => println!("{failure}"),
    }
    ExitCode::from(u8::from(result.is_err()))
}

fn many(args: &Args, bug: Option<Bug>) -> ExitCode {
    let (swarm, build) = (&args.swarm, swarm::build().unwrap_or_default());
    let first = if swarm.forever { fastrand::u64(..1 << 40) } else { args.from };
    let (next, totals, end) = (AtomicU64::new(first), Totals::default(), swarm.end());
    on_threads(swarm.jobs(), || {
        loop {
            let seed = next.fetch_add(1, Relaxed);
            let is_last = !swarm.forever && seed.wrapping_sub(first) >= args.seeds;
            if is_last || end.is_some_and(|end| Instant::now() >= end) {
                return;
            }
            let setup = args.setup(seed);
            let (run, options) = (start(&setup, bug), arguments(&setup, bug).join(" "));
            totals.add(&options, &run);
            swarm.note(&options, &build, &run);
        }
    });
    println!("{totals}");
    ExitCode::from(u8::from(!totals.have_passed()))
}
