//! The readers of what brokers see, and questions to the one that makes the report.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use kraft_base::tap::{Event, TapKind, TapReader, append_to};
use kraft_output::{Context, Failure};

use super::faults::{REPORT_TAP, order};
use super::layout::Cluster;
use super::spawn::faults_dir;

const LIMIT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(2);

fn is_read(tap: &Path) -> bool {
    File::open(tap).is_ok_and(|file| TapReader::reads(&file))
}

/// Returns when all brokers write to the tap.
pub fn open_tap(
    dir: &Path,
    cluster: &Cluster,
    name: &str,
    kind: TapKind,
) -> Result<TapReader, Failure> {
    let place = faults_dir(dir);
    let reader = fs::create_dir_all(&place).and_then(|()| TapReader::create(&place.join(name)));
    let reader = reader.doing(|| "cannot observe the cluster".to_owned())?;
    order(dir, cluster, |orders| {
        // A reader that was killed has left its file.
        orders
            .taps
            .keys()
            .map(|name| place.join(name))
            .filter(|tap| !is_read(tap))
            .for_each(|tap| _ = fs::remove_file(tap));
        orders.taps.retain(|name, _| place.join(name).exists());
        orders.taps.insert(name.to_owned(), kind);
    })?;
    Ok(reader)
}

pub fn has_report(dir: &Path) -> bool {
    is_read(&faults_dir(dir).join(REPORT_TAP))
}

pub fn answer_path(dir: &Path, question: u64) -> PathBuf {
    faults_dir(dir).join(format!("report-{question}.json"))
}

/// The report about all that has happened before this call, as JSON. `has_ended`: no client runs any more.
pub fn ask_report(dir: &Path, has_ended: bool) -> Result<Vec<u8>, Failure> {
    let failed = || "cannot get the report".to_owned();
    if !has_report(dir) {
        return Err(Failure::new(failed())
            .because("this cluster does not observe its clients")
            .next("start it with --report, which 'kraft up' and 'kraft run' have"));
    }
    let (number, began) = (uuid::Uuid::new_v4().as_u64_pair().1, Instant::now());
    append_to(&faults_dir(dir).join(REPORT_TAP), -1, &Event::Question { number, has_ended })
        .doing(failed)?;
    let path = answer_path(dir, number);
    while !path.exists() {
        if began.elapsed() > LIMIT || !has_report(dir) {
            return Err(
                Failure::new(failed()).because("the process 'kraft observe' does not answer")
            );
        }
        std::thread::sleep(POLL);
    }
    fs::read(&path).and_then(|report| fs::remove_file(&path).map(|()| report)).doing(failed)
}
