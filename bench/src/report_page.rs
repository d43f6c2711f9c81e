//! `report.html`: the verdict, the plots, and then the figures.

use std::fmt::Write as _;
use std::time::{Duration, UNIX_EPOCH};

use crate::findings::{WholeReport, goal};
use crate::html::{self, escaped};
use crate::pictures::Picture;
use crate::{steps, table};

pub(crate) fn page(report: &WholeReport<'_>, pictures: &[Picture]) -> String {
    let mut body = String::new();
    let class = |is_good| if is_good { "headline good" } else { "headline bad" };
    html::paragraph(&mut body, class(report.first.findings.goal_reached), &goal(report.first.report));
    for system in report.systems() {
        if let Some(found) = &system.findings.verification {
            html::paragraph(
                &mut body,
                class(found.linearizable == Some(true)),
                &found.verdict(system.report.target.name()),
            );
            if !found.violation.is_empty() {
                let _ = writeln!(body, "<pre>{}</pre>", escaped(&found.violation.join("\n")));
            }
        }
    }
    report.systems().flat_map(table::warnings).for_each(|warning| html::paragraph(&mut body, "warning", &warning));
    html::paragraph(&mut body, "facts", &table::head(report));
    for picture in pictures {
        html::figure(&mut body, &picture.wide, Some(&picture.narrow), &picture.caption);
    }
    body.push_str("<h2>Figures</h2>\n");
    let rows = table::rows(report);
    html::table(&mut body, &rows[0], &rows[1..]);
    for line in report.systems().flat_map(table::notes).chain(table::comparisons(report)) {
        html::paragraph(&mut body, "facts", &line);
    }
    if let Some(rows) = report.first.report.steps.as_ref().map(steps::rows) {
        body.push_str("<h2>Steps</h2>\n");
        html::table(&mut body, &rows[0], &rows[1..]);
    }
    for system in report.systems().filter(|system| !system.findings.events.is_empty()) {
        let _ = writeln!(body, "<h2>Events of {}</h2>", system.report.target.name());
        let rows: Vec<_> = system
            .findings
            .events
            .iter()
            .map(|it| [format!("{:.2}", it.at_s), it.kind.name().to_owned(), it.text.clone()])
            .collect();
        html::table(&mut body, &["second", "kind", "event"].map(String::from), &rows);
    }
    body.push_str("<h2>Run</h2>\n");
    // The formatter knows no later time than the year 9999.
    let started = UNIX_EPOCH + Duration::from_secs(report.run.started_unix_s.min(253_402_300_799));
    let started = format!("ringraft {}, started {}", report.run.version, humantime::format_rfc3339_seconds(started));
    for fact in [started, report.run.command.join(" "), table::host(report)] {
        html::paragraph(&mut body, "facts", &fact);
    }
    html::document("ringraft bench", &body)
}
