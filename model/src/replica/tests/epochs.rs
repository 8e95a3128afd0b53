//! The log of the replicas' models finds the ends of epochs in its records. A node asks an [`EpochCache`], and so does an [`ExtentLog`].
//!
//! [`EpochCache`]: crate::epochs::EpochCache

use crate::log::Log;
use crate::replica::DataLog;
use crate::replica::small_log::{SmallBatch, SmallLog};
use crate::traced::{ExtentLog, RecordedLog};
use crate::{LeaderEpoch, Offset};

/// As many as a small log has room for.
const MOST_RECORDS: usize = 8;

#[test]
fn a_small_log_has_the_epochs_that_a_real_one_has() {
    for seed in 0..500 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut small = SmallLog::default();
        let mut real = ExtentLog::default();
        for _ in 0..30 {
            change_both(&mut small, &mut real, &mut random);
            assert_eq!(small.last_epoch(), real.last_epoch(), "seed {seed}: {small:?}");
            assert_eq!(small.epochs(), real.epochs(), "seed {seed}: {small:?}");
            for epoch in -1..=real.last_epoch() + 1 {
                let found = small.end_of_epoch(epoch);
                assert_eq!(
                    found,
                    real.end_of_epoch(epoch),
                    "seed {seed}, epoch {epoch}: {small:?}"
                );
            }
        }
    }
}

fn change_both(small: &mut SmallLog, real: &mut ExtentLog, random: &mut fastrand::Rng) {
    let inside = Offset(random.i64(small.start().0..=small.end().0));
    match random.u8(..10) {
        0..6 => {
            if small.records().len() == MOST_RECORDS {
                return;
            }
            let epoch = LeaderEpoch(real.last_epoch() + random.i32(0..3));
            let batch = SmallBatch::new(0, None);
            small.append_as_leader(epoch, batch);
            real.append_as_leader(epoch, SmallLog::extents(&batch));
        }
        6 => {
            small.truncate(inside);
            real.truncate(inside);
        }
        7..9 => {
            small.advance_start(inside);
            real.advance_start(inside);
        }
        _ => {
            small.restart_at(inside.plus(1));
            real.restart_at(inside.plus(1));
        }
    }
}
