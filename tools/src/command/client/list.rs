//! `ringraft list`: lists the keys of all groups in order.

use std::io::IsTerminal;

use anyhow::{Context, Result};
use clap::Args;
use ringraft_client::internal::owning_token_key;
use ringraft_client::tokio::Client;
use ringraft_client::{KeyValue, RangeQuery, key_behind, prefix_end};
use ringraft_net::wire::Consistency;
use serde_json::{Value, json};

use super::batch::{line_of, object_of};
use crate::command::shared::bytes::{print_bytes, put_bytes};
use crate::command::shared::client::{self, ClusterArgs};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft list --dir ./cluster                                all keys with values; in a terminal, 1,000
  ringraft list --dir ./cluster user:                          the keys that begin with user:
  ringraft list --dir ./cluster user: --limit 10 --after user:10      ten keys after that one
  ringraft list --dir ./cluster --start a --end n --keys-only  from a up to, but not including, n
  ringraft list --dir ./cluster --limit 0 --json               everything, as one JSON object
  ringraft list --dir ./cluster --consistency stale user:
  ringraft list --dir ./cluster > pairs.tsv                    `put-batch` can read this file

A pair that is not plain text on one line is printed as a JSON object {\"key\": \"k\", \"value\": \"v\"}, with \
key_hex and value_hex for bytes that are not text.

The list is not a snapshot of the whole cluster: each group is read at its own moment, so writes made meanwhile may \
appear in one group and not in another.";

/// Lists keys and their values in byte order, one pair per line.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ListKeys {
    #[command(flatten)]
    target: ClusterArgs,
    #[command(flatten)]
    listing: Listing,
}

/// The number of keys that a terminal gets unless `--limit` says otherwise.
const TERMINAL_LIMIT: u32 = 1_000;

/// Which keys to list, and how to read them.
#[derive(Debug, Args)]
pub(super) struct Listing {
    /// List only keys that begin with this.
    #[arg(value_name = "PREFIX", conflicts_with_all = ["prefix", "start", "end"])]
    positional_prefix: Option<String>,
    /// The same as PREFIX.
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["start", "end"])]
    prefix: Option<String>,
    /// Start at this key.
    #[arg(long, value_name = "KEY")]
    start: Option<String>,
    /// Stop before this key.
    #[arg(long, value_name = "KEY")]
    end: Option<String>,
    /// Start after this key: the last key of the previous page.
    #[arg(long, value_name = "KEY", conflicts_with = "start")]
    after: Option<String>,
    /// How many keys to list at most; 0: all. The default is 1,000 in a terminal, and all into a pipe or a file.
    #[arg(long, value_name = "N")]
    limit: Option<u32>,
    /// Print keys without values.
    #[arg(long)]
    keys_only: bool,
    /// How fresh the values must be: linearizable, lease, follower or stale; see `ringraft get --help`.
    #[arg(long, value_name = "KIND", default_value = "linearizable")]
    consistency: Consistency,
    #[command(flatten)]
    filter: LockKeyFilter,
}

/// Hides the lease and queue keys of locks, unless the user asks for them.
#[derive(Debug, Args)]
pub(super) struct LockKeyFilter {
    /// Also show the lease and queue keys of locks. A prefix such as `job:token{job}:` shows those of one lock too.
    #[arg(long)]
    lock_keys: bool,
}

impl LockKeyFilter {
    /// Whether to print `key`, which the user has found by `prefix`.
    pub(super) fn shows(&self, key: &[u8], prefix: &str) -> bool {
        self.lock_keys || owning_token_key(key).is_none_or(|token_key| prefix.len() > token_key.len())
    }
}

impl Listing {
    /// The listing of `ringraft list PREFIX` without further flags.
    pub(super) fn of_prefix(prefix: Option<String>) -> Self {
        Self {
            positional_prefix: prefix,
            prefix: None,
            start: None,
            end: None,
            after: None,
            limit: None,
            keys_only: false,
            consistency: Consistency::Linearizable,
            filter: LockKeyFilter { lock_keys: false },
        }
    }

    /// The prefix, in whichever way it was given.
    fn chosen_prefix(&self) -> Option<&str> {
        self.positional_prefix.as_deref().or(self.prefix.as_deref())
    }

    /// The most keys to list; 0 means all. A person sees the note that there are more, but a program would take a part for
    /// the whole.
    fn limit(&self) -> u32 {
        self.limit.unwrap_or_else(|| if std::io::stdout().is_terminal() { TERMINAL_LIMIT } else { 0 })
    }

    fn query(&self) -> RangeQuery {
        let bytes = |text: &Option<String>| text.clone().unwrap_or_default().into_bytes();
        let (start, end) = match self.chosen_prefix() {
            Some(prefix) => (prefix.as_bytes().to_vec(), prefix_end(prefix.as_bytes())),
            None => (bytes(&self.start), bytes(&self.end)),
        };
        let after = self.after.as_ref().map(|key| key_behind(key.as_bytes()));
        let start = after.unwrap_or_default().max(start);
        RangeQuery { start, end, limit: self.limit(), keys_only: self.keys_only }
    }
}

