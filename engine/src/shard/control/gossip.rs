//! Soft state: once a second, shard 0 of each node reports the groups that the node leads to all other nodes.
//!
//! Invariants:
//! - Of two reports on a group, the one with the higher term wins. Within a term, the later one wins.
//! - A report expires after five intervals. A node that is silent for three does not count as alive.
//! - The state is bounded by the numbers of nodes and groups.
//! - From a reported topology, only the nodes and their addresses are used (`contacts.rs`).
//!
//! The cost is one short frame a second to at most 63 nodes, on existing links. An epidemic protocol would add delay
//! and save nothing at this size.
//! Safety never depends on reports: a replica checks a proof against its own log before it is dropped.

use std::collections::BTreeMap;

use ringraft_net::slots;
use ringraft_net::wire::{self, REPORT_GROUPS_MAX, Report, ReportedGroup, TransferWish};
use ringraft_raft::{EntryId, GroupId, Membership, NodeId};
use ringraft_wal::Disk;

use super::super::Shard;
use super::super::board::{KnownGroups, LedGroup, NodeBoard, Services};
use super::contacts::{Contact, PeerTopologies};
use crate::group::membership::driver::logged_epoch;
use crate::ports::views::MembershipView;
use crate::snapshot::MEMBERS_MAX;
use crate::topology::LiveNode;

/// Report intervals after which a silent node no longer counts as alive.
const ALIVE_REPORTS: u64 = 3;

/// Report intervals after which information that was not repeated expires.
const KEPT_REPORTS: u64 = 5;

/// Report intervals from a new link until every shard knows the leaders behind it: one for an election, one until the
/// leader's shard publishes it, one until its node reports it, and one until shard 0 here passes it on.
const FIRST_REPORTS: u64 = 4;

/// Limit on received transfer requests that wait for the next tick.
const TRANSFER_REQUESTS_MAX: usize = 64;

/// The reports that shard 0 received from other nodes.
#[derive(Debug, Default)]
pub(super) struct Gossip {
    reports: BTreeMap<NodeId, PeerReport>,
    groups: BTreeMap<u32, (u64, LedGroup)>,
    transfer_requests: Vec<(GroupId, NodeId)>,
    /// Topologies that other nodes reported.
    topologies: PeerTopologies,
}

/// Another node's latest report about itself.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PeerReport {
    tick: u64,
    epoch: u64,
    release: String,
    requests_per_second: u64,
    leader_priority: u32,
    services: Services,
}

/// The status of another node.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct NodeStatus {
    /// The node.
    pub node: u64,
    /// Whether it has reported recently.
    pub alive: bool,
    /// Epoch of the topology it knows.
    pub epoch: u64,
    /// Its release.
    pub release: String,
    /// Requests per second.
    pub requests_per_second: u64,
    /// Among the nodes that could lead a group, those with the highest priority are preferred.
    pub leader_priority: u32,
    /// Its HTTP address; empty if it has none.
    pub http_address: String,
    /// Its gRPC address; empty if it has none.
    pub grpc_address: String,
}

/// The status of a group that has no replica here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct ElsewhereStatus {
    /// The group.
    pub group: u32,
    /// Its leader.
    pub leader: u64,
    /// The leader's term.
    pub term: u64,
}

impl Gossip {
    fn record(&mut self, tick: u64, report: Report) -> Result<(), String> {
        let leader = NodeId(report.node);
        let peer = PeerReport {
            tick,
            epoch: report.epoch,
            release: report.release,
            requests_per_second: report.requests_per_second,
            leader_priority: report.leader_priority,
            services: Services { http: report.http_address, grpc: report.grpc_address },
        };
        self.reports.insert(leader, peer);
        for group in report.groups {
            let led = led_group(leader, group)?;
            let is_newer = |(_, before): &(u64, LedGroup)| before.view.term <= led.view.term;
            if self.groups.get(&led.view.group).is_none_or(is_newer) {
                self.groups.insert(led.view.group, (tick, led));
            }
        }
        Ok(())
    }

    /// Forgets a node's reported epoch after a reconnect: the node may have restarted with an older topology.
    fn relinked(&mut self, node: NodeId) {
        if let Some(peer) = self.reports.get_mut(&node) {
            peer.epoch = 0;
        }
    }

