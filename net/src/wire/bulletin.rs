//! What a node knows of group 0, for a peer whose own replica is behind or cut off.
//!
//! ```text
//!   head of the `Report` frame:  users_version u64 | is_current u8 | length of users u32 | users | topology
//! ```
//! The numbers are little-endian.

use super::archive::WireError;
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds a `Bulletin`.
pub(super) const BULLETIN: u32 = 10;

/// Shard 0 sends this with each report, and before it refuses a peer that has another number of shards.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bulletin {
    /// The epoch of the users document that the sender enforces, plus 1; 0 while the sender does not know the users.
    pub users_version: u64,
    /// Whether the sender's replica of group 0 follows a leader, so that its users document is current.
    pub is_current: bool,
    /// The users document; empty unless the receiver may lack it.
    pub users: Vec<u8>,
    /// The text of the topology; empty except before a refusal.
    pub topology: Vec<u8>,
}

impl Bulletin {
    /// Appends the frame, and returns its length.
    pub fn append_frame(&self, out: &mut Vec<u8>) -> usize {
        let mut frame = frame::begin(out, FrameKind::Report, BULLETIN);
        frame.bytes().extend(self.users_version.to_le_bytes());
        frame.bytes().push(self.is_current.into());
        frame.bytes().extend((self.users.len() as u32).to_le_bytes());
        frame.bytes().extend(self.users.iter().chain(&self.topology));
        frame.finish()
    }
}

pub(super) fn view_bulletin(head: &[u8]) -> Result<Bulletin, WireError> {
    let read = || {
        let (version, rest) = head.split_first_chunk()?;
        let ([is_current @ (0 | 1), length @ ..], texts) = rest.split_first_chunk::<5>()? else { return None };
        let (users, topology) = texts.split_at_checked(u32::from_le_bytes(*length) as usize)?;
        Some(Bulletin {
            users_version: u64::from_le_bytes(*version),
            is_current: *is_current == 1,
            users: users.to_vec(),
            topology: topology.to_vec(),
        })
    };
    read().ok_or(WireError { type_name: "bulletin", bytes: head.len() })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::limits::Limits;

    fn head_of(bulletin: &Bulletin) -> Vec<u8> {
        let mut bytes = Vec::new();
        bulletin.append_frame(&mut bytes);
        let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
        assert_eq!(frame.correlation, 10);
        frame.head.to_vec()
    }

    #[test]
    fn the_bytes_are_golden() {
        let bulletin = Bulletin { users_version: 3, is_current: true, users: vec![7, 8], topology: vec![9] };
        assert_eq!(head_of(&bulletin), [3, 0, 0, 0, 0, 0, 0, 0, 1, 2, 0, 0, 0, 7, 8, 9]);
        assert_eq!(view_bulletin(&head_of(&bulletin)), Ok(bulletin));
    }

    proptest! {
        #[test]
        fn what_is_read_is_written_the_same(head in prop::collection::vec(prop_oneof![9 => Just(0), 1 => 0..4_u8], 0..20)) {
            prop_assert!(view_bulletin(&head).ok().is_none_or(|read| head_of(&read) == head));
        }
    }
}
