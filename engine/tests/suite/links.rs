//! What two shards do when a link between them comes up.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use ringraft_engine::server::{Greeting, HostCommand, Local, SenderId, SenderStep, ShardServer};
use ringraft_engine::shard::board::NodeBoard;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{self, FrameKind};
use ringraft_net::limits::Limits;
use ringraft_net::wire::{PROTOCOL_VERSION, PeerBody, PeerMessage, Tagged, append_no_leases};
use ringraft_raft::NodeId;
use ringraft_sim::kit::TestShard;
use ringraft_wal::mem::MemDisk;

use crate::cluster::{settings, start_with, wal_config};

/// One of two nodes, with its sender to the other one.
struct Server {
    server: ShardServer<()>,
    board: NodeBoard,
    sender: SenderId,
}

fn next_sender(server: &mut ShardServer<()>) -> Option<SenderId> {
    std::iter::from_fn(|| server.next_command()).find_map(|command| match command {
        HostCommand::Link(sender) => Some(sender),
        _ => None,
    })
}

/// Starts a node, and takes the steps of its sender until that must connect.
fn dialing(node: u64) -> Server {
    let config = wal_config(node);
    let shard = TestShard::start(settings(node, 2), &config, MemDisk::new(&config, 3)).unwrap().shard;
    let mut board = NodeBoard::new(Arc::clone(shard.topology()));
    let local = Local {
        cluster: [7; 16],
        node,
        shard: 0,
        config_digest: 9,
        instance: node,
        connections_per_address_max: 8,
        stop_ticks_max: 10,
    };
    let mut server = ShardServer::new(shard, local);
    server.exchange(&mut board);
    let sender = next_sender(&mut server).unwrap();
    let SenderStep::Resolve(name) = server.next_step(sender) else { panic!("it looks the name up first") };
    server.found(sender, Some(Ok(vec![name.parse::<SocketAddr>().unwrap()])), &mut board);
    Server { server, board, sender }
}

#[test]
fn a_node_dials_back_at_once_only_if_the_port_of_its_peer_was_closed() {
    for was_port_closed in [true, false] {
        let Server { mut server, mut board, sender } = dialing(1);
        if was_port_closed {
            server.port_is_closed(sender);
        }
        server.failed(sender, String::from("no connection"), &mut board);
        assert!(matches!(server.next_step(sender), SenderStep::Pause(_)));

        let mut peer = dialing(2);
        let mut hello = Vec::new();
        assert!(peer.server.connected(peer.sender, (), &peer.board, &mut hello));
        let mut received = ReceiveBuffer::new();
        received.extend(&hello);
        let mut connection = server.accepted((), (Ipv4Addr::LOCALHOST, 50_000).into(), Ipv4Addr::LOCALHOST.into());
        assert_eq!(server.greet(&mut connection, &mut received, &mut board, 0, &mut Vec::new()), Greeting::Stays);

        let new_sender = next_sender(&mut server);
        assert_eq!(new_sender.is_some(), was_port_closed);
        assert_eq!(server.next_step(sender) == SenderStep::End, was_port_closed, "one task dials, never two");
        assert!(matches!(server.next_step(new_sender.unwrap_or(sender)), SenderStep::Resolve(_)));
    }
}

/// Node 1 follows node 2, which uses no leases. Then its link breaks, and it dials a name with an IPv6 and an IPv4 address.
#[test]
fn a_leader_is_taken_for_dead_only_if_every_address_refuses() {
    for refusals in [[true, false], [false, true], [true, true]] {
        let Server { mut server, mut board, sender } = dialing(1);
        let mut frames = Vec::new();
        append_no_leases(&mut frames);
        let body = PeerBody::AppendEntries { prev_term: 0, prev_index: 0, leader_commit: 0, count: 0 };
        PeerMessage { group: 0, term: 1, body }.append_frame(&mut frames);
        server.shard_mut().peer_connected(NodeId(2), PROTOCOL_VERSION);
        server.shard_mut().peer_bytes(NodeId(2), &frames).unwrap();
        server.shard_mut().peer_disconnected(NodeId(2));
        let leader = |server: &ShardServer<()>| server.shard().status().groups[0].leader;

        server.failed(sender, String::from("no connection"), &mut board);
        while !matches!(server.next_step(sender), SenderStep::Resolve(_)) {}
        let addresses = ["[::1]:2", "127.0.0.1:2"].map(|address| address.parse().unwrap());
        server.found(sender, Some(Ok(addresses.into())), &mut board);
        for is_refused in refusals {
            assert_eq!(leader(&server), Some(2), "{refusals:?}");
            if is_refused {
                server.port_is_closed(sender);
            }
            server.failed(sender, String::from("no connection"), &mut board);
        }
        assert_eq!(leader(&server).is_none(), refusals == [true, true], "{refusals:?}");
    }
}

/// Whether each health report in these frames has an echo.
fn echoes(mut bytes: &[u8]) -> Vec<bool> {
    let mut found = Vec::new();
    while let Some(parsed) = frame::parse(bytes, &Limits::PEER).unwrap() {
        if parsed.kind == FrameKind::Report
            && let Ok(Tagged::Health(report)) = Tagged::read(&parsed)
        {
            found.push(report.echo_us > 0);
        }
        bytes = &bytes[parsed.total_bytes..];
    }
    found
}

#[test]
fn both_sides_get_a_report_with_an_echo_although_one_link_comes_up_later() {
    let mut nodes = [1, 2].map(|node| start_with(settings(node, 2), MemDisk::new(&wal_config(node), 3)));
    let mut sent = [Vec::new(), Vec::new()];
    nodes.iter_mut().for_each(|node| node.show_clock());
    for linked in 0..2 {
        nodes[linked].shard.peer_connected(NodeId(2 - linked as u64), PROTOCOL_VERSION);
        for from in [0, 1].repeat(4) {
            nodes[from].turn().unwrap();
            while let Some((_, bytes)) = nodes[from].next_sent() {
                sent[from].extend(echoes(&bytes));
                nodes[1 - from].shard.peer_bytes(NodeId(from as u64 + 1), &bytes).unwrap();
            }
        }
    }
    assert_eq!(sent[0], [false, true]);
    assert_eq!(sent[1], [true]);
}

#[test]
fn entries_for_a_broken_link_are_sent_again_when_it_returns_although_a_late_answer_came_meanwhile() {
    let mut cluster = crate::cluster::Cluster::new(3);
    let (group, put) = (crate::cluster::group_of("key"), crate::cluster::put("key", "value"));
    let leader = cluster.leader(group);
    let follower = leader % 3 + 1;
    cluster.tick(10);

    // Each direction has its own connection, so the answer to the first put can arrive after the link has broken.
    cluster.nodes[follower as usize - 1].paused = true;
    assert!(cluster.ask(leader, &put).is_some());
    cluster.nodes[leader as usize - 1].shard.peer_disconnected(NodeId(follower));
    cluster.resume(follower);
    cluster.settle();
    assert!(cluster.ask(leader, &put).is_some());
    let last_index = cluster.status(leader, group).last_index;
    assert_eq!(cluster.status(follower, group).last_index, last_index - 1);

    cluster.link_all();
    cluster.tick(2 * cluster.nodes[0].settings.consensus.heartbeat_ticks);
    assert_eq!(cluster.status(follower, group).last_index, last_index);
}
