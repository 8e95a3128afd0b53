//! Finds a project's files and its `.env`, as Docker's compose does.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use kraft_formats::input::{FileLimit, read_text_with};
use kraft_output::{Context, Failure, warn};
use kraft_text::encoding::NotUtf8;

use super::allowance::{Allowance, BYTES_OF_LINE, BYTES_OF_OPENING};
use super::values::resolve;
use super::variables::{Values, Variables};

const NAMES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// These are the bytes of [`FileLimit::SETTINGS`].
const LARGEST_FILE: u64 = 16 << 20;

/// The options that choose a project. Without them, variables such as `COMPOSE_FILE` count.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    pub files: Vec<PathBuf>,
    pub env_files: Vec<PathBuf>,
    pub dir: Option<PathBuf>,
    pub name: Option<String>,
    pub profiles: Vec<String>,
    /// These services get another number of containers than their files say.
    pub replicas: BTreeMap<String, u32>,
}

/// Files that are merged, and what gives them their meaning.
pub(super) struct Found {
    pub files: Vec<PathBuf>,
    /// Relative paths in all of them begin here.
    pub dir: PathBuf,
    pub variables: Variables,
}

impl Sources {
    pub(super) fn find(&self) -> Result<Found, Failure> {
        let here =
            std::env::current_dir().doing(|| "cannot use the working directory".to_owned())?;
        let mut variables = Variables::of_process();
        let mut sources = self.clone();
        if sources.env_files.is_empty() {
            sources.env_files = paths_in(variables.setting("COMPOSE_ENV_FILES"), ",");
        }
        if sources.files.is_empty() {
            let start = resolve(&here, self.dir.as_ref().unwrap_or(&here));
            variables = with_env_files(&variables, &sources.env_files, &start)?;
            let separator = variables.setting("COMPOSE_PATH_SEPARATOR").unwrap_or(":");
            sources.files = paths_in(variables.setting("COMPOSE_FILE"), separator);
            if sources.files.is_empty() {
                sources.files = search(&start)?;
            }
        }
        sources.locate(&here, &variables)
    }

    /// For sources that name their files, by paths that begin at `base`.
    pub(super) fn locate(&self, base: &Path, variables: &Variables) -> Result<Found, Failure> {
        let absolute = |file: &PathBuf| {
            if file == Path::new("-") { file.clone() } else { resolve(base, file) }
        };
        let files = Vec::from_iter(self.files.iter().map(absolute));
        let of_first_file = files.first().and_then(|file| file.parent());
        let dir = resolve(base, self.dir.as_deref().or(of_first_file).unwrap_or(base));
        let env_files = Vec::from_iter(self.env_files.iter().map(absolute));
        Ok(Found { variables: with_env_files(variables, &env_files, &dir)?, files, dir })
    }
}

fn paths_in(list: Option<&str>, separator: &str) -> Vec<PathBuf> {
    list.iter().flat_map(|list| list.split(separator)).map(PathBuf::from).collect()
}

/// The nearest compose file, and the file of overrides beside it.
fn search(start: &Path) -> Result<Vec<PathBuf>, Failure> {
    for dir in start.ancestors() {
        if let Some(file) = first_of(dir, NAMES) {
            return Ok([file].into_iter().chain(first_of(dir, OVERRIDES)).collect());
        }
    }
    Err(Failure::new("there is no compose file")
        .because(format!(
            "neither '{}' nor a directory above it has {}",
            start.display(),
            NAMES.join(", ")
        ))
        .next("name it before the command: 'kraft compose -f FILE up'"))
}

fn first_of(dir: &Path, names: [&str; 4]) -> Option<PathBuf> {
    let mut present = names.into_iter().filter(|name| dir.join(name).exists());
    let first = present.next()?;
    for other in present {
        // Still true: Docker chooses the same file.
        warn(format!("{first} is used, and {other} beside it is not"));
    }
    Some(dir.join(first))
}

/// Adds the variables of the named files, or else of `.env` in `dir`. Those that are set stay.
fn with_env_files(
    variables: &Variables,
    named: &[PathBuf],
    dir: &Path,
) -> Result<Variables, Failure> {
    let mut values = Values::new();
    for file in named {
        read_env_file(file, variables, &mut values)?;
    }
    let is_disabled = matches!(variables.setting("COMPOSE_DISABLE_ENV_FILE"), Some("1" | "true"));
    // Python's users may have a directory of this name.
    if named.is_empty() && !is_disabled && dir.join(".env").is_file() {
        read_env_file(&dir.join(".env"), variables, &mut values)?;
    }
    variables.or(&values).map_err(|why| unusable(dir, &why))
}

pub(super) fn read_env_file(
    file: &Path,
    variables: &Variables,
    values: &mut Values,
) -> Result<(), Failure> {
    let text = read(file, NotUtf8::Mark, &variables.allowance)?;
    variables.read_assignments(&text, values).map_err(|mistake| unusable(file, &mistake))
}

pub(super) fn read(
    file: &Path,
    not_utf8: NotUtf8,
    allowance: &Allowance,
) -> Result<String, Failure> {
    let text = read_text_with(file, FileLimit::SETTINGS, not_utf8);
    // A file that is refused may have been read up to the limit.
    let bytes = match &text {
        Ok(text) => (text.len() + text.lines().count() * BYTES_OF_LINE) as u64,
        Err(error) if error.kind() == ErrorKind::FileTooLarge => LARGEST_FILE,
        Err(_) => file.metadata().map_or(0, |found| found.len().min(LARGEST_FILE)),
    };
    let spent = allowance.spend(BYTES_OF_OPENING + bytes as usize, "this file");
    let text = text.map_err(|error| unusable(file, &error))?;
    spent.map(|()| text).map_err(|why| unusable(file, &why))
}

pub(super) fn unusable(file: &Path, why: &dyn std::fmt::Display) -> Failure {
    Failure::new(format!("cannot use '{}'", file.display())).because(why)
}
