//! Renders the suite's report as one self-contained HTML page with tables and plots.

use std::fmt::Write as _;

use ringraft_bench::html::{self, escaped};

use super::section::Section;
use super::{CAVEATS, SuiteReport};

/// The whole page.
pub(super) fn page(report: &SuiteReport) -> String {
    let mut body = String::new();
    let command = format!("ringraft {}, {}", env!("CARGO_PKG_VERSION"), report.command);
    for fact in [format!("Generated (UTC): {}", report.generated_utc), report.machine(), command] {
        html::paragraph(&mut body, "facts", &fact);
    }
    report.warnings.iter().for_each(|warning| html::paragraph(&mut body, "warning", warning));
    let links = report.sections.iter().map(|section| format!("<a href=\"#{0}\">{0}</a>", section.name));
    let _ = writeln!(body, "<nav><p>{}</p></nav>", links.collect::<Vec<_>>().join("\n"));
    for section in &report.sections {
        add_section(&mut body, section);
    }
    body.push_str("<h2 id=\"caveats\">How to read this</h2>\n<ul>\n");
    for caveat in CAVEATS {
        let _ = writeln!(body, "<li>{}</li>", escaped(caveat));
    }
    html::document("ringraft bench suite", &(body + "</ul>\n"))
}

fn add_section(body: &mut String, section: &Section) {
    let (class, verdict) = if section.problems.is_empty() { ("good", "ok") } else { ("bad", "problems") };
    let _ = writeln!(
        body,
        "<section>\n<h2 id=\"{0}\">{0}<span class=\"verdict {class}\">{verdict}</span></h2>\n<p>{1}</p>",
        section.name,
        escaped(&section.about)
    );
    section.problems.iter().for_each(|problem| html::paragraph(body, "problem", problem));
    section.grids.iter().for_each(|grid| html::table(body, &grid.head, &grid.rows));
    section.plots.iter().for_each(|plot| html::figure(body, &plot.svg, None, &plot.caption));
    body.push_str("</section>\n");
}

#[cfg(test)]
mod tests {
    use ringraft_bench::host::HostFacts;

    use super::super::section::{Grid, Plot};
    use super::*;

    #[test]
    fn a_page_holds_everything_and_loads_nothing() {
        let mut section = Section::new("failover_time", "Kills <the> leader & waits.".to_owned());
        let mut grid = Grid::new(&["kill", "first write after"]);
        grid.row(["1".to_owned(), "312 ms".to_owned()]);
        section.grids.push(grid);
        section.problems.push("something \"odd\"".to_owned());
        let svg =
            "<svg width=\"960\" height=\"420\" viewBox=\"0 0 960 420\" xmlns=\"http://www.w3.org/2000/svg\">\n</svg>";
        section.plots.push(Plot { caption: "Latency.".to_owned(), svg: svg.to_owned() });
        let report = SuiteReport {
            generated_utc: "2026-02-22T23:35:50Z".to_owned(),
            command: "ringraft bench suite".to_owned(),
            host: HostFacts::default(),
            warnings: vec!["slow".to_owned()],
            sections: vec![section],
        };
        let page = page(&report);
        for part in [
            "2026-02-22T23:35:50Z",
            "Kills &lt;the&gt; leader &amp; waits.",
            "312 ms",
            "something &quot;odd&quot;",
            "slow",
        ] {
            assert!(page.contains(part), "{part}");
        }
        assert!(page.contains("<svg viewBox=\"0 0 960 420\"") && !page.contains("width=\"960\""), "{page}");
        assert!(!page.contains("src=") && !page.contains("<link") && !page.contains("<script"));
        assert_eq!(page.matches("<section>").count(), page.matches("</section>").count());
    }
}
