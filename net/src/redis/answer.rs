//! From the outcome of a request to the reply that a Redis client expects.
//!
//! | outcome | reply | why |
//! |---|---|---|
//! | done | as the command says | |
//! | moved to another shard, whose address is known | `MOVED` | the client asks there |
//! | certainly not done | `TRYAGAIN` | clients send the command again |
//! | perhaps done | `TIMEOUT` | clients must not send it again by themselves: an increment would count twice |
//! | it will never be done | `ERR` | |

use super::collection::Kind;
use super::reply::{self, Version};
use crate::wire::{Lack, OperationResultRef, OutcomeRef};

/// The error for a command that does not match the type of its key's value.
pub const WRONG_TYPE: &str = "WRONGTYPE Operation against a key holding the wrong kind of value";

/// How a request's results are turned into a Redis reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// `OK`.
    Ok,
    /// The first value, or null.
    Value,
    /// The value of each key, or null for an absent key.
    Values,
    /// How many keys had a value.
    Count,
    /// The bytes of the first value and these further ones, or null.
    Size(u16),
    /// The reply that the replica has already encoded.
    Reply,
    /// The replies to all commands of a transaction, or null if a version check failed, or one error if a limit refused it.
    Transaction,
}

impl Answer {
    /// Appends the reply to a request whose keys have this slot.
    pub fn append(self, outcome: &OutcomeRef<'_>, slot: u16, version: Version, out: &mut Vec<u8>) {
        match outcome {
            OutcomeRef::Done(results) => self.append_done(results, version, out),
            other => reply::error(out, &error_of(other, slot)),
        }
    }

    fn append_done(self, results: &[OperationResultRef<'_>], version: Version, out: &mut Vec<u8>) {
        let values = || results.iter().filter_map(value_of);
        match self {
            Self::Ok => reply::simple(out, "OK"),
            Self::Value => match values().next().flatten() {
                Some(value) if Kind::of(value).is_some() => reply::error(out, WRONG_TYPE),
                value => bulk_or_null(out, value, version),
            },
            Self::Values => {
                reply::array(out, results.len());
                let strings = values().map(|value| value.filter(|value| Kind::of(value).is_none()));
                strings.for_each(|value| bulk_or_null(out, value, version));
            }
            Self::Count => reply::integer(out, results.iter().filter(|result| had_value(result)).count() as i64),
            Self::Size(further_bytes) => match values().next().flatten() {
                Some(value) => reply::integer(out, value.len() as i64 + i64::from(further_bytes)),
                None => reply::null(out, version),
            },
            Self::Reply => replies(results).for_each(|text| reply::translated(out, text, version)),
            Self::Transaction if !took_effect(results) => reply::null_array(out, version),
            Self::Transaction
                if let Some(refusal) = replies(results).next().filter(|text| text.starts_with(b"-EXECABORT")) =>
            {
                out.extend_from_slice(refusal);
            }
            Self::Transaction => {
                reply::array(out, replies(results).count());
                replies(results).for_each(|text| reply::translated(out, text, version));
            }
        }
    }
}

fn replies<'a>(results: &'a [OperationResultRef<'a>]) -> impl Iterator<Item = &'a [u8]> {
    results.iter().filter_map(|result| if let OperationResultRef::Reply(text) = result { Some(*text) } else { None })
}

fn bulk_or_null(out: &mut Vec<u8>, value: Option<&[u8]>, version: Version) {
    match value {
        Some(value) => reply::bulk(out, value),
        None => reply::null(out, version),
    }
}

fn value_of<'a>(result: &OperationResultRef<'a>) -> Option<Option<&'a [u8]>> {
    if let OperationResultRef::Value(value) = result { Some(*value) } else { None }
}

fn had_value(result: &OperationResultRef<'_>) -> bool {
    matches!(result, OperationResultRef::Deleted { existed: true })
}

