//! Tables without borders, as the commands print them.

use comfy_table::{Row, Table, presets};

/// An empty table without a header.
pub(crate) fn plain() -> Table {
    let mut table = Table::new();
    table.load_preset(presets::NOTHING);
    table
}

/// An empty table with this header.
pub(crate) fn headed(header: impl Into<Row>) -> Table {
    let mut table = plain();
    table.set_header(header);
    table
}
