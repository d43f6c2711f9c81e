//! Reads the keys of one page of a scan, with a few pipelines for the whole page.
//!
//! | pipeline | for | asks |
//! |---|---|---|
//! | 1 | all keys | type, time to live and the first KiB. That is all of a small string |
//! | 2, 3 | the others | length and memory, so that the server never builds a reply that is far too large |
//! | 4 | those that may fit | type, time to live and the whole value |
//! | 5 | hashes | whether a field expires, if the server has such fields |
//!
//! Invariant: the value of a key and its time to live are of one moment. A key that has changed its type between two
//! pipelines begins again.

use std::mem::take;
use std::time::Instant;

use anyhow::Result;
use ringraft_load::targets::redis_reader::{RedisReader, ReplyItem};
use ringraft_net::excerpt::{VALUE_CHARS_MAX, excerpt};
use ringraft_net::limits::VALUE_BYTES_MAX;
use ringraft_net::redis::collection::{Kind, Parts};

use super::collection;
use super::replies::{integer, is_wrong_type, unexpected};
use super::snapshot::{Isolation, Seen, Snapshot};
use crate::command::admin::import::found::{Entry, Found, Sink};

/// The first pipeline reads a string that is shorter than this.
const SMALL_BYTES: usize = 1_024;
/// Redis needs less memory than this for every collection that fits into a value, even with the smallest members.
const FITTING_MEMORY_BYTES_MAX: usize = 64 << 20;
/// A pipeline of whole values ends at this estimated size, or at this number of keys.
const PIPELINE_BYTES: usize = 8 << 20;
const PIPELINE_KEYS: usize = 128;
/// How often a key is read before it counts as one that never keeps still.
const ATTEMPTS_MAX: usize = 5;

/// A type that ringraft has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeyType {
    String,
    Collection(Kind),
}

impl KeyType {
    fn named(name: &[u8]) -> Option<Self> {
        if name == b"string" {
            return Some(Self::String);
        }
        let kinds = [Kind::Hash, Kind::List, Kind::Set, Kind::Sorted];
        kinds.into_iter().find(|kind| kind.name().as_bytes() == name).map(Self::Collection)
    }

    /// The command for the bytes of a string, or the members of a collection.
    fn length_command(self) -> &'static str {
        match self {
            Self::String => "STRLEN",
            Self::Collection(Kind::Hash) => "HLEN",
            Self::Collection(Kind::List) => "LLEN",
            Self::Collection(Kind::Set) => "SCARD",
            Self::Collection(Kind::Sorted) => "ZCARD",
        }
    }

    fn value_command(self, key: &[u8]) -> Vec<&[u8]> {
        match self {
            Self::String => vec![b"GET", key],
            Self::Collection(Kind::Hash) => vec![b"HGETALL", key],
            Self::Collection(Kind::List) => vec![b"LRANGE", key, b"0", b"-1"],
            Self::Collection(Kind::Set) => vec![b"SMEMBERS", key],
            Self::Collection(Kind::Sorted) => vec![b"ZRANGE", key, b"0", b"-1", b"WITHSCORES"],
        }
    }
}

/// A key that the first pipeline has not read whole.
struct LargerKey {
    key: Vec<u8>,
    key_type: KeyType,
    /// An estimate, once it was measured.
    bytes: usize,
}

/// Reads keys from one server.
pub(super) struct KeyReader {
    /// As in Valkey 9 and Redis 7.4.
    has_expiring_fields: bool,
    isolation: Isolation,
}

impl KeyReader {
    pub(super) fn for_server(server: &mut RedisReader) -> Result<Self> {
        // Without arguments the command fails in any case, but only a server that lacks it calls it unknown.
        server.queue(&[b"HPTTL"]);
        let is_unknown = matches!(server.next_item()?, ReplyItem::Refusal(text) if text.contains("unknown command"));
        Ok(Self { has_expiring_fields: !is_unknown, isolation: Isolation::Transaction })
    }

