//! `CLUSTER`: the topology in the terms of Redis Cluster.
//!
//! ```text
//!   Redis Cluster          here
//!   node                   one shard of one node: an address
//!   master                 a shard that leads a group; it owns the slots of all groups that it leads
//!   replica of a master    a shard that leads no group; its master leads the first group that it could hold
//! ```
//! A shard can lead some groups and follow in others. Clients do not expect that, so each shard is shown with one role.

use ringraft_net::redis::{Version, Words, reply};
use ringraft_net::slots::{self, SLOTS};
use ringraft_net::wire::Topology;

use super::table::refuse_part;

/// The reachable part of the cluster.
pub(super) struct Reachable {
    pub(super) topology: Topology,
    /// The node shown as the leader of each group.
    pub(super) shown: Vec<Option<u64>>,
}

/// One address of the cluster.
#[derive(Debug, PartialEq, Eq)]
struct Endpoint {
    node: u64,
    shard: u16,
    host: String,
    port: u16,
    /// Inclusive slot ranges, in ascending order.
    slots: Vec<(u16, u16)>,
    /// Groups that it leads.
    groups: usize,
    /// The index of its master among the endpoints, if it leads no group.
    master: Option<usize>,
}

impl Endpoint {
    /// Forty hexadecimal digits, as clients expect them.
    fn id(&self) -> String {
        format!("{:024x}{:016x}", self.shard, self.node)
    }
}

/// An address as `MOVED` names it: clients split it at the last colon.
pub(super) fn plain(address: &str) -> String {
    let (host, port) = split(address);
    format!("{host}:{port}")
}

fn split(address: &str) -> (String, u16) {
    let (host, port) = ringraft_net::address::split(address).unwrap_or((address, 0));
    (host.trim_matches(['[', ']']).to_owned(), port)
}

fn endpoints(Reachable { topology, shown }: &Reachable) -> Vec<Endpoint> {
    let mut endpoints: Vec<Endpoint> = Vec::new();
    for node in &topology.nodes {
        for (shard, address) in (0..topology.shards).zip(&node.addresses) {
            let (host, port) = split(address);
            endpoints.push(Endpoint { node: node.node, shard, host, port, slots: Vec::new(), groups: 0, master: None });
        }
    }
    let find_endpoint = |endpoints: &[Endpoint], leader: u64, shard: u16| {
        endpoints.iter().position(|endpoint| (endpoint.node, endpoint.shard) == (leader, shard))
    };
    let mut masters = vec![None; usize::from(topology.shards)];
    for (group, leader) in (0..).zip(shown) {
        let shard = slots::shard_of_group(group, topology.shards);
        let Some(index) = leader.and_then(|leader| find_endpoint(&endpoints, leader, shard)) else { continue };
        masters[usize::from(shard)].get_or_insert(index);
        let (first, last) = slots::slots_of_group(group, topology.groups);
        endpoints[index].groups += 1;
        match endpoints[index].slots.last_mut() {
            Some((_, end)) if *end + 1 == first => *end = last,
            _ => endpoints[index].slots.push((first, last)),
        }
    }
    for endpoint in endpoints.iter_mut().filter(|endpoint| endpoint.slots.is_empty()) {
        endpoint.master = masters[usize::from(endpoint.shard)];
    }
    endpoints
}

/// Whether the answer to `CLUSTER ...` shows a client which addresses are masters.
pub(super) fn names_masters(words: &Words<'_>) -> bool {
    let part = words.get(1).unwrap_or_default();
    ["SLOTS", "SHARDS", "NODES"].iter().any(|name| part.eq_ignore_ascii_case(name.as_bytes()))
}

/// Answers `CLUSTER ...` for the shard `own` of a node.
pub(super) fn answer(reachable: &Reachable, own: (u64, u16), words: &Words<'_>, version: Version, out: &mut Vec<u8>) {
    let endpoints = endpoints(reachable);
    let me = || endpoints.iter().find(|endpoint| (endpoint.node, endpoint.shard) == own);
    match (words.get(1).unwrap_or_default().to_ascii_uppercase().as_slice(), words.len()) {
        (b"SLOTS", 2) => answer_slots(&endpoints, out),
        (b"SHARDS", 2) => answer_shards(&endpoints, version, out),
        (b"NODES", 2) => reply::bulk(out, nodes(&endpoints, own).as_bytes()),
        (b"INFO", 2) => reply::bulk(out, info(&reachable.topology, &endpoints).as_bytes()),
        (b"MYSHARDID", 2) => {
            let master = me().map(|own| own.master.map_or(own, |index| &endpoints[index]));
            reply::bulk(out, master.map(Endpoint::id).unwrap_or_default().as_bytes());
        }
        (b"MYID", 2) => reply::bulk(out, me().map(Endpoint::id).unwrap_or_default().as_bytes()),
        (b"KEYSLOT", 3) => reply::integer(out, slots::slot(words.get(2).unwrap_or_default()).into()),
        (b"MEET" | b"FORGET" | b"ADDSLOTS" | b"DELSLOTS" | b"SETSLOT" | b"FAILOVER" | b"REPLICATE" | b"RESET", _) => {
            reply::error(out, "ERR ringraft moves slots by itself: `ringraft node` adds and removes nodes");
        }
        (other, _) => refuse_part("CLUSTER", other, out),
    }
}

