//! Soft state: once a second, shard 0 of each node reports the groups that the node leads to all other nodes.
//!
//! A node that has won an election reports at its next tick too. So a node without a replica of that group can name its
//! leader within two ticks, or within four if the nodes have several shards.
//!
//! Invariants:
//! - Of two reports on a group, the one with the higher term wins. Within a term, the later one wins.
//! - A report expires after five intervals. A node that is silent for three does not count as alive.
//! - The state is bounded by the numbers of nodes and groups.
//! - From a reported topology, only the nodes and their addresses are used (`contacts.rs`), except in a repair.
//!
//! The cost is one short frame a second to at most 63 nodes, on existing links. An epidemic protocol would add delay
//! and save nothing at this size.
//! Safety never depends on reports: a replica checks a proof against its own log before it is dropped.

use std::collections::BTreeMap;

use ringraft_net::condition::Condition;
use ringraft_net::status_report::PeerNodeReport;
use ringraft_net::wire::{
    self, INVENTORY_SINCE, Inventory, Pins, REPORT_GROUPS_MAX, Report, ReportedGroup, Size, TransferWish,
    append_placement, append_zone,
};
use ringraft_raft::{EntryId, GroupId, Membership, NodeId};

use super::contacts::PeerTopologies;
use crate::group::membership::driver::logged_epoch;
use crate::ports::peers::Peers;
use crate::ports::protocol_error::PeerError;
use crate::ports::views::MembershipView;
use crate::shard::board::{KnownGroups, LedGroup, NodeBoard, Services};
use crate::shard::port::ShardPort;
use crate::shard::settings::ShardSettings;
use crate::snapshot::MEMBERS_MAX;
use crate::topology::LiveNode;

/// Report intervals after which a silent node no longer counts as alive.
const ALIVE_REPORTS: u64 = 3;

/// Report intervals after which information that was not repeated expires.
pub(super) const EXPIRY_REPORTS: u64 = 5;

/// Limit on received transfer requests that wait for the next tick.
const TRANSFER_REQUESTS_MAX: usize = 64;

/// The reports that shard 0 received from other nodes.
#[derive(Debug, Default)]
pub(in crate::shard) struct Gossip {
    reports: BTreeMap<NodeId, PeerReport>,
    groups: BTreeMap<u32, (u64, LedGroup)>,
    /// The zone that each node has reported, and the tick of that report.
    zones: BTreeMap<NodeId, (u64, String)>,
    /// Whether each node has reported the placement `even`, and the tick of that report.
    placements: BTreeMap<NodeId, (u64, bool)>,
    /// For each pinned group, the tick at which its leader reported the pin, and that leader.
    pins: BTreeMap<u32, (u64, NodeId)>,
    /// The condition that each node has reported for all its shards, this one too, and the tick of that report.
    conditions: BTreeMap<NodeId, (u64, Condition)>,
    /// The size that a leader has last reported for each group. A group without a leader keeps its size.
    sizes: BTreeMap<u32, Size>,
    transfer_requests: Vec<(GroupId, NodeId)>,
    /// Topologies that other nodes reported.
    pub(super) topologies: PeerTopologies,
    /// The request count at the last report.
    requests_reported: u64,
    /// Since the last tick, a report has named a later term of a group.
    has_heard_of_election: bool,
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

impl PeerReport {
    fn is_fresh(&self, ticks: u64, settings: &ShardSettings) -> bool {
        self.tick + settings.reports(ALIVE_REPORTS) >= ticks
    }
}

impl Gossip {
    fn record(&mut self, tick: u64, report: Report) -> Result<(), PeerError> {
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
            let before = self.groups.get(&led.view.group);
            self.has_heard_of_election |= before.is_none_or(|(_, before)| before.view.term < led.view.term);
            if before.is_none_or(is_newer) {
                self.groups.insert(led.view.group, (tick, led));
            }
        }
        Ok(())
    }

    /// Forgets a node's reported epoch after a reconnect: the node may have restarted with an older topology.
    pub(super) fn relinked(&mut self, node: NodeId) {
        if let Some(peer) = self.reports.get_mut(&node) {
            peer.epoch = 0;
        }
    }

