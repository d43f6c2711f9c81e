//! Commands about all keys of a group.

use ringraft_net::redis::{Version, Words, reply};

use super::super::RULES_KEY;
use super::super::store::POSITION_BITS;
use super::pattern::Pattern;
use super::{CommandRules, Failed, Keyspace, KeyspaceView, numbers, ok};

/// The default number of keys that one call of `SCAN` examines.
const COUNT: usize = 10;
const COUNT_MAX: usize = 1_000;
/// Maximum number of keys that `KEYS` examines. It blocks the shard while it runs.
const KEYS_MAX: usize = 100_000;
/// Maximum bytes of keys that `KEYS` examines.
const PASSED_BYTES_MAX: usize = 8 << 20;
/// `RANDOMKEY` chooses among this many neighbours, or among all keys if there are few. Taking the nearest key would
/// favour keys that follow a gap.
const NEAR_KEYS: usize = 64;

/// `SCAN position [MATCH pattern] [COUNT count] [TYPE type]`: replies with the next position (0 at the end) and the
/// keys.
pub(super) fn scan(view: KeyspaceView<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let position = position(words.get(1).unwrap_or_default())?;
    let (mut pattern, mut count, mut kind) = (None, COUNT, None);
    let mut options = words.from(2);
    while let Some(option) = options.next() {
        let value = options.next().ok_or_else(Failed::syntax)?;
        match option.to_ascii_uppercase().as_slice() {
            b"MATCH" => pattern = Some(Pattern::check(value)?),
            b"COUNT" => {
                let wanted = usize::try_from(numbers::integer(value)?).ok().filter(|count| *count > 0);
                count = wanted.ok_or_else(Failed::syntax)?.min(COUNT_MAX);
            }
            b"TYPE" => kind = Some(value),
            _ => return Err(Failed::syntax()),
        }
    }
    let pattern = pattern.map(Pattern::parse).transpose()?;
    let scanned = view.store.scan(position, count);
    let is_of = |key: &[u8], kind: &[u8]| kind.eq_ignore_ascii_case(view.kind(key).as_bytes());
    let is_wanted = |key: &&&[u8]| {
        pattern.as_ref().is_none_or(|pattern| pattern.matches(key)) && kind.is_none_or(|kind| is_of(key, kind))
    };
    let keys = scanned.keys.iter().filter(is_wanted);
    reply::array(out, 2);
    reply::bulk(out, scanned.next.unwrap_or(0).to_string().as_bytes());
    reply::array(out, keys.clone().count());
    keys.for_each(|key| reply::bulk(out, key));
    Ok(())
}

fn position(text: &[u8]) -> Result<u64, Failed> {
    let position = std::str::from_utf8(text).ok().and_then(|text| text.parse::<u64>().ok());
    position.filter(|position| position >> POSITION_BITS == 0).ok_or_else(|| Failed::new("ERR invalid cursor"))
}

/// `KEYS pattern`
pub(super) fn matching(view: KeyspaceView<'_>, pattern: &[u8], out: &mut Vec<u8>) -> Result<(), Failed> {
    let too_many = || Failed::new("ERR there are too many keys for KEYS: use SCAN");
    if view.store.len() > KEYS_MAX {
        return Err(too_many());
    }
    let (mut found, mut position, mut count, mut passed_bytes) = (Vec::new(), Some(0), 0, 0);
    let pattern = Pattern::parse(pattern)?;
    while let Some(at) = position {
        let scanned = view.store.scan(at, COUNT_MAX);
        passed_bytes += scanned.keys.iter().map(|key| key.len()).sum::<usize>();
        for key in scanned.keys.into_iter().filter(|key| pattern.matches(key)) {
            reply::bulk(&mut found, key);
            count += 1;
        }
        if found.len() > view.reply_bytes_max || passed_bytes > PASSED_BYTES_MAX {
            return Err(too_many());
        }
        position = scanned.next;
    }
    reply::array(out, count);
    out.extend_from_slice(&found);
    Ok(())
}

/// `RANDOMKEY number`: the number determines the key.
pub(super) fn any(view: KeyspaceView<'_>, words: &Words<'_>, out: &mut Vec<u8>) -> Result<(), Failed> {
    let number = words.get(1).and_then(|word| std::str::from_utf8(word).ok()?.parse::<u64>().ok()).unwrap_or(0);
    let is_small = view.store.len() <= COUNT_MAX;
    let first = if is_small { 0 } else { number >> (u64::BITS - POSITION_BITS) };
    for start in [first, 0] {
        let mut position = Some(start);
        while let Some(at) = position {
            let scanned = view.store.scan(at, if is_small { COUNT_MAX } else { NEAR_KEYS });
            if !scanned.keys.is_empty() {
                reply::bulk(out, scanned.keys[number as usize % scanned.keys.len()]);
                return Ok(());
            }
            position = scanned.next;
        }
    }
    reply::null(out, Version::Three);
    Ok(())
}

/// `FLUSHALL [ASYNC | SYNC]`: the keys are gone at once either way, and their memory is freed a little later.
/// `FLUSHKEYS` keeps the answers of idempotent requests.
pub(super) fn clear(
    keys: &mut Keyspace<'_>,
    keeps_answers: bool,
    words: &Words<'_>,
    out: &mut Vec<u8>,
) -> Result<(), Failed> {
    let is_known = |option: &[u8]| [&b"ASYNC"[..], b"SYNC"].iter().any(|known| option.eq_ignore_ascii_case(known));
    if words.len() > 2 || !words.from(1).all(is_known) {
        return Err(Failed::syntax());
    }
    // Old format: under the rules of protocol 9, `RULES_KEY` is cleared like any other key.
    let rules = keys.store.take(RULES_KEY).filter(|_| keys.budget.rules >= CommandRules::Whole);
    if keeps_answers {
        keys.store.clear_except(super::once::KEY_PREFIX);
    } else {
        keys.store.clear();
    }
    keys.store.restore(RULES_KEY, rules);
    if let Some(recent) = &mut keys.recent {
        recent.forget(keys.version >> 16);
    }
    ok(out)
}