    /// Passes these keys to `sink`, except those that are gone by now.
    pub(super) fn read(&mut self, server: &mut RedisReader, mut keys: Vec<Vec<u8>>, sink: &mut Sink) -> Result<()> {
        for _ in 0..ATTEMPTS_MAX {
            let mut attempt =
                Attempt { server, sink, isolation: self.isolation, is_server_full: false, changed: Vec::new() };
            let larger = attempt.read_small_strings(keys)?;
            let larger = attempt.measure_lengths(larger)?;
            let larger = attempt.measure_memory(larger)?;

            for pipeline in in_pipelines(larger) {
                let hashes = attempt.read_values(pipeline)?;
                attempt.pass_hashes_on(hashes, self.has_expiring_fields)?;
            }

            if attempt.is_server_full {
                self.isolation = Isolation::Watch;
            }
            keys = attempt.changed;
        }

        for key in keys {
            sink.push(Found::left_out(key, "it changed whenever it was read: stop its writers"))?;
        }
        Ok(())
    }
}

/// One run through the pipelines. Each step passes on the keys that it has decided, and returns the others.
struct Attempt<'a> {
    server: &'a mut RedisReader,
    sink: &'a mut Sink,
    isolation: Isolation,
    /// Whether the server has refused a transaction for lack of memory.
    is_server_full: bool,
    /// The keys for the next attempt.
    changed: Vec<Vec<u8>>,
}

