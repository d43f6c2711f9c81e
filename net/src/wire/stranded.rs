//! The call for a leader that a stranded replica sends: its uncommitted entries keep its shard's log from shrinking.
//!
//! The head of the `Report` frame is the group as a `u32`, and then each reached node as a `u64`, all little-endian.

use super::archive::WireError;
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds `Stranded`.
pub(super) const STRANDED: u32 = 13;

/// A replica needs a leader that it can reach. It sends this to its peers, which pass it on to their leader if that
/// leader is not in `reached`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stranded {
    /// The group of the replica.
    pub group: u32,
    /// The node of the replica, and the peers that it hears.
    pub reached: Vec<u64>,
}

impl Stranded {
    /// Appends the frame, and returns its length.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, STRANDED);
        frame.bytes().extend(self.group.to_le_bytes());
        frame.bytes().extend(self.reached.iter().flat_map(|node| node.to_le_bytes()));
        frame.finish()
    }
}

pub(super) fn view_stranded(head: &[u8]) -> Result<Stranded, WireError> {
    match head.split_first_chunk().map(|(group, reached)| (group, reached.as_chunks())) {
        Some((group, (reached, []))) => Ok(Stranded {
            group: u32::from_le_bytes(*group),
            reached: reached.iter().copied().map(u64::from_le_bytes).collect(),
        }),
        _ => Err(WireError { type_name: "stranded replica", bytes: head.len() }),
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
        let stranded = Stranded { group: 258, reached: vec![1, 4] };
        let mut bytes = Vec::new();
        stranded.append_frame(&mut bytes);
        let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
        assert_eq!(frame.correlation, 13);
        assert_eq!(frame.head, [2, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0, 0, 0, 0, 0]);
        assert_eq!(Tagged::read(&frame), Ok(Tagged::Stranded(stranded)));
    }

    proptest! {
        #[test]
        fn only_whole_numbers_are_read(head in prop::collection::vec(any::<u8>(), 0..40)) {
            let nodes = (head.len() % 8 == 4).then_some(head.len() / 8);
            prop_assert_eq!(view_stranded(&head).ok().map(|stranded| stranded.reached.len()), nodes);
        }
    }
}
