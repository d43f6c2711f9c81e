//! A lock with a fencing token, made of ordinary keys. A [`Waiter`] takes it, and a [`Holder`] keeps it.
//!
//! ```text
//!   NAME                   the holder's value, with a time to live     every renewal writes it
//!   TOKEN, its token key   written once, when the lock is taken        its version is the token
//!   TOKEN:ringraft-lease   renewed with the lock, for twice as long    when it expires, the leader deletes TOKEN
//!   TOKEN:waiters          a list of ids, in the order of arrival
//!   TOKEN:waiter:ID        exists while that waiter lives
//! ```
//! Invariants:
//! - The first two keys are the lock. They are written together, and only if `NAME` is absent. So the token rises with each
//!   holder, also among clients that know only these two.
//! - The other keys hold text, because such clients decode all that begins with `NAME`.

mod holder;
mod waiter;

pub use self::holder::Holder;
pub use self::waiter::{KeyWatch, Waiter, WaiterStep};

use crate::client_library::ClientError;
use crate::redis::Value;
use crate::slots::hash_tag;
use crate::wire::{Operation, OperationResult, Position};

/// The pause after a request that has failed.
const RETRY_PAUSE_US: u64 = 50_000;

/// How a linearizable request has ended.
pub type Reply = Result<(Position, Vec<OperationResult>), ClientError>;

/// The key whose version is the token of the lock `name`: `name:token{name}`, or `name:token` if the name has a `{tag}`.
/// It is in the lock's group, and whoever has rights to the prefix `name` has them to both.
///
/// # Errors
/// The name is empty, or has braces that are no tag.
pub fn token_key(name: &[u8]) -> Result<Vec<u8>, ClientError> {
    let key = if hash_tag(name) == name { [name, b":token{", name, b"}"].concat() } else { [name, b":token"].concat() };
    if hash_tag(&key) == hash_tag(name) {
        return Ok(key);
    }
    let message =
        format!("\"{}\" cannot name a lock: it is empty, or has braces that are no {{tag}}", name.escape_ascii());
    Err(ClientError::BadRequest { message })
}

fn may_pass(error: &ClientError) -> bool {
    !error.is_fatal() && (error.is_retryable() || error.is_outcome_unknown())
}

fn check(key: &[u8], version: u64) -> Operation {
    Operation::Check { key: key.to_vec(), version }
}

fn milliseconds(time_us: u64) -> Vec<u8> {
    (time_us / 1_000).to_string().into_bytes()
}

/// The replies of the commands of a request. There are none if a check has failed.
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
    use crate::slots::slot;

    #[test]
    fn token_keys_have_the_form_that_other_clients_rely_on() {
        assert_eq!(token_key(b"app/job").unwrap(), b"app/job:token{app/job}");
        assert_eq!(token_key(b"{jobs}lock").unwrap(), b"{jobs}lock:token");
        for name in ["", "a{", "a}b", "{}a"] {
            assert!(token_key(name.as_bytes()).is_err(), "{name}");
        }
    }

    proptest! {
        #[test]
        fn a_token_key_is_in_the_slot_of_its_lock_and_begins_with_its_name(name in "[ab{}]{0,6}") {
            if let Ok(key) = token_key(name.as_bytes()) {
                prop_assert!(slot(&key) == slot(name.as_bytes()) && key.starts_with(name.as_bytes()));
            }
        }
    }
}
