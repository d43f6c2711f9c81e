//! Requests a change of the nodes or of the replication factor, which the leader of group 0 checks.
//!
//! Without a majority group 0 has no leader that could refuse, and the operator would see only a timeout. So the nodes that
//! are left are asked, and the answer is the refusal that the leader gives for any other group.

use std::time::Instant;

use anyhow::Result;
use ringraft_net::wire::{AdminRefusal, AdminReply, AdminRequest};

use crate::admin::{self, Changed, MayBeMade};
use crate::status;

/// Like [`admin::change_nodes`], but a lost majority of group 0 is a refusal too.
///
/// # Errors
/// When no leader answers by the deadline for another reason, or the change may still be made.
pub fn request(endpoints: &[String], request: &AdminRequest, deadline: Instant) -> Result<Changed> {
    match admin::change_nodes(endpoints, request, deadline) {
        Err(error)
            if !error.is::<MayBeMade>()
                && let Some(message) = lost_majority(endpoints) =>
        {
            Ok(Changed::Refused(AdminReply::Refused { code: AdminRefusal::NotAllowed, message }))
        }
        changed => changed,
    }
}

/// The sentence with the remedy, if groups have no majority because nodes are down.
fn lost_majority(endpoints: &[String]) -> Option<String> {
    let topology = admin::welcome(endpoints).ok()?;
    let addresses: Vec<String> = topology.nodes.iter().flat_map(|node| node.addresses.clone()).collect();
    status::cluster(&addresses).lost_majority(&topology)
}
