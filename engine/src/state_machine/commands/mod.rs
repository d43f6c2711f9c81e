//! Executes Redis commands on the keys of a group.
//!
//! ```text
//!   text of the log ──▶ words ──▶ read(View)        changes nothing
//!                             └─▶ write(Keyspace)   changes keys, and notifies watchers
//! ```
//! Invariants: a command's effect depends only on the state, the time of the log and its arguments; a command that
//! fails changes nothing; the reply is RESP3, whatever its client speaks. A command's behaviour is part of the log's
//! format, see [`ringraft_net::redis::commands`].

mod budget;
mod collections;
mod expiry;
mod forecast;
mod keys;
mod keyspace;
mod numbers;
mod once;
mod pattern;
mod strings;

use ringraft_net::redis::commands::{self, Command, Verb};
use ringraft_net::redis::{Arguments, Read, Version, Words, reply};

pub(crate) use self::budget::CommandRules;
pub(super) use self::budget::{Budget, WORK_BYTES_MAX};
pub(crate) use self::forecast::Forecast;
pub(super) use self::keyspace::{Keyspace, KeyspaceView, UndoLog};
pub(crate) use self::once::KEY_PREFIX as ONCE_PREFIX;
pub(super) use self::once::Once;
use super::store::Content;

/// Why a command failed, as a Redis error message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Failed {
    text: String,
    /// The cause is a limit that Redis does not have.
    is_limit: bool,
}

/// The error message of a command that has reached a limit which Redis does not have. Its request must have no effect.
#[derive(Debug)]
pub(super) struct LimitReached(pub(super) String);

/// Maximum bytes of an argument that an error message quotes.
const SHOWN_BYTES_MAX: usize = 64;

impl Failed {
    fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_limit: false }
    }

    fn limit(text: impl Into<String>) -> Self {
        Self { text: text.into(), is_limit: true }
    }

    fn syntax() -> Self {
        Self::new("ERR syntax error")
    }

    fn not_integer() -> Self {
        Self::new("ERR value is not an integer or out of range")
    }

    fn too_long() -> Self {
        Self::limit("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
    }
}

/// Carries out one command that may change keys, and appends its reply.
///
/// # Errors
/// The command has reached a limit. That error is also its reply.
pub(super) fn write(keys: &mut Keyspace<'_>, text: &[u8], out: &mut Vec<u8>) -> Result<(), LimitReached> {
    let start = out.len();
    let done = with_command(text, |command, words| match command.reads() {
        true if command.verb == Verb::WatchKeys => watch_keys(keys, words, out),
        true => read_words(keys.view(), command, words, out),
        false => write_words(keys, command, words, out),
    });
    fail(done, start, out)
}

/// `WATCHKEYS key ...` replies with the version of each key (`store/absence.rs`).
fn watch_keys(keys: &mut Keyspace<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let start = out.len();
    reply::array(out, words.len() - 1);
    for key in words.from(1) {
        reply::integer(out, keys.store.watch(key, keys.version).cast_signed());
    }
    check_length(keys.view(), start, out)
}

/// Checks the size of a reply. The reply to a logged command is stored and must fit in a snapshot.
fn check_length(view: KeyspaceView<'_>, start: usize, out: &[u8]) -> Result<(), Failed> {
    let fits = out.len() - start <= view.reply_bytes_max;
    fits.then_some(()).ok_or_else(|| Failed::limit("ERR the reply is too long: ask for fewer keys at once"))
}

/// Like [`write()`], for a command that changes nothing.
pub(super) fn read(view: KeyspaceView<'_>, text: &[u8], out: &mut Vec<u8>) -> Result<(), LimitReached> {
    let start = out.len();
    fail(with_command(text, |command, words| read_words(view, command, words, out)), start, out)
}

/// On failure, replaces the partial reply with the error.
fn fail(done: Result<(), Failed>, start: usize, out: &mut Vec<u8>) -> Result<(), LimitReached> {
    let Err(Failed { text, is_limit }) = done else { return Ok(()) };
    out.truncate(start);
    reply::error(out, &text);
    if is_limit { Err(LimitReached(text)) } else { Ok(()) }
}

