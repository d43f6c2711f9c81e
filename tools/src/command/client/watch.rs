//! `ringraft watch`: every change of the keys with a prefix, as it happens.

use std::io::{self, BufWriter, Write};
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;
use ringraft_client::tokio::Client;
use ringraft_client::watch::{Change, ListWatchMessage, WatchFrom, WatchMessage};
use ringraft_tools::output;
use serde_json::{Value, json};

use super::list::{LockKeyFilter, for_people};
use crate::command::shared::bytes::put_bytes;
use crate::command::shared::client::{self, ClusterArgs};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft watch --dir ./cluster user:                  from now on, until Ctrl-C
  ringraft watch --dir ./cluster \"\"                     every key
  ringraft watch --dir ./cluster user: --list           the present keys first
  ringraft watch --dir ./cluster user: --from 1         old changes too, if nodes still have them
  ringraft watch --dir ./cluster user: --json           one JSON object per line
  ringraft watch --dir ./cluster user: --count 1        the next change only

Changes of a key arrive in order and exactly once, even when nodes fail. A line `compacted` means that the nodes \
dropped some changes of a group before they could be sent: list the keys again.

--list does that by itself. It prints `reset`, a `put` for each key, `complete`, and then the changes. If changes were missed, \
it begins again with `reset`.";

/// Prints every change of keys that begin with a prefix.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("timeout_ms", |flag| flag.help("Timeout for connecting, in milliseconds. A running watch waits for the cluster however long it takes")))]
pub(crate) struct WatchKeys {
    #[command(flatten)]
    target: ClusterArgs,
    /// Prefix of the keys; empty: every key.
    prefix: String,
    /// Start with changes at this log index, in each group [default: only new changes].
    #[arg(long, value_name = "INDEX", value_parser = clap::value_parser!(u64).range(1..))]
    from: Option<u64>,
    /// Begin with the present keys, and miss no change after them.
    #[arg(long, conflicts_with = "from")]
    list: bool,
    /// Exit after this many changes. The present keys of --list do not count.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
    #[command(flatten)]
    filter: LockKeyFilter,
}

impl WatchKeys {
    fn hides(&self, change: &Change) -> bool {
        !self.filter.shows(&change.key, &self.prefix)
    }

    fn print(&self, message: &WatchMessage, out: &mut Lines<impl Write>) -> io::Result<()> {
        let line = if self.target.json { Some(object(message).to_string()) } else { text(message) };
        line.map_or(Ok(()), |line| out.push(line))
    }
}

/// Lets the lines of a burst of changes share a system call.
///
/// Invariant: a write has only whole lines, and no more of them than a pipe takes atomically. So a signal that ends the
/// command cuts no line that is shorter than that.
struct Lines<W: Write>(BufWriter<W>);

impl<W: Write> Lines<W> {
    fn new(writer: W) -> Self {
        Self(BufWriter::with_capacity(libc::PIPE_BUF, writer))
    }

    fn push(&mut self, mut line: String) -> io::Result<()> {
        line.push('\n');
        self.0.write_all(line.as_bytes())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }

    /// Awaits the `next` message. If it has not arrived yet, the lines before it are written first.
    async fn flushed_before<T>(&mut self, next: impl Future<Output = T>) -> io::Result<T> {
        let mut next = pin!(next);
        tokio::select! {
            biased;
            message = &mut next => return Ok(message),
            () = std::future::ready(()) => self.flush()?,
        }
        Ok(next.await)
    }
}

pub(crate) fn run(arguments: &WatchKeys) -> Result<CommandOutcome> {
    let count = arguments.count.unwrap_or(u64::MAX);
    client::with_client(&arguments.target, async |client| {
        let mut out = Lines::new(output::standard());
        let watched = match arguments.list {
            true => list_and_watch(&client, arguments, count, &mut out).await,
            false => watch(&client, arguments, count, &mut out).await,
        };
        out.flush()?;
        watched.map(|()| SUCCESS)
    })
}

