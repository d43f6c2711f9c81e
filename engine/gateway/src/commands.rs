//! Redis commands for HTTP and gRPC clients.
//!
//! A write with an expiry time also becomes a command. Its reply is converted to the result of a plain write.

use ringraft_net::redis::{Value, commands};
use ringraft_net::wire::{Operation, OperationResult};

use crate::errors::{Code, Failure};

/// Maximum bytes of a command name quoted in an error.
const SHOWN_BYTES_MAX: usize = 64;

/// Builds a command from its words. `place` is its position in the request, counted from 1.
///
/// # Errors
/// The command is invalid; the message says why.
pub(crate) fn command(place: usize, words: &[Vec<u8>]) -> Result<Operation, Failure> {
    let name = words.first().map(|name| String::from_utf8_lossy(&name[..name.len().min(SHOWN_BYTES_MAX)]).into_owned());
    let refuse = |why: &str| {
        let name = name.as_deref().unwrap_or_default();
        Err(Failure::bad_request(format!("command {place}, {name:?}: {why}")))
    };
    match words.first().and_then(|name| commands::find(name)) {
        None => refuse("there is no such command about keys; tools/docs/redis.md lists them"),
        Some(command) if command.is_about_group() => refuse("it is about all keys: list them instead"),
        Some(command) if !command.takes(words.len()) => refuse("it has the wrong number of words"),
        Some(_) => Ok(Operation::command(&words.iter().map(Vec::as_slice).collect::<Vec<_>>())),
    }
}

/// Whether it is a command that may change keys.
pub(crate) fn writes(operation: &Operation) -> bool {
    match operation {
        Operation::Command { text, .. } => commands::parse(text).is_some_and(|(command, _)| !command.reads()),
        _ => false,
    }
}

/// Converts `write` to commands. With `ttl_ms`, the key expires after that many milliseconds.
///
/// # Errors
/// The write sets no key that could expire.
pub(crate) fn operations(write: &Operation, ttl_ms: Option<u64>) -> Result<Vec<Operation>, Failure> {
    let wait = ttl_ms.map(|ttl_ms| ttl_ms.to_string());
    let expiry: Vec<&[u8]> = wait.iter().flat_map(|wait| [&b"PX"[..], wait.as_bytes()]).collect();
    let set = |key: &[u8], value: &[u8], more: &[&[u8]]| {
        let words = [&[&b"SET"[..], key, value], &expiry[..], more].concat();
        Operation::command(&words)
    };
    let delete = |key: &[u8]| Operation::command(&[b"DEL", key]);
    Ok(match write {
        Operation::Delete { key } if wait.is_none() => vec![delete(key)],
        Operation::CompareVersion { key, version, value: None } if wait.is_none() => {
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
        _ => return Err(Failure::bad_request("only a write that sets a key takes a time after which it expires")),
    })
}

/// Converts the commands' results to the result of a plain write. `NotApplied` among the results means that the write
/// was executed earlier and its details were not kept.
///
/// # Errors
/// The cluster returned an unexpected result.
pub(crate) fn result(write: &Operation, results: &[OperationResult]) -> Result<OperationResult, Failure> {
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
        Some(Value::Error(text)) => return Err(Failure::bad_request(text)),
        other => return Err(Failure::new(Code::Internal, format!("answered another operation: {other:?}"))),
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
    fn an_error_names_the_command_that_is_wrong() {
        let reported = |line: &str| {
            let words: Vec<Vec<u8>> = line.split(' ').map(Into::into).collect();
            command(2, &words).map_err(|failure| failure.message)
        };
        assert_eq!(reported("INCR a"), Ok(Operation::command(&[b"INCR", b"a"])));
        for (line, part) in [("FLY a", "no such command"), ("GET a b", "wrong number"), ("KEYS *", "all keys")] {
            assert!(reported(line).is_err_and(|text| text.contains(part) && text.contains("command 2")), "{line}");
        }
    }

    #[test]
    fn a_conditional_write_tells_what_it_found() {
        let cas = |expected: Option<&str>| Operation::CompareAndSet {
            key: b"k".to_vec(),
            expected: expected.map(Into::into),
            value: b"v".to_vec(),
        };
        let reported =
            |write: &Operation, reply: &[u8]| result(write, &[OperationResult::Reply(reply.to_vec())]).unwrap();
        let compared =
            |swapped, current: Option<&str>| OperationResult::Compared { swapped, current: current.map(Into::into) };
        assert_eq!(reported(&cas(Some("1")), b"$1\r\n1\r\n"), compared(true, None));
        assert_eq!(reported(&cas(Some("1")), b"$1\r\n2\r\n"), compared(false, Some("2")));
        assert_eq!(reported(&cas(Some("1")), b"_\r\n"), compared(false, None));
        assert_eq!(reported(&cas(None), b"_\r\n"), compared(true, None));
        assert_eq!(reported(&cas(None), b"$1\r\n2\r\n"), compared(false, Some("2")));
        let put = Operation::Put { key: b"k".to_vec(), value: b"v".to_vec() };
        assert_eq!(reported(&put, b"+OK\r\n"), compared(true, None));
        assert_eq!(operations(&put, Some(5)).unwrap(), [Operation::command(&[b"SET", b"k", b"v", b"PX", b"5"])]);
        let delete = Operation::Delete { key: b"k".to_vec() };
        assert!(operations(&delete, Some(5)).is_err());
        assert_eq!(operations(&delete, None).unwrap(), [Operation::command(&[b"DEL", b"k"])]);
        assert_eq!(reported(&delete, b":1\r\n"), OperationResult::Deleted { existed: true });
    }
}
