//! The journal of a scenario: one line per step, on the screen as it happens and in the results.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use serde::Serialize;

/// One step.
#[derive(Clone, Debug, Serialize)]
pub struct JournalEntry {
    /// The time since the scenario began.
    pub elapsed_ms: u64,
    /// What was done or seen.
    pub text: String,
}

/// The steps of one run of a scenario.
#[derive(Debug)]
pub struct Journal {
    start: Instant,
    on_standard_error: bool,
    steps: Vec<JournalEntry>,
}

impl Journal {
    /// Starts a journal. It prints to standard output, or to standard error if standard output is reserved for JSON.
    #[must_use]
    pub fn begin(on_standard_error: bool) -> Self {
        Self { start: Instant::now(), on_standard_error, steps: Vec::new() }
    }

    /// Writes a line.
    pub fn note(&mut self, text: impl Into<String>) {
        let (elapsed, text) = (self.start.elapsed(), text.into());
        let line = format!("{:8.2} s  {text}", elapsed.as_secs_f64());
        // A closed pipe must not stop the run, which still has to clean up.
        let _ =
            if self.on_standard_error { writeln!(io::stderr(), "{line}") } else { writeln!(io::stdout(), "{line}") };
        self.steps.push(JournalEntry { elapsed_ms: milliseconds(elapsed), text });
    }

    /// The time since the journal began.
    #[must_use]
    pub fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    /// All lines.
    #[must_use]
    pub fn steps(&self) -> &[JournalEntry] {
        &self.steps
    }
}

/// Whole milliseconds.
#[must_use]
pub fn milliseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
