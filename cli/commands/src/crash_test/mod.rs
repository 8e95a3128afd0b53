//! `kraft crash-test`: runs an application through scenarios, each in a new cluster. `kraft_verdict::crash` judges them.
//!
//! ```text
//!   series ──▶ script ──▶ trial ──┬─ copies: the application's processes
//!     │                           ├─ feeder: writes the input, with its schemas
//!     ▼                           └─ results: reads the output, through the decoder
//!   forms, html
//! ```

mod args;
mod copies;
mod decoder;
mod disturbances;
mod feeder;
mod forms;
mod html;
mod input;
mod process;
mod results;
mod schemas;
mod script;
mod series;
mod trial;

use std::path::{Path, PathBuf};

use kraft_output::{Failure, Format, line, table};
use kraft_verdict::crash::{Disturbance, Summary, Verdict};

use crate::report::write_file;
pub use args::CrashTestArgs;
use input::Input;

pub fn run(args: &CrashTestArgs) -> Result<(), Failure> {
    if args.list {
        let all = Vec::from_iter(
            Disturbance::all().map(|it| vec![it.name().to_owned(), it.description().to_owned()]),
        );
        return match args.output.output {
            Format::Table => line(table(&["scenario", "what happens"], all).trim_end()),
            Format::Json => {
                let all =
                    all.iter().map(|it| serde_json::json!({"name": it[0], "description": it[1]}));
                args.output.answer(&Vec::from_iter(all), |_| String::new())
            }
        };
    }
    if !args.keep {
        kraft_storage::fs::skip_syncs();
    }
    refuse_overwriting(args)?;
    let unjudged = |why: String| Summary { error: Some(why), ..Summary::new(&args.judge()) };
    // A wrong path shows before the first scenario, and after a signal no earlier run's verdict stays.
    write_files(args, &unjudged("the test was interrupted, or is still running".to_owned()))?;
    let (summary, failure) = match Input::read(args) {
        Ok(input) => series::run(args, &input),
        Err(failure) => (unjudged(failure.to_string()), Some(failure)),
    };
    write_files(args, &summary)?;
    let is_shown = args.output.output == Format::Json || !summary.scenarios.is_empty();
    let printed = if is_shown { args.output.answer(&summary, forms::text) } else { Ok(()) };
    match (summary.verdict, failure) {
        (Verdict::Broken, _) => Err(Failure::Violation),
        (_, Some(failure)) => Err(failure),
        (_, None) => printed,
    }
}

fn files(args: &CrashTestArgs) -> [Option<&PathBuf>; 3] {
    [&args.report_json, &args.report_junit, &args.report_html].map(Option::as_ref)
}

fn refuse_overwriting(args: &CrashTestArgs) -> Result<(), Failure> {
    let real = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path)).ok();
    let inputs = args
        .input
        .iter()
        .flat_map(|it| [it.as_str(), it.split_once('=').map_or(it.as_str(), |it| it.1)]);
    let mut taken = Vec::from_iter(inputs.filter_map(|it| real(Path::new(it))));
    for path in files(args).into_iter().flatten() {
        if real(path).is_some_and(|it| taken.contains(&it)) {
            return Err(Failure::usage(format!(
                "'{}' is also the input, or another report",
                path.display()
            ))
            .next("give each report a file of its own"));
        }
        taken.extend(real(path));
    }
    Ok(())
}

fn write_files(args: &CrashTestArgs, summary: &Summary) -> Result<(), Failure> {
    let json = format!("{:#}\n", serde_json::json!(summary));
    let mut texts = files(args).into_iter().zip([json, forms::junit(summary), html::page(summary)]);
    texts.try_for_each(|(path, text)| path.map_or(Ok(()), |path| write_file(path, &text)))
}
