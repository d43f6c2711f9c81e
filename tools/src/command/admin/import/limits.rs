//! Finds out how large the keys, values and requests of a cluster may be.
//!
//! Settings may lower these limits, and a node does not tell them to clients. But it checks a read as it checks a
//! write. So a dry run learns from reads what a real run would leave out, and no request of a real run is refused
//! because of one key.

use anyhow::{Context, Result};
use ringraft_client::tokio::Client;
use ringraft_client::{ClientError, ConnectionError};
use ringraft_engine::state_machine::RESERVED;
use ringraft_net::limits::{KEY_BYTES_MAX, VALUE_BYTES_MAX};
use ringraft_net::wire::{Consistency, Operation, Request};
use ringraft_tools::admin;

use super::found::Entry;
use crate::command::shared::client::explained;

/// A longer request would keep other clients of its group waiting.
const REQUEST_KEYS_MAX: usize = 512;
const REQUEST_BYTES_MAX: usize = 256 << 10;
/// What an operation takes in a request beside its key and value, at most.
pub(super) const OPERATION_BYTES: usize = 128;
/// The lowest `value_bytes_max` that a cluster can have.
const VALUE_BYTES_LOWEST: usize = 64 << 10;

/// The limits of the cluster that is written to.
#[derive(Clone, Copy, Debug)]
pub(super) struct TargetLimits {
    key_bytes: usize,
    value_bytes: usize,
    /// The operations that an import puts into one request.
    pub(super) request_keys: usize,
}

impl TargetLimits {
    /// Asks with keys that begin with `prefix`, because the user may have no permission for others. `address` is that
    /// of any node.
    pub(super) async fn ask(client: &Client, address: &str, prefix: &[u8]) -> Result<Self> {
        let key_of = |bytes: usize| [prefix, &vec![b'x'; bytes.saturating_sub(prefix.len())]].concat();
        let exists = |key: &[u8]| Operation::command(&[b"EXISTS", key]);
        let key = key_of(1);

        let takes_key = async |bytes| is_accepted(client, vec![exists(&key_of(bytes))]).await;
        let key_bytes = largest(1, KEY_BYTES_MAX, takes_key).await?;

        // A node hangs up on a request above `request_bytes_max`, and the client would send it again until its timeout.
        let with_value = |bytes| vec![Operation::command(&[b"HEXISTS", &key, &vec![0; bytes]])];
        let answers_value = async |bytes| is_answered(address, with_value(bytes));
        let answered_bytes = largest(VALUE_BYTES_LOWEST, VALUE_BYTES_MAX, answers_value).await?;

        let takes_value = async |bytes| is_accepted(client, with_value(bytes)).await;
        let value_bytes = largest(VALUE_BYTES_LOWEST, answered_bytes, takes_value).await?;

        let fitting_keys = (value_bytes / (key.len() + OPERATION_BYTES)).min(REQUEST_KEYS_MAX);
        let takes_keys = async |count| is_accepted(client, vec![exists(&key); count]).await;
        let request_keys = largest(1, fitting_keys, takes_keys).await?;
        Ok(Self { key_bytes, value_bytes, request_keys })
    }

    /// The bytes of a request of several operations. Every cluster takes a request of the size of one value.
    pub(super) fn request_bytes(self) -> usize {
        self.value_bytes.min(REQUEST_BYTES_MAX)
    }

    /// Why the cluster cannot store this key, if so.
    pub(super) fn obstacle(self, Entry { key, value, .. }: &Entry) -> Option<String> {
        if key.is_empty() || key.len() > self.key_bytes {
            Some(format!("its name has {} bytes, and the cluster allows 1 to {}", key.len(), self.key_bytes))
        } else if key.starts_with(RESERVED) {
            Some(String::from("names that begin with \\0ringraft/ belong to the cluster"))
        } else if value.len() > self.value_bytes {
            Some(format!("its value has {} bytes, and the cluster allows {}", value.len(), self.value_bytes))
        } else {
            None
        }
    }
}

/// The largest size from `lowest` to `highest` that passes. All smaller ones must pass too.
async fn largest(lowest: usize, highest: usize, passes: impl AsyncFn(usize) -> Result<bool>) -> Result<usize> {
    let mut passed = lowest;
    let mut failed = highest + 1;

    // Nearly every cluster has the default, so that is tried first.
    let mut size = highest;
    while passed + 1 < failed {
        if passes(size).await? {
            passed = size;
        } else {
            failed = size;
        }
        size = passed.midpoint(failed);
    }
    Ok(passed)
}

async fn is_accepted(client: &Client, reads: Vec<Operation>) -> Result<bool> {
    match client.request(reads, Consistency::Linearizable).await {
        Ok(_) => Ok(true),
        Err(ClientError::BadRequest { .. }) => Ok(false),
        Err(error) => explained(client, Err(error)).await,
    }
}

/// Whether the node gives any reply to the request, on a connection of its own.
fn is_answered(address: &str, operations: Vec<Operation>) -> Result<bool> {
    let failed = || format!("cannot ask {address} for its limits");
    let (mut connection, _) = admin::connect(address).with_context(failed)?;

    // A stale read waits for no leader.
    match connection.request(&Request { operations, consistency: Consistency::Stale, ..Request::default() }) {
        Ok(_) => Ok(true),
        Err(error @ ConnectionError::TimedOut) => Err(error).with_context(failed),
        Err(_) => Ok(false),
    }
}
