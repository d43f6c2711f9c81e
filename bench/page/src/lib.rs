//! Writes the reports of the load generator as text, HTML and SVG. Programs use it through `ringraft-bench`.
//!
//! None of this code runs during a measurement. It is a crate of its own so that a release build need not optimise it.

mod chart;
mod html;
mod page;
mod plot;

pub use chart::{Across, Chart, Line, Mark, css};
pub use page::{Block, Grid, PLOT_LIBRARY, Page, Tile, Tone, count, printable};
pub use plot::PlotError;
