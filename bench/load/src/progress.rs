//! One line per second on standard error while a run goes on.
//!
//! On a terminal the line is rewritten in place, else lines follow each other; both are flushed. A line that wrapped
//! could not be rewritten, so it must fit the terminal. With a stalled server it needs more than 100 columns:
//!
//! ```text
//!   [######    ] ringraft     4 s       0 ops/s  p50 503.32 ms  p99 505.15 ms  max 505.41 ms  outstanding 100  errors 200
//! ```
//!
//! So the line consists of fields, and the least important ones are left out until it fits. The errors go last.

use std::io::{IsTerminal as _, Write as _};

/// The parts of a line of progress, the least important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "the line at the top of this file shows them")]
pub enum Field {
    Max,
    P50,
    Outstanding,
    Bar,
    Label,
    P99,
    Behind,
    Phase,
    Rate,
    Errors,
}

/// A line of progress: its fields from left to right. Their texts are ASCII, and include the spaces between them.
#[derive(Debug, Default)]
pub struct ProgressLine(Vec<(Field, String)>);

impl ProgressLine {
    /// Appends a field.
    pub fn add(&mut self, field: Field, text: String) {
        self.0.push((field, text));
    }

    /// Adds a bar for the share that is `done`.
    pub(crate) fn add_bar(&mut self, done: f64) {
        self.add(Field::Bar, format!("{} ", bar(done)));
    }

    /// The text with the most important fields that fit. The last one stays even if it does not.
    pub(crate) fn fitted(mut self, columns: usize) -> String {
        loop {
            let whole: String = self.0.iter().map(|(_, text)| text.as_str()).collect();
            let text = whole.trim_start();
            if text.len() <= columns || self.0.len() == 1 {
                return text.to_owned();
            }

            let least_important = self.0.iter().map(|(field, _)| *field).min();
            self.0.retain(|(field, _)| Some(*field) != least_important);
        }
    }

    /// Writes the line to standard error.
    pub fn show(self) {
        let mut stderr = std::io::stderr().lock();

        // A closed standard error must not end a run.
        let _ = if stderr.is_terminal() {
            // The width is asked anew for each line, because a window can be resized. It is 80 if the terminal does not
            // tell it, which may be too much, so wrapping is turned off too.
            let (_, columns) = console::Term::stderr().size();
            write!(stderr, "\r\x1b[2K\x1b[?7l{}\x1b[?7h", self.fitted(columns.into()))
        } else {
            writeln!(stderr, "{}", self.fitted(usize::MAX))
        };
        let _ = stderr.flush();
    }
}

fn bar(done: f64) -> String {
    const CELLS: usize = 10;
    let filled = ((done * CELLS as f64).round() as usize).min(CELLS);
    format!("[{:<CELLS$}]", "#".repeat(filled))
}

/// Lets what follows begin on a clean line.
pub fn clear_line() {
    if std::io::stderr().is_terminal() {
        let _ = write!(std::io::stderr(), "\r\x1b[2K");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_keeps_its_width() {
        assert_eq!([0.0, 0.31, 7.0].map(bar), ["[          ]", "[###       ]", "[##########]"]);
    }
}