/// Returns the keys to print, and whether there are more of them beyond the limit.
pub(super) async fn fetch(client: &Client, arguments: &Listing) -> Result<(Vec<KeyValue>, bool)> {
    let prefix = arguments.chosen_prefix().unwrap_or_default();
    let limit = arguments.limit();
    let mut items = Vec::new();
    let mut query = arguments.query();
    let mut hidden_count = 0_u32;
    loop {
        if limit > 0 {
            // Ask for one extra key to learn whether there are more. The page size grows with the number of hidden
            // keys, so that a long lock queue takes few requests.
            query.limit = (limit - items.len() as u32).saturating_add(1).max(hidden_count);
        }
        let page = client.range_with(&query, arguments.consistency, 0).await;
        let page = client.explained(page).await.context("not listed")?;
        for item in page.items {
            if !arguments.filter.shows(&item.key, prefix) {
                hidden_count = hidden_count.saturating_add(1);
            } else if limit > 0 && items.len() == limit as usize {
                return Ok((items, true));
            } else {
                items.push(item);
            }
        }
        let Some(next) = page.next else { return Ok((items, false)) };
        query = query.after(next);
    }
}

pub(crate) fn run(arguments: &ListKeys) -> Result<CommandOutcome> {
    let ListKeys { target, listing } = arguments;
    let (items, more) = client::with_client(target, async |client| fetch(&client, listing).await)?;
    if target.json {
        println!("{}", document(&items, more, listing.keys_only));
        return Ok(SUCCESS);
    }
    print_lines(&items, listing.keys_only);
    if let (true, Some(last)) = (more, items.last()) {
        let last = String::from_utf8_lossy(&last.key);
        eprintln!("ringraft: there are more keys; continue with --after {last:?}");
    }
    Ok(SUCCESS)
}

/// The result of a listing as one JSON object.
pub(super) fn document(items: &[KeyValue], more: bool, keys_only: bool) -> Value {
    let keys: Vec<Value> = items.iter().map(|item| object(item, keys_only)).collect();
    json!({ "keys": keys, "more": more })
}

/// Prints a line for each key.
pub(super) fn print_lines(items: &[KeyValue], keys_only: bool) {
    print_bytes(&items.iter().flat_map(|item| line(item, keys_only)).collect::<Vec<u8>>());
}

fn object(item: &KeyValue, keys_only: bool) -> Value {
    let mut object = json!({ "version": item.version });
    put_bytes(&mut object, "key", Some(&item.key));
    if !keys_only {
        put_bytes(&mut object, "value", Some(&item.value));
    }
    object
}

/// Formats key, tab and value, as the batch commands read them. Uses JSON unless both are plain one-line text.
fn line(item: &KeyValue, keys_only: bool) -> Vec<u8> {
    let value = (!keys_only).then_some(&item.value[..]);
    let is_plain = [Some(&item.key[..]), value].into_iter().flatten().all(|bytes| plain(bytes).is_some());
    let mut line = if is_plain { line_of(&item.key, value) } else { object_of(&item.key, value) };
    line.push(b'\n');
    line
}

/// The text, if it can be shown as it is.
fn plain(bytes: &[u8]) -> Option<&str> {
    std::str::from_utf8(bytes).ok().filter(|text| !text.chars().any(char::is_control))
}

/// Escapes bytes for a terminal.
pub(super) fn for_people(bytes: &[u8]) -> String {
    plain(bytes).map_or_else(|| bytes.escape_ascii().to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches;

    use super::*;

    #[test]
    fn a_prefix_is_an_argument_or_a_flag() {
        let range = |line: &str| {
            let command = Listing::augment_args(clap::Command::new("list")).no_binary_name(true);
            let query = Listing::from_arg_matches(&command.try_get_matches_from(line.split(' ')).ok()?).ok()?.query();
            Some((query.start, query.end))
        };
        for line in ["user:", "--prefix user:", "--limit 5 user:"] {
            assert_eq!(range(line), Some((b"user:".to_vec(), b"user;".to_vec())), "{line}");
        }
        assert_eq!(["a --prefix b", "a --start b", "a --end b"].map(range), [None, None, None]);
    }

    #[test]
    fn lines_are_plain_text() {
        let item = |key: &[u8], value: &[u8]| KeyValue { key: key.to_vec(), value: value.to_vec(), version: 7 };
        let line = |item: &KeyValue, keys_only| String::from_utf8(line(item, keys_only)).unwrap();
        assert_eq!(line(&item(b"a", "gr\u{fc}n".as_bytes()), false), "a\tgr\u{fc}n\n");
        assert_eq!(line(&item(b"b\n", b"\xff"), false), "{\"key\":\"b\\n\",\"value_hex\":\"ff\"}\n");
        assert_eq!(line(&item(b"b\x1b", b"\xff"), true), "{\"key\":\"b\\u001b\"}\n");
        assert_eq!(line(&item(b"c", b"x"), true), "c\n");
        assert_eq!(object(&item(b"a", b"\xff"), false), json!({ "key": "a", "value_hex": "ff", "version": 7 }));
        assert_eq!(object(&item(b"a", b""), true), json!({ "key": "a", "version": 7 }));
    }
}
