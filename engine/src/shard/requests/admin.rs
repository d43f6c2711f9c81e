//! Checks and audits an operator's request, and gives it to the part that handles it.

use ringraft_access::{ClusterRight, change};
use ringraft_net::slots;
use ringraft_net::wire::AdminCommand::{self, Plain};
use ringraft_net::wire::{AdminRefusal, AdminReply, AdminRequest, drain_reply};
use ringraft_raft::{GroupId, NodeId};
use ringraft_wal::SnapshotName;

use crate::group::Group;
use crate::ports::clients::{Clients, ConnectionId, Requester};
use crate::ports::io::{Handled, Io};
use crate::shard::Shard;
use crate::shard::control::{Control, TopologyChange, topology_reply};
use crate::shard::port::{ShardPort, port};

/// A request, and who waits for it.
pub(super) struct AdminCall {
    pub(super) request: AdminRequest,
    /// The client's timeout, or 0 if it sent none.
    pub(super) timeout_ms: u64,
    pub(super) requester: Requester,
}

impl Shard {
    /// Answers an operator's request, or passes it to the part that answers it later.
    pub(super) fn take_admin(&mut self, AdminCall { request, timeout_ms, requester }: AdminCall) -> Handled {
        let (control, shard) = (&mut self.control, &mut port!(self));
        if let Err(message) = authorize(&request, requester.connection, &mut shard.io.clients, shard.io.now_us) {
            return Handled::Now(AdminReply::Refused { code: AdminRefusal::NotAllowed, message });
        }
        let own = shard.settings.node.0;
        let change = match AdminCommand::of(request, |node| shard.settings.topology.node(NodeId(node)).is_some()) {
            AdminCommand::Undrain(node) if node != own => {
                let message = format!("this is node {own}, and only node {node} can undo its drain");
                return Handled::Now(AdminReply::Refused { code: AdminRefusal::UnknownGroup, message });
            }
            command @ (AdminCommand::Drain | AdminCommand::Undrain(_)) => {
                let drained = command == AdminCommand::Drain;
                control.drain_request = Some(drained);
                return Handled::Now(drain_reply(own, drained));
            }
            AdminCommand::Unpin(group) => {
                return ask_replica(group, control, shard, |replica, _| Handled::Now(replica.unpin()));
            }
            AdminCommand::BeginResharding(shards) => TopologyChange::BeginResharding { shards },
            AdminCommand::EndResharding => TopologyChange::EndResharding,
            AdminCommand::ReplicationFactor(factor) => TopologyChange::ReplicationFactor { factor },
            AdminCommand::KeepNode(node) => TopologyChange::Keep { node: NodeId(node) },
            Plain(AdminRequest::Access) => return control.ask_users(None, requester, shard),
            Plain(AdminRequest::SetAccess { text }) => return control.ask_users(Some(text), requester, shard),
            Plain(AdminRequest::Transfer { group, to })
                if group < shard.settings.groups && to != 0 && shard.settings.topology.node(NodeId(to)).is_none() =>
            {
                let message = format!("the cluster has no node {to}");
                return Handled::Now(AdminReply::Refused { code: AdminRefusal::UnknownNode, message });
            }
            Plain(AdminRequest::Transfer { group, to }) => {
                return ask_replica(group, control, shard, |replica, io| replica.transfer(to, requester, io));
            }
            Plain(AdminRequest::Snapshot { group }) => {
                return ask_replica(group, control, shard, |replica, io| {
                    replica.request_snapshot(requester, timeout_ms, io)
                });
            }
            Plain(AdminRequest::ReadSnapshot { group, index, offset }) => {
                return self.backups.read(SnapshotName { group, index }, offset, requester);
            }
            Plain(AdminRequest::Backup(step)) => return self.backups.take(step, requester, shard),
            Plain(AdminRequest::Topology) => return Handled::Now(topology_reply(shard.settings)),
            Plain(AdminRequest::Reload) => return self.reloads.ask(requester),
            Plain(AdminRequest::Times) => {
                return Handled::Now(AdminReply::Times { node: own, entries: shard.io.metrics.timeline.entries() });
            }
            Plain(AdminRequest::AddNode { node, addresses, instance }) => {
                TopologyChange::Add { node: NodeId(node), addresses, instance }
            }
            Plain(AdminRequest::RemoveNode { node }) => TopologyChange::Remove { node: NodeId(node) },
            Plain(AdminRequest::ReplaceNode { old, node, addresses, instance }) => {
                TopologyChange::Replace { old: NodeId(old), node: NodeId(node), addresses, instance }
            }
        };
        control.change_nodes(change, requester, self.founding.introductions(), shard)
    }
}

/// Checks that the client has the permission for a request, and audits it. The error says why it is denied.
fn authorize(request: &AdminRequest, client: ConnectionId, clients: &mut Clients, now_us: u64) -> Result<(), String> {
    let right = match request {
        AdminRequest::Topology | AdminRequest::Times => ClusterRight::Status,
        AdminRequest::Transfer { .. } | AdminRequest::Snapshot { .. } | AdminRequest::Reload => ClusterRight::Operate,
        AdminRequest::AddNode { .. } | AdminRequest::RemoveNode { .. } | AdminRequest::ReplaceNode { .. } => {
            ClusterRight::Nodes
        }
        AdminRequest::Access | AdminRequest::SetAccess { .. } => ClusterRight::Access,
        AdminRequest::Backup(_) | AdminRequest::ReadSnapshot { .. } => ClusterRight::Backup,
    };
    if let Err(denied) = clients.caller(client).check_cluster(right) {
        let message = denied.to_string();
        let action = if right == ClusterRight::Backup { Some(String::from("make a backup")) } else { change(request) };
        match action {
            Some(action) => clients.note_denied_as(client, "change", &action, &message, now_us),
            None => clients.note_denied(client, "see the state of the cluster", &message, now_us),
        }
        return Err(message);
    }
    if !matches!(request, AdminRequest::SetAccess { .. }) {
        clients.note_operator(client, request); // the leader audits changes to users
    }
    Ok(())
}

/// Passes a request to a group's replica, if that is here.
fn ask_replica(
    group: u32,
    control: &Control,
    shard: &mut ShardPort<'_>,
    ask: impl FnOnce(&mut Group, &mut Io) -> Handled,
) -> Handled {
    let settings = shard.settings;
    if group >= settings.groups {
        let message = format!("there is no group {group}; groups are 0 to {}", settings.groups - 1);
        return Handled::Now(AdminReply::Refused { code: AdminRefusal::UnknownGroup, message });
    }
    if !shard.groups.lives_here(GroupId(group)) {
        return Handled::Now(AdminReply::Moved { group, shard: slots::shard_of_group(group, settings.shards) });
    }
    match shard.groups.get_mut(GroupId(group)) {
        Some(replica) => ask(replica, shard.io),
        None => {
            let leader = control.leaders.hint(GroupId(group), settings, shard.groups);
            Handled::Now(AdminReply::NotLeader { group, leader })
        }
    }
}
