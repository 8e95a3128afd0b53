//! A file that belongs to a whole log directory is damaged: each kind of file, in each way, on a broker in each role,
//! while it runs, is stopped, or was killed. Then every replica leads once. Each cell needs a cluster of its own.
//!
//! `KRAFT_TEST_CELLS` selects: `all`, or words that a cell's name must contain, such as `Session Stopped`. Without it a
//! sample runs in which every kind of file occurs, each time with the same bits. `KRAFT_TEST_SEED` repeats the bit of a cell.

use std::sync::Mutex;

use super::files::{Damage, FILES, File};
use super::replicas;
use super::scene::Scene;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Role {
    Leader,
    Follower,
    /// The other brokers have stopped before, and start after it.
    LastInSync,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Running,
    Stopped,
    Killed,
}

type Cell = (File, Damage, Role, State);

fn cells() -> Vec<Cell> {
    let mut cells = Vec::new();
    for file in FILES {
        for damage in file.damages() {
            for role in [Role::Leader, Role::Follower, Role::LastInSync] {
                for state in [State::Running, State::Stopped, State::Killed] {
                    cells.push((file, *damage, role, state));
                }
            }
        }
    }
    // A process does not survive the replacement of its disk.
    cells.retain(|cell| !matches!(cell, (File::Disk, .., State::Running)));
    cells
}

fn selected() -> Vec<Cell> {
    let all = cells();
    match std::env::var("KRAFT_TEST_CELLS").as_deref() {
        Ok("all") => all,
        Ok(words) => {
            let is_named =
                |cell: &Cell| words.split(' ').all(|it| format!("{cell:?}").contains(it));
            all.into_iter().filter(is_named).collect()
        }
        Err(_) => {
            let one_of = |(number, file): (usize, File)| {
                let of_file: Vec<_> = all.iter().filter(|cell| cell.0 == file).collect();
                *of_file[(number * 13 + 7) % of_file.len()]
            };
            FILES.into_iter().enumerate().map(one_of).collect()
        }
    }
}

fn seed() -> u64 {
    let given = std::env::var("KRAFT_TEST_SEED").map(|it| it.parse().expect("a number"));
    let is_sample = std::env::var_os("KRAFT_TEST_CELLS").is_none();
    given.unwrap_or_else(|_| if is_sample { 1 } else { fastrand::u64(..) })
}

fn run((file, damage, role, state): Cell) {
    let mut scene = Scene::start(role == Role::Follower);
    let (victim, others) = (scene.victim, scene.others);
    (0..3).for_each(|round| scene.write_round(round));
    let older = scene.copy_disk();
    scene.write_round(2);
    scene.delete_first_records();
    let end = |scene: &mut Scene, id| match state {
        State::Stopped => scene.stop(id),
        _ => scene.cluster.node_mut(id).kill(),
    };
    if role == Role::LastInSync {
        for other in others {
            end(&mut scene, other);
            scene.wait_until_out_of_sync(other);
        }
    }
    if state != State::Running {
        end(&mut scene, victim);
    }
    file.damage(damage, &scene.cluster.node(victim).data_dir(), &older, seed());
    scene.start_if_stopped(victim);
    others.into_iter().for_each(|other| scene.start_if_stopped(other));
    for leader in [victim, others[0], others[1]] {
        scene.make_leader(leader);
        scene.assert_all_is_there(leader);
        scene.write_plain(4);
    }
    replicas::become_equal(&mut scene);
}

#[test]
fn a_damaged_file_of_a_whole_directory_costs_no_record() {
    let cells = selected();
    assert!(!cells.is_empty(), "KRAFT_TEST_CELLS names no cell");
    let (count, left, failed) = (cells.len(), Mutex::new(cells), Mutex::new(Vec::new()));
    let next = || left.lock().expect("no panic holds it").pop();
    // A cell mostly waits.
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| {
                while let Some(cell) = next() {
                    let named = std::thread::Builder::new().name(format!("{cell:?}"));
                    if named.spawn(move || run(cell)).expect("a thread").join().is_err() {
                        failed.lock().expect("no panic holds it").push(cell);
                    }
                }
            });
        }
    });
    let failed = failed.into_inner().expect("no panic holds it");
    println!("{} of {count} cells are right", count - failed.len());
    assert_eq!(failed, []);
}
