//! Shows the traffic of a cluster: live in the terminal, or as text.
//!
//! Invariant: no name that a client has chosen reaches the terminal with a control character.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::widgets::Paragraph;
use ringraft_bench::page::Grid;
use ringraft_load::figures::{count, time};
use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};
use ringraft_net::traffic::{ClientRate, KeyRate, LargeValue, SlowCause};

use super::model::{SlowRow, Traffic};
use crate::command::admin::live::ViewSelection;
use crate::command::admin::live::tables::{Column, column, name_column, silent_clause, table};

const READ_KEYS: &str = "Hottest keys: reads";
const WRITTEN_KEYS: &str = "Hottest keys: writes";
const CLIENTS: &str = "Busiest clients";
const SLOW_REQUESTS: &str = "Slowest requests of the last minute";
/// Stands for a key that the user may not read.
const HIDDEN_KEY: &str = "(hidden)";

const KEY_COLUMNS: [Column<KeyRate>; 3] = [
    name_column("key", 16, |rate| key(rate.key.as_deref())),
    column("per second", 10, 9, |rate| per_second(rate.per_s)),
    column("group", 5, 1, |rate| rate.group.to_string()),
];

const VALUE_COLUMNS: [Column<LargeValue>; 3] = [
    name_column("key", 16, |value| key(value.key.as_deref())),
    column("bytes", 10, 9, |value| count(value.bytes as f64)),
    column("group", 5, 1, |value| value.group.to_string()),
];

const CLIENT_COLUMNS: [Column<ClientRate>; 6] = [
    name_column("client", 15, |rate| plain(&rate.client.address)),
    column("user", 12, 8, |rate| plain(&rate.client.user)),
    column("name", 12, 2, |rate| plain(&rate.client.name)),
    column("protocol", 8, 7, |rate| plain(&rate.client.protocol)),
    column("per second", 10, 9, |rate| per_second(rate.per_s)),
    column("busiest port", 14, 6, |rate| {
        format!("{} ({:.0}%)", rate.busiest_port, 100.0 * rate.busiest_per_s / rate.per_s)
    }),
];

const SLOW_COLUMNS: [Column<SlowRow>; 11] = [
    column("command", 12, 11, |row| plain(&row.request.command)),
    name_column("key", 14, |row| key(row.request.key.as_deref())),
    column("cause", 8, 8, |row| row.request.cause.text().to_owned()),
    column("ran", 9, 10, |row| time(row.request.ran_us as f64)),
    column("waited", 9, 7, |row| time(row.request.waited_us as f64)),
    column("client", 21, 9, |row| format!("{}:{}", plain(&row.request.client.address), row.request.port)),
    column("user", 12, 6, |row| plain(&row.request.client.user)),
    column("protocol", 8, 4, |row| plain(&row.request.client.protocol)),
    column("node", 4, 1, |row| row.node.to_string()),
    column("count", 5, 5, |row| row.count.to_string()),
    column("ago", 4, 2, |row| format!("{} s", row.request.age_ms / 1_000)),
];

/// Draws one frame. The cursor scrolls all tables together.
pub(super) fn draw(frame: &mut Frame<'_>, traffic: &Traffic, choice: ViewSelection) {
    let (line, band) = (Constraint::Length(1), Constraint::Fill(1));
    let [title, keys, values, clients, slow, help] =
        Layout::vertical([line, band, band, band, band, line]).areas(frame.area());
    let [read, written] = Layout::horizontal([band, band]).areas(keys);

    frame.render_widget(Paragraph::new(title_line(traffic)).style(Style::new().add_modifier(Modifier::BOLD)), title);

    let first = choice.row;
    draw_table(frame, read, READ_KEYS, &KEY_COLUMNS, from(&traffic.read_keys, first), |_| true);
    draw_table(frame, written, WRITTEN_KEYS, &KEY_COLUMNS, from(&traffic.written_keys, first), |_| true);
    draw_table(frame, values, values_title(traffic), &VALUE_COLUMNS, from(&traffic.largest_values, first), |_| true);
    draw_table(frame, clients, CLIENTS, &CLIENT_COLUMNS, from(&traffic.clients, first), |_| true);
    let is_victim = |row: &SlowRow| row.request.cause == SlowCause::Waited;
    draw_table(frame, slow, SLOW_REQUESTS, &SLOW_COLUMNS, from(&traffic.slow_requests, first), is_victim);

    let paused = if choice.paused { "  paused" } else { "" };
    frame.render_widget(Paragraph::new(format!("q ends  up, down: scroll  space: pause{paused}")), help);
}

