//! Times as Docker's programs, which are written in Go, print them.

/// A time as `docker ps` words it.
pub(crate) fn rough_duration(ms: u64) -> String {
    let seconds = ms / 1000;
    let hours = (seconds + 1_800) / 3_600;
    match seconds {
        0 => "Less than a second".to_owned(),
        1 => "1 second".to_owned(),
        2..60 => format!("{seconds} seconds"),
        60..120 => "About a minute".to_owned(),
        120..3_600 => format!("{} minutes", seconds / 60),
        _ if hours == 1 => "About an hour".to_owned(),
        _ if hours < 48 => format!("{hours} hours"),
        _ => format!("{} days", hours / 24),
    }
}
