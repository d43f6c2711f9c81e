//! Draws a chart as SVG. The legend is above it, so that it hides nothing.

use std::ops::Range;

use plotters::coord::ranged1d::{AsRangedCoord, ValueFormatter};
use plotters::element::DashedPathElement;
use plotters::prelude::*;
use thiserror::Error;

use crate::chart::{Across, Chart, Line, Mark};
use crate::page::count;

/// The plot could not be drawn.
#[derive(Debug, Error)]
#[error("drawing a plot: {0}")]
pub struct PlotError(String);

type DrawError = Box<dyn std::error::Error>;

const SIZE: (u32, u32) = (960, 440);
/// Height of the title, and of a line of the legend.
const TITLE: i32 = 38;
const LEGEND_LINE: i32 = 22;
/// Where the axis begins.
const LEFT: i32 = 84;
/// Approximate width of a legend character.
const CHARACTER: i32 = 7;
const FONT: &str = "sans-serif";
/// Least value on a logarithmic axis.
const LEAST: f64 = 1e-3;
/// The lengths of a dash and of the space behind it, by [`Line::dash`].
const DASHES: [(u32, u32); 4] = [(0, 0), (6, 4), (2, 3), (12, 3)];

type Area<'b> = DrawingArea<SVGBackend<'b>, plotters::coord::Shift>;

impl Chart {
    /// The chart as a file of its own.
    ///
    /// # Errors
    /// The library cannot draw it.
    pub fn svg(&self) -> Result<String, PlotError> {
        let mut text = String::new();
        let area = SVGBackend::with_string(&mut text, SIZE).into_drawing_area();
        self.draw(&area).and_then(|()| Ok(area.present()?)).map_err(|error| PlotError(error.to_string()))?;
        drop(area);
        Ok(text)
    }

    fn draw(&self, area: &Area<'_>) -> Result<(), DrawError> {
        let points = || self.lines.iter().flat_map(|line| &line.points);
        let y_min = points().map(|point| point.1).fold(f64::INFINITY, f64::min).clamp(LEAST, 1.0);
        let y_max = points().map(|point| point.1).fold(1.0, f64::max) * 1.5;
        let x_max = self.end().max(if self.across == Across::Percentile { 100.0 } else { 1.0 });
        let x_min = points().map(|point| point.0).fold(x_max / 10.0, f64::min).max(0.1);
        let rest = self.headed(area)?;
        match (self.across, self.logarithmic) {
            (Across::Percentile | Across::Rate, _) => {
                self.fill(&rest, (x_min..x_max).log_scale(), (y_min..y_max).log_scale(), y_min..y_max)
            }
            (_, true) => self.fill(&rest, 0.0..x_max, (y_min..y_max).log_scale(), y_min..y_max),
            (_, false) => self.fill(&rest, 0.0..x_max, 0.0..y_max, 0.0..y_max),
        }
    }

    /// Draws title and legend. Returns the area left for the chart.
    fn headed<'b>(&self, area: &Area<'b>) -> Result<Area<'b>, DrawError> {
        area.fill(&WHITE)?;
        area.draw(&Text::new(self.title.clone(), (LEFT, 10), (FONT, 17)))?;
        let (mut x, mut y) = (LEFT, TITLE);
        let mut entry = |name: &str| {
            let length = 27 + CHARACTER * name.chars().count() as i32;
            if x > LEFT && x + length > SIZE.0 as i32 {
                (x, y) = (LEFT, y + LEGEND_LINE);
            }
            let corner = (x, y);
            x += length + 20;
            area.draw(&Text::new(name.to_owned(), (corner.0 + 27, y + 1), (FONT, 13))).map(|()| corner)
        };
        for line in &self.lines {
            let (x, y) = entry(&line.name)?;
            area.draw(&path(line, vec![(x, y + 7), (x + 20, y + 7)]))?;
        }
        for (index, mark) in self.marks.iter().enumerate() {
            if self.marks[..index].iter().all(|earlier| earlier.name != mark.name) {
                let (x, y) = entry(&mark.name)?;
                let half = if mark.opacity > 0.0 { 10 } else { 0 };
                area.draw(&band(mark, [(x + 10 - half, y), (x + 10 + half, y + 14)]))?;
            }
        }
        Ok(area.split_vertically(y + LEGEND_LINE + 2).1)
    }

    fn fill<X, Y>(&self, area: &Area<'_>, x: X, y: Y, height: Range<f64>) -> Result<(), DrawError>
    where
        X: AsRangedCoord<Value = f64, CoordDescType: ValueFormatter<f64>>,
        Y: AsRangedCoord<Value = f64, CoordDescType: ValueFormatter<f64>>,
    {
        let mut builder = ChartBuilder::on(area);
        builder.margin(6).margin_left(12).margin_right(28).x_label_area_size(46).y_label_area_size(LEFT - 12);
        let mut chart = builder.build_cartesian_2d(x, y)?;
        let (across, x_label): (_, fn(&f64) -> String) = match self.across {
            Across::Time => ("seconds since the warm-up ended", |seconds| number(*seconds)),
            Across::Round => ("round", |round| number(*round)),
            Across::Count => (self.x.as_str(), whole),
            Across::Percentile => ("percentile", |inverse| percentile(*inverse)),
            Across::Rate => ("operations per second", logarithmic),
        };
        let y_label = |value: &f64| if self.logarithmic { logarithmic(value) } else { number(*value) };
        let end = self.end();
        let mut mesh = chart.configure_mesh();
        mesh.x_labels(11).x_desc(across).y_desc(&self.y).label_style((FONT, 13)).axis_desc_style((FONT, 14));
        mesh.max_light_lines(1).bold_line_style(BLACK.mix(0.12)).axis_style(BLACK.mix(0.6));
        mesh.x_label_formatter(&x_label).y_label_formatter(&y_label).draw()?;
        chart.draw_series(
            self.marks.iter().map(|mark| band(mark, [(mark.from_s, height.start), (mark.to_s.min(end), height.end)])),
        )?;
        // The first lines are on top of the later ones.
        for line in self.lines.iter().rev() {
            let pieces = line.points.split(|point| point.1.is_nan()).filter(|piece| !piece.is_empty());
            chart.draw_series(pieces.map(|piece| path(line, piece.to_vec())))?;
        }
        Ok(())
    }
}

