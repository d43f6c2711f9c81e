//! What only the other crates of this repository use. These items are not covered by the compatibility promise.

pub use ringraft_page::internal::{Across, Block, Chart, Grid, Line, Mark, Page, Tile, Tone};

pub use crate::load::turns::{MedianRatio, in_turns};
pub use crate::reporting::findings::KEEPS_UP;
pub use crate::reporting::unused_cores::{LocalRun, SHARDS_MAX};
pub use crate::runner::command_line::Arguments;
pub use crate::runner::hidden::{hidden_in_message, hidden_line, hidden_words};
pub use crate::runner::rival_flags::with_credentials_of;
pub use crate::runner::run::measure;
pub use crate::watch::cluster::{Cluster, watch};
