//! What an operator's request means.
//!
//! The archives of `AdminRequest` and `Hello` have no field for some commands, which travel as values without another
//! meaning. Only this file knows those values.

use std::net::IpAddr;

use super::admin::{AdminReply, AdminRequest};
use crate::address::split;

/// The `config_digest` in the `Hello` of a client that can adapt when the number of shards changes. Older clients send
/// 0.
pub const FOLLOWS_SHARDS: u64 = 1;

/// The group of a `Transfer` that encodes a drain or undrain. No cluster has this group.
const ALL_GROUPS: u32 = u32::MAX;
/// The target node of a `Transfer` that encodes an unpin. No new node may have this id.
const UNPIN: u64 = u64::MAX;
/// The address in an `AddNode` that encodes a change of the number of shards. Such a request names node 0, which no
/// cluster has.
const SHARDS: &str = "shards";
/// The same for a change of the replication factor.
const REPLICAS: &str = "replicas";
/// The same for a removal that is taken back.
const KEEP: &str = "keep";

/// An operator's command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminCommand {
    /// The receiving node leads no group from now on.
    Drain,
    /// The receiving node, which has this id, may lead again.
    Undrain(u64),
    /// The cluster may choose the leader of this group again.
    Unpin(u32),
    /// Begins the change to this number of shards, at least 1.
    BeginResharding(u16),
    /// Ends such a change without the nodes that are down.
    EndResharding,
    /// Gives each group this many replicas.
    ReplicationFactor(u32),
    /// Takes back the removal of this node.
    KeepNode(u64),
    /// An ordinary request that encodes none of the commands above.
    Plain(AdminRequest),
}

impl AdminCommand {
    /// Decodes a request. `is_node` says whether the cluster has a node with a given id. This is needed because a node
    /// added by an older release may have the id that encodes an unpin.
    pub fn of(request: AdminRequest, is_node: impl Fn(u64) -> bool) -> Self {
        match request {
            AdminRequest::Transfer { group: ALL_GROUPS, to: 0 } => Self::Drain,
            AdminRequest::Transfer { group: ALL_GROUPS, to } => Self::Undrain(to),
            AdminRequest::Transfer { group, to: UNPIN } if !is_node(UNPIN) => Self::Unpin(group),
            AdminRequest::AddNode { node: 0, addresses, instance: shards @ ..=0xffff } if addresses == [SHARDS] => {
                if shards == 0 {
                    Self::EndResharding
                } else {
                    Self::BeginResharding(shards as u16)
                }
            }
            AdminRequest::AddNode { node: 0, addresses, instance: factor @ ..=0xffff_ffff }
                if addresses == [REPLICAS] =>
            {
                Self::ReplicationFactor(factor as u32)
            }
            AdminRequest::AddNode { node: 0, addresses, instance: node } if addresses == [KEEP] => Self::KeepNode(node),
            plain => Self::Plain(plain),
        }
    }

    /// Encodes the command.
    #[must_use]
    pub fn request(self) -> AdminRequest {
        let of = |what: &str, instance| AdminRequest::AddNode { node: 0, addresses: vec![what.to_owned()], instance };
        match self {
            Self::Drain => AdminRequest::Transfer { group: ALL_GROUPS, to: 0 },
            Self::Undrain(to) => AdminRequest::Transfer { group: ALL_GROUPS, to },
            Self::Unpin(group) => AdminRequest::Transfer { group, to: UNPIN },
            Self::BeginResharding(shards) => of(SHARDS, shards.into()),
            Self::EndResharding => of(SHARDS, 0),
            Self::ReplicationFactor(factor) => of(REPLICAS, factor.into()),
            Self::KeepNode(node) => of(KEEP, node),
            Self::Plain(request) => request,
        }
    }
}

/// The reply of a node that has accepted a drain or an undrain.
#[must_use]
pub fn drain_reply(node: u64, is_drained: bool) -> AdminReply {
    AdminReply::Transferred { group: ALL_GROUPS, leader: if is_drained { 0 } else { node }, term: 0 }
}

/// The address of each shard of a node: either all are given, or they have consecutive ports from the first.
///
/// # Errors
/// What is wrong with them.
pub fn shard_addresses(given: &[String], shards: u16) -> Result<Vec<String>, String> {
    let parsed = given.iter().map(|at| split(at).ok_or_else(|| format!("invalid address {at:?}: expected HOST:PORT")));
    match parsed.collect::<Result<Vec<_>, _>>()?[..] {
        [(host, port)] => match port.checked_add(shards.saturating_sub(1)) {
            Some(last) => Ok((port..=last).map(|port| format!("{host}:{port}")).collect()),
            None => Err(format!("{host}:{port} leaves no ports for {shards} shards")),
        },
        _ if given.len() == usize::from(shards) => Ok(given.to_vec()),
        _ => Err(format!("{} addresses were given, but nodes of this cluster have {shards} shards", given.len())),
    }
}

/// A warning if one of a node's addresses is a wildcard such as 0.0.0.0. A machine that dials such an address connects
/// to itself.
#[must_use]
pub fn wildcard_problem(addresses: &[String]) -> Option<String> {
    let ip = |address| split(address)?.0.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let address = addresses.iter().find(|address| ip(address).is_some_and(|ip| ip.to_canonical().is_unspecified()))?;
    Some(format!("other nodes cannot connect to {address}: give the address of the machine that they reach"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_travel_as_the_releases_expect() {
        let of_shards = |instance| AdminRequest::AddNode { node: 0, addresses: vec!["shards".into()], instance };
        for (command, request) in [
            (AdminCommand::Drain, AdminRequest::Transfer { group: u32::MAX, to: 0 }),
            (AdminCommand::Undrain(2), AdminRequest::Transfer { group: u32::MAX, to: 2 }),
            (AdminCommand::Unpin(3), AdminRequest::Transfer { group: 3, to: u64::MAX }),
            (AdminCommand::BeginResharding(4), of_shards(4)),
            (AdminCommand::EndResharding, of_shards(0)),
            (
                AdminCommand::ReplicationFactor(5),
                AdminRequest::AddNode { node: 0, addresses: vec!["replicas".into()], instance: 5 },
            ),
            (AdminCommand::KeepNode(4), AdminRequest::AddNode { node: 0, addresses: vec!["keep".into()], instance: 4 }),
            (AdminCommand::Plain(of_shards(1 << 16)), of_shards(1 << 16)),
        ] {
            assert_eq!(command.clone().request(), request);
            assert_eq!(AdminCommand::of(request, |_| false), command);
        }
        assert!(matches!(AdminCommand::of(AdminCommand::Unpin(3).request(), |_| true), AdminCommand::Plain(_)));
    }

    proptest::proptest! {
        #[test]
        fn every_shard_gets_an_address_or_none_does(given in proptest::collection::vec("a?:?(0|1|6553[3-6]|x)", 0..3), shards in 1..4_u16) {
            if let Ok(all) = shard_addresses(&given, shards) {
                assert!(all.len() == usize::from(shards) && all.starts_with(&given) && all.iter().all(|at| split(at).is_some()));
            }
        }
    }
}
