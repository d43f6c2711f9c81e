//! `ringraft list`: lists the keys of all groups in order. Without a limit, that is an export.
//!
//! Invariant: it holds two pages at a time, however many keys there are: the one that it prints, and the next.

mod printer;

use std::io::IsTerminal;

use anyhow::{Context, Result};
use clap::Args;
use ringraft_client::internal::owning_token_key;
use ringraft_client::tokio::Client;
use ringraft_client::{ClientError, KeyValue, PAGE_BYTES_MAX, PAGE_KEYS, RangeQuery, key_behind, prefix_end};
use ringraft_net::wire::Consistency;

use self::printer::{Printer, plain};
use super::stored::{StoredKey, StoredKeys};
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
key_hex and value_hex for bytes that are not text. So is a key that expires: expires_at_ms is its end, in \
milliseconds since 1970.

If the command fails midway, its exit code is 1, and it ends with a line that the batch commands refuse.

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

/// The most keys of a page. Every page asks every group, so large pages need fewer requests.
const PAGE_KEYS_MAX: usize = 8_192;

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
    /// Print keys without their values and ends.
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

/// The pages of a listing, without the hidden keys.
struct Pages<'a> {
    client: &'a Client,
    listing: &'a Listing,
    /// The query for the next page; `None` after the last.
    query: Option<RangeQuery>,
    /// How many keys the limit still allows.
    keys_left: usize,
    /// How many keys the next page should have.
    page_keys: usize,
    hidden_count: usize,
    /// Whether there are keys beyond the limit.
    has_more: bool,
}

impl<'a> Pages<'a> {
    fn new(client: &'a Client, listing: &'a Listing) -> Self {
        let query = listing.query();
        let keys_left = if query.limit == 0 { usize::MAX } else { query.limit as usize };
        Self { client, listing, query: Some(query), keys_left, page_keys: PAGE_KEYS, hidden_count: 0, has_more: false }
    }

    async fn next(&mut self) -> Result<Option<Vec<KeyValue>>, ClientError> {
        let Some(query) = self.query.take() else { return Ok(None) };

        // Ask for one extra key to learn whether there are more. The page size grows with the number of hidden
        // keys, so that a long lock queue takes few requests.
        let wanted = self.keys_left.saturating_add(1).max(self.hidden_count);
        let query = query.limit(wanted.min(self.page_keys) as u32);
        let page = self.client.range_with(&query, self.listing.consistency, 0).await?;
        self.query = page.next.map(|next| query.after(next));

        // What the groups send beyond the bytes of a page is read again. So ask for as many keys as have just fitted.
        let bytes: usize = page.items.iter().map(|item| item.key.len() + item.value.len()).sum();
        let mean_bytes = bytes / page.items.len().max(1);
        self.page_keys = (PAGE_BYTES_MAX / mean_bytes.max(1)).clamp(1, PAGE_KEYS_MAX);

        let prefix = self.listing.chosen_prefix().unwrap_or_default();
        let mut items = page.items;
        let listed_count = items.len();
        items.retain(|item| self.listing.filter.shows(&item.key, prefix));
        self.hidden_count += listed_count - items.len();

        if items.len() > self.keys_left {
            items.truncate(self.keys_left);
            self.has_more = true;
            self.query = None;
        }
        self.keys_left -= items.len();
        Ok(Some(items))
    }
}

pub(crate) fn run(arguments: &ListKeys) -> Result<CommandOutcome> {
    let ListKeys { target, listing } = arguments;
    let last_before_more = client::with_client(target, async |client| print(&client, listing, target.json).await)?;
    if let Some(last) = last_before_more.filter(|_| !target.json) {
        let last = String::from_utf8_lossy(&last);
        eprintln!("ringraft: there are more keys; continue with --after {last:?}");
    }
    Ok(SUCCESS)
}

/// Prints the keys of a listing. If there are more beyond its limit, returns the last one that it has printed.
pub(super) async fn print(client: &Client, listing: &Listing, as_json: bool) -> Result<Option<Vec<u8>>> {
    let mut printer = Printer::new(as_json, listing.keys_only);
    let printed = print_pages(client, listing, &mut printer).await;
    match client.explained(printed).await {
        Ok(has_more) => Ok(printer.finish(has_more)),
        Err(error) => {
            printer.abandon();
            Err(error).context("not listed")
        }
    }
}

/// Returns whether there are more keys beyond the limit.
async fn print_pages(client: &Client, listing: &Listing, printer: &mut Printer) -> Result<bool, ClientError> {
    let stored_keys = StoredKeys::new(client, listing.consistency, 0);
    let mut pages = Pages::new(client, listing);
    let mut next_page = pages.next().await?;
    let groups = client.info().await?.groups;

    while let Some(page) = next_page {
        let print_page = async {
            let page = if listing.keys_only {
                page.into_iter().map(|item| StoredKey { item, expires_at_ms: None }).collect()
            } else {
                stored_keys.complete(page, groups).await?
            };
            printer.print_page(page).await;
            Ok::<(), ClientError>(())
        };

        // The nodes read the next page while this one is printed.
        let (printed, fetched) = tokio::join!(print_page, pages.next());
        printed?;
        next_page = fetched?;
    }
    Ok(pages.has_more)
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
}