/// The rows from `first` on. A short list keeps its last row.
fn from<R>(rows: &[R], first: usize) -> &[R] {
    &rows[first.min(rows.len().saturating_sub(1))..]
}

fn draw_table<R>(
    frame: &mut Frame<'_>,
    area: Rect,
    title: &str,
    columns: &[Column<R>],
    rows: &[R],
    is_good: fn(&R) -> bool,
) {
    frame.render_widget(table(rows, columns, area.width, is_good, title), area);
}

/// All tables, each with at most `rows_max` rows. Unlike a frame, this cuts no name.
pub(super) fn text(traffic: &Traffic, rows_max: usize) -> String {
    [
        title_line(traffic),
        text_table(READ_KEYS, &KEY_COLUMNS, &traffic.read_keys, rows_max),
        text_table(WRITTEN_KEYS, &KEY_COLUMNS, &traffic.written_keys, rows_max),
        text_table(values_title(traffic), &VALUE_COLUMNS, &traffic.largest_values, rows_max),
        text_table(CLIENTS, &CLIENT_COLUMNS, &traffic.clients, rows_max),
        text_table(SLOW_REQUESTS, &SLOW_COLUMNS, &traffic.slow_requests, rows_max),
    ]
    .join("\n\n")
}

fn text_table<R>(title: &str, columns: &[Column<R>], rows: &[R], rows_max: usize) -> String {
    if rows.is_empty() {
        return format!("{title}: none");
    }

    let mut grid = Grid::new(columns.iter().map(|column| column.title));
    for row in rows.iter().take(rows_max) {
        grid.row(columns.iter().map(|column| (column.cell)(row)));
    }
    format!("{title}\n{}", grid.text())
}

fn title_line(traffic: &Traffic) -> String {
    let mut title = format!("ringraft top: rates of the last 5 s{}", silent_clause(&traffic.silent_shards));
    for node in &traffic.older_nodes {
        title.push_str(&format!(", node {node} runs an older release and is missing"));
    }
    title
}

fn values_title(traffic: &Traffic) -> &'static str {
    if traffic.has_seen_all_values { "Largest values" } else { "Largest values so far (the search goes on)" }
}

/// A node has escaped the name already, but its bytes come from the network.
fn plain(name: &str) -> String {
    excerpt(name, MESSAGE_CHARS_MAX)
}

/// A name is quoted if it would look like another one.
fn key(key: Option<&str>) -> String {
    match key {
        None => HIDDEN_KEY.to_owned(),
        Some(key) if key == HIDDEN_KEY || key != key.trim() => format!("\"{}\"", plain(key)),
        Some(key) => plain(key),
    }
}

fn per_second(rate: f64) -> String {
    if rate < 10.0 { format!("{rate:.1}") } else { count(rate) }
}

#[cfg(test)]
mod tests {
    use ratatui::Terminal;
    use ratatui::backend::TestBackend;

    use super::super::model::example;
    use super::*;

    fn frame(width: u16, height: u16, row: usize) -> String {
        let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
        terminal.draw(|frame| draw(frame, &example(), ViewSelection { row, paused: false })).unwrap();
        terminal.backend().to_string()
    }

    #[test]
    fn text_and_a_small_terminal_name_the_key_the_client_and_the_command() {
        for shown in [text(&example(), 10), frame(80, 24, 0)] {
            for name in
                ["hot", "(hidden)", "big", "10.0.0.9:40001", "40001 (60%)", "sunion", r"all\u{1b}[2J", "ran long"]
            {
                assert!(shown.contains(name), "{name} is not in\n{shown}");
            }
            assert!(shown.contains("no answer: 10.0.0.4:7100") && shown.contains("so far"), "{shown}");
            assert!(!shown.contains('\u{1b}'), "{shown}");
        }
    }

    #[test]
    fn the_cursor_scrolls_and_no_terminal_is_too_small() {
        let scrolled = frame(120, 24, 1);
        assert!(!scrolled.contains("sunion") && scrolled.contains("big"), "{scrolled}");
        assert!(frame(3, 2, 99).contains("rin"));
    }
}
