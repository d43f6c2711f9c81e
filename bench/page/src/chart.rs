//! A plot of lines, as data. `plot.rs` draws it as an SVG file, and `page.js` on a page.
//!
//! Invariant: a system has the same colour in all plots. Its lines differ by their dashes.

use hdrhistogram::Histogram;
use serde_json::{Value, json};

/// A colour-blind-safe palette (Okabe and Ito). The first four are those of [`SYSTEMS`].
const COLOURS: [u32; 6] = [0x00_72b2, 0xd5_5e00, 0x00_9e73, 0xcc_79a7, 0x56_b4e9, 0x6e_6e6e];
const SYSTEMS: [&str; 4] = ["ringraft", "valkey", "etcd", "redis"];
/// The colours of the kinds of [`Mark::moment`].
const MOMENTS: [u32; 4] = [0xb3_141f, 0x6e_3cb4, 0x14_702c, 0x8c_5a28];

/// What runs along the x axis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Across {
    /// Seconds.
    Time,
    /// 1/(1-p), logarithmic, so that 99%, 99.9% and 99.99% are equally far apart.
    Percentile,
    /// Operations per second, logarithmic.
    Rate,
    /// The number of a round.
    Round,
    /// A whole number of what [`Chart::x`] names.
    Count,
}

/// One line of a chart.
#[derive(Clone, Debug)]
pub struct Line {
    /// Its name in the legend.
    pub name: String,
    /// Red, green and blue.
    pub colour: u32,
    /// 0 is solid; other numbers are dashed or dotted.
    pub dash: usize,
    /// A y that is not a number is a gap.
    pub points: Vec<(f64, f64)>,
}

impl Line {
    /// A solid line.
    #[must_use]
    pub fn new(name: &str, colour: u32, points: Vec<(f64, f64)>) -> Self {
        Self { name: name.to_owned(), colour, dash: 0, points }
    }

    /// The colour of a system; grey for any other name, such as that of an earlier build.
    #[must_use]
    pub fn colour_of(system: &str) -> u32 {
        COLOURS[SYSTEMS.iter().position(|known| *known == system).unwrap_or(COLOURS.len() - 1)]
    }

    /// Milliseconds by percentile, up to the highest one that the number of samples supports.
    #[must_use]
    pub fn by_percentile(name: &str, colour: u32, histogram: &Histogram<u64>) -> Self {
        let points = histogram.iter_quantiles(10).map(|step| {
            let inverse = (1.0 / (1.0 - step.quantile_iterated_to())).min(histogram.len() as f64).max(1.0);
            (inverse, step.value_iterated_to().min(histogram.max()).max(1) as f64 / 1e6)
        });
        let mut points: Vec<(f64, f64)> = points.collect();
        points.dedup_by(|later, earlier| later.0 <= earlier.0);
        Self::new(name, colour, points)
    }
}

/// Something that happened: an upright line, or a faint band.
#[derive(Clone, Debug)]
pub struct Mark {
    /// The name of its kind in the legend.
    pub(crate) name: String,
    pub(crate) text: String,
    pub(crate) colour: u32,
    /// The opacity of a band; zero for a line.
    pub(crate) opacity: f64,
    pub(crate) from_s: f64,
    pub(crate) to_s: f64,
}

impl Mark {
    /// A vertical line. Lines of the same `kind` have the same colour.
    #[must_use]
    pub fn moment(name: &str, kind: usize, at_s: f64) -> Self {
        let (name, colour) = (name.to_owned(), MOMENTS[kind % MOMENTS.len()]);
        Self { text: name.clone(), name, colour, opacity: 0.0, from_s: at_s, to_s: at_s }
    }

    /// The band of a stall.
    #[must_use]
    pub fn stall([from_s, to_s]: [f64; 2]) -> Self {
        let text = format!("operations waited from {from_s:.1} s to {to_s:.1} s");
        Self { text, opacity: 0.1, to_s, ..Self::moment("stall", 0, from_s) }
    }

    /// Gives the mark the text that a page shows when the pointer is over it.
    #[must_use]
    pub fn with_text(self, text: &str) -> Self {
        Self { text: text.to_owned(), ..self }
    }

    /// Widens a moment to a band that ends at `to_s`.
    #[must_use]
    pub fn band(self, to_s: f64, colour: u32, opacity: f64) -> Self {
        Self { colour, opacity, to_s, ..self }
    }

    /// What `page.js` reads.
    #[must_use]
    pub fn data(&self) -> Value {
        let Self { name, text, opacity, from_s, to_s, .. } = self;
        json!({ "name": name, "text": text, "colour": css(self.colour), "opacity": opacity, "from": from_s, "to": to_s })
    }
}

/// A plot of lines.
#[derive(Clone, Debug)]
pub struct Chart {
    /// What it shows.
    pub title: String,
    /// How to read it.
    pub caption: String,
    /// The x axis.
    pub across: Across,
    /// The label of the x axis for [`Across::Count`]. The others have their own.
    pub x: String,
    /// The label of the y axis, with its unit. A page shows `, ms` as times.
    pub y: String,
    /// Whether y is logarithmic; else it begins at zero.
    pub logarithmic: bool,
    /// The lines. Earlier ones are drawn on top of later ones.
    pub lines: Vec<Line>,
    /// Only for a plot over time.
    pub marks: Vec<Mark>,
    /// The x axis extends at least to this value.
    pub end: f64,
}

impl Chart {
    /// An empty chart with a logarithmic y axis.
    #[must_use]
    pub fn new(title: &str, across: Across, y: &str) -> Self {
        let (title, y) = (title.to_owned(), y.to_owned());
        Self {
            title,
            caption: String::new(),
            across,
            x: String::new(),
            y,
            logarithmic: true,
            lines: Vec::new(),
            marks: Vec::new(),
            end: 0.0,
        }
    }

    /// Latency by percentile.
    #[must_use]
    pub fn by_percentile(lines: Vec<Line>) -> Self {
        let caption = "From the moment an operation was due. Both axes are logarithmic.".to_owned();
        Self { lines, caption, ..Self::new("Latency by percentile", Across::Percentile, "latency, ms") }
    }

    /// Where the x axis ends.
    pub(crate) fn end(&self) -> f64 {
        let points = self.lines.iter().flat_map(|line| &line.points).map(|point| point.0);
        let marks = self.marks.iter().filter(|mark| mark.opacity == 0.0).map(|mark| mark.from_s);
        points.chain(marks).fold(self.end, f64::max)
    }

    /// What `page.js` reads. JSON has `null` for what is not a number.
    pub(crate) fn data(&self) -> Value {
        let lines = self.lines.iter().map(|line| {
            let (x, y): (Vec<f64>, Vec<f64>) = line.points.iter().copied().unzip();
            json!({ "name": line.name, "colour": css(line.colour), "dash": line.dash, "x": x, "y": y })
        });
        json!({
            "kind": "lines", "across": format!("{:?}", self.across).to_lowercase(), "end": self.end(), "y": self.y,
            "logarithmic": self.logarithmic, "lines": lines.collect::<Value>(),
            "marks": self.marks.iter().map(Mark::data).collect::<Value>(),
        })
    }
}

/// A colour in the notation of CSS.
#[must_use]
pub fn css(colour: u32) -> String {
    format!("#{colour:06x}")
}
