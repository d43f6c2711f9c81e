//! A lock with a fencing token, made of ordinary keys. A [`Waiter`] takes it, and a [`Holder`] keeps it.
//!
//! ```text
//!   NAME                   the holder's value, with a time to live     every renewal writes it
//!   TOKEN, its token key   written once, when the lock is taken        its version is the token
//!   TOKEN:ringraft-lease   renewed with the lock, for twice as long    when it expires, the leader deletes TOKEN
//!   TOKEN:waiters          a list of ids, in the order of arrival
//!   TOKEN:waiter:ID        exists while that waiter is alive
//! ```
//! Invariants:
//! - `NAME` and `TOKEN` are the lock itself. They are written together, and only if `NAME` is absent. So each holder
//!   gets a higher token, even if some clients use only these two keys.
//! - The lease and the queue hold text, because those simpler clients decode every key that begins with `NAME`.

mod holder;
mod waiter;

pub use self::holder::Holder;
pub use self::waiter::{KeyWatch, Waiter, WaiterStep};

use crate::ClientError;
use ringraft_net::keys::LEASE_SUFFIX;
use ringraft_net::redis::Value;
use ringraft_net::slots::hash_tag;
use ringraft_net::wire::{Operation, OperationResult, Position};

/// The pause before a failed request is retried, in microseconds.
const RETRY_PAUSE_US: u64 = 50_000;

/// A lock's queue has the token key plus this suffix as its key.
const QUEUE_SUFFIX: &[u8] = b":waiters";
/// A waiter's key is the token key, this infix and the waiter's id.
const WAITER_INFIX: &[u8] = b":waiter:";

/// The outcome of a linearizable request: its position in the log and its operations' results, or an error.
pub type Reply = Result<(Position, Vec<OperationResult>), ClientError>;

/// The key whose version is the token of the lock `name`: `name:token{name}`, or `name:token` if the name has a `{tag}`.
/// The token key is in the lock's group, and permissions for the prefix `name` cover both keys.
///
/// # Errors
/// The name is empty, or has braces that do not form a `{tag}`.
pub fn token_key(name: &[u8]) -> Result<Vec<u8>, ClientError> {
    let key = if hash_tag(name) == name { [name, b":token{", name, b"}"].concat() } else { [name, b":token"].concat() };
    if hash_tag(&key) == hash_tag(name) {
        return Ok(key);
    }
    let message = format!(
        "invalid lock name \"{}\": it must not be empty, and its braces must form a {{tag}}",
        name.escape_ascii()
    );
    Err(ClientError::BadRequest { message })
}

/// If `key` is the lease, the queue or a waiter's key of a lock, returns that lock's token key, which is a prefix of
/// `key`.
#[must_use]
pub fn owning_token_key(key: &[u8]) -> Option<&[u8]> {
    let without_waiter = || {
        let id_bytes = key.iter().rev().take_while(|byte| byte.is_ascii_hexdigit()).count();
        key[..key.len() - id_bytes].strip_suffix(WAITER_INFIX).filter(|_| id_bytes > 0)
    };
    let token = key.strip_suffix(LEASE_SUFFIX).or_else(|| key.strip_suffix(QUEUE_SUFFIX)).or_else(without_waiter)?;
    let name = token.strip_suffix(b":token").unwrap_or_else(|| hash_tag(token));
    token_key(name).is_ok_and(|expected| expected == token).then_some(token)
}

/// Whether a later attempt may succeed after this error, as after a timeout or an election.
fn is_transient(error: &ClientError) -> bool {
    !error.is_fatal() && (error.is_retryable() || error.is_outcome_unknown())
}

/// An operation that lets its request take effect only if `key` has `version`. Version 0 means that the key is absent.
fn check(key: &[u8], version: u64) -> Operation {
    Operation::Check { key: key.to_vec(), version }
}

/// Formats a duration as the argument of `PX` or `PEXPIRE`.
fn milliseconds(time_us: u64) -> Vec<u8> {
    (time_us / 1_000).to_string().into_bytes()
}

/// Decodes the replies to a request's Redis commands. The list is empty if one of the request's checks has failed.
fn values(results: &[OperationResult]) -> Result<Vec<Value>, ClientError> {
    let replies = results.iter().filter_map(|result| match result {
        OperationResult::Reply(reply) => Value::parse(reply),
        _ => None,
    });
    let checked = |value| match value {
        Value::Error(message) => Err(ClientError::BadRequest { message }),
        value => Ok(value),
    };
    replies.map(checked).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use ringraft_net::slots::slot;

    #[test]
    fn token_keys_have_the_form_that_other_clients_rely_on() {
        assert_eq!(token_key(b"app/job").unwrap(), b"app/job:token{app/job}");
        assert_eq!(token_key(b"{jobs}lock").unwrap(), b"{jobs}lock:token");
        for name in ["", "a{", "a}b", "{}a"] {
            assert!(token_key(name.as_bytes()).is_err(), "{name}");
        }
    }

    #[test]
    fn a_key_that_only_resembles_those_of_a_lock_has_no_owner() {
        for key in [
            "",
            ":waiters",
            "cafe:waiters",
            "a:token:waiters",
            "a:token{b}:waiters",
            "{a}:token:waiter:",
            "{a}:token:waiter:tom",
        ] {
            assert_eq!(owning_token_key(key.as_bytes()), None, "{key}");
        }
    }

    proptest! {
        #[test]
        fn the_lease_and_the_queue_of_any_lock_lead_to_its_token_key(name in "([ab{}]|:token){0,6}", id in "[0-9a-f]{16,32}") {
            if let Ok(token) = token_key(name.as_bytes()) {
                prop_assert_eq!(owning_token_key(&token), None);
                for suffix in [":ringraft-lease", ":waiters", &format!(":waiter:{id}")] {
                    let key = [&token, suffix.as_bytes()].concat();
                    prop_assert_eq!(owning_token_key(&key), Some(&token[..]));
                }
            }
        }

        #[test]
        fn a_token_key_is_in_the_slot_of_its_lock_and_begins_with_its_name(name in "[ab{}]{0,6}") {
            if let Ok(key) = token_key(name.as_bytes()) {
                prop_assert!(slot(&key) == slot(name.as_bytes()) && key.starts_with(name.as_bytes()));
            }
        }
    }
}
