//! The zone of a node: a rack, a room or a site. Shard 0 sends it to its peers before each of its reports.
//!
//! The head of the `Report` frame is the name as text. An empty one means that the node has no zone.

use super::archive::WireError;
use crate::frame::{self, FrameKind};

/// The correlation of a `Report` frame that holds a zone.
pub(super) const ZONE: u32 = 8;

/// The longest name of a zone.
pub const ZONE_BYTES_MAX: usize = 63;

/// Whether a text may name a zone. The rule is that of a label value in Kubernetes, so the names of clouds fit.
#[must_use]
pub fn is_zone(name: &str) -> bool {
    (1..=ZONE_BYTES_MAX).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

/// Appends the frame, and returns its length.
pub fn append_zone(out: &mut Vec<u8>, zone: &str) -> usize {
    let mut frame = frame::begin(out, FrameKind::Report, ZONE);
    frame.bytes().extend_from_slice(zone.as_bytes());
    frame.finish()
}

pub(super) fn view_zone(head: &[u8]) -> Result<String, WireError> {
    let name = str::from_utf8(head).ok().filter(|name| name.is_empty() || is_zone(name));
    name.map(str::to_owned).ok_or(WireError { type_name: "zone", bytes: head.len() })
}

/// Warnings about likely mistakes in the zones of these nodes. An empty string means that a node has no zone.
pub fn zone_doubts(nodes: &[(u64, &str)]) -> impl Iterator<Item = String> + use<> {
    let zones = || nodes.iter().map(|(_, zone)| *zone).filter(|zone| !zone.is_empty());
    let of_case = zones().find_map(|one| {
        let other = zones().find(|other| *other != one && other.eq_ignore_ascii_case(one))?;
        Some(format!("{one} and {other} count as two zones: if they are one, spell them alike"))
    });
    let without = nodes.iter().find(|(_, zone)| zone.is_empty()).filter(|_| zones().next().is_some());
    let rule = "Zones begin to count only when every node has one: set its `zone`";
    of_case.into_iter().chain(without.map(|(node, _)| format!("node {node} has no zone, and others have. {rule}")))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::limits::Limits;
    use crate::wire::tagged::Tagged;

    proptest! {
        #[test]
        fn only_a_name_or_nothing_is_read(name in "[a-c1._ \"ü-]{0,3}|a{62,65}") {
            let mut bytes = Vec::new();
            append_zone(&mut bytes, &name);
            let read = Tagged::read(&frame::parse(&bytes, &Limits::PEER).unwrap().unwrap()).ok();
            let is_good = name.len() < 64 && !name.contains([' ', '"', 'ü']);
            prop_assert_eq!(read, is_good.then_some(Tagged::Zone(name)));
        }
    }
}
