//! Starts a damaged replica and checks that its behaviour is allowed.
//!
//! Three behaviours are allowed:
//! - It starts with all its entries.
//! - It stops with an error that names a file (and the byte, if a block is damaged).
//! - It starts with fewer entries, and neither `wal.reach` nor a header calls the missing ones durable.
//!   One disk cannot detect this
//!   (row 27 of the WAL's `FORMAT.md`). The cluster run shows whether data is lost.

use ringraft_wal::recovery::Note;
use ringraft_wal::{Recovered, RecoveryError};

use super::image::{Image, ImageDamage, ImageDamageKind};
use super::scenario::{KilledReplica, each_entry, hard_states_of};

/// The state in which a replica starts, as far as it affects the other replicas.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Start {
    /// Everything it had.
    Full {
        /// Writing continues in a new segment.
        torn: bool,
        last_sequence: u64,
    },
    /// The log is cut after this batch, so it has fewer entries or different votes.
    Cut { torn: bool, last_sequence: u64 },
    /// The node does not start.
    Stopped,
}

/// Starts one replica from its damaged image.
///
/// # Errors
/// The replica's behaviour is not allowed.
pub(super) fn start(
    replica: &KilledReplica,
    damage: &[ImageDamage],
) -> Result<(Start, Option<(Image, Recovered)>), String> {
    let image = replica.image.damaged(damage, &replica.before, &replica.config);
    match image.open_with(&replica.reach, &replica.config) {
        Err(error) => check_error(&error, damage).map(|()| (Start::Stopped, None)),
        Ok(recovered) => {
            let start = check_content(replica, &recovered, &image, damage)?;
            Ok((start, Some((image, recovered))))
        }
    }
}

/// Checks that the error names a damaged file and, for block damage, the byte.
fn check_error(error: &RecoveryError, damage: &[ImageDamage]) -> Result<(), String> {
    let text = error.to_string();
    let names = |damage: &ImageDamage| {
        if ImageDamageKind::OF_META.contains(&damage.kind) {
            text.contains("wal.meta")
        } else {
            text.contains(&damage.file.to_string())
        }
    };
    // A file that has its older contents looks like any other free one.
    let is_wide = damage.len() > 2 && text.contains(".segment");
    if !damage.iter().any(names) && !is_wide {
        return Err(format!("the error does not name what is damaged: {text}"));
    }
    let only_blocks = damage.iter().all(|damage| ImageDamageKind::OF_BLOCKS.contains(&damage.kind));
    let whole_file = matches!(error, RecoveryError::DuplicateSegment { .. } | RecoveryError::ForeignSegment { .. });
    if only_blocks && !whole_file && !text.contains("at byte") {
        return Err(format!("the error does not name the byte: {text}"));
    }
    Ok(())
}

fn check_content(
    replica: &KilledReplica,
    recovered: &Recovered,
    image: &Image,
    damage: &[ImageDamage],
) -> Result<Start, String> {
    let (mut count, mut different) = (0, None);
    each_entry(recovered, image, &mut |view| {
        count += 1;
        let written = replica.entries.get(&(view.group, view.index));
        if written.is_none_or(|(term, payload)| *term != view.term || payload != view.payload) {
            different.get_or_insert((view.group, view.index));
        }
    })?;
    if let Some((group, index)) = different {
        return Err(format!("entry {index} of group {group} is not what was written"));
    }
    let last_sequence = recovered.last_sequence();
    let torn = recovered.notes.iter().any(|note| matches!(note, Note::TornTail { .. }));
    if count == replica.entries.len() && hard_states_of(recovered) == replica.hard_states {
        return Ok(Start::Full { torn, last_sequence });
    }
    let known = replica.durable_beside(damage);
    if known > last_sequence {
        return Err(format!(
            "it starts with {} of {} entries, or another vote, up to batch {last_sequence}, although `wal.reach` or an intact header calls batch {known} durable",
            count,
            replica.entries.len()
        ));
    }
    Ok(Start::Cut { torn, last_sequence })
}