    fn forget(&mut self, before: u64) {
        self.reports.retain(|_, peer| peer.tick >= before);
        self.groups.retain(|_, (tick, _)| *tick >= before);
        self.topologies.forget(before);
    }
}

/// Validates and converts a leader's report on a group.
fn led_group(leader: NodeId, group: ReportedGroup) -> Result<LedGroup, String> {
    let lists = [&group.voters, &group.outgoing, &group.learners, &group.behind];
    if group.voters.is_empty() || lists.iter().any(|list| list.len() > MEMBERS_MAX) {
        return Err(format!("node {leader} reports impossible members of group {}", group.group));
    }
    let nodes = |ids: Vec<u64>| ids.into_iter().map(NodeId).collect::<Vec<_>>();
    let view = MembershipView {
        group: group.group,
        leads: true,
        term: group.term,
        members: Membership::with(nodes(group.voters), nodes(group.outgoing), nodes(group.learners)),
        index: group.membership_index,
        committed: EntryId { term: group.committed_term, index: group.committed_index },
    };
    Ok(LedGroup { leader, epoch: group.epoch, view, behind: nodes(group.behind) })
}

fn reported(led: &LedGroup) -> ReportedGroup {
    let numbers = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect();
    let members = &led.view.members;
    ReportedGroup {
        group: led.view.group,
        term: led.view.term,
        epoch: led.epoch,
        voters: numbers(members.voters()),
        outgoing: numbers(members.outgoing()),
        learners: numbers(members.learners()),
        membership_index: led.view.index,
        behind: numbers(&led.behind),
        committed_term: led.view.committed.term,
        committed_index: led.view.committed.index,
    }
}

impl<D: Disk> Shard<D> {
    /// Publishes the groups that this shard leads on the board.
    pub(super) fn publish(&mut self, board: &mut NodeBoard) {
        let leader = self.settings.node;
        let leaders = self.groups.iter().filter(|group| group.is_leader());
        let led = leaders.map(|group| {
            let epoch = logged_epoch(&group.state).unwrap_or(0);
            LedGroup { leader, epoch, view: group.inspect().membership(), behind: group.members.lagging(group.core()) }
        });
        let led: Vec<LedGroup> = led.collect();
        let requests = self.io.counters.requests_proposed + self.io.counters.reads;
        let since = requests - std::mem::replace(&mut self.control.requests_reported, requests);
        board.publish(self.settings.shard, led, since);
    }

    /// On shard 0: sends this node's report, expires old reports, and puts the received ones on the board.
    pub(super) fn tell_and_forget(&mut self, board: &mut NodeBoard) {
        for (group, to) in std::mem::take(&mut self.control.gossip.transfer_requests) {
            board.request_transfer(group, to);
        }
        if !self.is_report_due() {
            return;
        }
        let period = u64::from(self.settings.report_ticks.max(1));
        self.control.gossip.forget(self.ticks.saturating_sub(KEPT_REPORTS * period));
        let mut known: KnownGroups =
            self.control.gossip.groups.iter().map(|(group, (_, led))| (*group, led.clone())).collect();
        for led in board.led() {
            let group = led.view.group;
            if known.get(&group).is_none_or(|peer| peer.view.term <= led.view.term) {
                known.insert(group, led.clone()); // for the other shards of this node
            }
        }
        board.set_known(known);
        self.report(board);
    }

