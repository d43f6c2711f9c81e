//! Commands that set, query and clear a key's expiry time.
//!
//! A TTL counts from the time of the log, which the leader advances right before a command. Clients give absolute times
//! as wall-clock times, and the time of the log may differ from the wall clock.

use ringraft_net::redis::commands::{Command, Verb};
use ringraft_net::redis::{Words, reply};

use super::{Failed, Keyspace, KeyspaceView, SHOWN_BYTES_MAX, bulk_or_null, integer, numbers};
use crate::state_machine::store::Item;

/// When a key is to expire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Expiry {
    Never,
    /// Keep the key's current expiry time.
    AsBefore,
    /// This many milliseconds from now.
    After(i64),
    /// At this time, in milliseconds since 1970.
    At(i64),
}

impl Expiry {
    /// Parses an expiry option of the command `name`; `None` if the option is not about expiry.
    pub(super) fn read<'a>(
        option: &[u8],
        rest: &mut impl Iterator<Item = &'a [u8]>,
        name: &str,
    ) -> Result<Option<Self>, Failed> {
        let (unit_ms, is_time) = match option.to_ascii_uppercase().as_slice() {
            b"EX" => (1_000, false),
            b"PX" => (1, false),
            b"EXAT" => (1_000, true),
            b"PXAT" => (1, true),
            b"KEEPTTL" => return Ok(Some(Self::AsBefore)),
            b"PERSIST" if name == "getex" => return Ok(Some(Self::Never)),
            _ => return Ok(None),
        };
        let number = numbers::integer(rest.next().ok_or_else(Failed::syntax)?)?;
        let time = number.checked_mul(unit_ms).filter(|time| *time > 0).ok_or_else(|| invalid(name))?;
        Ok(Some(if is_time { Self::At(time) } else { Self::After(time) }))
    }

    /// The resulting expiry time for `key`, in milliseconds since 1970.
    pub(super) fn time(self, keys: &Keyspace<'_>, key: &[u8], name: &str) -> Result<Option<u64>, Failed> {
        let now_ms = keys.store.now_ms().cast_signed();
        let time = match self {
            Self::Never => return Ok(None),
            Self::AsBefore => return Ok(keys.store.item(key).and_then(|item| item.expires_ms())),
            Self::After(wait_ms) => now_ms.checked_add(wait_ms).ok_or_else(|| invalid(name))?,
            Self::At(time) => time.saturating_add(keys.store.offsets().absolute_ms),
        };
        Ok(Some(time.max(0).cast_unsigned()))
    }
}

fn invalid(name: &str) -> Failed {
    Failed::new(format!("ERR invalid expire time in '{name}' command"))
}

/// `TTL`, `PTTL`, `EXPIRETIME`, `PEXPIRETIME`: -1 for never, -2 for a key that is absent.
pub(super) fn query(view: KeyspaceView<'_>, verb: Verb, key: &[u8]) -> i64 {
    let Some(item) = view.store.item(key) else { return -2 };
    let Some(expires_ms) = item.expires_ms() else { return -1 };
    let left_ms = expires_ms.saturating_sub(view.now_ms);
    let shown = match verb {
        Verb::Ttl => (left_ms + 500) / 1_000,
        Verb::PTtl => left_ms,
        Verb::ExpireTime => view.store.offsets().to_clocks(expires_ms) / 1_000,
        _ => view.store.offsets().to_clocks(expires_ms),
    };
    shown.cast_signed()
}

/// `EXPIRIES key ...`: the version of each key, followed by its `PEXPIRETIME`.
pub(super) fn with_versions(view: KeyspaceView<'_>, words: &Words<'_>, out: &mut Vec<u8>) {
    let offsets = view.store.offsets();
    reply::array(out, 2 * (words.len() - 1));
    for key in words.from(1) {
        let item = view.store.item(key);
        let time = match item.map(Item::expires_ms) {
            None => -2,
            Some(None) => -1,
            Some(Some(expires_ms)) => offsets.to_clocks(expires_ms).cast_signed(),
        };
        reply::integer(out, item.map_or(0, Item::version).cast_signed());
        reply::integer(out, time);
    }
}

