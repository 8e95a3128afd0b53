//! A node's log: structured lines on standard error, with a limit for repeated ones, in files of limited size.

mod fields;
mod file;
mod sparse;

use std::io::IsTerminal;
use std::path::Path;
use std::sync::Mutex;

use kraft_base::loggers::Loggers;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::writer::BoxMakeWriter;

use self::fields::VisibleFields;
use self::file::LogFile;
use self::sparse::Sparse;

/// Starts logging. `KRAFT_LOG` sets levels like `RUST_LOG` elsewhere (`info`, `debug`, `info,kraft_peer=trace`).
/// `file`: the file behind standard error, which this process then keeps small.
pub fn start(file: Option<&Path>, loggers: &Loggers) {
    let given = std::env::var("KRAFT_LOG").ok().filter(|text| EnvFilter::try_new(text).is_ok());
    let given = given.unwrap_or_else(|| "info".to_owned());
    let writer = match file.map(LogFile::of_process) {
        Some(Ok(file)) => BoxMakeWriter::new(Mutex::new(file)),
        Some(Err(_)) | None => BoxMakeWriter::new(std::io::stderr),
    };
    let lines = tracing_subscriber::fmt()
        .with_ansi(std::io::stderr().is_terminal())
        // Internal errors go to standard error too. On a full disk they would end the process.
        .log_internal_errors(false)
        .fmt_fields(VisibleFields)
        .map_event_format(Sparse::new)
        .with_writer(writer)
        .with_env_filter(EnvFilter::new(&given))
        .with_filter_reloading();
    let filter = lines.reload_handle();
    lines.init();
    loggers.watch(&given.clone(), move |directives| {
        // This fails only if the subscriber is gone.
        let _ = filter.reload(EnvFilter::new(format!("{given},{}", directives.join(","))));
    });
}