    fn forget(&mut self, before: u64) {
        self.reports.retain(|_, peer| peer.tick >= before);
        self.groups.retain(|_, (tick, _)| *tick >= before);
        self.zones.retain(|_, (tick, _)| *tick >= before);
        self.placements.retain(|_, (tick, _)| *tick >= before);
        self.conditions.retain(|_, (tick, _)| *tick >= before);
        self.pins.retain(|_, (tick, _)| *tick >= before);
        self.topologies.forget(before);
    }

    /// Publishes the groups that this shard leads on the board: once a second, and after it has won an election.
    pub(in crate::shard) fn publish(&mut self, board: &mut NodeBoard, shard: &mut ShardPort<'_>) {
        let has_new_leader = std::mem::take(&mut shard.io.has_new_leader);
        let is_due = shard.settings.is_report_due(shard.ticks);
        if !has_new_leader && !is_due {
            return;
        }

        let leader = shard.settings.node;
        let leaders = shard.groups.iter().filter(|group| group.is_leader());
        let led = leaders.map(|group| {
            let epoch = logged_epoch(&group.state).unwrap_or(0);
            let peers = &shard.io.peers;
            LedGroup { leader, epoch, view: group.inspect(peers).membership(), behind: group.lagging(peers) }
        });
        board.publish_groups(shard.settings.shard, led.collect(), shard.groups.pinned());
        board.publish_inventory(shard.settings.shard, inventory_of(shard));
        board.has_new_leader |= has_new_leader;

        // The count stands for a rate, so it needs a whole interval.
        if is_due {
            let requests = shard.io.counters.requests_proposed + shard.io.counters.reads;
            board.publish_requests(shard.settings.shard, requests - self.requests_reported);
            self.requests_reported = requests;
        }
    }

    /// On shard 0: sends this node's report, expires old reports, and puts the received ones on the board.
    pub(super) fn exchange(&mut self, board: &mut NodeBoard, shard: &mut ShardPort<'_>) {
        let (ticks, settings) = (shard.ticks, shard.settings);
        for (group, to) in std::mem::take(&mut self.transfer_requests) {
            board.request_transfer(group, to);
        }

        // Clients wait for the name of a new leader, so that does not wait for the next interval.
        let must_report = std::mem::take(&mut board.has_new_leader) || settings.is_report_due(ticks);
        let has_heard_of_election = std::mem::take(&mut self.has_heard_of_election);

        if must_report || has_heard_of_election {
            self.forget(ticks.saturating_sub(settings.reports(EXPIRY_REPORTS)));
            debug_assert!(self.groups.len().max(self.pins.len()) <= settings.groups as usize, "groups bound the state");
            self.post(board);
        }
        if must_report {
            // The placement goes first: a node that reports without one agrees with nobody.
            let is_even = shard.settings.live.places_evenly;
            let inventory = board.inventory();
            for node in shard.io.peers.nodes().collect::<Vec<_>>() {
                shard.io.peers.send_frame(node, |out| append_placement(out, is_even));
                shard.io.peers.send_since(INVENTORY_SINCE, node, |out| inventory.append_frame(out));
            }
            self.on_inventory(settings.node, inventory, shard);
            self.report(board, settings, &mut shard.io.peers);
        }
    }

    /// Puts what the reports say on the board, for all shards of this node.
    fn post(&self, board: &mut NodeBoard) {
        let mut known: KnownGroups = self.groups.iter().map(|(group, (_, led))| (*group, led.clone())).collect();
        for led in board.led() {
            let group = led.view.group;
            if known.get(&group).is_none_or(|peer| peer.view.term <= led.view.term) {
                known.insert(group, led.clone()); // for the other shards of this node
            }
        }
        board.set_known(known);

        let last_resorts = self.reports.iter().filter(|(_, peer)| peer.leader_priority == 0);
        board.last_resorts = last_resorts.map(|(node, _)| *node).collect();
    }

