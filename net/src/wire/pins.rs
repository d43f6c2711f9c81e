//! The groups whose leader an operator has chosen, and which the cluster therefore leaves with that node.
//!
//! The head of the `Report` frame is the node as a `u64`, and then each group as a `u32`, all little-endian.

use super::archive::WireError;
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds `Pins`.
pub(super) const PINS: u32 = 9;

/// A node and the groups that are pinned to it. A leader sends this to its chosen successor before it transfers
/// leadership. Shard 0 also sends its own node's pins with each report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pins {
    /// The chosen node.
    pub node: u64,
    /// Its groups.
    pub groups: Vec<u32>,
}

impl Pins {
    /// Appends the frame, and returns its length.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, PINS);
        frame.bytes().extend(self.node.to_le_bytes());
        frame.bytes().extend(self.groups.iter().flat_map(|group| group.to_le_bytes()));
        frame.finish()
    }
}

pub(super) fn view_pins(head: &[u8]) -> Result<Pins, WireError> {
    match head.split_first_chunk().map(|(node, groups)| (node, groups.as_chunks())) {
        Some((node, (groups, []))) => Ok(Pins {
            node: u64::from_le_bytes(*node),
            groups: groups.iter().copied().map(u32::from_le_bytes).collect(),
        }),
        _ => Err(WireError { type_name: "pins", bytes: head.len() }),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::limits::Limits;
    use crate::wire::tagged::Tagged;

    #[test]
    fn the_bytes_are_golden() {
        let (pins, mut bytes) = (Pins { node: 2, groups: vec![1, 258] }, Vec::new());
        pins.append_frame(&mut bytes);
        let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
        assert_eq!((frame.correlation, frame.head), (9, &[2, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2, 1, 0, 0][..]));
        assert_eq!(Tagged::read(&frame), Ok(Tagged::Pins(pins)));
    }

    proptest! {
        #[test]
        fn only_whole_numbers_are_read(head in prop::collection::vec(any::<u8>(), 0..30)) {
            let groups = (head.len() >= 8 && head.len() % 4 == 0).then(|| head.len() / 4 - 2);
            prop_assert_eq!(view_pins(&head).ok().map(|pins| pins.groups.len()), groups);
        }
    }
}