/// The slot ranges in ascending order, each with the index of its master.
fn ranges(endpoints: &[Endpoint]) -> Vec<((u16, u16), usize)> {
    let all = endpoints.iter().enumerate();
    let mut ranges: Vec<_> =
        all.flat_map(|(index, found)| found.slots.iter().map(move |range| (*range, index))).collect();
    ranges.sort_unstable();
    ranges
}

fn replicas(endpoints: &[Endpoint], master: usize) -> impl Iterator<Item = &Endpoint> + Clone {
    endpoints.iter().filter(move |endpoint| endpoint.master == Some(master))
}

/// The slot ranges, and whether each one lists its master's replicas.
///
/// When a replica takes over a slot, clients demote the old master to a replica and stop sending it requests. That is
/// wrong if the master still leads another group. So a master of several groups lists its replicas only for its last
/// slot. Clients still learn of them, but rarely see them take over exactly that slot.
fn advertised_ranges(endpoints: &[Endpoint]) -> Vec<((u16, u16), usize, bool)> {
    let mut advertised = Vec::new();
    for ((first, last), master) in ranges(endpoints) {
        let Endpoint { slots, groups, .. } = &endpoints[master];
        if *groups == 1 {
            advertised.push(((first, last), master, true));
            continue;
        }
        let is_last = slots.last() == Some(&(first, last));
        let end = if is_last { last.checked_sub(1) } else { Some(last) };
        advertised.extend(end.filter(|end| *end >= first).map(|end| ((first, end), master, false)));
        advertised.extend(is_last.then_some(((last, last), master, true)));
    }
    advertised
}

fn answer_slots(endpoints: &[Endpoint], out: &mut Vec<u8>) {
    let ranges = advertised_ranges(endpoints);
    reply::array(out, ranges.len());
    for ((first, last), master, has_replicas) in ranges {
        let replicas = replicas(endpoints, master).filter(move |_| has_replicas);
        reply::array(out, 3 + replicas.clone().count());
        reply::integer(out, first.into());
        reply::integer(out, last.into());
        for endpoint in std::iter::once(&endpoints[master]).chain(replicas) {
            reply::array(out, 4);
            reply::bulk(out, endpoint.host.as_bytes());
            reply::integer(out, endpoint.port.into());
            reply::bulk(out, endpoint.id().as_bytes());
            reply::array(out, 0);
        }
    }
}

fn answer_shards(endpoints: &[Endpoint], version: Version, out: &mut Vec<u8>) {
    let masters: Vec<usize> = (0..endpoints.len()).filter(|index| !endpoints[*index].slots.is_empty()).collect();
    reply::array(out, masters.len());
    for master in masters {
        reply::map(out, 2, version);
        reply::bulk(out, b"slots");
        reply::array(out, 2 * endpoints[master].slots.len());
        for (first, last) in &endpoints[master].slots {
            reply::integer(out, (*first).into());
            reply::integer(out, (*last).into());
        }
        reply::bulk(out, b"nodes");
        let replicas = replicas(endpoints, master);
        reply::array(out, 1 + replicas.clone().count());
        for endpoint in std::iter::once(&endpoints[master]).chain(replicas) {
            let role = if endpoint.master.is_none() { "master" } else { "replica" };
            reply::map(out, 7, version);
            for (name, text) in [
                ("id", endpoint.id().as_str()),
                ("ip", &endpoint.host),
                ("endpoint", &endpoint.host),
                ("role", role),
                ("health", "online"),
            ] {
                reply::bulk(out, name.as_bytes());
                reply::bulk(out, text.as_bytes());
            }
            for (name, number) in [("port", endpoint.port.into()), ("replication-offset", 0)] {
                reply::bulk(out, name.as_bytes());
                reply::integer(out, number);
            }
        }
    }
}

/// A line for each address: id, address, role, master, times, epoch, link, slots.
fn nodes(endpoints: &[Endpoint], own: (u64, u16)) -> String {
    let mut text = String::new();
    for endpoint in endpoints {
        let myself = if (endpoint.node, endpoint.shard) == own { "myself," } else { "" };
        let master = endpoint.master.map(|index| endpoints[index].id());
        let role = if master.is_some() { "slave" } else { "master" };
        let (id, host, port) = (endpoint.id(), &endpoint.host, endpoint.port);
        let master = master.as_deref().unwrap_or("-");
        text.push_str(&format!("{id} {host}:{port}@{port} {myself}{role} {master} 0 0 1 connected"));
        for (first, last) in &endpoint.slots {
            let range = if first == last { format!(" {first}") } else { format!(" {first}-{last}") };
            text.push_str(&range);
        }
        text.push('\n');
    }
    text
}