    /// Reports the groups that this node leads to every peer. Peers that may lack the current topology get it too: they
    /// may not know the current leader of group 0, and could not link to it.
    fn report(&mut self, board: &NodeBoard) {
        let groups: Vec<ReportedGroup> = board.led().map(reported).collect();
        let mut pages: Vec<Vec<ReportedGroup>> = groups.chunks(REPORT_GROUPS_MAX).map(<[_]>::to_vec).collect();
        if pages.is_empty() {
            pages.push(Vec::new()); // a node that leads nothing must still report that it is alive
        }
        let epoch = self.settings.topology.epoch();
        let reports = &self.control.gossip.reports;
        let knows = |node: &NodeId| reports.get(node).is_some_and(|peer| peer.epoch >= epoch);
        let (knowing, behind): (Vec<NodeId>, Vec<NodeId>) = self.io.peers.nodes().partition(knows);
        for groups in pages {
            let mut report = Report {
                node: self.settings.node.0,
                epoch,
                release: String::from(env!("CARGO_PKG_VERSION")),
                requests_per_second: board.requests(),
                leader_priority: self.settings.leader_priority,
                groups,
                topology: String::new(),
                http_address: board.services().http.clone(),
                grpc_address: board.services().grpc.clone(),
            };
            self.io.peers.send_report(&knowing, &report);
            if !behind.is_empty() {
                report.topology = String::from_utf8_lossy(&self.settings.topology.encode()).into_owned();
                self.io.peers.send_report(&behind, &report);
            }
        }
    }

    /// Handles a new or re-established link, before the peers know of it. A link that flaps brings no news.
    pub(in crate::shard) fn await_report_of(&mut self, node: NodeId) {
        self.control.gossip.relinked(node);
        let forgotten_at = self.control.linked_at + KEPT_REPORTS * u64::from(self.settings.report_ticks.max(1));
        if self.ticks >= forgotten_at || !self.io.peers.was_linked(node) {
            self.control.awaits_since = self.ticks;
        }
        self.control.linked_at = self.ticks;
    }

    /// Whether some group may have a leader whose first report is still on its way here.
    pub(in crate::shard) fn awaits_reports(&self) -> bool {
        let period = u64::from(self.settings.report_ticks.max(1));
        self.ticks < self.control.awaits_since + FIRST_REPORTS * period
            && (0..self.settings.groups).any(|group| self.known_leader(GroupId(group)).is_none())
    }

    /// Whether the topologies reported by other nodes have changed.
    pub(super) fn has_new_contacts(&mut self) -> bool {
        self.control.gossip.topologies.is_news(self.settings.topology.epoch())
    }

    /// This shard's contacts, from its topology and from the reports of other nodes.
    pub(super) fn find_contacts(&self) -> Vec<Contact> {
        let Self { settings, control, .. } = self;
        control.gossip.topologies.contacts(&settings.topology, settings.node, settings.shard)
    }

    /// Handles another node's report.
    pub(in crate::shard) fn on_report(&mut self, from: NodeId, head: &[u8]) -> Result<(), String> {
        let report = wire::view_report(head).map_err(|error| error.to_string())?;
        if self.settings.shard != 0 || report.node != from.0 {
            return Err(format!("node {from} sent a report of node {} to shard {}", report.node, self.settings.shard));
        }
        if let Some(group) = report.groups.iter().find(|group| group.group >= self.settings.groups) {
            return Err(format!("node {from} reports group {}, which does not exist", group.group));
        }
        if report.epoch > self.settings.topology.epoch() && !report.topology.is_empty() {
            let announced = self.settings.decode(report.topology.as_bytes());
            let announced =
                announced.map_err(|error| format!("node {from} sent a topology that cannot be used: {error}"))?;
            self.control.gossip.topologies.record(from, self.ticks, announced);
        }
        self.control.gossip.record(self.ticks, report)
    }

    /// Handles another node's request to transfer the leadership of a group that this node leads.
    pub(in crate::shard) fn on_transfer_request(&mut self, head: &[u8]) -> Result<(), String> {
        let TransferWish { group, to } = wire::view_transfer_wish(head).map_err(|error| error.to_string())?;
        let transfer_requests = &mut self.control.gossip.transfer_requests;
        if transfer_requests.len() < TRANSFER_REQUESTS_MAX && group < self.settings.groups {
            transfer_requests.push((GroupId(group), NodeId(to)));
        }
        Ok(())
    }

    /// The nodes that have reported recently, and this node.
    pub(super) fn alive(&self) -> Vec<LiveNode> {
        let live = |node, leader_priority| LiveNode { node, leader_priority };
        let fresh = self.control.gossip.reports.iter().filter(|(_, peer)| self.is_fresh(peer));
        let others = fresh.map(|(node, peer)| live(*node, peer.leader_priority));
        others.chain([live(self.settings.node, self.settings.leader_priority)]).collect()
    }