impl Attempt<'_> {
    /// Takes the replies for one key. `None` if it must be read again.
    fn take_snapshot(&mut self, asked_at: Instant) -> Result<Option<Seen>> {
        match self.isolation.take(self.server, asked_at)? {
            Snapshot::Taken(seen) => Ok(Some(seen)),
            Snapshot::Changed => Ok(None),
            Snapshot::ServerIsFull => {
                self.is_server_full = true;
                Ok(None)
            }
        }
    }

    fn read_small_strings(&mut self, keys: Vec<Vec<u8>>) -> Result<Vec<LargerKey>> {
        let last_byte = (SMALL_BYTES - 1).to_string();
        for key in &keys {
            self.isolation.queue(self.server, key, &[b"GETRANGE", key, b"0", last_byte.as_bytes()]);
        }

        // All replies are taken before any key is passed on, because the sink may block.
        let asked_at = Instant::now();
        let all_seen: Vec<Option<Seen>> = keys.iter().map(|_| self.take_snapshot(asked_at)).collect::<Result<_>>()?;

        let mut larger = Vec::new();
        for (key, seen) in keys.into_iter().zip(all_seen) {
            let Some(Seen { type_name, end, parts }) = seen else {
                self.changed.push(key);
                continue;
            };

            let small = parts.and_then(|mut parts| parts.pop()).filter(|value| value.len() < SMALL_BYTES);
            match (KeyType::named(&type_name), small) {
                (Some(KeyType::String), Some(value)) => self.sink.push(Found::string(Entry { key, value, end }))?,
                (Some(key_type), _) => larger.push(LargerKey { key, key_type, bytes: 0 }),
                (None, _) if type_name == b"none" => {}
                (None, _) => {
                    let name = excerpt(type_name.escape_ascii(), VALUE_CHARS_MAX);
                    self.sink.push(Found::left_out(key, format!("it is a {name}, and ringraft has no such type")))?;
                }
            }
        }
        Ok(larger)
    }

    fn measure_lengths(&mut self, keys: Vec<LargerKey>) -> Result<Vec<LargerKey>> {
        for larger in &keys {
            self.server.queue(&[larger.key_type.length_command().as_bytes(), &larger.key]);
        }

        let mut fitting = Vec::new();
        for larger in keys {
            match self.server.next_item()? {
                // A member takes at least one byte, so the same bound holds for bytes and for members.
                ReplyItem::Integer(length) => match usize::try_from(length) {
                    Ok(bytes @ ..=VALUE_BYTES_MAX) => fitting.push(LargerKey { bytes, ..larger }),
                    _ => self.sink.push(Found::too_large(larger.key))?,
                },
                other if is_wrong_type(&other) => self.changed.push(larger.key),
                other => return Err(unexpected(&other, larger.key_type.length_command())),
            }
        }
        Ok(fitting)
    }

    fn measure_memory(&mut self, keys: Vec<LargerKey>) -> Result<Vec<LargerKey>> {
        // All members are counted: a sample with one large member would condemn a collection that fits.
        let (mut fitting, collections): (Vec<_>, Vec<_>) =
            keys.into_iter().partition(|larger| larger.key_type == KeyType::String);
        for larger in &collections {
            self.server.queue(&[b"MEMORY", b"USAGE", &larger.key, b"SAMPLES", b"0"]);
        }

        for larger in collections {
            match self.server.next_item()? {
                ReplyItem::Integer(bytes) => match usize::try_from(bytes) {
                    Ok(bytes @ ..=FITTING_MEMORY_BYTES_MAX) => fitting.push(LargerKey { bytes, ..larger }),
                    _ => self.sink.push(Found::too_large(larger.key))?,
                },

                // Some providers switch this command off. The next pipeline meets any other problem again.
                ReplyItem::Refusal(_) | ReplyItem::Null => fitting.push(larger),
                other => return Err(unexpected(&other, "MEMORY USAGE")),
            }
        }
        Ok(fitting)
    }

    /// Returns the hashes, which need one more check.
    fn read_values(&mut self, keys: Vec<LargerKey>) -> Result<Vec<Entry>> {
        for LargerKey { key, key_type, .. } in &keys {
            self.isolation.queue(self.server, key, &key_type.value_command(key));
        }

        let asked_at = Instant::now();
        let mut hashes = Vec::new();
        for LargerKey { key, key_type, .. } in keys {
            let seen = self.take_snapshot(asked_at)?;
            let of_same_type = seen.filter(|seen| KeyType::named(&seen.type_name) == Some(key_type));
            let Some(Seen { end, parts, .. }) = of_same_type else {
                self.changed.push(key);
                continue;
            };

            match (key_type, parts) {
                (_, None) => self.sink.push(Found::too_large(key))?,
                (KeyType::String, Some(parts)) => {
                    self.sink.push(Found::string(Entry { key, value: parts.concat(), end }))?;
                }
                (KeyType::Collection(kind), Some(parts)) => {
                    let entry = Entry { key, value: collection::encode(kind, &parts)?, end };
                    if kind == Kind::Hash {
                        hashes.push(entry);
                    } else {
                        self.sink.push(Found::Entry(entry))?;
                    }
                }
            }
        }
        Ok(hashes)
    }

    /// Leaves out a hash with a field that expires: in ringraft, that field would stay for ever.
    fn pass_hashes_on(&mut self, hashes: Vec<Entry>, may_fields_expire: bool) -> Result<()> {
        /// What `HPTTL` says about a field that is gone. It may have expired since the hash was read.
        const GONE: i64 = -2;

        if !may_fields_expire {
            return hashes.into_iter().try_for_each(|hash| self.sink.push(Found::Entry(hash)));
        }

        for hash in &hashes {
            let fields: Vec<&[u8]> = Parts::of(&hash.value).step_by(2).collect();
            let count = fields.len().to_string();
            self.server.queue(&[&[b"HPTTL", &hash.key[..], b"FIELDS", count.as_bytes()], &fields[..]].concat());
        }

        for hash in hashes {
            let (mut has_changed, mut has_expiring_field) = (false, false);
            match self.server.next_item()? {
                ReplyItem::Array(fields) => {
                    for _ in 0..fields {
                        let left_ms = integer(self.server, "HPTTL")?;
                        has_changed |= left_ms == GONE;
                        has_expiring_field |= left_ms >= 0;
                    }
                }
                ReplyItem::Null => has_changed = true,
                other if is_wrong_type(&other) => has_changed = true,
                other => return Err(unexpected(&other, "HPTTL")),
            }

            if has_expiring_field {
                let reason = "a field of it has a time to live, which in ringraft only a whole key can have";
                self.sink.push(Found::left_out(hash.key, reason))?;
            } else if has_changed {
                self.changed.push(hash.key);
            } else {
                self.sink.push(Found::Entry(hash))?;
            }
        }
        Ok(())
    }
}

/// Splits the keys, so that the server holds a bounded amount of replies.
fn in_pipelines(keys: Vec<LargerKey>) -> Vec<Vec<LargerKey>> {
    let mut pipelines = Vec::new();
    let mut pipeline = Vec::new();
    let mut pipeline_bytes = 0;
    for larger in keys {
        pipeline_bytes += larger.bytes;
        pipeline.push(larger);
        if pipeline.len() == PIPELINE_KEYS || pipeline_bytes >= PIPELINE_BYTES {
            pipelines.push(take(&mut pipeline));
            pipeline_bytes = 0;
        }
    }
    pipelines.push(pipeline);
    pipelines
}
