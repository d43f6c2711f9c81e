//! The parts of a self-contained HTML page.
//!
//! Invariants: a page loads nothing; all text goes through [`escaped`].

use std::fmt::Write as _;

const STYLE: &str = include_str!("page.css");
/// Makes the browser keep the page from loading or sending anything.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data: blob:";

/// A whole page with `title` as its heading.
#[must_use]
pub(crate) fn document(title: &str, body: &str) -> String {
    let title = escaped(title);
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>{title}</title>\n\
         <style>\n{STYLE}</style>\n</head>\n<body>\n<h1>{title}</h1>\n{body}</body>\n</html>\n"
    )
}

/// Adds a paragraph of a class such as `facts`, `warning` or `problem`.
pub(crate) fn paragraph(body: &mut String, class: &str, text: &str) {
    let _ = writeln!(body, "<p class=\"{}\">{}</p>", escaped(class), escaped(text));
}

/// Adds a table whose first column names the rows.
pub(crate) fn table<R: AsRef<[String]>>(body: &mut String, head: &[String], rows: &[R]) {
    let head: String = head.iter().map(|cell| format!("<th scope=\"col\">{}</th>", escaped(cell))).collect();
    let _ = writeln!(body, "<div class=\"wide\"><table>\n<thead><tr>{head}</tr></thead>\n<tbody>");
    for row in rows.iter().map(R::as_ref) {
        let first = row.first().map(|cell| format!("<th scope=\"row\">{}</th>", escaped(cell))).unwrap_or_default();
        let rest: String = row.iter().skip(1).map(|cell| format!("<td>{}</td>", escaped(cell))).collect();
        let _ = writeln!(body, "<tr>{first}{rest}</tr>");
    }
    body.push_str("</tbody></table></div>\n");
}

/// Text as HTML.
#[must_use]
pub(crate) fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