    fn is_fresh(&self, peer: &PeerReport) -> bool {
        peer.tick + ALIVE_REPORTS * u64::from(self.settings.report_ticks.max(1)) >= self.ticks
    }

    /// The status of the other nodes. Only shard 0 has this information.
    pub(in crate::shard) fn node_statuses(&self) -> Vec<NodeStatus> {
        let status = |(node, peer): (&NodeId, &PeerReport)| NodeStatus {
            node: node.0,
            alive: self.is_fresh(peer),
            epoch: peer.epoch,
            release: peer.release.clone(),
            requests_per_second: peer.requests_per_second,
            leader_priority: peer.leader_priority,
            http_address: peer.services.http.clone(),
            grpc_address: peer.services.grpc.clone(),
        };
        self.control.gossip.reports.iter().map(status).collect()
    }

    /// The groups of this shard that have no replica here, but a reported leader.
    pub(in crate::shard) fn elsewhere(&self) -> Vec<ElsewhereStatus> {
        let here = |group: u32| slots::shard_of_group(group, self.settings.shards) == self.settings.shard;
        let absent = |group: u32| self.groups.get(GroupId(group)).is_none();
        let known = self.control.known.iter().filter(|(group, _)| here(**group) && absent(**group));
        known.map(|(group, led)| ElsewhereStatus { group: *group, leader: led.leader.0, term: led.view.term }).collect()
    }

    /// The addresses of this node's gateway.
    pub(in crate::shard) fn services(&self) -> &Services {
        &self.control.services
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(node: u64, term: u64, voters: &[u64]) -> Report {
        let group = ReportedGroup { group: 3, term, voters: voters.to_vec(), ..ReportedGroup::default() };
        Report { node, groups: vec![group], ..Report::default() }
    }

    #[test]
    fn the_later_term_counts_and_what_is_old_is_forgotten() {
        let mut gossip = Gossip::default();
        gossip.record(10, report(1, 5, &[1, 2])).unwrap();
        gossip.record(11, report(2, 4, &[2])).unwrap();
        assert_eq!(gossip.groups[&3].1.leader, NodeId(1), "an earlier leader does not know that it is one no more");
        gossip.record(12, report(2, 6, &[2])).unwrap();
        gossip.record(13, report(2, 6, &[2, 3])).unwrap();
        assert_eq!(gossip.groups[&3].1.view.members.voters(), [NodeId(2), NodeId(3)]);
        gossip.forget(13);
        assert_eq!((gossip.reports.len(), gossip.groups.len()), (1, 1));
        gossip.forget(14);
        assert_eq!((gossip.reports.len(), gossip.groups.len()), (0, 0));
    }

    #[test]
    fn where_else_a_node_is_is_the_last_it_told() {
        let mut gossip = Gossip::default();
        for http in ["a:80", "b:80"] {
            let (http_address, grpc_address) = (http.to_owned(), String::new());
            gossip.record(10, Report { node: 1, http_address, grpc_address, ..Report::default() }).unwrap();
        }
        let expected = Services { http: String::from("b:80"), grpc: String::new() };
        assert_eq!(gossip.reports[&NodeId(1)].services, expected);
    }

    #[test]
    fn what_is_reported_comes_out_as_it_went_in_and_is_bounded() {
        let members = Membership::with(vec![NodeId(1), NodeId(2)], vec![NodeId(2), NodeId(3)], vec![NodeId(9)]);
        let committed = EntryId { term: 7, index: 44 };
        let view = MembershipView { group: 3, leads: true, term: 7, members, index: 40, committed };
        let led = LedGroup { leader: NodeId(1), epoch: 5, view, behind: vec![NodeId(9)] };
        assert_eq!(led_group(NodeId(1), reported(&led)).unwrap(), led);
        assert!(led_group(NodeId(1), ReportedGroup::default()).is_err(), "nobody votes");
        let many: Vec<u64> = (1..=MEMBERS_MAX as u64 + 1).collect();
        assert!(led_group(NodeId(1), ReportedGroup { voters: many, ..ReportedGroup::default() }).is_err());
    }
}
