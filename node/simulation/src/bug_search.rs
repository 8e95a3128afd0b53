//! Looks for known bugs in the state machines: each until a cluster fails that does not fail without it.

use std::fs;
use std::ops::Range;
use std::path::Path;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use kraft_model::Bug;
use kraft_simulation::Setup;
use serde_json::{Value, json};

use crate::clusters::{on_all_processors, promise, start};
use crate::totals;

pub fn run(bugs: &[Bug], seeds: Range<u64>, steps: Option<u64>, report: Option<&Path>) -> ExitCode {
    let setup = |seed| Setup { steps, ..Setup::of(seed) };
    let results: Vec<Value> = bugs.iter().map(|bug| search(*bug, seeds.clone(), setup)).collect();
    let found = results.iter().filter(|result| !result["property"].is_null()).count();
    println!("{found} of {} bugs are found", results.len());
    let written = report.map_or(Ok(()), |path| fs::write(path, Value::from(results).to_string()));
    match written {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("the report cannot be written: {error}");
            ExitCode::FAILURE
        }
    }
}

fn search(bug: Bug, seeds: Range<u64>, setup: impl Fn(u64) -> Setup + Sync) -> Value {
    let (began, next, steps) = (Instant::now(), AtomicU64::new(seeds.start), AtomicU64::new(0));
    let found: Mutex<Option<(u64, String)>> = Mutex::new(None);
    on_all_processors(|| {
        while found.lock().unwrap_or_else(PoisonError::into_inner).is_none() {
            let seed = next.fetch_add(1, Relaxed);
            if seed >= seeds.end {
                return;
            }
            let run = start(&setup(seed), Some(bug));
            if run.status.success() {
                let text = String::from_utf8_lossy(&run.stdout);
                let counted = totals::parse(&text).filter(|(name, _)| name == "steps");
                steps.fetch_add(counted.map(|(_, count)| count).sum(), Relaxed);
            } else if start(&setup(seed), None).status.success() {
                let mut found = found.lock().unwrap_or_else(PoisonError::into_inner);
                found.get_or_insert((seed, promise(&run)));
            }
        }
    });
    let found = found.into_inner().unwrap_or_else(PoisonError::into_inner);
    let seconds = began.elapsed().as_secs_f64();
    match &found {
        Some((seed, property)) => println!("{}: --seed {seed}: {property}", bug.name()),
        None => println!("{}: survives", bug.name()),
    }
    let (seed, property) = found.unzip();
    json!({
        "mutation": bug.name(),
        "property": property,
        "seed": seed,
        "seeds": next.load(Relaxed).min(seeds.end) - seeds.start,
        "steps": steps.load(Relaxed),
        "seconds": seconds,
    })
}
