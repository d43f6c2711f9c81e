//! What shards tell each other so that an older copy of a node is noticed. All three messages are new in protocol 12.
//!
//! Each is the head of a `Report` frame, and consists of little-endian `u64`s:
//!
//! | tag | message | head |
//! |---|---|---|
//! | 17 | [`LogPosition`] | generation, sequence |
//! | 18 | [`Testimony`] | two positions, with zeros for none; then any number of groups |
//! | 19 | [`Conflict`] | group, index, cause; empty if there is no conflict |

use serde::{Deserialize, Serialize};

use super::archive::WireError;
use crate::frame::{self, FrameKind};

/// The protocol version that has introduced these messages.
pub const WITNESS_SINCE: u16 = 12;

pub(super) const LOG_POSITION: u32 = 17;
pub(super) const TESTIMONY: u32 = 18;
pub(super) const CONFLICT: u32 = 19;

/// How far the log of a shard is durable. It never falls, unless the shard has forgotten what it had written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogPosition {
    /// Rises when the shard begins a new log, or has made up for what it had forgotten. The first one is 1.
    pub generation: u64,
    /// The number of a batch in that log.
    pub sequence: u64,
}

impl LogPosition {
    /// Appends the frame, and returns its length.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        append_numbers(out, LOG_POSITION, &[self.generation, self.sequence])
    }

    fn unless_zero(generation: u64, sequence: u64) -> Option<Self> {
        (generation > 0).then_some(Self { generation, sequence })
    }
}

/// What a shard tells a peer that dials it, in front of its `Welcome`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Testimony {
    /// The highest position that the dialer has told the sender.
    pub remembered: Option<LogPosition>,
    /// The sender's own position at a start after which it has voted without a link to the dialer.
    pub voted_from: Option<LogPosition>,
    /// The groups in which the sender's present process has elected a leader meanwhile, which has committed entries.
    pub elected_in: Vec<u32>,
}

impl Testimony {
    /// Appends the frame, and returns its length.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let remembered = self.remembered.unwrap_or_default();
        let voted_from = self.voted_from.unwrap_or_default();
        let mut numbers = vec![remembered.generation, remembered.sequence, voted_from.generation, voted_from.sequence];
        numbers.extend(self.elected_in.iter().copied().map(u64::from));
        append_numbers(out, TESTIMONY, &numbers)
    }
}

/// A replica holds committed entries that its leader may lack.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Conflict {
    /// The group.
    pub group: u32,
    /// The entry at which the conflict was found.
    pub index: u64,
    /// How it was found.
    pub cause: ConflictCause,
}

/// How a replica has found a conflict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ConflictCause {
    /// The leader has another entry in the place of a committed one.
    #[default]
    OtherEntries = 0,
    /// The leader's state has another hash after the same entry.
    OtherState = 1,
    /// An older copy of a node has voted, and the entries cannot be compared: the leader sends only a snapshot, or
    /// has moved the replica away.
    NotComparable = 2,
}

/// Appends the frame that says which conflict a shard has, if any. Returns its length.
pub fn append_conflict(out: &mut Vec<u8>, conflict: Option<Conflict>) -> usize {
    match conflict {
        Some(Conflict { group, index, cause }) => append_numbers(out, CONFLICT, &[group.into(), index, cause as u64]),
        None => append_numbers(out, CONFLICT, &[]),
    }
}

fn append_numbers(out: &mut Vec<u8>, tag: u32, numbers: &[u64]) -> usize {
    let mut frame = frame::begin(out, FrameKind::Report, tag);
    for number in numbers {
        frame.bytes().extend(number.to_le_bytes());
    }
    frame.finish()
}

fn view_numbers<const N: usize>(head: &[u8], type_name: &'static str) -> Result<[u64; N], WireError> {
    let malformed = WireError { type_name, bytes: head.len() };
    let (numbers, []) = head.as_chunks() else { return Err(malformed) };
    let numbers: &[[u8; 8]; N] = numbers.try_into().map_err(|_| malformed)?;
    Ok(numbers.map(u64::from_le_bytes))
}

pub(super) fn view_log_position(head: &[u8]) -> Result<LogPosition, WireError> {
    let [generation, sequence] = view_numbers(head, "log position")?;
    Ok(LogPosition { generation, sequence })
}

pub(super) fn view_testimony(head: &[u8]) -> Result<Testimony, WireError> {
    let malformed = WireError { type_name: "testimony", bytes: head.len() };
    let (positions, groups) = head.split_at_checked(4 * size_of::<u64>()).ok_or(malformed)?;
    let [generation, sequence, own_generation, own_sequence] = view_numbers(positions, "testimony")?;

    let (groups, []) = groups.as_chunks() else { return Err(malformed) };
    let groups = groups.iter().map(|group| u32::try_from(u64::from_le_bytes(*group)).map_err(|_| malformed));
    Ok(Testimony {
        remembered: LogPosition::unless_zero(generation, sequence),
        voted_from: LogPosition::unless_zero(own_generation, own_sequence),
        elected_in: groups.collect::<Result<_, _>>()?,
    })
}

pub(super) fn view_conflict(head: &[u8]) -> Result<Option<Conflict>, WireError> {
    if head.is_empty() {
        return Ok(None);
    }

    let malformed = WireError { type_name: "conflict", bytes: head.len() };
    let [group, index, cause] = view_numbers(head, "conflict")?;
    let cause = match cause {
        0 => ConflictCause::OtherEntries,
        1 => ConflictCause::OtherState,
        2 => ConflictCause::NotComparable,
        _ => return Err(malformed),
    };
    let group = u32::try_from(group).map_err(|_| malformed)?;
    Ok(Some(Conflict { group, index, cause }))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::limits::Limits;
    use crate::wire::tagged::Tagged;

    /// The tag, the numbers and the message that are read from the frame which `append` writes.
    fn read(append: impl FnOnce(&mut Vec<u8>) -> usize) -> (u32, Vec<u64>, Tagged) {
        let mut bytes = Vec::new();
        append(&mut bytes);
        let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
        let numbers = frame.head.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect();
        (frame.correlation, numbers, Tagged::read(&frame).unwrap())
    }

    #[test]
    fn the_bytes_are_golden() {
        let position = LogPosition { generation: 2, sequence: 258 };
        assert_eq!(read(|out| position.append_frame(out)), (17, vec![2, 258], Tagged::LogPosition(position)));

        let testimony = Testimony { remembered: Some(position), voted_from: None, elected_in: vec![5] };
        assert_eq!(
            read(|out| testimony.append_frame(out)),
            (18, vec![2, 258, 0, 0, 5], Tagged::Testimony(testimony.clone()))
        );

        let conflict = Some(Conflict { group: 3, index: 9, cause: ConflictCause::OtherState });
        assert_eq!(read(|out| append_conflict(out, conflict)), (19, vec![3, 9, 1], Tagged::Conflict(conflict)));
        assert_eq!(read(|out| append_conflict(out, None)), (19, vec![], Tagged::Conflict(None)));
    }

    proptest! {
        #[test]
        fn only_heads_of_the_right_length_are_read(head in prop::collection::vec(0..2_u8, 0..48)) {
            prop_assert_eq!(view_log_position(&head).is_ok(), head.len() == 16);
            prop_assert!(view_testimony(&head).is_err() || [32, 40].contains(&head.len()));
            prop_assert!(view_conflict(&head).is_err() || [0, 24].contains(&head.len()));
        }
    }
}
