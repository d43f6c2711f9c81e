//! The setting `placement` of a node, which its shard 0 reports to the other nodes.
//!
//! The head of the `Report` frame is one byte: 0 for `ring`, and 1 for `even`.

use super::archive::WireError;
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds a placement.
pub(super) const PLACEMENT: u32 = 16;

/// Appends the frame, and returns its length.
pub fn append_placement(out: &mut Vec<u8>, is_even: bool) -> usize {
    let mut frame = frame::begin(out, FrameKind::Report, PLACEMENT);
    frame.bytes().push(is_even.into());
    frame.finish()
}

/// Whether the placement is `even`.
pub(super) fn view_placement(head: &[u8]) -> Result<bool, WireError> {
    match head {
        [0] => Ok(false),
        [1] => Ok(true),
        _ => Err(WireError { type_name: "placement", bytes: head.len() }),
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
        for (is_even, head) in [(false, [0]), (true, [1])] {
            let mut bytes = Vec::new();
            append_placement(&mut bytes, is_even);
            let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
            assert_eq!((frame.correlation, frame.head), (16, &head[..]));
            assert_eq!(Tagged::read(&frame), Ok(Tagged::Placement { is_even }));
        }
    }

    proptest! {
        #[test]
        fn only_one_known_byte_is_read(head in prop::collection::vec(0..3_u8, 0..3)) {
            prop_assert_eq!(view_placement(&head).is_ok(), head == [0] || head == [1]);
        }
    }
}
