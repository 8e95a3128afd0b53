//! Topics whose names differ only in case.

use std::rc::Rc;

use super::*;
use crate::fs::claims::Claims;
use crate::fs::{File, FileSystem, Linux, Mode, Status, replace};

/// Finds the log `t-0` under the name `T-0` too, as a volume of macOS does by default.
struct IgnoresCase;

fn folded(path: &Path) -> PathBuf {
    path.iter().map(|name| if name == "T-0" { "t-0".as_ref() } else { name }).collect()
}

impl FileSystem for IgnoresCase {
    fn open(&self, path: &Path, mode: Mode) -> io::Result<File> {
        Linux.open(&folded(path), mode)
    }
    fn status(&self, path: &Path) -> io::Result<Status> {
        Linux.status(&folded(path))
    }
    fn list(&self, dir: &Path) -> io::Result<Vec<PathBuf>> {
        Linux.list(&folded(dir))
    }
    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        Linux.create_dir(&folded(dir))
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        Linux.rename(&folded(from), &folded(to))
    }
    fn remove_file(&self, path: &Path) -> io::Result<()> {
        Linux.remove_file(&folded(path))
    }
    fn remove_dir_all(&self, dir: &Path) -> io::Result<()> {
        Linux.remove_dir_all(&folded(dir))
    }
    fn claims(&self) -> &Claims {
        Linux.claims()
    }
}

#[test]
fn a_file_system_that_ignores_case_does_not_cost_a_topic_its_log() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let disks = running(home.path());
    let _first = create(&disks, 1);
    replace(Some(Rc::new(IgnoresCase)));
    let second = disks.create(&"T".into(), id(2), Offset(2), LogConfig::default());
    replace(None);
    let error = crate::explain(&second.err().expect("the name is taken"));
    assert!(error.contains("differs only in case"), "{error}");
    assert_eq!(read_topic(&home.path().join("t-0")).ok().flatten(), Some(id(1).topic));
}
