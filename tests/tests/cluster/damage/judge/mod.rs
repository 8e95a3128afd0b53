//! The generated judge. Each *cell* is a partition of which one replica is harmed in one way. Hundreds of cells share a
//! cluster, and go through the same [`story`]. A cell's topic has its name, so the nodes' logs and directories have it too.
//!
//! | variable | meaning |
//! |---|---|
//! | `KRAFT_TEST_CELLS` | unset: a sample. `all`: each harm in each role, running and not. Or words that a name must have, such as `lastOffsetDelta.6 leader`; with `all` among them, only those of `all`. Commas separate alternatives |
//! | `KRAFT_TEST_SEED` | another sample, and other variants in `all` |
//! | `KRAFT_TEST_KEEP` | a directory for the clusters in which a cell has failed |

mod cells;
mod checks;
mod compaction;
mod harming;
mod harms;
mod leaders;
mod ledger;
mod report;
mod run;
mod segments;
mod story;
mod writes;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Instant;

use cells::Cell;
use report::Report;
use run::Run;

/// With fewer than 256 logs a directory has no journal, so that its checkpoints decide.
const CELLS_IN_A_CLUSTER: usize = 250;

/// A cluster often waits.
const CLUSTERS_AT_ONCE: usize = 4;

fn selected() -> Vec<Cell> {
    let seed = std::env::var("KRAFT_TEST_SEED").map_or(1, |it| it.parse().expect("a number"));
    match std::env::var("KRAFT_TEST_CELLS") {
        Ok(words) => cells::named(&words, seed),
        Err(_) => cells::sample(seed),
    }
}

/// The cells of each cluster.
fn grouped(cells: Vec<Cell>) -> Vec<Vec<Cell>> {
    let mut alike: BTreeMap<_, Vec<Cell>> = BTreeMap::new();
    for cell in cells {
        alike.entry((cell.scope(), cell.state)).or_default().push(cell);
    }
    let split = |cells: &Vec<Cell>| {
        let size = cells.len().div_ceil(cells.len().div_ceil(CELLS_IN_A_CLUSTER));
        cells.chunks(size).map(<[Cell]>::to_vec).collect::<Vec<_>>()
    };
    alike.values().flat_map(split).collect()
}

#[test]
fn one_damaged_file_costs_no_record() {
    let (cells, began) = (selected(), Instant::now());
    assert!(!cells.is_empty(), "KRAFT_TEST_CELLS names no cell");
    let (count, groups) = (cells.len(), grouped(cells));
    println!("{count} cells in {} clusters", groups.len());
    let (left, report) = (Mutex::new((1..).zip(groups)), Mutex::new(Report::default()));
    let next = || left.lock().expect("no panic holds it").next();
    std::thread::scope(|scope| {
        for _ in 0..CLUSTERS_AT_ONCE {
            scope.spawn(|| {
                while let Some((number, cells)) = next() {
                    let mut run = Run::start(&cells);
                    story::play(&mut run);
                    report.lock().expect("no panic holds it").add(number, run);
                }
            });
        }
    });
    let report = report.into_inner().expect("no panic holds it");
    println!("{report}{:.0?} in all", began.elapsed());
    assert!(report.is_right(), "see the cells above; KRAFT_TEST_CELLS=NAME repeats one");
}
