//! A Redis or Valkey as the source of an import: one server, or each master of a cluster in turn.
//!
//! `SCAN` names every key that a server has from the start of the scan to its end, and some twice. It says nothing
//! about a key that moves to a server which was scanned before. So the servers are asked for their state before and
//! after, and the import fails if that has changed.
//!
//! Invariant: only commands that read are sent, and `WATCH`, `MULTI` and `EXEC` around them.

mod collection;
mod keys;
mod replies;
mod servers;
mod snapshot;

use anyhow::{Result, ensure};
use ringraft_bench::SourceServer;
use ringraft_load::targets::redis_reader::{RedisReader, ReplyItem};

use self::keys::KeyReader;
use self::replies::{array, bytes, unexpected};
use self::servers::{Servers, refuse_other_databases};
use super::found::{Found, Sink};

/// The keys that one `SCAN` looks at.
const SCAN_KEYS: &[u8] = b"1000";

/// Passes the keys with the prefix to `sink`. `own_addresses` are those of the cluster that is written to.
pub(super) fn read(source: &SourceServer, own_addresses: &[String], sink: &mut Sink) -> Result<()> {
    let mut named = RedisReader::connect(&source.endpoint, &source.access)?;
    let servers = Servers::find(&mut named, own_addresses)?;
    if !source.names_database {
        for address in servers.addresses() {
            refuse_other_databases(&mut named.connect_to_peer(address)?)?;
        }
    }

    // Each step has a new connection, because a server may close one that is idle while the others are scanned.
    for address in servers.addresses() {
        scan(named.connect_to_peer(address)?, sink)?;
    }
    servers.ensure_unchanged(&named)
}

fn scan(mut server: RedisReader, sink: &mut Sink) -> Result<()> {
    let pattern = pattern_of(&sink.prefix);
    let mut reader = KeyReader::for_server(&mut server)?;

    let mut cursor = b"0".to_vec();
    loop {
        server.queue(&[b"SCAN", &cursor, b"MATCH", &pattern, b"COUNT", SCAN_KEYS]);
        ensure!(array(&mut server, "SCAN")? == 2, "the reply to SCAN is not a cursor and keys");
        cursor = bytes(&mut server, "SCAN")?;

        let mut keys = Vec::new();
        for _ in 0..array(&mut server, "SCAN")? {
            match server.next_item()? {
                ReplyItem::Bytes(key) if key.starts_with(&sink.prefix) => keys.push(key),
                ReplyItem::Bytes(_) => {}
                ReplyItem::Oversized(length) => {
                    sink.push(Found::left_out(Vec::new(), format!("its name has {length} bytes, too many to show")))?;
                }
                other => return Err(unexpected(&other, "SCAN")),
            }
        }

        reader.read(&mut server, keys, sink)?;
        if cursor == b"0" {
            return Ok(());
        }
    }
}

/// The pattern of `MATCH` for the keys that begin with `prefix`.
fn pattern_of(prefix: &[u8]) -> Vec<u8> {
    let mut pattern = Vec::new();
    for byte in prefix {
        if b"*?[]\\".contains(byte) {
            pattern.push(b'\\');
        }
        pattern.push(*byte);
    }
    pattern.push(b'*');
    pattern
}
