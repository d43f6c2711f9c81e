//! Read, then watch: a map that follows the messages of a listing follows the log.
//!
//! Invariants checked: each listed key was so in the log. After the listing, each change is the next one of its key. In the
//! end the map has the keys of the log. Keys of commands are left out, as in `watches.rs`.

use std::collections::BTreeMap;

use ringraft_client::watch::{Change, ListWatchMessage};

use super::Violation;
use super::watches::LoggedChanges;

/// Checks what a listing has reported. Returns what it still lacks, if anything.
pub(crate) fn check(
    prefix: &[u8],
    messages: &[ListWatchMessage],
    logs: &BTreeMap<u32, LoggedChanges>,
) -> Result<Option<String>, Violation> {
    let mut histories = BTreeMap::<&[u8], Vec<&Change>>::new();
    for change in logs.values().flat_map(|log| &log.changes).filter(|change| change.key.starts_with(prefix)) {
        histories.entry(&change.key).or_default().push(change);
    }
    // By key: how many changes of its history the map has seen.
    let mut seen = BTreeMap::<&[u8], usize>::new();
    let mut is_complete = false;
    for message in messages {
        let ListWatchMessage::Change(change) = message else {
            is_complete = *message == ListWatchMessage::Complete;
            seen.retain(|_, _| is_complete);
            continue;
        };
        if !logs[&change.group].covers(change) {
            continue;
        }
        let history = histories.get(&change.key[..]).map_or(&[][..], Vec::as_slice);
        let position = match seen.get(&change.key[..]) {
            Some(&next) => Some(next).filter(|_| is_complete && history.get(next) == Some(&change)),
            None if is_complete => {
                (0..history.len()).find(|&at| history[at] == change && (at == 0 || history[at - 1].value.is_none()))
            }
            None => history.iter().rposition(|logged| *logged == change),
        };
        let wrong = || format!("the listing of \"{}\" got {change:?}", prefix.escape_ascii());
        seen.insert(
            &change.key,
            1 + position.ok_or_else(|| Violation::new("a listing and its changes fit together", wrong()))?,
        );
    }
    let is_behind = |(key, history): (&&[u8], &Vec<&Change>)| {
        seen.get(key).map_or(history[history.len() - 1].value.is_some(), |count| *count < history.len())
    };
    let key = histories.iter().find(|history| is_behind(*history)).map(|(key, _)| key.escape_ascii().to_string());
    let lacks = if is_complete { key } else { Some(format!("its end, after {} messages", messages.len())) };
    Ok(lacks.map(|lacks| format!("the listing of \"{}\" lacks {lacks}", prefix.escape_ascii())))
}
