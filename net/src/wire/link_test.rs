//! The messages by which a shard whose round trips are slow under load learns whether its peers' links are any faster.
//!
//! ```text
//!   suspect ── Request ──> tester ── Padding ──> other        only `Padding` is long
//!   suspect <── Result ─── tester <── Echo ───── other
//! ```
//!
//! The head of the `Report` frame is `node` and `time_us` as `u64`, `padding_bytes` as `u32`, and the step as one byte,
//! all little-endian. In `Padding`, that many further bytes follow.

use super::archive::WireError;
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds a `LinkTest`.
pub(super) const LINK_TEST: u32 = 15;

/// The most padding in one message.
pub const PADDING_BYTES_MAX: u32 = 256 << 10;

/// The four messages of a test, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkTestStep {
    /// The suspect asks a tester to send padding to its other peers.
    Request,
    /// The tester sends it.
    Padding,
    /// The other peer has received all of it.
    Echo,
    /// The tester tells the suspect how long that took.
    Result,
}

const STEPS: [LinkTestStep; 4] =
    [LinkTestStep::Request, LinkTestStep::Padding, LinkTestStep::Echo, LinkTestStep::Result];

/// One message of a test. It holds all that the next step needs, so only the suspect keeps any state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkTest {
    /// Which message this is.
    pub step: LinkTestStep,
    /// In `Padding` and `Echo` the suspect, and in `Result` the other peer.
    pub node: u64,
    /// In `Padding` and `Echo` the tester's clock when it sent the padding, and in `Result` the time until the echo.
    pub time_us: u64,
    /// The length of the padding.
    pub padding_bytes: u32,
}

impl LinkTest {
    /// Appends the frame, and returns its length.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, LINK_TEST);
        let bytes = frame.bytes();
        bytes.extend(self.node.to_le_bytes());
        bytes.extend(self.time_us.to_le_bytes());
        bytes.extend(self.padding_bytes.to_le_bytes());
        bytes.push(self.step as u8);

        bytes.resize(bytes.len() + self.carried_bytes(), 0);
        frame.finish()
    }

    fn carried_bytes(&self) -> usize {
        if self.step == LinkTestStep::Padding { self.padding_bytes as usize } else { 0 }
    }
}

pub(super) fn view_link_test(head: &[u8]) -> Result<LinkTest, WireError> {
    let read = || {
        let (node, rest) = head.split_first_chunk()?;
        let (time_us, rest) = rest.split_first_chunk()?;
        let (padding_bytes, rest) = rest.split_first_chunk()?;
        let (step, padding) = rest.split_first()?;

        let test = LinkTest {
            step: *STEPS.get(usize::from(*step))?,
            node: u64::from_le_bytes(*node),
            time_us: u64::from_le_bytes(*time_us),
            padding_bytes: u32::from_le_bytes(*padding_bytes),
        };
        let is_bounded = (1..=PADDING_BYTES_MAX).contains(&test.padding_bytes);
        (is_bounded && padding.len() == test.carried_bytes()).then_some(test)
    };
    read().ok_or(WireError { type_name: "test of a link", bytes: head.len() })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::limits::Limits;
    use crate::wire::tagged::Tagged;

    #[test]
    fn the_bytes_are_golden() {
        for (number, step) in (0..).zip(STEPS) {
            let test = LinkTest { step, node: 258, time_us: 3, padding_bytes: 2 };
            let mut bytes = Vec::new();
            test.append_frame(&mut bytes);
            let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
            assert_eq!(frame.correlation, 15);
            assert_eq!(frame.head[..21], [2, 1, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, number]);
            assert_eq!(frame.head[21..], *if number == 1 { &[0, 0][..] } else { &[] });
            assert_eq!(Tagged::read(&frame), Ok(Tagged::LinkTest(test)));
        }
    }

    proptest! {
        #[test]
        fn only_a_known_step_with_the_padding_that_it_names_is_read(
            step in 0..6_u8,
            named in prop_oneof![0..4_u32, PADDING_BYTES_MAX - 1..PADDING_BYTES_MAX + 2],
            length in 18..26_usize,
        ) {
            let mut head = [&[0; 16][..], &named.to_le_bytes(), &[step]].concat();
            head.resize(length, 0);
            let padding = if step == 1 { named as usize } else { 0 };
            let is_right = step < 4 && (1..=PADDING_BYTES_MAX).contains(&named) && length == 21 + padding;
            prop_assert_eq!(view_link_test(&head).is_ok(), is_right);
        }
    }
}
