//! Compares the logs of a partition's replicas, batch by batch.

use std::path::Path;

use kraft_model::Offset;
use kraft_storage::{BatchView, DataView, Depth, StorageError};

use crate::disk::{Disk, State};
use crate::shape::HOME;

pub fn batches(disk: &State, partition: &str) -> Result<Vec<BatchView>, String> {
    Disk::insert(disk.clone());
    let dir = Path::new(HOME).join(partition);
    let read = || {
        let mut log = DataView::open(&dir, Depth::Checksums)?;
        Ok((log.read_below(Offset(i64::MAX))?, log.stop().cloned()))
    };
    let read: Result<_, StorageError> = read();
    let (batches, stop) = read.map_err(|error| format!("{partition} cannot be read: {error}"))?;
    match stop.filter(|stop| stop.is_damage) {
        Some(stop) => Err(format!("{partition} is damaged: {stop}")),
        None => Ok(batches),
    }
}

/// All replicas are in sync, and no client writes: their logs are the same.
///
/// # Errors
/// The first difference.
pub fn compare(disks: &[(u8, State)], partition: &str) -> Result<(), String> {
    let mut first = None;
    for (node, disk) in disks {
        let log = batches(disk, partition)?;
        let Some((other, expected)) = &first else {
            first = Some((node, log));
            continue;
        };
        if log != *expected {
            let at = log.iter().zip(expected).position(|(one, other)| one != other);
            return Err(format!(
                "{partition} has other batches on node {node} than on node {other}: {at:?} of {} and {}",
                log.len(),
                expected.len()
            ));
        }
    }
    Ok(())
}
