//! A link that carries fewer bytes than the clients write slows them down. It deposes a leader only if the other
//! nodes have faster links.

use std::sync::Arc;

use ringraft_engine::shard::board::NodeBoard;
use ringraft_net::wire::{AdminCommand, Outcome};
use ringraft_raft::NodeId;

use crate::cluster::{Cluster, TICK_US, put, settings_of, with};

const GROUPS: u32 = 6;

/// A link in one direction.
#[derive(Default)]
struct NarrowLink {
    from: u64,
    to: u64,
    /// The buffer that is being sent, and how much of it has left.
    sending: Option<(Vec<u8>, usize)>,
    received: Vec<u8>,
    total_bytes: usize,
}

impl NarrowLink {
    /// All links on which these nodes send.
    fn all_from(senders: &[u64]) -> Vec<Self> {
        let of = |from: u64| (1..=3).filter(move |to| *to != from).map(move |to| Self { from, to, ..Self::default() });
        senders.iter().copied().flat_map(of).collect()
    }

    fn carry(&mut self, cluster: &mut Cluster, mut bytes: usize) {
        let (from, to) = (self.from, self.to);
        let bytes_before = self.total_bytes;
        let peers = cluster.nodes[from as usize - 1].shard.peers();
        while bytes > 0
            && let Some((buffer, start)) = self.sending.take().or_else(|| Some((peers.take_outgoing(NodeId(to))?, 0)))
        {
            let end = buffer.len().min(start + bytes);
            self.received.extend(&buffer[start..end]);
            self.total_bytes += end - start;
            bytes -= end - start;
            if end < buffer.len() {
                self.sending = Some((buffer, end));
            } else {
                peers.give_back(NodeId(to), buffer);
            }
        }
        cluster.nodes[from as usize - 1].shard.note_sent(self.total_bytes - bytes_before);

        let taken = cluster.nodes[to as usize - 1].shard.peer_bytes(NodeId(from), &self.received).unwrap();
        self.received.drain(..taken);
    }
}

/// One tick, in which each of these links carries 30,000 bytes.
fn tick(cluster: &mut Cluster, links: &mut [NarrowLink]) {
    for node in &mut cluster.nodes {
        node.clock_us += TICK_US;
        node.show_clock();
        node.shard.tick();
    }

    for node in 1..=3 {
        let mut own_links = links.iter_mut().filter(|link| link.from == node).peekable();
        let index = node as usize - 1;
        if own_links.peek().is_none() {
            while cluster.turn(index) {}
        } else {
            while cluster.nodes[index].turn().unwrap() {}
            own_links.for_each(|link| link.carry(cluster, 30_000));
        }
    }
}

#[test]
fn a_leader_hands_over_if_only_its_links_are_narrow() {
    for (senders, stays) in [(&[1][..], false), (&[1, 2, 3][..], true)] {
        let mut cluster = Cluster::with_groups(3, 1);
        cluster.tick(40);
        assert_eq!(cluster.find_leader(0), Some(1));

        let mut links = NarrowLink::all_from(senders);
        let request = put("key", &"x".repeat(50_000));
        for _ in 0..400 {
            cluster.send(1, &request);
            tick(&mut cluster, &mut links);
        }
        assert_eq!(cluster.status(2, 0).term == 1, stays, "the links of {senders:?} are narrow");
    }
}

#[test]
fn a_drained_leader_hands_over_although_its_backlog_outlasts_an_election_timeout() {
    let mut cluster = Cluster::with_groups(3, 1);
    cluster.tick(40);
    assert_eq!(cluster.find_leader(0), Some(1));
    cluster.administrate(1, &AdminCommand::Drain.request());
    let mut board = NodeBoard::new(Arc::clone(cluster.nodes[0].shard.topology()));
    cluster.nodes[0].shard.exchange(&mut board);

    let mut links = NarrowLink::all_from(&[1]);
    let request = put("key", &"x".repeat(50_000));
    for _ in 0..30 {
        cluster.send(1, &request);
    }
    for _ in 0..300 {
        cluster.send(1, &request);
        tick(&mut cluster, &mut links);
    }
    assert_ne!(cluster.status(1, 0).role, "leader");
}

#[test]
fn entries_that_take_many_election_timeouts_cause_no_election_and_are_sent_once() {
    // In the second case, a single entry takes longer than the longest election timeout. In the third, the
    // groups have more entries than the send queue holds.
    for (count, value_bytes, queue_bytes) in [(100, 50_000, 8 << 20), (6, 1_000_000, 8 << 20), (100, 50_000, 2 << 20)] {
        let own = |node| with(settings_of(node, 3, GROUPS), |own| own.peer_queue_bytes_max = queue_bytes);
        let mut cluster = Cluster::of((1..=3).map(own));
        cluster.tick(40);
        assert!((0..GROUPS).all(|group| cluster.find_leader(group) == Some(1)));
        let value = "x".repeat(value_bytes);
        let requests: Vec<_> = (0..count).map(|key| cluster.send(1, &put(&key.to_string(), &value))).collect();

        let mut links = NarrowLink::all_from(&[1, 2, 3]);
        for _ in 0..300 {
            tick(&mut cluster, &mut links);
            assert!(!cluster.nodes[0].shard.is_slow(), "the other nodes could send these entries no faster");
        }
        cluster.settle();
        assert!((0..GROUPS).all(|group| cluster.status(2, group).term == 1));
        assert!(requests.iter().all(|request| matches!(cluster.answers.replies[request].outcome, Outcome::Done(_))));
        assert!(links.iter().all(|link| link.total_bytes < count * value_bytes * 11 / 10));
    }
}