async fn watch(client: &Client, arguments: &WatchKeys, mut left: u64, out: &mut Lines<impl Write>) -> Result<()> {
    let from = arguments.from.map_or(WatchFrom::Now, WatchFrom::Index);
    let mut watch = client.watch(arguments.prefix.clone(), from).await.context("cannot watch")?;
    while left > 0
        && let Some(message) = out.flushed_before(watch.next()).await?
    {
        let message = message.context("the watch ended")?;
        if matches!(&message, WatchMessage::Change(change) if arguments.hides(change)) {
            continue;
        }
        arguments.print(&message, out)?;
        left -= u64::from(matches!(message, WatchMessage::Change(_)));
    }
    Ok(())
}

async fn list_and_watch(
    client: &Client,
    arguments: &WatchKeys,
    mut left: u64,
    out: &mut Lines<impl Write>,
) -> Result<()> {
    let mut watch = client.list_and_watch(arguments.prefix.clone(), Duration::MAX).await.context("cannot watch")?;
    let mut is_complete = false;
    while left > 0
        && let Some(message) = out.flushed_before(watch.next()).await?
    {
        match message.context("the watch ended")? {
            ListWatchMessage::Change(change) if arguments.hides(&change) => {}
            ListWatchMessage::Change(change) => {
                arguments.print(&WatchMessage::Change(change), out)?;
                left -= u64::from(is_complete);
            }
            mark => {
                is_complete = mark == ListWatchMessage::Complete;
                let word = if is_complete { "complete" } else { "reset" };
                out.push(if arguments.target.json { json!({ "type": word }).to_string() } else { word.to_owned() })?;
            }
        }
    }
    Ok(())
}

fn text(message: &WatchMessage) -> Option<String> {
    match message {
        WatchMessage::Change(change) => {
            let key = for_people(&change.key);
            Some(match &change.value {
                Some(value) => format!("put\t{key}\t{}", for_people(value)),
                None => format!("delete\t{key}"),
            })
        }
        WatchMessage::Compacted { group, first_index } => {
            Some(format!("compacted\tgroup {group}\tindex {first_index}"))
        }
        WatchMessage::Started { .. } => None,
    }
}

fn object(message: &WatchMessage) -> Value {
    match message {
        WatchMessage::Change(change) => {
            let kind = if change.value.is_some() { "put" } else { "delete" };
            let mut object =
                json!({ "type": kind, "group": change.group, "index": change.index, "version": change.version });
            put_bytes(&mut object, "key", Some(&change.key));
            if change.value.is_some() {
                put_bytes(&mut object, "value", change.value.as_deref());
            }
            object
        }
        WatchMessage::Compacted { group, first_index } => {
            json!({ "type": "compacted", "group": group, "first_index": first_index })
        }
        WatchMessage::Started { group, index } => json!({ "type": "started", "group": group, "index": index }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Keeps each write apart.
    #[derive(Default)]
    struct Writes(Vec<Vec<u8>>);

    impl Write for Writes {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.push(bytes.to_vec());
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_burst_is_written_in_few_pieces_of_whole_lines_before_the_next_wait() {
        let mut out = Lines::new(Writes::default());
        client::runtime().unwrap().block_on(async {
            for _ in 0..1_000 {
                out.flushed_before(std::future::ready(())).await.unwrap();
                out.push("x".repeat(41)).unwrap();
            }
            out.flushed_before(tokio::task::yield_now()).await.unwrap();
        });

        let writes = &out.0.get_ref().0;
        assert_eq!((writes.len(), writes.concat().len()), (11, 42_000));
        assert!(writes.iter().all(|bytes| bytes.len() <= libc::PIPE_BUF && bytes.ends_with(b"\n")));
    }

    #[test]
    fn messages_are_lines() {
        let change = |value: Option<&[u8]>| {
            let value = value.map(<[u8]>::to_vec);
            WatchMessage::Change(Change { group: 1, index: 2, key: b"k".to_vec(), value, version: 0x2_0000 })
        };
        assert_eq!(text(&change(Some(b"v\n"))).unwrap(), "put\tk\tv\\n");
        assert_eq!(text(&change(None)).unwrap(), "delete\tk");
        let deleted = json!({ "type": "delete", "group": 1, "index": 2, "version": 0x2_0000, "key": "k" });
        assert_eq!(object(&change(None)), deleted);
        let started = WatchMessage::Started { group: 1, index: 7 };
        assert_eq!((text(&started), object(&started)["index"].as_u64()), (None, Some(7)));
    }
}
