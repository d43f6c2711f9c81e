//! Predicts each node's share of the keys, by running the engine's own controller through the cluster's history.
//!
//! The founders come to rest first, and then each further node joins, in the order of the ids. The files do not tell of
//! nodes that have left since. That matters to the ring and to zones, but not to the placement `even` without zones.
//!
//! The shares are uneven: every node holds group 0, as a voter or a learner, and the other groups are placed whole.

use std::fmt::Write as _;

use anyhow::Result;
use ringraft_engine::config::NodeConfig;
use ringraft_engine::topology::{CONTROL_GROUP, Placement, Topology};
use ringraft_net::slots::{SLOTS, slots_of_group};
use ringraft_raft::{GroupId, NodeId};

use super::plan::{Creation, PreparedNode};
use super::present::PresentNode;

/// A node of the cluster that is planned.
#[derive(Clone, Copy)]
struct Member<'a> {
    id: u64,
    host: &'a str,
    /// Empty if the node has no zone.
    zone: &'a str,
    is_even: bool,
    /// The number of nodes in its setting `peers`. Only a founder lists others.
    peers: usize,
    /// The node whose place it takes.
    replaces: Option<u64>,
}

impl<'a> Member<'a> {
    fn present(node: &'a PresentNode) -> Self {
        Self {
            id: node.id,
            host: &node.host,
            zone: &node.values["zone"],
            is_even: node.values["placement"] == Placement::Even.name(),
            peers: node.values["peers"].split(',').count(),
            replaces: None,
        }
    }

    fn prepared(node: &'a PreparedNode) -> Self {
        Self {
            id: node.config.id,
            host: &node.host.name,
            zone: node.config.zone.0.as_str(),
            is_even: node.config.placement == Placement::Even,
            peers: node.config.peers.0.len(),
            replaces: node.replaces.as_ref().map(|old| old.id),
        }
    }

    /// Addresses for the topology. They do not affect the placement.
    fn addresses(&self, shards: u16) -> Vec<String> {
        (1..=shards).map(|port| format!("node-{}:{port}", self.id)).collect()
    }
}

/// The lines that state the shares in a cluster of the `present` and the `new` nodes. None of them is indented.
pub(super) fn describe(present: &[PresentNode], new: &[PreparedNode]) -> String {
    let members: Vec<_> = present.iter().map(Member::present).chain(new.iter().map(Member::prepared)).collect();
    let topology = match settled_topology(&members, &new[0].config) {
        Ok(topology) => topology,
        Err(error) => return format!("The nodes' shares of the keys cannot be predicted: {error}\n"),
    };

    let groups = topology.groups();
    let held: Vec<Vec<u32>> = members.iter().map(|member| groups_on(&topology, NodeId(member.id))).collect();
    if held.iter().all(|own| own.len() == groups as usize) {
        return String::from("Every node holds all the keys.\n");
    }

    let mut text = String::from("\nSize each machine for its share of the keys:\n");
    for (Member { id, host, .. }, own) in members.iter().zip(&held) {
        let percent = percent_of_keys(own, groups);
        let _ = writeln!(text, "node {id} ({host}) holds {} of {groups} groups, {percent:.0}% of the keys", own.len());
    }

    // With `even` and without zones, every history leads to the same shares.
    let has_history = !present.is_empty() || new[0].creation == Creation::Restore;
    if has_zones(&topology) {
        text.push_str("These are estimates: with zones, the shares depend on the order in which groups move.\n");
    } else if has_history && agreed_placement(&members) != Some(Placement::Even) {
        text.push_str("These are estimates: unless all nodes have placement = \"even\", earlier changes count too.\n");
    }
    text
}

/// The topology of a cluster of these members, once no group moves any more. `config` has their shared settings.
fn settled_topology<'a>(members: &[Member<'a>], config: &NodeConfig) -> Result<Topology> {
    // A node that is replaced is no member any more. It was probably set up like its successor.
    let predecessor = |new: &Member<'a>| new.replaces.map(|id| Member { id, replaces: None, ..*new });
    let mut history: Vec<Member<'_>> = members.iter().copied().chain(members.iter().filter_map(predecessor)).collect();
    history.sort_by_key(|member| member.id);

    // The founders have the first ids. If all of them have left, the oldest member stands in for them.
    let last_founder = members.iter().map(|member| member.peers).max().unwrap_or(1) as u64;
    let founders = history.iter().filter(|member| member.id <= last_founder).count().max(1);
    let nodes = history[..founders].iter().map(|member| (NodeId(member.id), member.addresses(config.shards)));
    let initial = Topology::initial(nodes, config.groups, config.shards, config.replication_factor)?;
    let mut topology = come_to_rest(initial, &history[..founders])?;

    for (position, member) in history.iter().enumerate().skip(founders) {
        let (id, addresses) = (NodeId(member.id), member.addresses(config.shards));
        let joined = match member.replaces {
            Some(old) => topology.replace(NodeId(old), id, &addresses, 0)?,
            None => topology.add(id, &addresses, 0)?,
        };
        topology = come_to_rest(joined.unwrap_or(topology), &history[..=position])?;
    }
    Ok(topology)
}

