//! SVG plots: latency by percentile, and any figure over time.
//!
//! In percentile plots both axes are logarithmic. x is 1/(1-p), so that 99%, 99.9% and 99.99% are equally far apart.
//! In time plots y is logarithmic or starts at zero. Events such as a kill or a restart are vertical lines with their
//! own legend entry. The legend is above the chart, so it hides nothing.

use std::ops::Range;

use hdrhistogram::Histogram;
use plotters::coord::ranged1d::ValueFormatter;
use plotters::coord::types::RangedCoordf64;
use plotters::prelude::*;
use thiserror::Error;

use crate::figures::count;

/// The plot could not be drawn.
#[derive(Debug, Error)]
#[error("drawing a plot: {0}")]
pub struct PlotError(String);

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

type DrawError = Box<dyn std::error::Error>;

/// The size of a plot, and that for a narrow screen.
pub(crate) const WIDE: (u32, u32) = (960, 440);
pub(crate) const NARROW: (u32, u32) = (440, 400);
/// Height of the title, and of a line of the legend.
const TITLE: i32 = 38;
const LEGEND_LINE: i32 = 22;
/// Where the axis begins.
const LEFT: i32 = 84;
/// Approximate width of a legend character.
const CHARACTER: i32 = 7;
const FONT: &str = "sans-serif";
/// A colour-blind-safe palette (Okabe and Ito).
const COLORS: [RGBColor; 6] = [
    RGBColor(0, 114, 178),
    RGBColor(213, 94, 0),
    RGBColor(0, 158, 115),
    RGBColor(204, 121, 167),
    RGBColor(86, 180, 233),
    RGBColor(110, 110, 110),
];
/// Colours of event lines.
const MOMENTS: [RGBColor; 6] = [
    RGBColor(190, 20, 20),
    RGBColor(230, 159, 0),
    RGBColor(20, 140, 40),
    RGBColor(110, 60, 180),
    RGBColor(140, 90, 40),
    RGBColor(150, 150, 150),
];
/// Least value on a logarithmic axis.
const LEAST: f64 = 1e-3;

