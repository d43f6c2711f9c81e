//! Predicts each node's share of the keys, with the engine's own placement of groups.
//!
//! The shares are uneven: every node holds group 0, as a voter or a learner, and the other groups are placed whole.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anyhow::Result;
use ringraft_engine::topology::{CONTROL_GROUP, GroupReport, LiveNode, PlanBounds, Topology, plan};
use ringraft_net::slots::{SLOTS, slots_of_group};
use ringraft_raft::{GroupId, NodeId};
use serde_json::{Value, json};

use super::plan::{Creation, PreparedNode};
use super::present::PresentNode;

/// The most planning rounds of the controller that are simulated. The placement settles after a few.
const ROUNDS_MAX: usize = 100;

/// A node of the cluster that is planned.
struct Member<'a> {
    id: u64,
    host: &'a str,
    /// Empty if the node has no zone.
    zone: &'a str,
}

/// The lines that state the shares in a cluster of the `present` and the `new` nodes. None of them is indented.
pub(super) fn describe(present: &[PresentNode], new: &[PreparedNode]) -> String {
    let old_members = present.iter().map(|node| Member { id: node.id, host: &node.host, zone: &node.values["zone"] });
    let new_members = new.iter().map(|node| Member {
        id: node.config.id,
        host: &node.host.name,
        zone: node.config.local().zone.0.as_str(),
    });
    let members: Vec<Member<'_>> = old_members.chain(new_members).collect();
    let groups = new[0].config.groups;
    let topology = match settled_topology(&members, groups, new[0].config.replication_factor) {
        Ok(topology) => topology,
        Err(error) => return format!("The nodes' shares of the keys cannot be predicted: {error}\n"),
    };
    let held: Vec<Vec<u32>> = members.iter().map(|member| groups_on(&topology, NodeId(member.id))).collect();
    if held.iter().all(|own| own.len() == groups as usize) {
        return String::from("Every node holds all the keys.\n");
    }
    let mut text = String::from("\nSize each machine for its share of the keys:\n");
    for (Member { id, host, .. }, own) in members.iter().zip(&held) {
        let percent = percent_of_keys(own, groups);
        let _ = writeln!(text, "node {id} ({host}) holds {} of {groups} groups, {percent:.0}% of the keys", own.len());
    }
    let has_zones = topology.zone(NodeId(members[0].id)).is_some();
    if has_zones || new[0].creation == Creation::Join {
        text.push_str(
            "These are estimates: zones and replaced nodes make the shares depend on the cluster's history.\n",
        );
    }
    text
}

/// The topology of a cluster of these members, once no group moves any more.
fn settled_topology(members: &[Member<'_>], groups: u32, replication_factor: u32) -> Result<Topology> {
    // Neither the addresses nor the number of shards affect the placement.
    let nodes = members.iter().map(|member| (NodeId(member.id), vec![format!("node-{}:7100", member.id)]));
    let initial = Topology::initial(nodes, groups, 1, replication_factor)?;
    // A cluster begins to use zones when all its nodes have one.
    if members.iter().any(|member| member.zone.is_empty()) {
        return Ok(initial);
    }
    let mut topology = with_zones(&initial, members)?;
    let alive: Vec<_> = members.iter().map(|member| LiveNode { node: NodeId(member.id), leader_priority: 1 }).collect();
    let bounds = PlanBounds { moves_max: groups as usize, transfers_max: 0 };
    for _ in 0..ROUNDS_MAX {
        let Some(next) = plan(&topology, &reports_at_rest(&topology), &alive, bounds).next else { break };
        topology = next;
    }
    Ok(topology)
}

/// Gives the nodes their zones. Outside the engine, only the topology's stored form can do that.
fn with_zones(topology: &Topology, members: &[Member<'_>]) -> Result<Topology> {
    let zones: BTreeMap<u64, &str> = members.iter().map(|member| (member.id, member.zone)).collect();
    let mut document: Value = serde_json::from_slice(&topology.encode())?;
    document["format"] = json!(2); // the first format with zones
    document["zones"] = json!(zones);
    Ok(Topology::decode(document.to_string().as_bytes())?)
}

/// What the leaders report when every group has the members that `topology` gives it.
fn reports_at_rest(topology: &Topology) -> Vec<GroupReport> {
    let groups = (0..topology.groups()).map(GroupId);
    let report = |(group, membership)| {
        let leader = topology.replicas(group)[0];
        GroupReport { group, term: 1, epoch: topology.epoch(), leader, membership, behind: Vec::new() }
    };
    groups.zip(topology.memberships()).map(report).collect()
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

    /// The number of groups on each node of a cluster with three replicas.
    fn loads(zones: &[&str], groups: u32) -> Vec<usize> {
        let members: Vec<_> = (1..).zip(zones).map(|(id, zone)| Member { id, host: "", zone }).collect();
        let topology = settled_topology(&members, groups, 3).unwrap();
        members.iter().map(|member| groups_on(&topology, NodeId(member.id)).len()).collect()
    }

    #[test]
    fn every_node_holds_group_0_and_other_groups_have_three_copies() {
        assert_eq!(loads(&[""; 3], 6), [6, 6, 6]);
        let six = loads(&[""; 6], 6);
        assert_eq!((six.iter().sum::<usize>(), six.iter().max()), (6 + 5 * 3, Some(&5)), "{six:?}");
    }

    #[test]
    fn each_of_three_zones_holds_every_group() {
        let loads_in_zones = loads(&["a", "a", "a", "b", "b", "c"], 12);
        let [a1, a2, a3, b1, b2, c] = loads_in_zones[..] else { panic!("{loads_in_zones:?}") };
        assert_eq!([a1 + a2 + a3, b1 + b2, c], [11 + 3, 11 + 2, 11 + 1], "{loads_in_zones:?}");
        assert_eq!(loads(&["a", "a", "a", "b", "b", ""], 12), loads(&[""; 6], 12), "one node has no zone");
    }
}
