//! Plots from plain lists of points, and their place in a page.

use std::fmt::Write as _;

use hdrhistogram::Histogram;

use crate::chart::{Across, Chart, Line, Mark, nth_colour};
use crate::html::escaped;
use crate::plot::PlotError;

/// One line of a plot by percentile.
pub struct Series<'a> {
    /// Its name in the legend.
    pub name: String,
    /// Nanoseconds.
    pub histogram: &'a Histogram<u64>,
}

/// One line of a plot over time.
pub struct PlotLine<'a> {
    /// Its name in the legend.
    pub name: &'a str,
    /// Seconds, and the value.
    pub points: Vec<(f64, f64)>,
}

/// Events of one kind, drawn as vertical lines.
pub struct Moments<'a> {
    /// Its name in the legend.
    pub name: &'a str,
    /// Seconds.
    pub at_s: Vec<f64>,
}

/// A plot over time.
pub struct OverTime<'a> {
    /// The title.
    pub title: &'a str,
    /// The label of the y axis, with its unit.
    pub y: &'a str,
    /// Whether y is logarithmic.
    pub logarithmic: bool,
    /// The lines.
    pub lines: Vec<PlotLine<'a>>,
    /// Vertical lines.
    pub moments: Vec<Moments<'a>>,
}

fn lines(lines: &[PlotLine<'_>]) -> Vec<Line> {
    lines
        .iter()
        .enumerate()
        .map(|(number, line)| Line::new(line.name, nth_colour(number), line.points.clone()))
        .collect()
}

/// Draws latency by percentile; empty series are left out.
pub fn svg(title: &str, series: &[Series<'_>]) -> Result<String, PlotError> {
    let filled = series.iter().filter(|series| !series.histogram.is_empty()).enumerate();
    let lines = filled.map(|(number, series)| Line::by_percentile(&series.name, nth_colour(number), series.histogram));
    Chart { title: title.to_owned(), ..Chart::by_percentile(lines.collect()) }.svg()
}

/// Draws a plot over time.
pub fn over_time(plot: &OverTime<'_>) -> Result<String, PlotError> {
    let kinds = plot.moments.iter().enumerate();
    let marks =
        kinds.flat_map(|(kind, it)| it.at_s.iter().map(move |at_s| Mark::moment(it.name, kind, *at_s))).collect();
    let empty = Chart::new(plot.title, Across::Time, plot.y);
    Chart { logarithmic: plot.logarithmic, lines: lines(&plot.lines), marks, ..empty }.svg()
}

/// Draws lines against operations per second; both axes are logarithmic.
pub fn over_rate(title: &str, y: &str, lines: &[PlotLine<'_>]) -> Result<String, PlotError> {
    Chart { lines: self::lines(lines), ..Chart::new(title, Across::Rate, y) }.svg()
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
