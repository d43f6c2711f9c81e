//! The messages that travel in `Report` frames, whose correlation says which one it is.
//!
//! Invariants: a tag keeps its meaning and its archive. One that is given up, as tag 1 is, is never used again. A message
//! goes only to a side that speaks the protocol version which introduced it.

use super::archive::WireError;
use super::bulletin::{BULLETIN, Bulletin, view_bulletin};
use super::condition::{CONDITION, view_condition};
use super::health::{HEALTH, HealthReport, STATE_SIZES, StateSizes, view_health, view_state_sizes};
use super::inventory::{INVENTORY, Inventory, view_inventory};
use super::link_test::{LINK_TEST, LinkTest, view_link_test};
use super::oldest::{OLDEST_PROTOCOL, OldestProtocol, view_oldest_protocol};
use super::pins::{PINS, Pins, view_pins};
use super::placement::{PLACEMENT, view_placement};
use super::repair::{
    REPAIR_ANSWER, REPAIR_QUESTION, RepairAnswer, RepairQuestion, view_repair_answer, view_repair_question,
};
use super::report::{Report, view_report};
use super::standing::{LOG_TIME, LogTimeReading, STANDING, Standing, view_log_time, view_standing};
use super::stranded::{STRANDED, Stranded, view_stranded};
use super::witness::{
    CONFLICT, Conflict, LOG_POSITION, LogPosition, TESTIMONY, Testimony, view_conflict, view_log_position,
    view_testimony,
};
use super::zone::{ZONE, view_zone};
use crate::condition::Condition;
use crate::frame::{self, Frame, FrameKind};

/// The tag of `Tagged::Report`. A tag is the correlation id of a `Report` frame.
const REPORT: u32 = 0;
/// The tag of `Tagged::Writing`.
const WRITING: u32 = 11;
/// The tag of `Tagged::NoLeases`.
const NO_LEASES: u32 = 12;

/// Appends a `Writing` frame, and returns its length.
pub fn append_writing(out: &mut Vec<u8>) -> usize {
    frame::begin(out, FrameKind::Report, WRITING).finish()
}

/// Appends a `NoLeases` frame, and returns its length.
pub fn append_no_leases(out: &mut Vec<u8>) -> usize {
    frame::begin(out, FrameKind::Report, NO_LEASES).finish()
}

/// The content of a `Report` frame.
#[derive(Debug, PartialEq, Eq)]
pub enum Tagged {
    /// The status of a node and of the groups that it leads.
    Report(Report),
    /// A shard has discarded its log, and asks what it may have promised before.
    RepairQuestion(RepairQuestion),
    /// A peer's answer to a `RepairQuestion`.
    RepairAnswer(RepairAnswer),
    /// How well a shard could lead.
    Standing(Standing),
    /// The time of the log of a group.
    LogTime(LogTimeReading),
    /// The clock, the memory and the disk of a shard.
    Health(HealthReport),
    /// The state sizes of a shard's replicas.
    StateSizes(StateSizes),
    /// The zone of a node; empty if it has none.
    Zone(String),
    /// The groups whose leader an operator has chosen.
    Pins(Pins),
    /// What a node knows of the users and of the topology.
    Bulletin(Bulletin),
    /// The shard is writing a snapshot.
    Writing,
    /// The sending process serves no lease reads, so its followers need not promise it a lease.
    NoLeases,
    /// A replica needs a leader that it can reach.
    Stranded(Stranded),
    /// What a shard knows of the oldest protocol that any member speaks.
    OldestProtocol(OldestProtocol),
    /// A step of a test of how fast the links between other nodes are.
    LinkTest(LinkTest),
    /// The setting `placement` of a node.
    Placement {
        /// Whether it is `even`, and not `ring`.
        is_even: bool,
    },
    /// How far the sender's log is durable.
    LogPosition(LogPosition),
    /// What a shard remembers of the peer that has dialed it.
    Testimony(Testimony),
    /// The conflict because of which the sender keeps its copy, or `None` if it has none.
    Conflict(Option<Conflict>),
    /// What speaks against the sender.
    Condition(Condition),
    /// The condition of the sender's whole node, and the sizes of the groups that it leads.
    Inventory(Inventory),
}

impl Tagged {
    /// Reads a `Report` frame.
    ///
    /// # Errors
    /// The tag is unknown, or the head is malformed.
    pub fn read(frame: &Frame<'_>) -> Result<Self, WireError> {
        match frame.correlation {
            REPORT => view_report(frame.head).map(Self::Report),
            REPAIR_QUESTION => view_repair_question(frame.head).map(Self::RepairQuestion),
            REPAIR_ANSWER => view_repair_answer(frame.head).map(Self::RepairAnswer),
            STANDING => view_standing(frame.head).map(Self::Standing),
            LOG_TIME => view_log_time(frame.head).map(Self::LogTime),
            HEALTH => view_health(frame.head).map(Self::Health),
            STATE_SIZES => view_state_sizes(frame.head).map(Self::StateSizes),
            PINS => view_pins(frame.head).map(Self::Pins),
            BULLETIN => view_bulletin(frame.head).map(Self::Bulletin),
            WRITING if frame.head.is_empty() => Ok(Self::Writing),
            NO_LEASES if frame.head.is_empty() => Ok(Self::NoLeases),
            STRANDED => view_stranded(frame.head).map(Self::Stranded),
            OLDEST_PROTOCOL => view_oldest_protocol(frame.head).map(Self::OldestProtocol),
            LINK_TEST => view_link_test(frame.head).map(Self::LinkTest),
            PLACEMENT => view_placement(frame.head).map(|is_even| Self::Placement { is_even }),
            ZONE => view_zone(frame.head).map(Self::Zone),
            LOG_POSITION => view_log_position(frame.head).map(Self::LogPosition),
            TESTIMONY => view_testimony(frame.head).map(Self::Testimony),
            CONFLICT => view_conflict(frame.head).map(Self::Conflict),
            CONDITION => view_condition(frame.head).map(Self::Condition),
            INVENTORY => view_inventory(frame.head).map(Self::Inventory),
            _ => Err(WireError { type_name: "report of a known kind", bytes: frame.head.len() }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::Limits;

    #[test]
    fn the_tag_decides_how_a_head_is_read() {
        let mut bytes = Vec::new();
        let oldest = OldestProtocol { epoch: 1, generation: 2, at_least: 11, at_most: 11 };
        oldest.append_frame(&mut bytes);
        let frame = frame::parse(&bytes, &Limits::PEER).unwrap().unwrap();
        assert_eq!(Tagged::read(&frame), Ok(Tagged::OldestProtocol(oldest)));
        for correlation in [1, REPAIR_QUESTION, WRITING, NO_LEASES, u32::MAX] {
            assert!(Tagged::read(&Frame { correlation, ..frame }).is_err(), "{correlation}");
        }
    }
}