fn colour(rgb: u32) -> RGBColor {
    let [_, red, green, blue] = rgb.to_be_bytes();
    RGBColor(red, green, blue)
}

fn path<'b, C: Clone + 'static>(line: &Line, points: Vec<C>) -> DynElement<'static, SVGBackend<'b>, C> {
    match DASHES[line.dash % DASHES.len()] {
        (0, _) => PathElement::new(points, colour(line.colour).stroke_width(2)).into_dyn(),
        (dash, space) => DashedPathElement::new(points, dash, space, colour(line.colour).stroke_width(1)).into_dyn(),
    }
}

/// A faint band, or an upright line.
fn band<C>(mark: &Mark, corners: [C; 2]) -> Rectangle<C> {
    let colour = colour(mark.colour);
    Rectangle::new(corners, if mark.opacity > 0.0 { colour.mix(mark.opacity).filled() } else { colour.stroke_width(1) })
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

/// Labels an axis only at whole numbers.
fn whole(value: &f64) -> String {
    if (value - value.round()).abs() < 1e-6 { number(value.round()) } else { String::new() }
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
    fn draws_latency_by_percentile() {
        let mut histogram = hdrhistogram::Histogram::<u64>::new(3).unwrap();
        for microseconds in 1..=10_000_u64 {
            histogram.record(microseconds * 1_000).unwrap();
        }
        let text = Chart::by_percentile(vec![Line::by_percentile("ringraft", 0, &histogram)]).svg().unwrap();
        assert!(text.starts_with("<svg") && text.trim_end().ends_with("</svg>"));
        assert!(text.contains("ringraft") && text.contains("99.9%"));
        assert!(Chart::by_percentile(Vec::new()).svg().is_ok());
    }

    #[test]
    fn draws_a_curve_over_the_rate() {
        let empty = Chart::new("Latency at rising rates", Across::Rate, "p99, ms");
        assert!(empty.svg().is_ok());

        let lines = vec![Line::new("ringraft", 0, vec![(1_000.0, 0.9), (10_000.0, 1.4), (200_000.0, 40.0)])];
        let text = Chart { lines, ..empty }.svg().unwrap();
        assert!(
            ["ringraft", "p99, ms", "10,000", "operations per second"].iter().all(|part| text.contains(part)),
            "{text}"
        );
    }

    #[test]
    fn a_gap_ends_a_line() {
        let pieces = |points: Vec<(f64, f64)>| {
            let lines = vec![Line::new("ringraft", 0x12_3456, points)];
            let text = Chart { lines, ..Chart::new("", Across::Time, "") }.svg().unwrap();
            text.matches("#123456").count()
        };
        let points = |middle| vec![(1.0, 1.0), (2.0, 1.0), (3.0, middle), (4.0, 1.0), (5.0, 1.0)];
        assert_eq!(pieces(points(f64::NAN)), pieces(points(1.0)) + 1);
    }

    #[test]
    fn draws_moments_with_names() {
        let empty = Chart::new("failover", Across::Time, "latency, ms");
        assert!(empty.svg().is_ok());

        for logarithmic in [false, true] {
            let lines = vec![Line::new("p99", 0, vec![(0.5, 1.0), (1.5, 20.0)])];
            let marks = [0.7, 1.9].map(|at_s| Mark::moment("leader killed", 0, at_s)).to_vec();
            let text = Chart { logarithmic, lines, marks, ..empty.clone() }.svg().unwrap();
            assert!(["p99", "leader killed", "latency, ms", "failover"].iter().all(|name| text.contains(name)));
        }
    }
}
