//! Sends one request per input line and counts the replies.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, anyhow, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use ringraft_client::tokio::Client;
use ringraft_client::{ClientError, ExplainedError};
use ringraft_engine::host::restore::head_of;
use ringraft_net::redis::Value as Reply;
use ringraft_tools::output;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::input::{EXPIRES_AT_MS, Item, Items, line_of};
use super::window::ByteWindow;
use super::{BatchAction, BatchArgs};
use crate::command::client::stored::{StoredKey, StoredKeys};
use crate::command::shared::bytes::put_bytes;
use crate::command::shared::client;
use crate::command::shared::outcome::{CommandOutcome, FAILURE, NOT_FOUND, OUTCOME_UNKNOWN, SUCCESS};

/// The number of failures that are reported individually.
const REPORTED_MAX: u64 = 10;

/// The totals of a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct BatchSummary {
    /// Requests that succeeded, whether or not the key existed.
    done: u64,
    /// The number of successful requests whose key did not exist.
    missing: u64,
    /// The number of successful requests that set a key whose end had passed.
    expired: u64,
    /// Requests that certainly had no effect.
    failed: u64,
    /// Requests that may have taken effect.
    unknown: u64,
}

impl BatchSummary {
    fn outcome(self) -> CommandOutcome {
        match self {
            Self { unknown: 1.., .. } => OUTCOME_UNKNOWN,
            Self { failed: 1.., .. } => FAILURE,
            Self { missing: 1.., .. } => NOT_FOUND,
            _ => SUCCESS,
        }
    }
}

/// What the request of a line has done.
enum LineResult {
    /// The key is set, or deleted.
    Changed,
    /// The end of the line has passed, so its key is absent now.
    Expired,
    /// The key to read or delete does not exist.
    Missing,
    Found(StoredKey),
}

/// One line and its answer.
struct AnsweredLine {
    item: Item,
    result: Result<LineResult, ExplainedError>,
    /// The bytes that the request has reserved in the `ByteWindow`, which limits the bytes in flight.
    bytes: usize,
    time: Duration,
}

pub(super) fn run(batch: &BatchArgs, work: BatchAction) -> Result<CommandOutcome> {
    let (source, bytes) = open(&batch.file)?;
    let (sender, lines) = mpsc::channel(batch.in_flight as usize);
    let bar = progress_bar(bytes);
    let shown = bar.clone();
    let warn = move |warning: String| shown.suspend(|| eprintln!("ringraft: warning: {warning}"));
    let source = bar.wrap_read(source);
    let reading = batch.reading;
    thread::spawn(move || {
        let items = match Items::open(source, reading, work == BatchAction::Put, warn) {
            Ok(items) => items,
            Err(error) => {
                let _ = sender.blocking_send(Err(error));
                return;
            }
        };
        for item in items {
            let last = item.is_err();
            if sender.blocking_send(item).is_err() || last {
                return;
            }
        }
    });
    let window = ByteWindow::new(batch.target.timeout(), matches!(work, BatchAction::Get(_)));
    let mut progress = BatchProgress { work, json: batch.target.json, bar, window, summary: BatchSummary::default() };
    let started = Instant::now();
    let ended = client::runtime()?.block_on(async {
        let client = client::connect(&batch.target).await?;
        drive(&client, lines, batch, &mut progress).await
    });
    progress.bar.finish_and_clear();
    let summary = progress.summary;

    // What reads the output of `get-batch` from a pipe does not see its exit code.
    let is_complete = ended.is_ok() && summary.failed + summary.unknown == 0;
    if matches!(work, BatchAction::Get(_)) && !is_complete && summary.done > 0 {
        println!("{}", json!({ "error": "not all keys were read" }));
    }
    print_summary(summary, work, started, batch.target.json);
    if let Err(error) = ended {
        eprintln!("ringraft: {error:#}");
        return Ok(if summary.unknown > 0 { OUTCOME_UNKNOWN } else { FAILURE });
    }
    Ok(summary.outcome())
}

fn open(path: &Path) -> Result<(Box<dyn Read + Send>, Option<u64>)> {
    if path == Path::new("-") {
        return Ok((Box::new(io::stdin()), None));
    }
    ensure!(head_of(path).is_none(), "{} is a backup: copy its keys with `ringraft import`", path.display());

    let file = File::open(path).with_context(|| format!("cannot read {}", path.display()))?;
    let bytes = file.metadata().ok().filter(std::fs::Metadata::is_file).map(|metadata| metadata.len());
    Ok((Box::new(file), bytes))
}