fn with_command(text: &[u8], carry_out: impl FnOnce(&Command, &Words<'_>) -> Result<(), Failed>) -> Result<(), Failed> {
    let mut arguments = Arguments::default();
    let is_whole = arguments.read(text, text.len()) == Ok(Read::Whole(text.len()));
    let words = arguments.words(text);
    let command = words.get(0).and_then(commands::find_logged).filter(|command| is_whole && command.takes(words.len()));
    carry_out(command.ok_or_else(|| Failed::new("ERR unknown command"))?, &words)
}

fn read_words(view: KeyspaceView<'_>, command: &Command, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let start = out.len();
    read_any(view, command, words, out)?;
    check_length(view, start, out)
}

fn read_any(view: KeyspaceView<'_>, command: &Command, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let key = words.get(1).unwrap_or_default();
    match command.verb {
        Verb::Get => bulk_or_null(view.text(key)?, view, out),
        Verb::MGet => {
            reply::array(out, words.len() - 1);
            words.from(1).try_for_each(|key| bulk_or_null(view.text(key).unwrap_or_default(), view, out))
        }
        Verb::StrLen => integer(view.text(key)?.map_or(0, <[u8]>::len) as i64, out),
        Verb::GetRange => strings::range(view.text(key)?.unwrap_or_default(), words, view, out),
        Verb::Exists => integer(words.from(1).filter(|key| view.store.get(key).is_some()).count() as i64, out),
        Verb::Type => {
            reply::simple(out, view.kind(key));
            Ok(())
        }
        Verb::Ttl | Verb::PTtl | Verb::ExpireTime | Verb::PExpireTime => {
            integer(expiry::query(view, command.verb, key), out)
        }
        Verb::Expiries => {
            expiry::with_versions(view, words, out);
            Ok(())
        }
        Verb::Watch => {
            reply::array(out, words.len() - 1);
            words.from(1).for_each(|key| reply::integer(out, view.store.version(key).cast_signed()));
            Ok(())
        }
        Verb::WatchKeys => Err(Failed::new("ERR unknown command")), // it works only in the log
        Verb::DbSize => integer(view.store.user_keys() as i64, out),
        Verb::Scan => keys::scan(view, words, out),
        Verb::Keys => keys::matching(view, words.get(1).unwrap_or_default(), out),
        Verb::RandomKey => keys::any(view, words, out),
        verb => collections::read(view, verb, words, out),
    }
}

fn write_words(keys: &mut Keyspace<'_>, command: &Command, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let (key, value) = (words.get(1).unwrap_or_default(), words.get(2).unwrap_or_default());
    match command.verb {
        Verb::Set => strings::set(keys, words, out),
        Verb::SetEx | Verb::PSetEx => strings::set_expiring(keys, command, words, out),
        Verb::SetNx => strings::set_new(keys, [(key, value)].into_iter(), out),
        Verb::MSet => strings::set_all(keys, words, out),
        Verb::MSetNx => strings::set_new(keys, strings::pairs(words, "msetnx")?, out),
        Verb::GetSet => strings::get_and_set(keys, key, value, out),
        Verb::GetDel => {
            bulk_or_null(keys.view().text(key)?, keys.view(), out)?;
            keys.delete(key);
            Ok(())
        }
        Verb::GetEx => expiry::get_and_expire(keys, words, out),
        Verb::Append => strings::append(keys, key, value, out),
        Verb::SetRange => strings::overwrite(keys, words, out),
        Verb::Del => integer(words.from(1).filter(|key| keys.delete(key)).count() as i64, out),
        Verb::DelIfEq | Verb::DelEx => strings::delete_if(keys, command, words, out),
        Verb::Incr => numbers::add(keys, key, 1, out),
        Verb::Decr => numbers::add(keys, key, -1, out),
        Verb::IncrBy => numbers::add(keys, key, numbers::integer(value)?, out),
        Verb::DecrBy => numbers::subtract(keys, key, value, out),
        Verb::IncrByFloat => numbers::add_decimal(keys, key, value, out),
        Verb::Expire | Verb::PExpire | Verb::ExpireAt | Verb::PExpireAt => expiry::expire(keys, command, words, out),
        Verb::Persist => expiry::persist(keys, key, out),
        Verb::Rename | Verb::RenameNx | Verb::Copy => strings::copy(keys, command.verb, words, out),
        Verb::FlushAll => keys::clear(keys, false, words, out),
        Verb::FlushKeys => keys::clear(keys, true, words, out),
        verb => {
            if command.blocks() {
                commands::wait_s(command, words).map_err(Failed::new)?;
            }
            collections::write(keys, verb, words, out)
        }
    }
}

fn integer(number: i64, out: &mut Vec<u8>) -> Result<(), Failed> {
    reply::integer(out, number);
    Ok(())
}

fn ok(out: &mut Vec<u8>) -> Result<(), Failed> {
    reply::simple(out, "OK");
    Ok(())
}

fn bulk_or_null(value: Option<&[u8]>, view: KeyspaceView<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let Some(value) = value else {
        reply::null(out, Version::Three);
        return Ok(());
    };
    if out.len() + value.len() > view.reply_bytes_max {
        return Err(Failed::limit("ERR the values do not fit in one reply: ask for fewer keys at once"));
    }
    reply::bulk(out, value);
    Ok(())
}

#[cfg(test)]
mod tests;