/// Lets the controller work with the zones and the placement that these members report.
fn come_to_rest(mut topology: Topology, members: &[Member<'_>]) -> Result<Topology> {
    // A cluster begins to use zones when all its nodes have one.
    if has_zones(&topology) || members.iter().all(|member| !member.zone.is_empty()) {
        let zones = members.iter().map(|member| (NodeId(member.id), member.zone));
        topology = topology.with_zones(zones)?.unwrap_or(topology);
    }
    Ok(topology.at_rest(agreed_placement(members)))
}

fn has_zones(topology: &Topology) -> bool {
    topology.nodes().iter().any(|node| topology.zone(node.id).is_some())
}

/// The setting `placement`, if all members have the same.
fn agreed_placement(members: &[Member<'_>]) -> Option<Placement> {
    let is_even = members[0].is_even;
    let placement = if is_even { Placement::Even } else { Placement::Ring };
    members.iter().all(|member| member.is_even == is_even).then_some(placement)
}

/// The groups whose keys a node holds.
fn groups_on(topology: &Topology, node: NodeId) -> Vec<u32> {
    let holds = |group: GroupId| group == CONTROL_GROUP || topology.replicas(group).contains(&node);
    (0..topology.groups()).filter(|group| holds(GroupId(*group))).collect()
}

/// The percentage of all hash slots that belong to the groups in `held`, in a cluster of `groups` groups.
fn percent_of_keys(held: &[u32], groups: u32) -> f64 {
    let ranges = held.iter().map(|group| slots_of_group(*group, groups));
    let slots: f64 = ranges.map(|(first, last)| f64::from(last - first + 1)).sum();
    100.0 * slots / f64::from(SLOTS)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The founders of a cluster, one in each of these zones.
    fn founders<'a>(zones: &[&'a str], is_even: bool) -> Vec<Member<'a>> {
        let founder =
            |(id, zone): (u64, &&'a str)| Member { id, host: "", zone, is_even, peers: zones.len(), replaces: None };
        (1..).zip(zones).map(founder).collect()
    }

    /// The number of groups on each node of a cluster with three replicas.
    fn loads(members: &[Member<'_>], groups: u32, shards: u16) -> Vec<usize> {
        let topology = settled_topology(members, &NodeConfig { groups, shards, ..NodeConfig::default() }).unwrap();
        members.iter().map(|member| groups_on(&topology, NodeId(member.id)).len()).collect()
    }

    #[test]
    fn every_node_holds_group_0_and_other_groups_have_three_copies() {
        assert_eq!(loads(&founders(&[""; 3], false), 6, 1), [6, 6, 6]);
        let six = loads(&founders(&[""; 6], false), 6, 1);
        assert_eq!((six.iter().sum::<usize>(), six.iter().max()), (6 + 5 * 3, Some(&5)), "{six:?}");
    }

    #[test]
    fn each_of_three_zones_holds_every_group() {
        for is_even in [false, true] {
            let in_zones = |zones: &[&str]| loads(&founders(zones, is_even), 12, 2);
            let all = in_zones(&["a", "a", "a", "b", "b", "c"]);
            let [a1, a2, a3, b1, b2, c] = all[..] else { panic!("{all:?}") };
            assert_eq!([a1 + a2 + a3, b1 + b2, c], [11 + 3, 11 + 2, 11 + 1], "{all:?}");
            assert_eq!(in_zones(&["a", "a", "a", "b", "b", ""]), in_zones(&[""; 6]), "one node has no zone");
        }
    }

    #[test]
    fn none_of_six_even_nodes_with_four_shards_holds_more_than_55_percent() {
        let mut members = founders(&[""; 6], true);
        for founders in 1..=6 {
            members
                .iter_mut()
                .for_each(|member| member.peers = if member.id <= founders { founders as usize } else { 1 });
            assert_eq!(loads(&members, 24, 4), [13, 13, 13, 12, 12, 12], "{founders} founders");
        }
        assert!(percent_of_keys(&(0..13).collect::<Vec<_>>(), 24) <= 55.0);
    }

    #[test]
    fn a_node_that_disagrees_gets_no_groups() {
        let mut members = founders(&[""; 3], true);
        members.push(Member { id: 4, is_even: false, peers: 1, ..members[0] });
        assert_eq!(loads(&members, 12, 2), [12, 12, 12, 1]);
    }

    #[test]
    fn on_the_ring_a_replacement_gets_the_groups_of_its_predecessor() {
        let mut members = founders(&[""; 5], false);
        let before = loads(&members, 48, 1);
        members[1] = Member { id: 6, peers: 1, replaces: Some(2), ..members[1] };
        assert_eq!(loads(&members, 48, 1), before);
    }
}