/// The bar is drawn on standard error, and only if that is a terminal.
fn progress_bar(bytes: Option<u64>) -> ProgressBar {
    let (bar, template) = match bytes {
        Some(bytes) => (ProgressBar::new(bytes), "{bar:40} {percent}% {msg} {elapsed} (rest {eta})"),
        None => (ProgressBar::new_spinner(), "{spinner} {msg} {elapsed}"),
    };
    bar.with_style(ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar()))
}

/// Keeps requests in flight until the input ends. After an error, it waits for the pending replies and then stops.
async fn drive(
    client: &Client,
    mut lines: mpsc::Receiver<Result<Item>>,
    batch: &BatchArgs,
    progress: &mut BatchProgress,
) -> Result<()> {
    let mut running: JoinSet<AnsweredLine> = JoinSet::new();
    let mut keys = BTreeSet::new();
    let mut ended = Ok(());
    while let Some(item) = lines.recv().await {
        let item = match item {
            Ok(item) => item,
            Err(error) => {
                ended = Err(error.context("the batch stops here; the lines before this one were sent"));
                break;
            }
        };
        let bytes = loop {
            if running.len() < batch.in_flight as usize
                && !keys.contains(&item.key)
                && let Some(bytes) = progress.window.take(item.key.len() + item.value.len())
            {
                break bytes;
            }
            progress.take(running.join_next().await.context("a line waits for no request")?, &mut keys)?;
        };
        if progress.is_fatal() {
            ended = Err(anyhow!("no request succeeds: the batch stops before line {}", item.line));
            break;
        }
        keys.insert(item.key.clone());
        running.spawn(ask(client.clone(), item, bytes, progress.work));
    }
    while let Some(answered) = running.join_next().await {
        progress.take(answered, &mut keys)?;
    }
    ended
}

async fn ask(client: Client, mut item: Item, bytes: usize, work: BatchAction) -> AnsweredLine {
    let sent = Instant::now();
    let answer = match work {
        BatchAction::Put => put(&client, &mut item).await,
        BatchAction::Get(consistency) => {
            let stored_keys = StoredKeys::new(&client, consistency, 0);
            stored_keys.get(&item.key).await.map(|(found, _)| found.map_or(LineResult::Missing, LineResult::Found))
        }
        BatchAction::Delete => {
            let deleted = client.delete(item.key.clone()).await;
            deleted.map(|existed| if existed.value { LineResult::Changed } else { LineResult::Missing })
        }
    };
    let result = client.explained(answer).await;
    AnsweredLine { item, result, bytes, time: sent.elapsed() }
}

/// Sets the key of a line, and takes its value for that.
async fn put(client: &Client, item: &mut Item) -> Result<LineResult, ClientError> {
    let value = std::mem::take(&mut item.value);
    let Some(end_ms) = item.expires_at_ms else {
        client.put(item.key.clone(), value).await?;
        return Ok(LineResult::Changed);
    };

    // A line whose end has passed is sent too. It removes the key, as it would have done if it had come in time.
    let answer = client.command(&[b"SET", &item.key, &value, b"PXAT", end_ms.to_string().as_bytes()]).await?;
    if let Reply::Error(message) = answer.value {
        return Err(ClientError::BadRequest { message });
    }

    // The cluster's clock decides. That of this machine only serves the summary.
    let has_passed = UNIX_EPOCH + Duration::from_millis(end_ms) <= SystemTime::now();
    Ok(if has_passed { LineResult::Expired } else { LineResult::Changed })
}

/// The progress display and the running totals.
struct BatchProgress {
    work: BatchAction,
    json: bool,
    bar: ProgressBar,
    window: ByteWindow,
    summary: BatchSummary,
}

