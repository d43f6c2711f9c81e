//! Writes with a time to live. A plain write has none, so they become Redis commands.
//!
//! Invariant: the commands have the condition and the result of the plain write.

use std::time::Duration;

use ringraft_net::redis::Value;
use ringraft_net::wire::{Operation, OperationResult};

/// The time to live that a write gives its key. A write without one makes the key permanent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Ttl {
    /// The key expires after this time, which counts in whole milliseconds and is at least 1 ms.
    After(Duration),
    /// The key keeps its current expiry time.
    Keep,
}

/// Converts a put, a delete or a comparison to commands.
///
/// # Errors
/// There is a time to live, but the write sets no key.
pub fn write_as_commands(write: &Operation, ttl: Option<Ttl>) -> Result<Vec<Operation>, String> {
    let expiry = match ttl {
        None => Vec::new(),
        Some(Ttl::Keep) => vec![b"KEEPTTL".to_vec()],
        Some(Ttl::After(time)) => vec![b"PX".to_vec(), time.as_millis().to_string().into_bytes()],
    };
    let expiry: Vec<&[u8]> = expiry.iter().map(Vec::as_slice).collect();
    let set = |key: &[u8], value: &[u8], more: &[&[u8]]| {
        let words = [&[&b"SET"[..], key, value], &expiry[..], more].concat();
        Operation::command(&words)
    };
    let delete = |key: &[u8]| Operation::command(&[b"DEL", key]);
    Ok(match write {
        Operation::Delete { key } if ttl.is_none() => vec![delete(key)],
        Operation::CompareVersion { key, version, value: None } if ttl.is_none() => {
            vec![Operation::Check { key: key.clone(), version: *version }, delete(key)]
        }
        Operation::Put { key, value } => vec![set(key, value, &[])],
        Operation::CompareVersion { key, version, value: Some(value) } => {
            vec![Operation::Check { key: key.clone(), version: *version }, set(key, value, &[])]
        }
        Operation::CompareAndSet { key, expected: Some(expected), value } => {
            vec![set(key, value, &[b"IFEQ", expected, b"GET"])]
        }
        Operation::CompareAndSet { key, expected: None, value } => vec![set(key, value, &[b"NX", b"GET"])],
        _ => return Err(String::from("a time to live is allowed only for a write that sets a key")),
    })
}

/// Converts the commands' results to the result of a plain write. `NotApplied` among the results means that the write
/// was executed earlier and its details were not kept.
///
/// # Errors
/// A command has failed, or the cluster returned an unexpected result.
pub fn result_of_commands(write: &Operation, results: &[OperationResult]) -> Result<OperationResult, String> {
    if let Some(OperationResult::ComparedVersion { swapped: false, version }) = results.first() {
        return Ok(OperationResult::ComparedVersion { swapped: false, version: *version });
    }
    if let Some(OperationResult::NotApplied) = results.last() {
        return Ok(match write {
            Operation::Delete { .. } => OperationResult::Deleted { existed: true },
            _ => OperationResult::Compared { swapped: true, current: None },
        });
    }
    let reply = results.last().and_then(|result| match result {
        OperationResult::Reply(reply) => Value::parse(reply),
        _ => None,
    });
    let found = match reply {
        Some(Value::Integer(count)) if matches!(write, Operation::Delete { .. }) => {
            return Ok(OperationResult::Deleted { existed: count > 0 });
        }
        Some(Value::Integer(_)) => return Ok(OperationResult::ComparedVersion { swapped: true, version: 0 }),
        Some(Value::Text(_) | Value::Null) => None,
        Some(Value::Bytes(value)) => Some(value),
        Some(Value::Error(text)) => return Err(text),
        other => return Err(format!("unexpected result from the node: {other:?}")),
    };
    let swapped = match write {
        Operation::CompareAndSet { expected, .. } => found == *expected,
        _ => true,
    };
    Ok(OperationResult::Compared { swapped, current: found.filter(|_| !swapped) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_conditional_write_reports_what_it_found() {
        let cas = |expected: Option<&str>| Operation::CompareAndSet {
            key: b"k".to_vec(),
            expected: expected.map(Into::into),
            value: b"v".to_vec(),
        };
        let reported = |write: &Operation, reply: &[u8]| {
            result_of_commands(write, &[OperationResult::Reply(reply.to_vec())]).unwrap()
        };
        let compared =
            |swapped, current: Option<&str>| OperationResult::Compared { swapped, current: current.map(Into::into) };
        assert_eq!(reported(&cas(Some("1")), b"$1\r\n1\r\n"), compared(true, None));
        assert_eq!(reported(&cas(Some("1")), b"$1\r\n2\r\n"), compared(false, Some("2")));
        assert_eq!(reported(&cas(Some("1")), b"_\r\n"), compared(false, None));
        assert_eq!(reported(&cas(None), b"_\r\n"), compared(true, None));
        assert_eq!(reported(&cas(None), b"$1\r\n2\r\n"), compared(false, Some("2")));
        let put = Operation::Put { key: b"k".to_vec(), value: b"v".to_vec() };
        assert_eq!(reported(&put, b"+OK\r\n"), compared(true, None));
        let ttl = Some(Ttl::After(Duration::from_millis(5)));
        let kept = Operation::command(&[b"SET", b"k", b"v", b"KEEPTTL", b"IFEQ", b"1", b"GET"]);
        assert_eq!(write_as_commands(&cas(Some("1")), Some(Ttl::Keep)).unwrap(), [kept]);
        assert_eq!(write_as_commands(&put, ttl).unwrap(), [Operation::command(&[b"SET", b"k", b"v", b"PX", b"5"])]);
        let delete = Operation::Delete { key: b"k".to_vec() };
        assert!(write_as_commands(&delete, ttl).is_err());
        assert_eq!(write_as_commands(&delete, None).unwrap(), [Operation::command(&[b"DEL", b"k"])]);
        assert_eq!(reported(&delete, b":1\r\n"), OperationResult::Deleted { existed: true });
    }
}
