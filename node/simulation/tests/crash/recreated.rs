//! A power failure while a log is created whose name the checkpoints still have for a deleted one.

use std::path::Path;

use kraft_model::{Offset, TopicId};
use kraft_simulation::disk::{Disk, State};
use kraft_storage::{LogConfig, OpenFiles, OpenState, PartitionLog, read_topic, sync_parent};

#[test]
fn a_new_log_never_lacks_the_records_of_its_predecessor() {
    let (dir, topic, config) = (Path::new("/orders-0"), TopicId::drawn(1, 0), LogConfig::default());
    let disk = Disk::insert(State::new());
    PartitionLog::create(dir, topic, config, OpenFiles::new(8), true, || Ok(())).unwrap();
    // The directory has its name now, but any of its files may still be lost.
    sync_parent(dir).unwrap();
    let (state, mut opened) = (disk.state(), 0);
    for lost in 0..20 {
        let mut lost: usize = lost;
        let mut pick = |versions: usize| (versions - 1).saturating_sub(std::mem::take(&mut lost));
        disk.set_state(state.after_power_failure(&mut pick));
        if read_topic(dir).unwrap().is_some() {
            let checkpoint = OpenState { recovery_point: Offset(3), ..OpenState::default() };
            let found = PartitionLog::open(dir, topic, config, OpenFiles::new(8), checkpoint);
            assert!(found.unwrap().1.damage.is_none());
            opened += 1;
        }
    }
    assert!((1..20).contains(&opened), "{opened} of the disks have the topic's file");
}
