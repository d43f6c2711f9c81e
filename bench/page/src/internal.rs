//! What only the other crates of this repository use. It is no part of the promise.

pub use crate::chart::{Across, Chart, Line, Mark, css};
pub use crate::page::{Block, Grid, PLOT_LIBRARY, Page, Tile, Tone, count, printable};