impl BatchProgress {
    fn take(
        &mut self,
        answered: Result<AnsweredLine, tokio::task::JoinError>,
        keys: &mut BTreeSet<Vec<u8>>,
    ) -> Result<()> {
        let AnsweredLine { item, result, bytes, time } = answered.context("a request panicked")?;
        let value_bytes = if let Ok(LineResult::Found(stored)) = &result { stored.item.value.len() } else { 0 };
        self.window.give_back(bytes, time, value_bytes);
        keys.remove(&item.key);
        match result {
            Ok(result) => {
                self.summary.done += 1;
                match result {
                    LineResult::Changed => {}
                    LineResult::Expired => self.summary.expired += 1,
                    LineResult::Missing => {
                        self.summary.missing += 1;
                        self.print(&item.key, None);
                    }
                    LineResult::Found(stored) => self.print(&item.key, Some(&stored)),
                }
            }
            Err(error) => self.fail(&item, &error),
        }
        self.bar.set_message(format!("{} done", self.summary.done));
        Ok(())
    }

    fn fail(&mut self, item: &Item, error: &ExplainedError) {
        let unknown = error.error.is_outcome_unknown();
        *(if unknown { &mut self.summary.unknown } else { &mut self.summary.failed }) += 1;
        let reported = self.summary.unknown + self.summary.failed;
        if reported <= REPORTED_MAX {
            let text = format!("ringraft: line {}, key {:?}: {error}", item.line, String::from_utf8_lossy(&item.key));
            self.bar.suspend(|| eprintln!("{text}"));
        }
    }

    /// Whether to abort, because many requests have failed and none has succeeded.
    fn is_fatal(&self) -> bool {
        self.summary.done == 0 && self.summary.failed + self.summary.unknown >= REPORTED_MAX
    }

    /// Prints what `get-batch` has `found` under a key.
    fn print(&self, key: &[u8], found: Option<&StoredKey>) {
        if !matches!(self.work, BatchAction::Get(_)) {
            return;
        }
        let value = found.map(|stored| &stored.item.value[..]);
        let expires_at_ms = found.and_then(|stored| stored.expires_at_ms);

        let mut line = if self.json {
            let mut object = json!({ "found": found.is_some() });
            put_bytes(&mut object, "key", Some(key));
            put_bytes(&mut object, "value", value);
            if let Some(expires_at_ms) = expires_at_ms {
                object[EXPIRES_AT_MS] = json!(expires_at_ms);
            }
            object.to_string().into_bytes()
        } else if found.is_some() {
            line_of(key, value, expires_at_ms)
        } else {
            return;
        };
        line.push(b'\n');
        // A write error may end the command, so handle it outside of `suspend`.
        output::checked(self.bar.suspend(|| io::stdout().lock().write_all(&line)));
    }
}

fn print_summary(summary: BatchSummary, work: BatchAction, started: Instant, as_json: bool) {
    let BatchSummary { done, missing, expired, failed, unknown } = summary;
    let seconds = started.elapsed().as_secs_f64();
    let rate = (done as f64 / seconds.max(1e-9)).round();
    if as_json {
        let object: Value = json!({
            "done": done, "missing": missing, "expired": expired, "failed": failed, "unknown": unknown,
            "seconds": seconds, "per_second": rate,
        });
        println!("{object}");
        return;
    }
    let (verb, absent) = match work {
        BatchAction::Put => ("set", String::new()),
        BatchAction::Get(_) => ("read", format!(", {missing} of them do not exist")),
        BatchAction::Delete => ("deleted", format!(", {missing} of them did not exist")),
    };
    let absent = if missing > 0 { absent } else { String::new() };
    let expired = if expired > 0 { format!(", {expired} of them had expired") } else { String::new() };
    let failed = if failed > 0 { format!(", {failed} failed") } else { String::new() };
    let unknown = if unknown > 0 { format!(", {unknown} of unknown outcome") } else { String::new() };
    eprintln!("{done} {verb}{absent}{expired}{failed}{unknown} in {seconds:.1} s, {rate} per second");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exit_code_is_that_of_the_worst_line() {
        let done = BatchSummary { done: 5, ..BatchSummary::default() };
        assert_eq!(done.outcome(), SUCCESS);
        assert_eq!(BatchSummary { missing: 1, ..done }.outcome(), NOT_FOUND);
        assert_eq!(BatchSummary { missing: 1, failed: 1, ..done }.outcome(), FAILURE);
        assert_eq!(BatchSummary { failed: 1, unknown: 1, ..done }.outcome(), OUTCOME_UNKNOWN);
    }
}
