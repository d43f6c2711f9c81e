//! The one form in which every benchmark shows its results: a list of blocks, as text or as one HTML file.
//!
//! The HTML has the figures as plain markup. Its plots are JSON, which `page.js` draws with plotly.js; both scripts
//! are in the file.

use std::fmt::Write as _;

use comfy_table::presets::UTF8_FULL_CONDENSED;
use comfy_table::{Cell, CellAlignment, Table};
use serde_json::Value;

use crate::chart::Chart;
use crate::html::{self, escaped};

/// plotly.js as a script element, which every page includes.
pub static PLOT_LIBRARY: &str = include_str!(concat!(env!("OUT_DIR"), "/plotly.html"));

/// How a figure or a sentence is to be taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Neither good nor bad.
    Plain,
    /// As it should be.
    Good,
    /// Something happened.
    Notable,
    /// Not as it should be.
    Bad,
}

impl Tone {
    /// Good or bad.
    #[must_use]
    pub fn of(is_good: bool) -> Self {
        if is_good { Self::Good } else { Self::Bad }
    }

    fn class(self) -> &'static str {
        ["plain", "good", "notable", "bad"][self as usize]
    }
}

/// One large figure.
#[derive(Clone, Debug)]
pub struct Tile {
    /// What it is.
    pub name: String,
    /// The figure with its unit.
    pub value: String,
    /// A small line below it.
    pub detail: String,
    /// Its colour.
    pub tone: Tone,
}

/// A table whose first column names the rows.
#[derive(Clone, Debug, Default)]
pub struct Grid {
    /// The names of the columns.
    pub head: Vec<String>,
    /// The cells.
    pub rows: Vec<Vec<String>>,
}

impl Grid {
    /// A table without rows.
    pub fn new<'a>(head: impl IntoIterator<Item = &'a str>) -> Self {
        Self { head: head.into_iter().map(String::from).collect(), rows: Vec::new() }
    }

    /// Adds a row.
    pub fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        self.rows.push(cells.into_iter().collect());
    }

    /// The table for a terminal.
    #[must_use]
    pub fn text(&self) -> String {
        let cells = |row: &Vec<String>| -> Vec<Cell> {
            let alignments = std::iter::once(CellAlignment::Left).chain(std::iter::repeat(CellAlignment::Right));
            row.iter()
                .zip(alignments)
                .map(|(text, alignment)| Cell::new(printable(text)).set_alignment(alignment))
                .collect()
        };
        let mut table = Table::new();
        table.load_preset(UTF8_FULL_CONDENSED).set_header(cells(&self.head)).add_rows(self.rows.iter().map(cells));
        table.to_string()
    }
}

/// A part of a page. Tiles and plots are not in its text.
#[derive(Clone, Debug)]
pub enum Block {
    /// Begins a section. The plots over time of one section share their time axis.
    Heading(String),
    /// A sentence that stands out.
    Verdict(Tone, String),
    /// A reason to read the figures with care.
    Warning(String),
    /// A line in small print.
    Note(String),
    /// Lines as they are.
    Lines(String),
    /// A row of large figures.
    Tiles(Vec<Tile>),
    /// A table.
    Table(Grid),
    /// A plot.
    Plot {
        /// What it shows.
        title: String,
        /// How to read it.
        caption: String,
        /// What `page.js` draws.
        data: Value,
    },
}

impl From<Chart> for Block {
    fn from(chart: Chart) -> Self {
        Self::Plot { data: chart.data(), title: chart.title, caption: chart.caption }
    }
}

/// The results of a benchmark.
#[derive(Clone, Debug)]
pub struct Page {
    /// The command.
    pub title: &'static str,
    /// From the top.
    pub blocks: Vec<Block>,
}

impl Page {
    /// The page for a terminal.
    #[must_use]
    pub fn text(&self) -> String {
        let lines = self.blocks.iter().filter_map(|block| match block {
            Block::Heading(text) => Some(format!("\n{text}")),
            Block::Warning(text) => Some(format!("warning: {text}")),
            Block::Verdict(_, text) | Block::Note(text) | Block::Lines(text) => Some(text.clone()),
            Block::Table(grid) => Some(grid.text()),
            Block::Tiles(_) | Block::Plot { .. } => None,
        });
        printable(lines.collect::<Vec<_>>().join("\n").trim_start())
    }

    /// The page as one file that loads nothing.
    #[must_use]
    pub fn html(&self) -> String {
        let mut body = String::new();
        let first_heading = self.blocks.iter().position(|block| matches!(block, Block::Heading(_)));
        for (index, block) in self.blocks.iter().enumerate() {
            if first_heading == Some(index) {
                let _ = writeln!(body, "<nav>{}</nav>", self.blocks.iter().filter_map(link).collect::<String>());
            }
            add(&mut body, block);
        }
        let _ = writeln!(body, "{PLOT_LIBRARY}\n<script>\n{}</script>", include_str!("page.js"));
        html::document(self.title, &body)
    }
}

fn anchor(heading: &str) -> String {
    escaped(&heading.to_lowercase().replace(' ', "-"))
}

fn link(block: &Block) -> Option<String> {
    let Block::Heading(text) = block else { return None };
    Some(format!("<a href=\"#{}\">{}</a>\n", anchor(text), escaped(text)))
}

fn add(body: &mut String, block: &Block) {
    match block {
        Block::Heading(text) => _ = writeln!(body, "<h2 id=\"{}\">{}</h2>", anchor(text), escaped(text)),
        Block::Verdict(tone, text) => html::paragraph(body, &format!("headline {}", tone.class()), text),
        Block::Warning(text) => html::paragraph(body, "warning", text),
        Block::Note(text) => html::paragraph(body, "facts", text),
        Block::Lines(text) => _ = writeln!(body, "<pre>{}</pre>", escaped(text)),
        Block::Table(grid) => html::table(body, &grid.head, &grid.rows),
        Block::Tiles(tiles) => {
            body.push_str("<dl class=\"tiles\">\n");
            for tile in tiles {
                let [name, value, detail] = [&tile.name, &tile.value, &tile.detail].map(|text| escaped(text));
                let class = tile.tone.class();
                let _ = writeln!(
                    body,
                    "<div><dt>{name}</dt><dd class=\"{class}\">{value}<small>{detail}</small></dd></div>"
                );
            }
            body.push_str("</dl>\n");
        }
        Block::Plot { title, caption, data } => {
            let [title, caption, data] = [title, caption, &data.to_string()].map(|text| escaped(text));
            let _ = writeln!(
                body,
                "<figure><h3>{title}</h3><figcaption>{caption}</figcaption>\n\
                 <div class=\"plot\" data-plot=\"{data}\"><noscript>The plots need JavaScript.</noscript></div></figure>"
            );
        }
    }
}

/// Makes text safe to print. Some of it comes from servers and files, and must not control the terminal.
pub fn printable(text: &str) -> String {
    text.replace(|character: char| character.is_control() && character != '\n', "?")
}

/// A whole number with thousands separated.
#[must_use]
pub fn count(value: f64) -> String {
    let digits = format!("{:.0}", value.max(0.0));
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}
