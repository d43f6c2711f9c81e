//! What only the other crates of this repository use. These items are not covered by the compatibility promise.

pub use crate::chart::{Across, Chart, Line, Mark, css};
pub use crate::page::{Block, Grid, PLOT_LIBRARY, Page, Tile, Tone, count, printable};
