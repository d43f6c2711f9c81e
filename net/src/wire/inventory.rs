//! The frame in which shard 0 tells what holds for its whole node, so that the leader of group 0 can plan with it.
//!
//! The head of the `Report` frame is the condition as a `u32`. For each group follow its number as a `u32`, and its two
//! sizes as `u64`, all little-endian.

use super::archive::WireError;
use crate::condition::Condition;
use crate::frame::{self, FrameKind};

/// The first protocol version with this frame.
pub const INVENTORY_SINCE: u16 = 12;

pub(super) const INVENTORY: u32 = 21;

/// The bytes of one group in the head.
const GROUP_BYTES: usize = 4 + 8 + 8;

/// An amount of memory and of disk space: what a replica takes, or what a node has left.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Size {
    /// Memory.
    pub memory_bytes: u64,
    /// Disk space. A replica takes that of its snapshot.
    pub disk_bytes: u64,
}

/// The condition of a node, and the sizes of the groups that it leads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// What speaks against any of its shards.
    pub condition: Condition,
    /// The number and the size of each group.
    pub groups: Vec<(u32, Size)>,
}

impl Inventory {
    /// Appends the frame, and returns its length.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, INVENTORY);
        frame.bytes().extend(self.condition.0.to_le_bytes());
        for (group, size) in &self.groups {
            frame.bytes().extend(group.to_le_bytes());
            frame.bytes().extend(size.memory_bytes.to_le_bytes());
            frame.bytes().extend(size.disk_bytes.to_le_bytes());
        }
        frame.finish()
    }
}

pub(super) fn view_inventory(head: &[u8]) -> Result<Inventory, WireError> {
    read(head).ok_or(WireError { type_name: "inventory", bytes: head.len() })
}

fn read(head: &[u8]) -> Option<Inventory> {
    let (condition, groups) = head.split_first_chunk()?;
    let groups = groups.chunks(GROUP_BYTES).map(read_group).collect::<Option<_>>()?;
    Some(Inventory { condition: Condition(u32::from_le_bytes(*condition)), groups })
}

fn read_group(bytes: &[u8]) -> Option<(u32, Size)> {
    let (group, rest) = bytes.split_first_chunk()?;
    let (memory, rest) = rest.split_first_chunk()?;
    let disk = rest.first_chunk()?;

    let size = Size { memory_bytes: u64::from_le_bytes(*memory), disk_bytes: u64::from_le_bytes(*disk) };
    Some((u32::from_le_bytes(*group), size))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::condition::Reason;
    use crate::limits::Limits;
    use crate::slots::SLOTS;
    use crate::wire::tagged::Tagged;

    #[test]
    fn the_bytes_are_golden() {
        let groups = vec![(258, Size { memory_bytes: 3, disk_bytes: 4 })];
        let inventory = Inventory { condition: Reason::Stalled.into(), groups };
        let mut bytes = Vec::new();
        inventory.append_frame(&mut bytes);

        let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
        let head = [1, 0, 0, 0, 2, 1, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0];
        assert_eq!((frame.correlation, frame.head), (21, &head[..]));
        assert_eq!(Tagged::read(&frame), Ok(Tagged::Inventory(inventory)));
    }

    #[test]
    fn all_groups_of_a_cluster_fit_into_one_frame() {
        let groups = (0..u32::from(SLOTS)).map(|group| (group, Size::default())).collect();
        let inventory = Inventory { groups, ..Inventory::default() };
        let mut bytes = Vec::new();
        inventory.append_frame(&mut bytes);

        let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
        assert_eq!(Tagged::read(&frame), Ok(Tagged::Inventory(inventory)));
    }

    proptest! {
        #[test]
        fn only_whole_groups_are_read(head in prop::collection::vec(any::<u8>(), 0..70)) {
            let groups = (head.len() % GROUP_BYTES == 4).then_some(head.len() / GROUP_BYTES);
            prop_assert_eq!(view_inventory(&head).ok().map(|inventory| inventory.groups.len()), groups);
        }
    }
}
