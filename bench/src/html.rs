//! The parts of a self-contained HTML page, for the report of a run and that of the suite.
//!
//! Invariants: a page loads nothing and has no script; all text goes through [`escaped`].

use std::fmt::Write as _;

const STYLE: &str = "\
:root { color-scheme: light; --ink: #1c2430; --soft: #5a6675; --line: #d5dbe3; --paper: #ffffff; --good: #14702c; --bad: #b3141f; }
* { box-sizing: border-box; }
body { margin: 0 auto; padding: 2rem 1.5rem 4rem; max-width: 66rem; background: var(--paper); color: var(--ink);
       font: 16px/1.5 system-ui, -apple-system, 'Segoe UI', 'DejaVu Sans', sans-serif; }
h1 { font-size: 1.7rem; margin: 0 0 .5rem; }
h2 { font-size: 1.25rem; margin: 3rem 0 .25rem; padding-top: 1rem; border-top: 1px solid var(--line); font-family: ui-monospace, 'DejaVu Sans Mono', monospace; }
p, li { max-width: 56rem; }
.facts { color: var(--soft); font-size: .9rem; margin: 0; overflow-wrap: anywhere; }
.warning { background: #fff3d6; border-left: 4px solid #d99a00; padding: .5rem .75rem; }
.problem { background: #fdeaea; border-left: 4px solid var(--bad); padding: .5rem .75rem; }
.verdict { font-family: system-ui, sans-serif; font-size: .8rem; font-weight: 600; margin-left: .75rem; vertical-align: middle; }
.good { color: var(--good); }
.bad { color: var(--bad); }
nav a { margin-right: 1rem; }
.wide { overflow-x: auto; margin: 1rem 0; }
table { border-collapse: collapse; font-size: .9rem; font-variant-numeric: tabular-nums; }
th, td { padding: .25rem .8rem; border-bottom: 1px solid var(--line); text-align: right; white-space: nowrap; }
th:first-child, td:first-child { text-align: left; padding-left: 0; }
thead th { border-bottom: 2px solid var(--soft); }
tbody th { font-weight: 400; }
figure { margin: 1.5rem 0; }
figure svg { width: 100%; height: auto; border: 1px solid var(--line); border-radius: 4px; }
.headline { font-size: 1.15rem; font-weight: 600; padding: .6rem .9rem; border-left: 4px solid currentColor; background: #f4f6f8; max-width: none; }
pre { overflow-x: auto; font-size: .85rem; }
p, li { overflow-wrap: anywhere; }
.narrow { display: none; }
@media (max-width: 40rem) {
  body { padding: 1rem .75rem 3rem; }
  th, td { padding: .25rem .4rem; }
  th:first-child, td:last-child { white-space: normal; }
  .narrow { display: block; }
  .narrow + svg { display: none; }
}
figcaption { color: var(--soft); font-size: .85rem; margin-top: .25rem; }
";

/// A whole page with `title` as its heading.
#[must_use]
pub fn document(title: &str, body: &str) -> String {
    let title = escaped(title);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>{title}</title>\n\
         <style>\n{STYLE}</style>\n</head>\n<body>\n<h1>{title}</h1>\n{body}</body>\n</html>\n"
    )
}

/// Adds a paragraph of a class such as `facts`, `warning` or `problem`.
pub fn paragraph(body: &mut String, class: &str, text: &str) {
    let _ = writeln!(body, "<p class=\"{}\">{}</p>", escaped(class), escaped(text));
}

/// Adds a table whose first column names the rows.
pub fn table<R: AsRef<[String]>>(body: &mut String, head: &[String], rows: &[R]) {
    let head: String = head.iter().map(|cell| format!("<th scope=\"col\">{}</th>", escaped(cell))).collect();
    let _ = writeln!(body, "<div class=\"wide\"><table>\n<thead><tr>{head}</tr></thead>\n<tbody>");
    for row in rows.iter().map(R::as_ref) {
        let first = row.first().map(|cell| format!("<th scope=\"row\">{}</th>", escaped(cell))).unwrap_or_default();
        let rest: String = row.iter().skip(1).map(|cell| format!("<td>{}</td>", escaped(cell))).collect();
        let _ = writeln!(body, "<tr>{first}{rest}</tr>");
    }
    body.push_str("</tbody></table></div>\n");
}

/// Adds a plot. A narrow screen shows `narrow` instead of `svg`, if it is given.
pub fn figure(body: &mut String, svg: &str, narrow: Option<&str>, caption: &str) {
    let narrow = narrow.map(|narrow| format!("<div class=\"narrow\">{}</div>\n", scalable(narrow))).unwrap_or_default();
    let _ =
        writeln!(body, "<figure>\n{narrow}{}\n<figcaption>{}</figcaption>\n</figure>", scalable(svg), escaped(caption));
}

/// Strips an SVG's fixed size, so that the page can scale it. `viewBox` keeps its proportions.
fn scalable(svg: &str) -> String {
    let Some((head, rest)) = svg.split_once('>') else { return String::new() };
    let words = head.split(' ').filter(|word| !word.starts_with("width=") && !word.starts_with("height="));
    format!("{}>{rest}", words.collect::<Vec<_>>().join(" "))
}

/// Text as HTML.
#[must_use]
pub fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
