//! Files with encodings that must not change. `KRAFT_TEST_BLESS=1` writes those that are missing.

use std::fmt::Write;
use std::path::Path;

use kraft_model::metadata::FormatLevel;

/// The number of files of each format level. A released level gets no more, because its release could not read them.
const FILES: [usize; FormatLevel::NEWEST.0 as usize] = [63, 24, 4, 8, 3, 2, 6, 1, 9, 2, 1];

/// Compares `bytes` with the file of this name, in the folder of the level that has introduced it.
pub fn golden(folder: &str, name: &str, bytes: &[u8]) {
    let mut hex = String::new();
    for line in bytes.chunks(32) {
        for byte in line {
            write!(hex, "{byte:02x}").expect("text grows");
        }
        hex.push('\n');
    }
    let file = Path::new(folder).join(format!("{name}.hex"));
    let root =
        |level| Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/level-{level}"));
    let level =
        (1..FILES.len()).find(|level| root(*level).join(&file).exists()).unwrap_or(FILES.len());
    let (of_level, path) = (root(level), root(level).join(&file));
    if std::env::var_os("KRAFT_TEST_BLESS").is_some() && !path.exists() {
        std::fs::create_dir_all(of_level.join(folder)).expect("the repository");
        return std::fs::write(&path, &hex).expect("the repository");
    }
    let kept = std::fs::read_to_string(&path).unwrap_or_default();
    assert_eq!(kept, hex, "the bytes of {name} have changed");
    let files = |folder: std::fs::DirEntry| folder.path().read_dir().map_or(0, Iterator::count);
    let count: usize = of_level.read_dir().into_iter().flatten().flatten().map(files).sum();
    assert_eq!(
        count,
        FILES[level - 1],
        "new encodings need a new level (docs/internals/formats.md)"
    );
}
