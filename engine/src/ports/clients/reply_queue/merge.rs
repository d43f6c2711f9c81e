//! Merges the results of several groups into one reply, for commands that go to all groups that a shard leads.

use ringraft_net::redis::{Value, Version, reply};
use ringraft_net::wire::OperationResultRef;

/// How to handle a result when it reaches the front of the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Then {
    /// Send it as the reply.
    Reply,
    /// Send it as the reply, or keep the client blocked if it is null.
    Block,
    /// The result holds the versions of watched keys.
    Watch,
    /// The result is a page of a scan of the group at `cursor`. The following group starts at `next`.
    Scan { cursor: ScanCursor, next: Option<ScanCursor> },
    /// The result is one part of a merged reply, and more parts follow.
    Part(Merge),
    /// The result is the last part of a merged reply.
    Last(Merge),
}

/// How partial results are merged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Merge {
    /// Add them up.
    Sum,
    /// Concatenate their lists.
    List,
    /// Reply `OK` if all are `OK`.
    Ok,
}

/// The point where a scan resumes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ScanCursor {
    pub(crate) group: u32,
    /// Within the group, below 2^28.
    pub(crate) position: u64,
}

/// Bits of a position. With the group in the higher bits, a cursor stays below 2^53: some clients store it as a float.
const POSITION_BITS: u32 = 28;

impl ScanCursor {
    /// Decodes a cursor that a client sent back.
    pub(crate) fn of(number: u64) -> Self {
        let group = u32::try_from(number >> POSITION_BITS).unwrap_or(u32::MAX);
        Self { group, position: number & ((1 << POSITION_BITS) - 1) }
    }

    fn number(self) -> u64 {
        u64::from(self.group) << POSITION_BITS | self.position
    }
}

/// The partial results received so far.
#[derive(Debug, Default)]
pub(super) struct PartialReply {
    sum: i64,
    count: usize,
    list: Vec<u8>,
    error: Option<Vec<u8>>,
}

/// Bytes of a list that one reply may have.
const LIST_BYTES_MAX: usize = 4 << 20;

impl PartialReply {
    pub(super) fn add(&mut self, answer: &[u8]) {
        match Value::parse(answer) {
            Some(Value::Error(_)) | None => _ = self.error.get_or_insert(answer.to_vec()),
            Some(Value::Integer(number)) => self.sum += number,
            Some(Value::List(keys)) => {
                self.count += keys.len();
                if self.list.len() <= LIST_BYTES_MAX {
                    keys.iter().filter_map(bytes_of).for_each(|key| reply::bulk(&mut self.list, key));
                }
            }
            Some(_) => {}
        }
    }

    pub(super) fn finish(self, merge: Merge, out: &mut Vec<u8>) {
        match (self.error, merge) {
            (Some(error), _) => out.extend_from_slice(&error),
            (None, Merge::Sum) => reply::integer(out, self.sum),
            (None, Merge::List) if self.list.len() > LIST_BYTES_MAX => {
                reply::error(out, "ERR there are too many keys for KEYS: use SCAN");
            }
            (None, Merge::List) => {
                reply::array(out, self.count);
                out.extend_from_slice(&self.list);
            }
            (None, Merge::Ok) => reply::simple(out, "OK"),
        }
    }
}

fn bytes_of(value: &Value) -> Option<&[u8]> {
    if let Value::Bytes(bytes) = value { Some(bytes) } else { None }
}

/// Builds the reply to a `SCAN` from the group's result: a position within the group, and keys.
pub(super) fn scanned(
    answer: &[u8],
    cursor: ScanCursor,
    next: Option<ScanCursor>,
    version: Version,
    out: &mut Vec<u8>,
) {
    let Some(Value::List(parts)) = Value::parse(answer) else { return reply::translated(out, answer, version) };
    let position = parts.first().and_then(bytes_of).and_then(|text| std::str::from_utf8(text).ok()?.parse().ok());
    let next = match position {
        Some(position) if position != 0 => Some(ScanCursor { position, ..cursor }),
        _ => next,
    };
    reply::array(out, 2);
    reply::bulk(out, next.map_or(0, ScanCursor::number).to_string().as_bytes());
    let keys = if let Some(Value::List(keys)) = parts.get(1) { &keys[..] } else { &[] };
    reply::array(out, keys.len());
    keys.iter().filter_map(bytes_of).for_each(|key| reply::bulk(out, key));
}

/// The results of a transaction, with an `OK` at each of the ascending `positions`.
pub(super) fn with_unwatches<'a>(
    results: &[OperationResultRef<'a>],
    positions: &[usize],
) -> Vec<OperationResultRef<'a>> {
    let mut all = results.to_vec();

    // A transaction that a limit has refused is recognised by its first reply, so nothing may stand before that.
    if results.iter().any(|result| matches!(result, OperationResultRef::Reply(text) if text.starts_with(b"-EXECABORT")))
    {
        return all;
    }

    for &position in positions {
        all.insert(position.min(all.len()), OperationResultRef::Reply(b"+OK\r\n"));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merge(merge: Merge, answers: &[&[u8]]) -> String {
        let (mut partial, mut out) = (PartialReply::default(), Vec::new());
        answers.iter().for_each(|answer| partial.add(answer));
        partial.finish(merge, &mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn answers_make_one_reply() {
        assert_eq!(merge(Merge::Sum, &[b":2\r\n", b":40\r\n"]), ":42\r\n");
        assert_eq!(merge(Merge::List, &[b"*1\r\n$1\r\na\r\n", b"*0\r\n"]), "*1\r\n$1\r\na\r\n");
        assert_eq!(merge(Merge::Ok, &[b"+OK\r\n", b"-TRYAGAIN no\r\n", b"+OK\r\n"]), "-TRYAGAIN no\r\n");
    }

    #[test]
    fn a_scan_goes_on_in_its_group_and_then_in_the_next() {
        let cursor = ScanCursor { group: 16_383, position: 7 };
        assert_eq!(ScanCursor::of(cursor.number()), cursor);
        assert!(cursor.number() < 1 << 53);
        let next = ScanCursor { group: 3, position: 0 };
        let returned_cursor = |answer: &[u8], next| {
            let mut out = Vec::new();
            scanned(answer, cursor, next, Version::Two, &mut out);
            let Some(Value::List(parts)) = Value::parse(&out) else { panic!("{out:?}") };
            ScanCursor::of(std::str::from_utf8(bytes_of(&parts[0]).unwrap()).unwrap().parse().unwrap())
        };
        assert_eq!(returned_cursor(b"*2\r\n$1\r\n9\r\n*0\r\n", Some(next)), ScanCursor { position: 9, ..cursor });
        assert_eq!(returned_cursor(b"*2\r\n$1\r\n0\r\n*0\r\n", Some(next)), next);
        assert_eq!(returned_cursor(b"*2\r\n$1\r\n0\r\n*0\r\n", None).number(), 0);
    }
}
