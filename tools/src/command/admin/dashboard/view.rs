//! Draws the dashboard: a summary line, a table of nodes, a table of groups, and the key bindings.
//!
//! Invariant: rows that do not fit scroll.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout};
use ratatui::style::{Color, Modifier, Style};
use ratatui::text::Line;
use ratatui::widgets::{Paragraph, Table, TableState};

use super::model::{GroupRow, LatencyFigures, Model, NodeRow};
use crate::command::admin::live::ViewSelection;
use crate::command::admin::live::tables::{Column, column, silent_clause, table};

/// The terminal width that fits all columns.
pub(super) const WIDTH: u16 = 142;

/// The terminal height that fits the whole model.
pub(super) fn height(model: &Model) -> u16 {
    let rows = model.nodes.len() + model.groups.len();
    u16::try_from(rows).unwrap_or(u16::MAX - 8).saturating_add(8)
}

/// Draws one frame.
pub(super) fn draw(frame: &mut Frame<'_>, model: &Model, choice: ViewSelection) {
    let nodes_height = u16::try_from(model.nodes.len()).unwrap_or(u16::MAX).saturating_add(3);
    let [title, nodes, groups, keys] = Layout::vertical([
        Constraint::Length(1),
        Constraint::Length(nodes_height),
        Constraint::Min(4),
        Constraint::Length(1),
    ])
    .areas(frame.area());
    frame.render_widget(Paragraph::new(title_line(model)).style(Style::new().add_modifier(Modifier::BOLD)), title);
    frame.render_widget(node_table(&model.nodes, nodes.width), nodes);
    let mut state = TableState::new().with_selected((!model.groups.is_empty()).then_some(choice.row));
    frame.render_stateful_widget(group_table(&model.groups, groups.width), groups, &mut state);
    let paused = if choice.paused { "  paused" } else { "" };
    frame.render_widget(Paragraph::new(format!("q ends  up, down: groups  space: pause{paused}")), keys);
}

fn title_line(model: &Model) -> Line<'static> {
    let unled = model.groups.iter().filter(|group| group.leader.is_none()).count();
    let answering = model.nodes.iter().filter(|node| node.shards > 0).count();
    let part = if answering < model.nodes.len() { format!("{answering} of ") } else { String::new() };
    let mut text = format!(
        "ringraft: {part}{} node(s), {} group(s), {} writes/s, {} reads/s",
        model.nodes.len(),
        model.groups.len(),
        rate(model.writes),
        rate(model.reads),
    );
    if unled > 0 {
        text.push_str(&format!(", {unled} WITHOUT A LEADER"));
    }
    text.push_str(&silent_clause(&model.silent));
    let bad = unled > 0 || !model.silent.is_empty();
    Line::styled(text, if bad { Style::new().fg(Color::Red) } else { Style::new() })
}

const NODE_COLUMNS: [Column<NodeRow>; 14] = [
    column("node", 5, 99, |node| node.node.to_string()),
    column("shards", 6, 1, |node| known(node, &node.shards)),
    column("replicas", 8, 2, |node| known(node, &node.replicas)),
    column("leads", 5, 8, |node| known(node, &node.leads)),
    column("clients", 7, 4, |node| known(node, &node.clients)),
    column("waiting", 7, 6, |node| known(node, &node.waiting)),
    column("writes/s", 8, 10, |node| if node.shards == 0 { "SILENT".to_owned() } else { rate(node.writes) }),
    column("reads/s", 8, 9, |node| rate(node.reads)),
    column("flushes/s", 9, 5, |node| rate(node.flushes)),
    column("to disk", 11, 3, |node| bytes(node.bytes)),
    column("flush, max", 15, 7, |node| latency(node.flush)),
    column("commit, max", 15, 11, |node| latency(node.commit)),
    column("memory, MiB", 13, 6, |node| {
        node.memory_mib.map_or_else(|| "-".to_owned(), |(used, budget)| format!("{used}/{budget}"))
    }),
    column("disk", 8, 12, |node| node.disk.to_owned()),
];

const GROUP_COLUMNS: [Column<GroupRow>; 11] = [
    column("group", 6, 99, |group| group.group.to_string()),
    column("leader", 7, 9, |group| group.leader.map_or_else(|| "none".to_owned(), |(node, _)| node.to_string())),
    column("term", 6, 5, |group| group.leader.map_or_else(|| "-".to_owned(), |(_, term)| term.to_string())),
    column("writes/s", 8, 7, |group| rate(group.writes)),
    column("reads/s", 8, 7, |group| rate(group.reads)),
    column("committed", 12, 6, |group| group.committed.to_string()),
    column("applied", 12, 4, |group| group.applied.to_string()),
    column("keys", 10, 3, |group| group.keys.to_string()),
    column("roles", 18, 6, |group| pairs(&group.roles, char::to_string)),
    column("behind its leader", 22, 8, |group| {
        pairs(&group.lags, |lag| lag.map_or_else(|| "?".to_owned(), |lag| lag.to_string()))
    }),
    column("change", 12, 2, |group| group.change.clone()),
];

fn node_table(nodes: &[NodeRow], width: u16) -> Table<'static> {
    let is_good = |node: &NodeRow| node.disk == "ok";
    table(nodes, &NODE_COLUMNS, width, is_good, "Nodes")
}