    /// Reports the groups that this node leads to every peer. Peers that may lack the current topology get it too: they
    /// may not know the current leader of group 0, and could not link to it.
    fn report(&self, board: &NodeBoard, settings: &ShardSettings, peers: &mut Peers) {
        let groups: Vec<ReportedGroup> = board.led().map(reported).collect();
        let mut pages: Vec<Vec<ReportedGroup>> = groups.chunks(REPORT_GROUPS_MAX).map(<[_]>::to_vec).collect();
        if pages.is_empty() {
            pages.push(Vec::new()); // a node that leads nothing must still report that it is alive
        }
        let epoch = settings.topology.epoch();
        let reports = &self.reports;
        let knows = |node: &NodeId| reports.get(node).is_some_and(|peer| peer.epoch >= epoch);
        let (knowing, behind): (Vec<NodeId>, Vec<NodeId>) = peers.nodes().partition(knows);
        if !board.zone.is_empty() || settings.topology.zone(settings.node).is_some() {
            for node in knowing.iter().chain(&behind) {
                peers.send_frame(*node, |out| append_zone(out, &board.zone));
            }
        }
        let pins = Pins { node: settings.node.0, groups: board.pinned().collect() };
        for node in knowing.iter().chain(&behind).filter(|_| !pins.groups.is_empty()) {
            peers.send_frame(*node, |out| pins.append_frame(out));
        }
        for groups in pages {
            let mut report = Report {
                node: settings.node.0,
                epoch,
                release: String::from(env!("CARGO_PKG_VERSION")),
                requests_per_second: board.requests(),
                leader_priority: settings.leader_priority,
                groups,
                topology: String::new(),
                http_address: board.services().http.clone(),
                grpc_address: board.services().grpc.clone(),
            };
            peers.send_report(&knowing, &report);
            if !behind.is_empty() {
                report.topology = String::from_utf8_lossy(&settings.topology.encode()).into_owned();
                peers.send_report(&behind, &report);
            }
        }
    }

    /// Handles another node's report.
    pub(in crate::shard) fn on_report(
        &mut self,
        from: NodeId,
        report: wire::Report,
        shard: &ShardPort<'_>,
    ) -> Result<(), PeerError> {
        if shard.settings.shard != 0 || report.node != from.0 {
            return Err(PeerError::ForeignReport { from, node: report.node, shard: shard.settings.shard });
        }
        if let Some(group) = report.groups.iter().find(|group| group.group >= shard.settings.groups) {
            return Err(PeerError::UnknownGroup { from, group: group.group });
        }
        if report.epoch > shard.settings.topology.epoch() && !report.topology.is_empty() {
            let announced = shard.settings.decode(report.topology.as_bytes());
            let announced = announced.map_err(|error| PeerError::Topology { from, error })?;
            announced.into_iter().for_each(|topology| self.topologies.record(from, shard.ticks, topology));
        }
        self.record(shard.ticks, report)
    }

    /// Handles the zone that another node reports.
    pub(in crate::shard) fn on_zone(&mut self, from: NodeId, zone: String, shard: &ShardPort<'_>) {
        if shard.settings.shard == 0 && shard.settings.topology.node(from).is_some() {
            self.zones.insert(from, (shard.ticks, zone));
        }
    }

    /// Handles the placement that another node reports.
    pub(in crate::shard) fn on_placement(&mut self, from: NodeId, is_even: bool, shard: &ShardPort<'_>) {
        if shard.settings.shard == 0 && shard.settings.topology.node(from).is_some() {
            self.placements.insert(from, (shard.ticks, is_even));
        }
    }

    /// Handles the inventory of a node.
    pub(in crate::shard) fn on_inventory(&mut self, from: NodeId, inventory: Inventory, shard: &ShardPort<'_>) {
        if shard.settings.shard == 0 && shard.settings.topology.node(from).is_some() {
            self.conditions.insert(from, (shard.ticks, inventory.condition));
            self.sizes.extend(inventory.groups.into_iter().filter(|(group, _)| *group < shard.settings.groups));
        }
    }

    /// What a node has recently reported to speak against any of its shards.
    pub(super) fn condition(&self, node: NodeId) -> Option<Condition> {
        self.conditions.get(&node).map(|(_, condition)| *condition)
    }

    /// The size of a group; `None` if no leader has told it.
    pub(super) fn size(&self, group: u32) -> Option<Size> {
        self.sizes.get(&group).copied()
    }

