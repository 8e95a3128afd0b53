//! The names of `--without` and `--aim`, and the parts of `kraft-simulation`'s runs that they mean.

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;

const POWER_FAILURES: &[&str] = &[
    "power failures",
    "power failures after registrations",
    "power failures after truncations",
    "blackouts",
];
const AFTER_STEPS: &[&str] = &[
    "kills after votes",
    "kills after registrations",
    "power failures after registrations",
    "power failures after truncations",
    "failures of new leaders",
    "failures of joining followers",
];
/// The administrator who changes the voters.
const VOTERS: &[&str] = &["voters"];

/// Each kind of fault with the parts that cause it. A kind without parts never happens by itself. The
/// report counts a part under the first kind that has it.
const KINDS: [(&str, &[&str]); 31] = [
    ("ambush", AFTER_STEPS),
    ("kill", &["kills", "kills after votes", "kills after registrations"]),
    ("blackout", &["blackouts"]),
    ("power-loss", POWER_FAILURES),
    ("torn-tail", POWER_FAILURES),
    ("shutdown", &["orderly stops"]),
    ("pause", &["pauses"]),
    ("isolate", &["isolations"]),
    ("one-way", &["one-way cuts", "blocked directions"]),
    // Several cuts at a time divide a cluster in these ways.
    ("halves", &["cuts"]),
    ("ring", &["cuts"]),
    ("link-break", &["broken connections", "reset connections"]),
    ("loss", &["broken connections", "reset connections"]),
    ("late-copy", &["late copies"]),
    ("duplicate", &["late copies"]),
    ("reorder", &["late copies"]),
    ("delay", &["late copies"]),
    ("false-gone", &["fenced brokers"]),
    ("write-error", &["failed fsyncs"]),
    ("disk-full", &["full disks"]),
    ("rotten-data", &["lost logs"]),
    ("rotten-metadata", &[]),
    ("wipe", &["replaced disks"]),
    ("slow-disk", &["slow disks", "stalled disks"]),
    ("drift", &["clock jumps"]),
    ("metadata-lag", &[]),
    ("unregistered", &["unregistered brokers"]),
    ("voter-added", VOTERS),
    ("voter-removed", VOTERS),
    ("leader-removed", VOTERS),
    ("voter-updated", VOTERS),
];

const DISKS: &[&str] = &["write-error", "disk-full", "rotten-data", "wipe", "slow-disk"];
const ENDS: &[&str] = &["kill", "power-loss", "shutdown", "ambush"];
const BROKERS: &[&str] = &["false-gone", "unregistered", "rotten-data", "disk-full"];
const QUORUM: &[&str] = &["wipe", "voter-added"];

/// Each aim with the kinds of faults that it leaves out.
const AIMS: [(&str, &[&[&str]]); 11] = [
    ("wide", &[]),
    ("quorum", &[BROKERS, &["voter-added"]]),
    ("partitions", &[QUORUM]),
    ("metadata", &[DISKS]),
    ("voters", &[BROKERS]),
    ("elections", &[BROKERS, QUORUM]),
    ("disks", &[&["false-gone", "unregistered", "late-copy"]]),
    ("leaders", &[ENDS, DISKS, QUORUM]),
    ("restarts", &[DISKS, QUORUM, &["false-gone", "unregistered"]]),
    ("moves", &[DISKS, QUORUM]),
    ("truncations", &[DISKS, QUORUM, &["shutdown", "unregistered", "late-copy"]]),
];

pub(super) fn kinds() -> impl Iterator<Item = &'static str> {
    KINDS.into_iter().map(|(kind, _)| kind)
}

pub(super) fn aims() -> impl Iterator<Item = &'static str> {
    AIMS.into_iter().map(|(aim, _)| aim)
}

/// The parts that do not happen with this aim and without these kinds.
pub(super) fn left_out(aim: Option<&str>, without: &[String]) -> BTreeSet<&'static str> {
    let of_aim = AIMS.into_iter().filter(|(name, _)| Some(*name) == aim);
    let mut kinds: Vec<&str> = of_aim.flat_map(|(_, kinds)| kinds.concat()).collect();
    kinds.extend(without.iter().map(String::as_str));
    let chosen = KINDS.into_iter().filter(|(kind, _)| kinds.contains(kind));
    chosen.flat_map(|(_, parts)| parts.iter().copied()).collect_by_insert()
}

/// The name of a part in the report: its kind, if it has one.
pub(super) fn reported_as(part: &str) -> &str {
    KINDS.into_iter().find(|(_, parts)| parts.contains(&part)).map_or(part, |(kind, _)| kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aims_leave_out_only_known_kinds() {
        for kind in AIMS.into_iter().flat_map(|(_, kinds)| kinds.concat()) {
            assert!(kinds().any(|known| known == kind), "{kind}");
        }
    }

    #[test]
    fn an_aim_and_kinds_leave_out_the_parts_of_both() {
        let parts = left_out(Some("partitions"), &["pause".to_owned()]);
        assert_eq!(parts, ["pauses", "replaced disks", "voters"].into());
    }
}
