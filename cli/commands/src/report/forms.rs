//! A report for people, and for CI systems.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_output::{Judgement, duration, grouped, list, table, visible};
use kraft_verdict::{Finding, Kind, Level, Report};

use crate::junit::{Body, Suite};

/// The text has so many clients, and findings of one kind. JSON has all.
const SHOWN: usize = 20;

pub(crate) fn text(report: &Report) -> String {
    let clients = report.clients.iter().take(SHOWN).map(|it| {
        vec![
            it.client.clone(),
            list(&it.groups),
            grouped(it.produced.unsigned_abs()),
            grouped(it.fetched.unsigned_abs()),
        ]
    });
    let mut parts = Vec::new();
    for same in report.findings.chunk_by(|one, other| one.kind == other.kind) {
        parts.push(
            same.iter().take(SHOWN).map(finding).collect::<String>()
                + &more(same.len(), "findings of this kind"),
        );
    }
    parts.extend(report.findings.is_empty().then(|| "no findings\n".to_owned()));
    parts.push(match report.clients.len() {
        0 => "no client has produced or fetched\n".to_owned(),
        count => {
            table(&["client", "groups", "produced", "offsets fetched"], clients)
                + &more(count, "clients")
        }
    });
    parts.extend((!report.recoveries.is_empty()).then(|| recoveries(report)));
    parts.join("\n")
}

fn more(all: usize, what: &str) -> String {
    if all > SHOWN { format!("... and {} more {what}\n", all - SHOWN) } else { String::new() }
}

/// A row for each client and fault, the slowest first.
fn recoveries(report: &Report) -> String {
    let mut times = BTreeMap::<_, Vec<_>>::new();
    report
        .recoveries
        .iter()
        .for_each(|it| times.entry((&it.client, &it.fault)).or_default().push(it.ms));
    let mut rows: Vec<_> = times
        .into_iter()
        .map(|(key, times)| (times.iter().flatten().max().copied(), key, times.len()))
        .collect();
    rows.sort_by_key(|row| std::cmp::Reverse(row.0));
    let shown = rows.iter().take(SHOWN).map(|&(longest, (client, fault), times)| {
        let longest = longest.map_or("not seen".to_owned(), |ms| {
            duration(Duration::from_millis(ms.max(0).unsigned_abs()))
        });
        vec![client.clone(), fault.clone(), times.to_string(), longest]
    });
    table(&["client", "fault", "times", "longest recovery"], shown)
        + &more(rows.len(), "recoveries")
}

fn subject(Finding { kind, client, group, .. }: &Finding) -> String {
    let named =
        [("client", client), ("group", group)].into_iter().filter(|(_, name)| !name.is_empty());
    named.fold(kind.name().to_owned(), |text, (role, name)| {
        format!("{text}, {role} '{}'", visible(name))
    })
}

pub(crate) fn finding(it: &Finding) -> String {
    let level = match it.level {
        Level::Happened => "HAPPENED",
        Level::AtRisk => "AT RISK",
        Level::Note => "NOTE",
    };
    format!(
        "{level}: {}\n  {}\n  evidence: {}\n  fix:      {}\n",
        subject(it),
        it.what,
        visible(&it.evidence),
        it.cure
    )
}

/// A case for each finding, and a passed one for each kind without any.
pub(super) fn junit(report: &Report, judgement: &Judgement, verify_case: Option<Body>) -> String {
    let mut suite = Suite::new("report");
    for found in &report.findings {
        let body = match found.level {
            Level::Note => Body::Output(finding(found)),
            _ => Body::Failure { message: found.what.clone(), text: finding(found) },
        };
        suite.add(&subject(found), 0.0, body);
    }
    let absent = Kind::ALL.iter().filter(|kind| report.findings.iter().all(|it| it.kind != **kind));
    absent.for_each(|kind| suite.add(kind.name(), 0.0, Body::Empty));
    if let Some(body) = verify_case {
        suite.add("verify", 0.0, body);
    }
    suite.add_gaps(judgement);
    suite.document()
}
