//! The addresses of a node's shards in one line of output. Those of 28 shards are far wider than a terminal.

use std::io::{self, IsTerminal};

/// The most addresses that a terminal gets in full.
const LISTED_MAX: usize = 3;

/// The addresses for standard output. A pipe gets them all, because scripts pass them on.
pub(crate) fn shard_list(addresses: &[String]) -> String {
    if addresses.len() > LISTED_MAX && io::stdout().is_terminal() {
        format!("{} and {} more", addresses[0], addresses.len() - 1)
    } else {
        addresses.join(",")
    }
}