fn group_table(groups: &[GroupRow], width: u16) -> Table<'static> {
    let is_good = |group: &GroupRow| group.leader.is_some();
    let table = table(groups, &GROUP_COLUMNS, width, is_good, "Groups");
    table.row_highlight_style(Style::new().add_modifier(Modifier::REVERSED))
}

/// Formats a count, or `-` if the node does not answer.
fn known(node: &NodeRow, count: &dyn ToString) -> String {
    if node.shards == 0 { "-".to_owned() } else { count.to_string() }
}

/// Formats one value for each node, such as `1:L 2:F`.
fn pairs<T>(pairs: &[(u64, T)], text: fn(&T) -> String) -> String {
    pairs.iter().map(|(node, what)| format!("{node}:{}", text(what))).collect::<Vec<_>>().join(" ")
}

fn rate(rate: Option<f64>) -> String {
    rate.map_or_else(|| "-".to_owned(), |rate| format!("{rate:.0}"))
}

fn bytes(rate: Option<f64>) -> String {
    match rate {
        None => "-".to_owned(),
        Some(rate) if rate >= 1_048_576.0 => format!("{:.1} MiB/s", rate / 1_048_576.0),
        Some(rate) => format!("{:.0} KiB/s", rate / 1_024.0),
    }
}

/// `0.41, 12.3 ms`: the mean since the last sample, and the maximum of the last minute.
fn latency(latency: LatencyFigures) -> String {
    let ms = |us: f64| if us < 9_950.0 { format!("{:.2}", us / 1e3) } else { format!("{:.0}", us / 1e3) };
    match (latency.mean_us, latency.max_us) {
        (_, None) => "-".to_owned(),
        (None, Some(max_us)) => format!("-, {} ms", ms(max_us as f64)),
        (Some(mean_us), Some(max_us)) => format!("{}, {} ms", ms(mean_us), ms(max_us as f64)),
    }
}

#[cfg(test)]
mod tests {
    use ratatui::Terminal;
    use ratatui::backend::TestBackend;

    use super::super::model::sample;
    use super::*;

    #[test]
    fn a_frame_shows_nodes_groups_rates_and_lags() {
        let model = Model::new(Some(&sample(10, 1_000)), &sample(12, 4_000));
        let text = super::super::text(&model).unwrap();
        let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
        let lines: Vec<String> = text.lines().map(words).collect();
        assert_eq!(
            lines[0],
            "ringraft: 3 of 4 node(s), 1 group(s), 1500 writes/s, 30 reads/s, no answer: 10.0.0.4:7100"
        );
        for row in [
            "│1 1 1 1 3 1 1500 10 100 1.0 MiB/s 0.40, 12 ms 1.50, 9.00 ms 30/320 ok │",
            "│2 1 1 0 3 1 0 10 100 1.0 MiB/s 0.40, 12 ms -, 0.00 ms 30/320 ok │",
            "│3 1 1 0 3 1 0 10 100 1.0 MiB/s 0.40, 12 ms -, 0.00 ms 30/320 stalled │",
            "│4 - - - - - SILENT - - - - - - - │",
            "│0 1 4 1500 30 100 100 42 1:L 2:F 3:F 2:0 3:12 │",
        ] {
            assert!(lines.iter().any(|line| line == row), "{row} is not in\n{text}");
        }
        assert_eq!(lines.len(), usize::from(height(&model)));
    }

    #[test]
    fn the_title_counts_the_silent_shards_that_it_has_no_space_for() {
        let mut model = Model::new(None, &sample(1, 1));
        model.silent = (7_100..7_128).map(|port| format!("10.0.0.4:{port}")).collect();
        let title = title_line(&model).to_string();
        assert!(title.ends_with("no answer: 10.0.0.4:7100 10.0.0.4:7101 and 26 more"), "{title}");
    }

    #[test]
    fn a_narrow_terminal_leaves_columns_out_and_cuts_none() {
        let model = Model::new(Some(&sample(10, 1_000)), &sample(12, 4_000));
        let shown = |width| {
            let mut terminal = Terminal::new(TestBackend::new(width, 16)).unwrap();
            terminal.draw(|frame| draw(frame, &model, ViewSelection::default())).unwrap();
            terminal.backend().to_string()
        };
        let all = shown(WIDTH);
        for column in
            NODE_COLUMNS.iter().map(|column| column.title).chain(GROUP_COLUMNS.iter().map(|column| column.title))
        {
            assert!(all.contains(column), "{column} is not in\n{all}");
        }
        let narrow = shown(80);
        for whole in ["0.40, 12 ms", "1.50, 9.00 ms", "stalled", "1500", "2:0 3:12", "commit, max", "behind its leader"]
        {
            assert!(narrow.contains(whole), "{whole} is not in\n{narrow}");
        }
        assert!(!narrow.contains("shards") && !narrow.contains("change"), "{narrow}");
        assert!(shown(3).contains('│'), "no width is too small");
    }

    #[test]
    fn a_small_terminal_shows_the_group_at_the_cursor() {
        let mut model = Model::new(None, &sample(1, 1));
        let group = model.groups[0].clone();
        model.groups = (0..50).map(|number| GroupRow { group: number, ..group.clone() }).collect();
        let mut terminal = Terminal::new(TestBackend::new(WIDTH, 16)).unwrap();
        let choice = ViewSelection { row: 40, paused: true };
        terminal.draw(|frame| draw(frame, &model, choice)).unwrap();
        let shown = terminal.backend().to_string();
        assert!(shown.contains("│40 ") && !shown.contains("│10 ") && shown.contains("paused"), "{shown}");
    }
}