/// Whether the request was applied. It is applied entirely or not at all.
fn took_effect(results: &[OperationResultRef<'_>]) -> bool {
    !results.iter().any(|result| {
        matches!(
            result,
            OperationResultRef::NotApplied
                | OperationResultRef::Compared { swapped: false, .. }
                | OperationResultRef::ComparedVersion { swapped: false, .. }
        )
    })
}

/// The Redis error for a request that was not applied or whose outcome is unknown.
#[must_use]
pub fn error_of(outcome: &OutcomeRef<'_>, slot: u16) -> String {
    match outcome {
        OutcomeRef::Moved { address, .. } => format!("MOVED {slot} {address}"),
        OutcomeRef::NotLeader { .. } => String::from("TRYAGAIN not done: another node leads the keys now"),
        OutcomeRef::Overloaded { retry_after_us } => {
            let wait_ms = retry_after_us.div_ceil(1_000);
            format!("TRYAGAIN not done: the node has too much to do, or a limit is reached; ask again in {wait_ms} ms")
        }
        OutcomeRef::Unavailable { message } => match Lack::of(message) {
            Some(Lack::Disk) => format!("MISCONF {message}"),
            Some(Lack::Memory) => format!("OOM {message}"),
            None => format!("TRYAGAIN not done: {message}"),
        },
        OutcomeRef::BadRequest { message } => format!("ERR {message}"),
        OutcomeRef::OutcomeUnknown | OutcomeRef::SessionExpired | OutcomeRef::TooStale | OutcomeRef::Done(_) => {
            String::from(
                "TIMEOUT the outcome is unknown: it may have been done, or may yet be. Read before you repeat it",
            )
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::DISK_FULL;

    fn encoded(answer: Answer, results: &[OperationResultRef<'_>]) -> String {
        let mut out = Vec::new();
        answer.append(&OutcomeRef::Done(results), 7, Version::Two, &mut out);
        String::from_utf8(out).unwrap()
    }

    #[test]
    fn results_are_encoded_as_each_command_wants_it() {
        use OperationResultRef::{ComparedVersion, Deleted, NotApplied, Put, Reply, Value};
        let put = Put { replaced: true };
        let (some, none) = (Value(Some(b"ab")), Value(None));
        assert_eq!(encoded(Answer::Ok, &[put]), "+OK\r\n");
        assert_eq!(encoded(Answer::Value, &[some]), "$2\r\nab\r\n");
        assert_eq!(encoded(Answer::Values, &[some, none]), "*2\r\n$2\r\nab\r\n$-1\r\n");
        assert_eq!(encoded(Answer::Count, &[Deleted { existed: true }, Deleted { existed: false }]), ":1\r\n");
        let hash = Value(Some(b"\0ringraft/h"));
        assert_eq!(encoded(Answer::Value, &[hash]), format!("-{WRONG_TYPE}\r\n"));
        assert_eq!(encoded(Answer::Values, &[hash]), "*1\r\n$-1\r\n");
        let (nothing, one) = (Reply(b"_\r\n"), Reply(b":1\r\n"));
        assert_eq!(encoded(Answer::Reply, &[nothing]), "$-1\r\n");
        let checked = |swapped| ComparedVersion { swapped, version: 3 };
        assert_eq!(encoded(Answer::Transaction, &[checked(true), one, nothing]), "*2\r\n:1\r\n$-1\r\n");
        assert_eq!(encoded(Answer::Transaction, &[checked(false), NotApplied]), "*-1\r\n");
    }

    #[test]
    fn clients_repeat_only_what_was_certainly_not_done() {
        let first = |outcome: OutcomeRef<'_>| error_of(&outcome, 7).split(' ').next().map(str::to_owned);
        let moved = OutcomeRef::Moved { group: 0, node: 2, shard: 0, address: "10.0.0.2:7000" };
        assert_eq!(error_of(&moved, 7), "MOVED 7 10.0.0.2:7000");
        assert_eq!(first(OutcomeRef::NotLeader { group: 0, leader: None }).as_deref(), Some("TRYAGAIN"));
        assert_eq!(first(OutcomeRef::Overloaded { retry_after_us: 1 }).as_deref(), Some("TRYAGAIN"));
        assert_eq!(first(OutcomeRef::Unavailable { message: DISK_FULL }).as_deref(), Some("MISCONF"));
        for unknown in [OutcomeRef::OutcomeUnknown, OutcomeRef::SessionExpired, OutcomeRef::TooStale] {
            assert_eq!(first(unknown).as_deref(), Some("TIMEOUT"));
        }
    }
}