/// `EXPIRE key seconds [NX | XX | GT | LT]`, and the same in milliseconds or with a time. A time in the past removes the key.
pub(super) fn expire(
    keys: &mut Keyspace<'_>,
    command: &Command,
    words: &Words<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let key = words.get(1).unwrap_or_default();
    let (unit_ms, is_time) = match command.verb {
        Verb::Expire => (1_000, false),
        Verb::PExpire => (1, false),
        Verb::ExpireAt => (1_000, true),
        _ => (1, true),
    };
    let number = numbers::integer(words.get(2).unwrap_or_default())?;
    let start_ms = if is_time { keys.store.offsets().absolute_ms } else { keys.store.now_ms().cast_signed() };
    let time = number.checked_mul(unit_ms).and_then(|wait_ms| wait_ms.checked_add(start_ms));
    let expires_ms = time.ok_or_else(|| invalid(command.name))?.max(0).cast_unsigned();
    let options = ExpireOptions::read(words)?;
    let is_allowed = keys.store.item(key).is_some_and(|item| options.allow(item.expires_ms(), expires_ms));
    let is_done = is_allowed && keys.set_expiry(key, Some(expires_ms))?;
    integer(i64::from(is_done), out)
}

/// The conditions under which `EXPIRE` takes effect.
#[derive(Default)]
struct ExpireOptions {
    is_new: bool,
    is_known: bool,
    is_later: bool,
    is_earlier: bool,
}

impl ExpireOptions {
    fn read(words: &Words<'_>) -> Result<Self, Failed> {
        let mut options = Self::default();
        for option in words.from(3) {
            match option.to_ascii_uppercase().as_slice() {
                b"NX" => options.is_new = true,
                b"XX" => options.is_known = true,
                b"GT" => options.is_later = true,
                b"LT" => options.is_earlier = true,
                other => {
                    let other = String::from_utf8_lossy(&other[..other.len().min(SHOWN_BYTES_MAX)]);
                    return Err(Failed::new(format!("ERR Unsupported option {other}")));
                }
            }
        }
        if options.is_new && (options.is_known || options.is_later || options.is_earlier) {
            return Err(Failed::new("ERR NX and XX, GT or LT options at the same time are not compatible"));
        }
        if options.is_later && options.is_earlier {
            return Err(Failed::new("ERR GT and LT options at the same time are not compatible"));
        }
        Ok(options)
    }

    /// Whether the options allow the change. A key without an expiry time counts as expiring later than any other.
    fn allow(&self, before: Option<u64>, after: u64) -> bool {
        !(self.is_new && before.is_some()
            || self.is_known && before.is_none()
            || self.is_later && before.is_none_or(|before| after <= before)
            || self.is_earlier && before.is_some_and(|before| after >= before))
    }
}

/// `PERSIST key`
pub(super) fn persist(keys: &mut Keyspace<'_>, key: &[u8], out: &mut Vec<u8>) -> Result<(), Failed> {
    let expires = keys.store.item(key).is_some_and(|item| item.expires_ms().is_some());
    let is_done = expires && keys.set_expiry(key, None)?;
    integer(i64::from(is_done), out)
}

/// `GETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST]`
pub(super) fn get_and_expire(keys: &mut Keyspace<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let key = words.get(1).unwrap_or_default();
    let mut options = words.from(2);
    let expiry = match options.next() {
        None => None,
        Some(option) => Some(Expiry::read(option, &mut options, "getex")?.ok_or_else(Failed::syntax)?),
    };
    if options.next().is_some() || expiry == Some(Expiry::AsBefore) {
        return Err(Failed::syntax());
    }
    let time = expiry.map(|expiry| expiry.time(keys, key, "getex")).transpose()?;
    bulk_or_null(keys.view().text(key)?, keys.view(), out)?;
    time.map_or(Ok(()), |expires_ms| keys.set_expiry(key, expires_ms).map(drop))
}