    /// Whether a node has recently reported the placement `even`; `None` if it has reported none.
    pub(super) fn places_evenly(&self, node: NodeId) -> Option<bool> {
        self.placements.get(&node).map(|(_, is_even)| *is_even)
    }

    /// Whether a report of this node has arrived, and has not expired.
    pub(super) fn has_heard(&self, node: NodeId) -> bool {
        self.reports.contains_key(&node)
    }

    /// Handles the groups that are pinned to another node.
    pub(in crate::shard) fn on_pins(&mut self, from: NodeId, groups: Vec<u32>, shard: &ShardPort<'_>) {
        let known = groups.into_iter().filter(|group| *group < shard.settings.groups);
        self.pins.extend(known.map(|group| (group, (shard.ticks, from))));
    }

    /// The pinned groups of all nodes, each with its leader.
    pub(super) fn pins(&self, board: &NodeBoard, own: NodeId) -> BTreeMap<GroupId, NodeId> {
        let others = self.pins.iter().map(|(group, (_, node))| (GroupId(*group), *node));
        others.chain(board.pinned().map(|group| (GroupId(group), own))).collect()
    }

    /// The zones that other nodes have reported recently.
    pub(super) fn zones(&self) -> impl Iterator<Item = (NodeId, &str)> {
        self.zones.iter().map(|(node, (_, zone))| (*node, zone.as_str()))
    }

    /// Handles another node's request to transfer the leadership of a group that this node leads.
    pub(in crate::shard) fn on_transfer_request(
        &mut self,
        head: &[u8],
        shard: &ShardPort<'_>,
    ) -> Result<(), PeerError> {
        let TransferWish { group, to } = wire::view_transfer_wish(head)?;
        let transfer_requests = &mut self.transfer_requests;
        if transfer_requests.len() < TRANSFER_REQUESTS_MAX && group < shard.settings.groups {
            transfer_requests.push((GroupId(group), NodeId(to)));
        }
        Ok(())
    }

    /// The nodes that have reported recently, and this node.
    pub(super) fn alive(&self, ticks: u64, settings: &ShardSettings) -> Vec<LiveNode> {
        let live = |node, leader_priority| LiveNode { node, leader_priority };
        let fresh = self.reports.iter().filter(|(_, peer)| peer.is_fresh(ticks, settings));
        let others = fresh.map(|(node, peer)| live(*node, peer.leader_priority));
        others.chain([live(settings.node, settings.leader_priority)]).collect()
    }

    /// The status of the other nodes. Only shard 0 has this information.
    pub(in crate::shard) fn node_statuses(&self, ticks: u64, settings: &ShardSettings) -> Vec<PeerNodeReport> {
        let status = |(node, peer): (&NodeId, &PeerReport)| PeerNodeReport {
            node: node.0,
            alive: peer.is_fresh(ticks, settings),
            epoch: peer.epoch,
            release: peer.release.clone(),
            requests_per_second: peer.requests_per_second,
            leader_priority: peer.leader_priority,
            http_address: peer.services.http.clone(),
            grpc_address: peer.services.grpc.clone(),
        };
        self.reports.iter().map(status).collect()
    }
}

/// The condition of a shard, and the sizes of the groups that it leads.
fn inventory_of(shard: &ShardPort<'_>) -> Inventory {
    // A leader that is still applying its log may be far smaller than its group.
    let leaders = shard.groups.iter().filter(|group| group.has_taken_over());
    let groups = leaders.map(|group| {
        let machine = group.state.machine();
        (group.id().0, Size { memory_bytes: machine.data_bytes(), disk_bytes: machine.snapshot_bytes() })
    });
    Inventory { condition: shard.io.peers.table.own_condition, groups: groups.collect() }
}

/// Validates and converts a leader's report on a group.
fn led_group(leader: NodeId, group: ReportedGroup) -> Result<LedGroup, PeerError> {
    let lists = [&group.voters, &group.outgoing, &group.learners, &group.behind];
    if group.voters.is_empty() || lists.iter().any(|list| list.len() > MEMBERS_MAX) {
        return Err(PeerError::Members { from: leader, group: group.group });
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
    fn where_else_a_node_is_is_the_last_it_reported() {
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
