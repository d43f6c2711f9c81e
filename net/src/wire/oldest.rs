//! What a node knows of the oldest protocol version that any member of its cluster speaks.
//!
//! The head of the `Report` frame is `epoch` and `generation` as `u64`, and then `at_least` and `at_most` as `u16`, all
//! little-endian.

use super::archive::WireError;
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds `OldestProtocol`.
pub(super) const OLDEST_PROTOCOL: u32 = 14;

/// Bounds of the oldest version. Of two such values, the one with the higher `epoch`, and then `generation`, counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OldestProtocol {
    /// The epoch of the topology for whose members the bounds hold; 0 for what a new node assumes.
    pub epoch: u64,
    /// Grows with every change of the other fields.
    pub generation: u64,
    /// Every member speaks this version or a later one.
    pub at_least: u16,
    /// Some member speaks no later version than this.
    pub at_most: u16,
}

impl OldestProtocol {
    /// Appends the frame, and returns its length.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, OLDEST_PROTOCOL);
        frame.bytes().extend(self.epoch.to_le_bytes());
        frame.bytes().extend(self.generation.to_le_bytes());
        frame.bytes().extend(self.at_least.to_le_bytes());
        frame.bytes().extend(self.at_most.to_le_bytes());
        frame.finish()
    }
}

pub(super) fn view_oldest_protocol(head: &[u8]) -> Result<OldestProtocol, WireError> {
    let malformed = WireError { type_name: "oldest protocol", bytes: head.len() };
    let ([epoch, generation], bounds) = head.as_chunks() else { return Err(malformed) };
    let ([at_least, at_most], []) = bounds.as_chunks() else { return Err(malformed) };

    let oldest = OldestProtocol {
        epoch: u64::from_le_bytes(*epoch),
        generation: u64::from_le_bytes(*generation),
        at_least: u16::from_le_bytes(*at_least),
        at_most: u16::from_le_bytes(*at_most),
    };
    if oldest.at_least <= oldest.at_most { Ok(oldest) } else { Err(malformed) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::limits::Limits;
    use crate::wire::tagged::Tagged;

    #[test]
    fn the_bytes_are_golden() {
        let oldest = OldestProtocol { epoch: 258, generation: 3, at_least: 7, at_most: 10 };
        let mut bytes = Vec::new();
        oldest.append_frame(&mut bytes);
        let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
        assert_eq!(frame.correlation, 14);
        assert_eq!(frame.head, [2, 1, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 7, 0, 10, 0]);
        assert_eq!(Tagged::read(&frame), Ok(Tagged::OldestProtocol(oldest)));
    }

    proptest! {
        #[test]
        fn only_ordered_bounds_of_the_right_length_are_read(head in prop::collection::vec(0..3_u8, 17..24)) {
            let is_right = head.len() == 20 && (head[17], head[16]) <= (head[19], head[18]);
            prop_assert_eq!(view_oldest_protocol(&head).is_ok(), is_right);
        }
    }
}
