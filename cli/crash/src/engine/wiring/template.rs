//! `--template` serves an application that takes its addresses from a file. Each start gets a copy
//! of the file in which kraft's variables are expanded.

use std::fs;
use std::path::{Path, PathBuf};

use kraft_formats::input::FileLimit;
use kraft_output::{Context, Failure};

use super::variables::Variables;

pub(super) struct Template {
    source: PathBuf,
    text: String,
    /// `FILE=TARGET` names the place where the application looks for its file.
    pub target: Option<PathBuf>,
}

impl Template {
    pub(super) fn read(argument: &str) -> Result<Template, Failure> {
        // The name of a file may contain '=', too.
        let (source, target) = match argument.split_once('=') {
            Some((source, target)) if !Path::new(argument).exists() => (source, Some(target)),
            _ => (argument, None),
        };
        if source.is_empty() || target == Some("") {
            return Err(Failure::usage(format!(
                "--template {argument} is neither FILE nor FILE=TARGET"
            )));
        }
        let failed = || format!("cannot use the template '{source}'");
        let text = FileLimit::SETTINGS.read_to_string(source).doing(failed)?;
        let target = target.map(std::path::absolute).transpose().doing(failed)?;
        if let Some(target) = &target {
            if target.symlink_metadata().is_ok() {
                return Err(Failure::new(failed())
                    .because(format!(
                        "'{}' exists, and kraft would overwrite and delete it",
                        target.display()
                    ))
                    .next("move that file away for the test"));
            }
            let probe = fs::File::create_new(target).and_then(|_| fs::remove_file(target));
            probe.doing(|| format!("cannot write '{}'", target.display()))?;
        }
        Ok(Template { source: source.into(), text, target })
    }

    /// Returns the place of the expanded file, for a copy that has its files in `dir`.
    pub(super) fn path(&self, dir: &Path) -> PathBuf {
        let name = self.source.file_name().unwrap_or_default();
        self.target.clone().unwrap_or_else(|| dir.join(name))
    }

    pub(super) fn expanded(&self, variables: &Variables) -> Result<String, Failure> {
        let failure =
            || Failure::new(format!("cannot use the template '{}'", self.source.display()));
        let mut expanded = String::new();
        for (index, line) in self.text.split_inclusive('\n').enumerate() {
            expanded += &variables
                .expand(line)
                .map_err(|why| failure().because(format!("line {}: {why}", index + 1)))?;
        }
        if expanded == self.text {
            return Err(failure()
                .because("it has none of kraft's variables")
                .next("write $KRAFT_BROKER, $KRAFT_PORT or the variable of a --via in the place of an address"));
        }
        Ok(expanded)
    }
}
