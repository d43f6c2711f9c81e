//! What operators and clients tell a node about a change of the number of shards.
//!
//! `AdminRequest` and `Hello` are frozen, so both use values that had no meaning before.

use super::admin::AdminRequest;

/// The `config_digest` in the `Hello` of a client that follows such a change. Older clients send 0.
pub const FOLLOWS_SHARDS: u64 = 1;

/// Stands in place of the address of node 0, which no cluster has.
const KEYWORD: &str = "shards";

/// The request to change to this number of shards. With 0, it ends a change without waiting for the missing nodes.
#[must_use]
pub fn shards_request(shards: u16) -> AdminRequest {
    AdminRequest::AddNode { node: 0, addresses: vec![String::from(KEYWORD)], instance: shards.into() }
}

/// The number in a [`shards_request`]; `None` for every other request.
#[must_use]
pub fn requested_shards(request: &AdminRequest) -> Option<u16> {
    match request {
        AdminRequest::AddNode { node: 0, addresses, instance } if *addresses == [KEYWORD] => {
            u16::try_from(*instance).ok()
        }
        _ => None,
    }
}
