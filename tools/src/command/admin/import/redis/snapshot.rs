//! Reads the type, the time to live and the value of a key as they were at one moment.
//!
//! A transaction does that. But Redis 7.0 at `maxmemory` refuses to queue any command, even a read. Then the reads are
//! sent between `WATCH` and an empty transaction, which fails if the key has changed meanwhile.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use ringraft_load::targets::redis_reader::{RedisReader, ReplyItem};
use ringraft_net::limits::VALUE_BYTES_MAX;

use super::replies::{array, bytes, integer, is_wrong_type, unexpected};
use crate::command::admin::import::found::End;

/// A key at one moment.
pub(super) struct Seen {
    pub(super) type_name: Vec<u8>,
    pub(super) end: Option<End>,
    /// The string, or the items of a collection. `None` if they exceed a value.
    pub(super) parts: Option<Vec<Vec<u8>>>,
}

/// What came of the reads of one key.
pub(super) enum Snapshot {
    Taken(Seen),
    /// A client has written the key between the reads.
    Changed,
    /// The server has no memory for a transaction.
    ServerIsFull,
}

/// What keeps the reads of a key together.
#[derive(Clone, Copy, Debug)]
pub(super) enum Isolation {
    /// The first choice, because no writer can make it fail.
    Transaction,
    Watch,
}

impl Isolation {
    pub(super) fn queue(self, server: &mut RedisReader, key: &[u8], value_command: &[&[u8]]) {
        match self {
            Self::Transaction => {
                server.queue(&[b"MULTI"]);
                queue_reads(server, key, value_command);
            }
            Self::Watch => {
                server.queue(&[b"WATCH", key]);
                queue_reads(server, key, value_command);
                server.queue(&[b"MULTI"]);
            }
        }
        server.queue(&[b"EXEC"]);
    }

    /// Takes the replies of [`Self::queue`]. A time to live counts from `asked_at`, which is before the server has seen
    /// the command, so that a slow reply cannot lengthen it.
    pub(super) fn take(self, server: &mut RedisReader, asked_at: Instant) -> Result<Snapshot> {
        match self {
            Self::Transaction => take_transaction(server, asked_at),
            Self::Watch => take_watched(server, asked_at),
        }
    }
}

fn queue_reads(server: &mut RedisReader, key: &[u8], value_command: &[&[u8]]) {
    server.queue(&[b"TYPE", key]);
    server.queue(&[b"PTTL", key]);
    server.queue(value_command);
}

fn take_transaction(server: &mut RedisReader, asked_at: Instant) -> Result<Snapshot> {
    bytes(server, "MULTI")?;

    let mut is_full = false;
    for command in ["TYPE", "PTTL", "the read of a value"] {
        match server.next_item()? {
            ReplyItem::Bytes(_) => {}
            ReplyItem::Refusal(text) if text.starts_with("OOM ") => is_full = true,
            other => return Err(unexpected(&other, command)),
        }
    }

    // One refused command makes `EXEC` discard the transaction.
    if is_full {
        ensure!(matches!(server.next_item()?, ReplyItem::Refusal(_)), "EXEC has run a transaction that was refused");
        return Ok(Snapshot::ServerIsFull);
    }

    ensure!(array(server, "EXEC")? == 3, "the reply to EXEC is not one for each command");
    take_reads(server, asked_at).map(Snapshot::Taken)
}

fn take_watched(server: &mut RedisReader, asked_at: Instant) -> Result<Snapshot> {
    bytes(server, "WATCH, which a server at its maxmemory needs")?;
    let seen = take_reads(server, asked_at)?;

    bytes(server, "MULTI")?;
    match server.next_item()? {
        ReplyItem::Array(0) => Ok(Snapshot::Taken(seen)),
        ReplyItem::Null => Ok(Snapshot::Changed),
        other => Err(unexpected(&other, "EXEC")),
    }
}

fn take_reads(server: &mut RedisReader, asked_at: Instant) -> Result<Seen> {
    let type_name = bytes(server, "TYPE")?;
    let left_ms = u64::try_from(integer(server, "PTTL")?).ok();
    let end = left_ms.map(|left_ms| End::Counted(asked_at + Duration::from_millis(left_ms)));

    let parts = match server.next_item()? {
        ReplyItem::Bytes(value) => Some(vec![value]),
        ReplyItem::Array(count) => take_parts(server, count)?,
        ReplyItem::Oversized(_) => None,

        // The type tells the caller what became of the key.
        ReplyItem::Null => None,
        other if is_wrong_type(&other) => None,
        other => return Err(unexpected(&other, "the read of a value")),
    };
    Ok(Seen { type_name, end, parts })
}

/// Takes all items of a collection, but keeps them only while they may fit into a value.
fn take_parts(server: &mut RedisReader, count: usize) -> Result<Option<Vec<Vec<u8>>>> {
    // A score has up to 24 bytes as text, and 8 in a value. The exact size is checked once the value is built.
    const TEXT_BYTES_MAX: usize = 3 * VALUE_BYTES_MAX;

    let mut parts = Some(Vec::new());
    let mut text_bytes = 0;
    for _ in 0..count {
        match (server.next_item()?, &mut parts) {
            (ReplyItem::Bytes(part), Some(kept)) if text_bytes + part.len() < TEXT_BYTES_MAX => {
                text_bytes += 1 + part.len();
                kept.push(part);
            }
            (ReplyItem::Bytes(_) | ReplyItem::Oversized(_), _) => parts = None,
            (other, _) => return Err(unexpected(&other, "the read of a collection")),
        }
    }
    Ok(parts)
}
