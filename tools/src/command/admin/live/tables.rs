//! Tables for the terminal.
//!
//! Invariant: columns that do not fit are dropped, least important first. Cells never wrap.

use ratatui::layout::Constraint;
use ratatui::style::{Color, Modifier, Style};
use ratatui::widgets::{Block, Borders, Row, Table};

/// The most silent addresses that a title names. A node that is down has one for each shard.
const SILENT_NAMED_MAX: usize = 2;

/// A column of a table.
pub(in crate::command::admin) struct Column<R> {
    pub(in crate::command::admin) title: &'static str,
    width: u16,
    /// Whether it gets the space that the others leave.
    grows: bool,
    /// When space is short, the columns with the lowest rank are dropped first.
    rank: u8,
    pub(in crate::command::admin) cell: fn(&R) -> String,
}

pub(in crate::command::admin) const fn column<R>(
    title: &'static str,
    width: u16,
    rank: u8,
    cell: fn(&R) -> String,
) -> Column<R> {
    Column { title, width, grows: false, rank, cell }
}

/// A column for names, which is never dropped and has at least `width`.
pub(in crate::command::admin) const fn name_column<R>(
    title: &'static str,
    width: u16,
    cell: fn(&R) -> String,
) -> Column<R> {
    Column { title, width, grows: true, rank: u8::MAX, cell }
}

/// The columns that fit into `width` characters, including both borders.
fn fitting<R>(columns: &[Column<R>], width: u16) -> Vec<&Column<R>> {
    let mut shown: Vec<_> = columns.iter().collect();
    while shown.iter().map(|column| column.width + 1).sum::<u16>() + 1 > width && shown.len() > 1 {
        let lowest = shown.iter().map(|column| column.rank).min();
        shown.retain(|column| Some(column.rank) != lowest);
    }
    shown
}

/// A table for an area of this `width`. Rows that are not good are red.
pub(in crate::command::admin) fn table<R>(
    all: &[R],
    columns: &[Column<R>],
    width: u16,
    is_good: fn(&R) -> bool,
    title: &str,
) -> Table<'static> {
    let columns = fitting(columns, width);
    let header = columns.iter().map(|column| column.title);
    let header = Row::new(header.collect::<Vec<_>>()).style(Style::new().add_modifier(Modifier::UNDERLINED));

    let rows = all.iter().map(|row| {
        let cells = columns.iter().map(|column| (column.cell)(row));
        let style = if is_good(row) { Style::new() } else { Style::new().fg(Color::Red) };
        Row::new(cells.collect::<Vec<_>>()).style(style)
    });

    let width_of = |column: &&Column<R>| {
        if column.grows { Constraint::Min(column.width) } else { Constraint::Length(column.width) }
    };
    Table::new(rows.collect::<Vec<_>>(), columns.iter().map(width_of))
        .header(header)
        .block(Block::new().borders(Borders::ALL).title(title.to_owned()))
}

/// The end of a title that names the addresses that do not answer; empty if there are none.
pub(in crate::command::admin) fn silent_clause(silent: &[String]) -> String {
    let (named, rest) = silent.split_at(silent.len().min(SILENT_NAMED_MAX));
    match (named, rest.len()) {
        ([], _) => String::new(),
        (_, 0) => format!(", no answer: {}", named.join(" ")),
        (_, more) => format!(", no answer: {} and {more} more", named.join(" ")),
    }
}