fn info(topology: &Topology, endpoints: &[Endpoint]) -> String {
    let size = |group| {
        let (first, last) = slots::slots_of_group(group, topology.groups);
        usize::from(last - first) + 1
    };
    let led = (0..).zip(&topology.leaders).filter(|(_, leader)| leader.is_some());
    let served: usize = led.map(|(group, _)| size(group)).sum();
    let state = if served == usize::from(SLOTS) { "ok" } else { "fail" };
    let masters = endpoints.iter().filter(|endpoint| !endpoint.slots.is_empty()).count();
    let (known, epoch) = (endpoints.len(), topology.epoch);
    format!(
        "cluster_enabled:1\r\ncluster_state:{state}\r\ncluster_slots_assigned:{served}\r\ncluster_slots_ok:{served}\r\n\
         cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:{known}\r\ncluster_size:{masters}\r\n\
         cluster_current_epoch:{epoch}\r\ncluster_my_epoch:{epoch}\r\n"
    )
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::NodeInfo;

    use super::*;

    /// Three nodes of two shards with six groups, of which node 1 leads the first four, node 2 the fifth, and nobody the last.
    fn topology() -> Reachable {
        let node = |node: u64| {
            let addresses = [7_000, 7_001].map(|port| format!("10.0.0.{node}:{port}")).to_vec();
            NodeInfo { node, addresses }
        };
        let leaders = vec![Some(1), Some(1), Some(1), Some(1), Some(2), None];
        let shown = leaders.clone();
        Reachable {
            topology: Topology { epoch: 3, groups: 6, shards: 2, nodes: vec![node(1), node(2), node(3)], leaders },
            shown,
        }
    }

    #[test]
    fn each_address_has_one_role() {
        let endpoints = endpoints(&topology());
        let roles: Vec<_> =
            endpoints.iter().map(|found| (found.node, found.shard, found.slots.len(), found.master)).collect();
        assert_eq!(
            roles,
            [
                (1, 0, 2, None),
                (1, 1, 2, None),
                (2, 0, 1, None),
                (2, 1, 0, Some(1)),
                (3, 0, 0, Some(0)),
                (3, 1, 0, Some(1))
            ]
        );
        let all = ranges(&endpoints);
        assert_eq!(all.len(), 5);
        assert!(all.windows(2).all(|pair| pair[0].0.1 + 1 == pair[1].0.0), "{all:?}");
        assert!(info(&topology().topology, &endpoints).contains("cluster_state:fail"), "nobody leads the last group");
        let mut with_member = topology();
        with_member.shown[5] = Some(3);
        let with_members = super::endpoints(&with_member);
        assert_eq!(ranges(&with_members).len(), 6, "who is asked for its keys knows more, or waits");
    }

    #[test]
    fn a_master_of_several_groups_lists_its_replicas_for_one_slot() {
        let endpoints = endpoints(&topology());
        let advertised = advertised_ranges(&endpoints);
        for (index, endpoint) in endpoints.iter().enumerate().filter(|(_, endpoint)| !endpoint.slots.is_empty()) {
            let own: Vec<_> = advertised.iter().filter(|(_, master, _)| *master == index).collect();
            let slots =
                |ranges: &[(u16, u16)]| ranges.iter().flat_map(|(first, last)| *first..=*last).collect::<Vec<_>>();
            assert_eq!(slots(&own.iter().map(|(range, ..)| *range).collect::<Vec<_>>()), slots(&endpoint.slots));
            let with_replicas = own.iter().filter(|(.., has_replicas)| *has_replicas).map(|(range, ..)| *range);
            let with_replicas = slots(&with_replicas.collect::<Vec<_>>()).len();
            assert_eq!(with_replicas, if endpoint.groups == 1 { slots(&endpoint.slots).len() } else { 1 });
        }
    }

    #[test]
    fn neighbouring_ranges_are_one() {
        let mut one = topology();
        one.topology.shards = 1;
        assert_eq!(endpoints(&one)[0].slots, [(0, 10_922)]);
    }

    #[test]
    fn a_node_is_described_as_redis_does() {
        let text = nodes(&endpoints(&topology()), (2, 0));
        let line = text.lines().nth(2).expect("node 2");
        assert!(line.contains(" 10.0.0.2:7000@7000 myself,master - 0 0 1 connected 10923-13653"), "{line}");
        assert_eq!(line.split(' ').next().map(str::len), Some(40));
        assert!(text.lines().nth(3).is_some_and(|line| line.contains(" slave 0000")));
    }

    #[test]
    fn addresses_are_split_at_the_last_colon() {
        assert_eq!(plain("[::1]:7000"), "::1:7000");
        assert_eq!(split("db-1.example:7000"), (String::from("db-1.example"), 7_000));
    }
}
