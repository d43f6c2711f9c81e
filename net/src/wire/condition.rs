//! The frame in which a shard tells a peer its condition. It is soft state: losing one makes no log wrong.

use super::archive::WireError;
use crate::condition::Condition;
use crate::frame::{self, FrameKind};

/// The first protocol version with this frame.
pub const CONDITION_SINCE: u16 = 12;

pub(super) const CONDITION: u32 = 20;

/// Appends the frame, and returns its length.
pub fn append_condition(out: &mut Vec<u8>, Condition(bits): Condition) -> usize {
    let mut frame = frame::begin(out, FrameKind::Report, CONDITION);
    frame.bytes().extend(bits.to_le_bytes());
    frame.finish()
}

pub(super) fn view_condition(head: &[u8]) -> Result<Condition, WireError> {
    let bytes = head.try_into().map_err(|_| WireError { type_name: "condition", bytes: head.len() })?;
    Ok(Condition(u32::from_le_bytes(bytes)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::condition::Reason;

    #[test]
    fn the_frame_keeps_its_bytes() {
        let (condition, mut bytes) = (Condition::from(Reason::Stalled) | Reason::Applying.into(), Vec::new());
        append_condition(&mut bytes, condition);
        assert!(bytes.windows(4).any(|window| window == [1, 2, 0, 0]));
        assert_eq!(view_condition(&[1, 2, 0, 0]), Ok(condition));
    }

    proptest! {
        #[test]
        fn any_four_bytes_are_read_and_no_other_length(bytes in prop::collection::vec(any::<u8>(), 0..9)) {
            prop_assert_eq!(view_condition(&bytes).is_ok(), bytes.len() == 4);
        }
    }
}
