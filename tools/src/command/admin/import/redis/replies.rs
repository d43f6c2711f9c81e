//! Takes the replies of a Redis that must have a certain type, and says what is wrong if they have another.

use anyhow::{Result, anyhow};
use ringraft_load::targets::redis_reader::{RedisReader, ReplyItem};

/// Why the keys of a cluster cannot all be found.
pub(super) const SLOTS_HAVE_MOVED: &str =
    "slots of the source have moved or failed over, so keys may be missing: wait until its cluster is stable";

pub(super) fn bytes(server: &mut RedisReader, command: &str) -> Result<Vec<u8>> {
    match server.next_item()? {
        ReplyItem::Bytes(bytes) => Ok(bytes),
        other => Err(unexpected(&other, command)),
    }
}

pub(super) fn integer(server: &mut RedisReader, command: &str) -> Result<i64> {
    match server.next_item()? {
        ReplyItem::Integer(number) => Ok(number),
        other => Err(unexpected(&other, command)),
    }
}

/// The number of items that follow.
pub(super) fn array(server: &mut RedisReader, command: &str) -> Result<usize> {
    match server.next_item()? {
        ReplyItem::Array(items) => Ok(items),
        other => Err(unexpected(&other, command)),
    }
}

/// Whether the key has another type than the command is for.
pub(super) fn is_wrong_type(item: &ReplyItem) -> bool {
    matches!(item, ReplyItem::Refusal(text) if text.starts_with("WRONGTYPE"))
}

/// Whether the user may not run the command, or not on this key.
pub(super) fn is_forbidden(refusal: &str) -> bool {
    refusal.contains("NOPERM")
}

/// The error for a reply to `command` that is of no use. It shows no data.
pub(super) fn unexpected(item: &ReplyItem, command: &str) -> anyhow::Error {
    let ReplyItem::Refusal(text) = item else { return anyhow!("the reply to {command} has an unexpected type") };
    if ["MOVED ", "ASK ", "TRYAGAIN "].iter().any(|redirect| text.starts_with(redirect)) {
        anyhow!(SLOTS_HAVE_MOVED)
    } else if is_forbidden(text) {
        anyhow!("{command}: {text}: it needs `+@read +multi +exec +watch +select +info +cluster|nodes`, and these keys")
    } else {
        anyhow!("{command}: {text}")
    }
}