/// Draws latency by percentile; empty series are left out.
pub fn svg(title: &str, series: &[Series<'_>]) -> Result<String, PlotError> {
    by_percentile_in(WIDE, title, series)
}

pub(crate) fn by_percentile_in(size: (u32, u32), title: &str, series: &[Series<'_>]) -> Result<String, PlotError> {
    let lines: Vec<PlotLine<'_>> = series
        .iter()
        .filter(|series| !series.histogram.is_empty())
        .map(|series| PlotLine { name: series.name.as_str(), points: points(series.histogram) })
        .collect();
    let x_max = lines.iter().flat_map(|line| &line.points).map(|(x, _)| *x).fold(100.0, f64::max);
    let (y_min, y_max) = bounds(&lines);
    drawn(size, |area| {
        let rest = headed(area, title, &lines, &[])?;
        let mut chart = builder(&rest).build_cartesian_2d((1.0..x_max).log_scale(), (y_min..y_max).log_scale())?;
        let y = "latency from intended start, ms";
        mesh(&mut chart, "percentile", &|inverse: &f64| percentile(*inverse), y, &logarithmic)?;
        draw_lines(&mut chart, &lines)
    })
}

/// Draws a plot over time.
pub fn over_time(plot: &OverTime<'_>) -> Result<String, PlotError> {
    over_time_in(WIDE, plot)
}

pub(crate) fn over_time_in(size: (u32, u32), plot: &OverTime<'_>) -> Result<String, PlotError> {
    let times = plot.lines.iter().flat_map(|line| line.points.iter().map(|(x, _)| *x));
    let x_max = times.chain(plot.moments.iter().flat_map(|moments| moments.at_s.iter().copied())).fold(1.0, f64::max);
    let (y_min, y_max) = bounds(&plot.lines);
    drawn(size, |area| {
        let rest = headed(area, plot.title, &plot.lines, &plot.moments)?;
        if plot.logarithmic {
            let chart = builder(&rest).build_cartesian_2d(0.0..x_max, (y_min..y_max).log_scale())?;
            fill_over_time(chart, plot, y_min..y_max, &logarithmic)
        } else {
            let chart = builder(&rest).build_cartesian_2d(0.0..x_max, 0.0..y_max)?;
            fill_over_time(chart, plot, 0.0..y_max, &|value: &f64| number(*value))
        }
    })
}

/// Draws lines against operations per second; both axes are logarithmic.
pub fn over_rate(title: &str, y: &str, lines: &[PlotLine<'_>]) -> Result<String, PlotError> {
    let rates = || lines.iter().flat_map(|line| &line.points).map(|(rate, _)| *rate);
    let (x_min, x_max) = (rates().fold(f64::INFINITY, f64::min).clamp(1.0, 1e6), rates().fold(10.0, f64::max));
    let (y_min, y_max) = bounds(lines);
    drawn(WIDE, |area| {
        let rest = headed(area, title, lines, &[])?;
        let x = (x_min.min(x_max / 10.0)..x_max).log_scale();
        let mut chart = builder(&rest).build_cartesian_2d(x, (y_min..y_max).log_scale())?;
        mesh(&mut chart, "operations per second", &logarithmic, y, &logarithmic)?;
        draw_lines(&mut chart, lines)
    })
}

/// The SVG text of what `draw` puts on an area of this size.
fn drawn(size: (u32, u32), draw: impl FnOnce(&Area<'_>) -> Result<(), DrawError>) -> Result<String, PlotError> {
    let mut text = String::new();
    let area = SVGBackend::with_string(&mut text, size).into_drawing_area();
    draw(&area).and_then(|()| Ok(area.present()?)).map_err(|error| PlotError(error.to_string()))?;
    drop(area);
    Ok(text)
}

/// Points (1/(1-p), milliseconds), up to the highest percentile that the sample count supports.
fn points(histogram: &Histogram<u64>) -> Vec<(f64, f64)> {
    let last = histogram.len() as f64;
    let mut points: Vec<(f64, f64)> = histogram
        .iter_quantiles(10)
        .map(|step| {
            let inverse = (1.0 / (1.0 - step.quantile_iterated_to())).min(last).max(1.0);
            (inverse, step.value_iterated_to().min(histogram.max()).max(1) as f64 / 1e6)
        })
        .collect();
    points.dedup_by(|later, earlier| later.0 <= earlier.0);
    points
}

/// Least and greatest value of all lines, with room above.
fn bounds(lines: &[PlotLine<'_>]) -> (f64, f64) {
    let all = || lines.iter().flat_map(|line| &line.points);
    let least = all().map(|(_, y)| *y).fold(f64::INFINITY, f64::min).clamp(LEAST, 1.0);
    let greatest = all().map(|(_, y)| *y).fold(1.0, f64::max) * 1.5;
    (least, greatest)
}

type Area<'b> = DrawingArea<SVGBackend<'b>, plotters::coord::Shift>;
type Chart<'a, 'b, X, Y> = ChartContext<'a, SVGBackend<'b>, Cartesian2d<X, Y>>;
type Formatter = dyn Fn(&f64) -> String;

/// Draws title and legend above the chart. Returns the area left for the chart.
fn headed<'b>(
    area: &Area<'b>,
    title: &str,
    lines: &[PlotLine<'_>],
    moments: &[Moments<'_>],
) -> Result<Area<'b>, DrawError> {
    area.fill(&WHITE)?;
    let width = area.dim_in_pixel().0;
    let left = if width < WIDE.0 { 8 } else { LEFT };
    area.draw(&Text::new(title.to_owned(), (left, 10), (FONT, 17)))?;
    let lines = lines
        .iter()
        .zip(COLORS.iter().cycle())
        .map(|(line, color)| (line.name, [(0, 7), (20, 7)], color.stroke_width(2)));
    let moments = moments.iter().zip(MOMENTS.iter().cycle());
    let moments = moments.map(|(moments, color)| (moments.name, [(10, 0), (10, 14)], color.stroke_width(2)));
    let (mut x, mut y) = (left, TITLE);
    for (name, mark, style) in lines.chain(moments) {
        let length = 27 + CHARACTER * name.chars().count() as i32;
        if x > left && x + length > width as i32 {
            (x, y) = (left, y + LEGEND_LINE);
        }
        area.draw(&PathElement::new(mark.map(|(right, down)| (x + right, y + down)), style))?;
        area.draw(&Text::new(name.to_owned(), (x + 27, y + 1), (FONT, 13)))?;
        x += length + 20;
    }
    Ok(area.split_vertically(y + LEGEND_LINE + 2).1)
}

fn builder<'a, 'b>(area: &'a Area<'b>) -> ChartBuilder<'a, 'b, SVGBackend<'b>> {
    let mut builder = ChartBuilder::on(area);
    builder.margin(6).margin_left(12).margin_right(28).x_label_area_size(46).y_label_area_size(LEFT - 12);
    builder
}

fn mesh<X, Y>(
    chart: &mut Chart<'_, '_, X, Y>,
    x: &str,
    x_label: &Formatter,
    y: &str,
    y_label: &Formatter,
) -> Result<(), DrawError>
where
    X: Ranged<ValueType = f64> + ValueFormatter<f64>,
    Y: Ranged<ValueType = f64> + ValueFormatter<f64>,
{
    let x_labels = (chart.plotting_area().dim_in_pixel().0 as usize / 50).min(11);
    let mut mesh = chart.configure_mesh();
    mesh.x_labels(x_labels);
    mesh.x_desc(x).y_desc(y).label_style((FONT, 13)).axis_desc_style((FONT, 14));
    mesh.max_light_lines(1).bold_line_style(BLACK.mix(0.12)).axis_style(BLACK.mix(0.6));
    mesh.x_label_formatter(x_label).y_label_formatter(y_label).draw()?;
    Ok(())
}

fn fill_over_time<Y>(
    mut chart: Chart<'_, '_, RangedCoordf64, Y>,
    plot: &OverTime<'_>,
    y_range: Range<f64>,
    y_label: &Formatter,
) -> Result<(), DrawError>
where
    Y: Ranged<ValueType = f64> + ValueFormatter<f64>,
{
    mesh(&mut chart, "seconds since the window began", &|seconds: &f64| number(*seconds), plot.y, y_label)?;
    for (moments, color) in plot.moments.iter().zip(MOMENTS.iter().cycle()) {
        let style = color.mix(0.75).stroke_width(1);
        let upright = |x: &f64| PathElement::new([(*x, y_range.start), (*x, y_range.end)], style);
        chart.draw_series(moments.at_s.iter().map(upright))?;
    }
    draw_lines(&mut chart, &plot.lines)
}

fn draw_lines<X, Y>(chart: &mut Chart<'_, '_, X, Y>, lines: &[PlotLine<'_>]) -> Result<(), DrawError>
where
    X: Ranged<ValueType = f64>,
    Y: Ranged<ValueType = f64>,
{
    // The first lines are on top of the later ones.
    for (line, color) in lines.iter().zip(COLORS.iter().cycle()).collect::<Vec<_>>().into_iter().rev() {
        chart.draw_series(LineSeries::new(line.points.iter().copied(), color.stroke_width(2)))?;
    }
    Ok(())
}

/// Formats 1/(1-p) as a percentile, with enough decimals for all its nines.
fn percentile(inverse: f64) -> String {
    let percent = 100.0 - 100.0 / inverse;
    let decimals = (inverse.log10().ceil() as usize).saturating_sub(2);
    format!("{percent:.decimals$}%")
}

/// Labels a logarithmic axis only at numbers that begin with 1, 2 or 5; more labels would overlap.
fn logarithmic(value: &f64) -> String {
    let leading = value / 10_f64.powf(value.log10().floor());
    let is_named = [1.0, 2.0, 5.0, 10.0].iter().any(|name: &f64| (leading - name).abs() < 0.01);
    if is_named { number(*value) } else { String::new() }
}

/// Formats a number with three significant digits and no trailing zeros, or from 1,000 on with separators.
fn number(value: f64) -> String {
    if value >= 1_000.0 {
        return count(value);
    }
    let decimals =
        if value >= 100.0 || value == 0.0 { 0 } else { (2.0 - value.log10().floor()).clamp(0.0, 6.0) as usize };
    let text = format!("{value:.decimals$}");
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.').to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_have_the_nines_they_need() {
        let labels = [1.0, 10.0, 100.0, 1_000.0, 10_000.0].map(percentile);
        assert_eq!(labels, ["0%", "90%", "99%", "99.9%", "99.99%"]);
    }

    #[test]
    fn numbers_have_no_digits_for_show() {
        let labels = [0.9, 1.0, 2.0, 3.0, 5.0, 90.0, 100.0].map(|value| logarithmic(&value));
        assert_eq!(labels, ["", "1", "2", "", "5", "", "100"]);
        let labels = [0.0, 0.001, 0.300_000_000_000_000_04, 1.0, 2.5, 10.0, 100.0, 12_000.0].map(number);
        assert_eq!(labels, ["0", "0.001", "0.3", "1", "2.5", "10", "100", "12,000"]);
    }

    #[test]
    fn draws_lines_and_leaves_out_empty_ones() {
        let mut histogram = crate::recorder::histogram();
        for microseconds in 1..=10_000_u64 {
            histogram.record(microseconds * 1_000).unwrap();
        }
        let empty = crate::recorder::histogram();
        let series = [
            Series { name: "ringraft".to_owned(), histogram: &histogram },
            Series { name: "nothing".to_owned(), histogram: &empty },
        ];
        let text = svg("puts", &series).unwrap();
        assert!(text.starts_with("<svg") && text.trim_end().ends_with("</svg>"));
        assert!(text.contains("ringraft") && !text.contains("nothing") && text.contains("99.9%"));
        assert!(svg("nothing", &[]).is_ok());
    }

    #[test]
    fn draws_a_curve_over_the_rate() {
        let lines = [PlotLine { name: "ringraft", points: vec![(1_000.0, 0.9), (10_000.0, 1.4), (200_000.0, 40.0)] }];
        let text = over_rate("Latency at rising rates", "p99, ms", &lines).unwrap();
        assert!(
            ["ringraft", "p99, ms", "10,000", "operations per second"].iter().all(|part| text.contains(part)),
            "{text}"
        );
        assert!(over_rate("", "", &[]).is_ok());
    }

    #[test]
    fn draws_moments_with_names() {
        for logarithmic in [false, true] {
            let lines = vec![PlotLine { name: "p99", points: vec![(0.5, 1.0), (1.5, 20.0)] }];
            let moments = vec![Moments { name: "leader killed", at_s: vec![0.7, 1.9] }];
            let plot = OverTime { title: "failover", y: "latency, ms", logarithmic, lines, moments };
            let text = over_time(&plot).unwrap();
            assert!(["p99", "leader killed", "latency, ms", "failover"].iter().all(|name| text.contains(name)));
        }
        let nothing = OverTime { title: "", y: "", logarithmic: true, lines: Vec::new(), moments: Vec::new() };
        assert!(over_time(&nothing).is_ok());
    }
}
